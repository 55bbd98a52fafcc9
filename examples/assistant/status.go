package main

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// checkStatus makes a request, and returns its response if the status is 2xx. Otherwise its error
// tells Sheaf whether to retry, and when.
func checkStatus(r *http.Request, do func(*http.Request) (*http.Response, error)) (*http.Response, error) {
	response, err := do(r)
	if err != nil {
		return nil, err
	}
	if response.StatusCode < 300 {
		return response, nil
	}
	defer response.Body.Close()

	reason, _ := io.ReadAll(io.LimitReader(response.Body, 500)) // the status is enough
	err = fmt.Errorf("post to %s: %s: %q", r.URL.Redacted(), response.Status, reason)
	passing := []int{http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests}
	if response.StatusCode < 500 && !slices.Contains(passing, response.StatusCode) {
		return nil, entity.Final(err)
	}
	if pause := pauseOf(response.Header.Get("Retry-After")); pause > 0 {
		return nil, entity.RetryAfter(err, pause)
	}
	return nil, err
}

// pauseOf reads the header Retry-After, which has seconds or a date. It returns 0 for other text.
func pauseOf(retryAfter string) time.Duration {
	if date, err := http.ParseTime(retryAfter); err == nil {
		return time.Until(date)
	}

	// With 16 bits, a number that would overflow a Duration comes back as 18 hours.
	seconds, _ := strconv.ParseUint(retryAfter, 10, 16)
	return time.Duration(seconds) * time.Second
}
