package journal

import today "github.com/sheaf-go/sheaf/internal/journal"

type Reader = today.Reader

const (
	Patience     = today.Patience
	SealPatience = today.SealPatience
)

var IDOf = today.IDOf
