// Package busytest measures how an app on a real S3-compatible server gives way to the commands of
// an operator, and to new processes. It also compares the counted requests with the server's log. The
// steps busy and bill of .ci/long run it.
package busytest
