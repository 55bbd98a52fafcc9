// Package busytest measures how an app on a real S3-compatible server gives way to the commands of
// an operator, and to new processes. The step busy of .ci/long runs it.
package busytest
