package storetool

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
)

// outcome is what has become of a line.
type outcome string

const (
	counted   outcome = "counted" // in this run or an earlier one
	planned   outcome = "planned" // in a dry run
	refused   outcome = "refused" // by the update; the program remembers that
	invalid   outcome = "invalid" // this command or the route cannot take it
	eventless outcome = "skipped" // it is a letter without an event
	unsent    outcome = "unsent"  // it has not reached the route, and later lines would not either
	unknown   outcome = "unknown" // it may have counted, so no later line may follow
)

// sentLine is the result of the command send for one line.
type sentLine struct {
	File    string          `json:"file"`
	Line    int             `json:"line"`
	Outcome outcome         `json:"outcome"`
	Reason  string          `json:"reason,omitempty"`
	Event   json.RawMessage `json:"event,omitempty"` // in a dry run
}

// printLine prints the result of a line. It returns an error if the command must stop there.
func (x *sending) printLine(line sentLine) (err error) {
	const advice = "No later line was sent. Send the same files again: what has counted does not count twice."
	place := fmt.Sprintf("%s:%d", cli.Text(line.File), line.Line)
	switch {
	case x.json:
		err = cli.JSON(x.Out).Encode(line)
	case line.Outcome == planned:
		_, err = fmt.Fprintf(x.Out, "%s: would send %s\n", place, cli.Lines(string(line.Event)))
	case line.Outcome == refused || line.Outcome == invalid || line.Outcome == eventless:
		_, err = fmt.Fprintf(x.Out, "%s: %s: %s\n", place, line.Outcome, cli.Lines(line.Reason))
	}
	switch line.Outcome {
	case unsent:
		return fmt.Errorf("stopped at %s, which was not taken: %s\nIt may have counted in an earlier run. %s",
			place, line.Reason, advice)
	case unknown:
		return fmt.Errorf("stopped at %s, which may have counted or not: %s\n%s", place, line.Reason, advice)
	default:
		return err
	}
}

// sumUp prints the number of lines that have counted.
func (x *sending) sumUp() error {
	if x.nameless > 0 && x.keys.batch == "" {
		const note = "counted lines without a position: %s; if equal ones were sent before, these need --batch\n"
		fmt.Fprintf(x.Notes, note, cli.Count(x.nameless))
	}
	if x.json {
		return nil
	}
	text := fmt.Sprintf("%s of %s lines", cli.Count(x.counted), cli.Count(x.lines))
	if x.dryRun {
		text = "would send " + text
	} else {
		text += " have counted, now or before"
	}
	_, err := io.WriteString(x.Out, text+"\n")
	return err
}
