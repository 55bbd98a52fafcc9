package layout

import today "github.com/sheaf-go/sheaf/internal/record/layout"

const (
	Feed            = today.Feed
	FinalizeRequest = today.FinalizeRequest
	FirstFrame      = today.FirstFrame
	Hint            = today.Hint
	Ledger          = today.Ledger
	NewestFormat    = today.NewestFormat
	Parcel          = today.Parcel
	Segment         = today.Segment
	Sent            = today.Sent
)

var Record = today.Record
