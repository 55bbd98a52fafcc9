package optional

// Bulk marks a batch sink of Sheaf's own whose calls may be larger than sheaf.BatchSink promises. The
// sink embeds a hidden.Value of it, and its outlet then has Bulk set.
// So a sink that a program puts around it gets calls of the usual size.
type Bulk struct{}
