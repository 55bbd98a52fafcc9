// Package signals tests the code of docs/guides/signals.md.
package signals
