// Package signals tests the code of docs/guides/signals.md, and the transfer of waiting.md.
package signals
