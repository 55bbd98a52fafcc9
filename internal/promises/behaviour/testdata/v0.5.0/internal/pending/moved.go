package pending

import today "github.com/sheaf-go/sheaf/internal/entities/pending"

type Item = today.Item

const (
	Schedule = today.Schedule
	Waiting  = today.Waiting
)

var ItemsOf = today.ItemsOf

// Progress has the field Report under its former name.
type Progress struct {
	today.Progress
	Note uint32
}

func ParseProgress(encoded string) Progress {
	p := today.ParseProgress(encoded)
	return Progress{p, p.Report}
}
