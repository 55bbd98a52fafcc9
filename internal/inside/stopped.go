package inside

import "errors"

// ErrStopped is in the error that Done gets for a call which its entity has stopped. No try of it runs
// any longer, but one may have had its effect.
var ErrStopped = errors.New("the call was stopped")
