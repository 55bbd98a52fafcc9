//go:build !unix

package lifecycle

import "github.com/sheaf-go/sheaf/backend"

// checkOwner refuses nothing, since a new file takes the rights of its directory here.
func checkOwner(backend.Config) error { return nil }
