package steer

import today "github.com/sheaf-go/sheaf/internal/record/steer"

type (
	Order    = today.Order
	Pause    = today.Pause
	Steering = today.Steering
)

const AllTypes = today.AllTypes

var Of = today.Of
