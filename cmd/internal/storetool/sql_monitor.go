package storetool

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/admin/sqlrows"
)

// monitorRows returns the source of the running program at an address.
func (c *command) monitorRows(address, headerFile string) (rowSource, error) {
	if info, err := os.Stat(address); err == nil && info.IsDir() {
		return nil, cli.WrongFlags(c.FlagSet, fmt.Errorf("%.200q is a folder: put --state before it", address))
	}
	at, err := c.monitorURL(address)
	if err != nil {
		return nil, err
	}
	header, err := readHeaders(headerFile)
	if err != nil {
		return nil, err
	}
	header.Set("Content-Type", "application/json")
	return func(ctx context.Context, text string, to sqlrows.Sink) error {
		if err := postQuery(ctx, at.JoinPath("sql"), header, text, to); err != nil {
			return fmt.Errorf("ask %s: %w", at.Redacted(), err)
		}
		return nil
	}, nil
}

// postQuery has no time limit, since the monitor has one.
func postQuery(ctx context.Context, route *url.URL, header http.Header, text string, to sqlrows.Sink) error {
	body, _ := json.Marshal(sqlrows.Request{SQL: text, All: true}) // none of its types can fail
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, route.String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = header
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse // it would take the headers elsewhere, or turn into a GET
	}}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK && response.Header.Get("Content-Type") == sqlrows.MediaType {
		return sqlrows.Read(response.Body, to)
	}
	return refusalIn(response)
}

// refusalIn returns why a response has no rows.
func refusalIn(response *http.Response) error {
	var failure struct{ Error string }
	_ = json.NewDecoder(io.LimitReader(response.Body, largestResponse)).Decode(&failure) // or else it is no monitor's
	advice := "give the URL of the monitor, such as HOST/sheaf/"
	switch status := response.StatusCode; {
	case failure.Error != "":
		return errors.New(failure.Error)
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		advice = "give your credentials with --header-file"
	case status == http.StatusMethodNotAllowed:
		advice += "; its program needs a release of Sheaf with package query"
	}
	return fmt.Errorf("status %d: %s", response.StatusCode, advice)
}
