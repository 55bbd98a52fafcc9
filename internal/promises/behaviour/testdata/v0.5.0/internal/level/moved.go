package level

import today "github.com/sheaf-go/sheaf/internal/record/level"

var (
	Ask   = today.Ask
	Final = today.Final
	Of    = today.Of
)
