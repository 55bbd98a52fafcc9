// Package deploys tests releases of an app that follow each other, forward and back, in virtual time.
package deploys
