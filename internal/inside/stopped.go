package inside

import "github.com/sheaf-go/sheaf/internal/base/errkind"

// ErrStopped is in the error that Done gets for a call which its entity has stopped. No try of it runs
// any longer, but one may have had its effect.
var ErrStopped = errkind.ErrStopped
