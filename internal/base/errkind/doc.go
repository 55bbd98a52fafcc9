// Package errkind classifies errors for the layers that must act on them:
//
//   - [ErrMayCount] marks an error after which the request may still take effect (I16).
//   - [ErrStillWaits] marks such an error if the command only takes longer than its caller.
//   - [ErrFault] marks an error whose text no client may see; sheaf.Refusal reads the mark.
//   - [ErrHiddenRefusal] marks such an error if the program has meant it as a refusal.
//   - [ErrBadID] marks an error about an id that no retry can use.
//   - [ErrInDoubt] marks the error of work that has failed, and whose effect may stand.
//   - [Late] says how far a late event has stepped back in its source.
//   - [IsTemporary] tells a decoder's temporary failure from a bad record.
//   - [Portable] keeps the text and the kinds of an app's error when it leaves its process.
//   - [Causes] finds those kinds without a list.
package errkind
