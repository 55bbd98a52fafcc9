// Package refusalkind names the reasons for which one member refuses another. They are the values of the field Kind of
// remote.RefusedError, and labels of metrics.
package refusalkind

// The kinds of refusals, of the transport and of gossip.
const (
	TLS         = "tls"         // no TLS, no certificate, or a certificate of another CA
	Certificate = "certificate" // the certificate names another instance
	Cluster     = "cluster"     // another cluster
	Format      = "format"      // no common format
	Instance    = "instance"    // another instance than the dialer expected
	ByCheck     = "check"       // Handler.Check returned an error
	Store       = "store"       // the refused instance uses another store than its cluster, and must end
	Silent      = "silent"      // no hello in time
	Crowded     = "crowded"     // too many connections without a hello
	Protocol    = "protocol"    // the other end does not speak this protocol
	Frame       = "frame"       // a frame that cannot be decoded
	Size        = "size"        // a message above the limit
	ByHandler   = "handler"     // Handler.Receive returned an error
	Panic       = "panic"       // a panic in the handler
	Capacity    = "capacity"    // another number of vnodes
	App         = "app"         // another app, or other codecs
	Meta        = "meta"        // the description of a member cannot be decoded
)
