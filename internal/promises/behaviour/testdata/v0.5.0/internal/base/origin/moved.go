package origin

import today "github.com/sheaf-go/sheaf/internal/connector"

type App = today.App

var (
	Of   = today.AppOf
	With = today.WithApp
)
