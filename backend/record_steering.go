package backend

import "github.com/sheaf-go/sheaf/internal/base/steer"

// steering is what an operator has decided about the calls of entities. It needs format 6.
type steering = steer.Slot
