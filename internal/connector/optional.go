package connector

import "context"

// Binder is a source that depends on what the store knows. For example, it recognizes a former name
// of its log, or keeps its start position in that name. S is sheaf.Source.
type Binder[S any] interface {
	// Bind returns the source to attach under a name. It gets the logs of the store by the names of
	// their sources, and must not change them. With seal, attaching returns only when the name of
	// the log is sealed: until then, a restart forgets it.
	Bind(ctx context.Context, name string, logs map[string]string) (_ S, seal bool, _ error)
}

// BadRecordPasser is a reader that continues after a record that it cannot decode, so that none of
// its failures is the fault of one event.
type BadRecordPasser interface{ PassesBadRecords() }

// FreshReader is a reader that never touches the memory of an event that it has returned, so that the engine
// need not copy it.
type FreshReader interface{ GivesFreshEvents() }

// NeedsFix is an error of a reader that only a person can end. The source stands, so that a job ends with it.
type NeedsFix string //nolint:errname // it reads as a statement

func (e NeedsFix) Error() string { return string(e) }

// Certified is a transport that can judge its own certificate.
type Certified interface {
	// CheckCertificate returns a fault if peers refuse the certificate, and a warning if they soon will.
	CheckCertificate(instance string) (warning, fault error)
}
