package storetool

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
)

const keyHeader = "Idempotency-Key"

// readHeaders reads the file of --header-file, if there is one. An error never quotes a line, which
// may be a secret.
func readHeaders(name string) (http.Header, error) {
	header := http.Header{}
	if name == "" {
		return header, nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("read the headers: %w", err)
	}
	defer file.Close()
	form := regexp.MustCompile(`^([\w.-]+):[ \t]*([^\x00-\x1f\x7f]+)$`)
	own := []string{keyHeader, "Content-Type", "Content-Length", "Host"}
	lines := newLineReader(file)
	for {
		line, err := lines.next()
		if err == io.EOF {
			return header, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read the headers: %w", err)
		}
		parts := form.FindStringSubmatch(string(line))
		if parts == nil {
			return nil, fmt.Errorf("%s:%d: want a header, as Name: value", cli.Text(name), lines.number)
		}
		key := http.CanonicalHeaderKey(parts[1])
		if slices.Contains(own, key) {
			return nil, fmt.Errorf("%s:%d: leave out %s, which this command sets", cli.Text(name), lines.number, key)
		}
		header.Add(key, parts[2])
	}
}
