// Package live tests deploys with programs that it builds, and runs as processes.
package live
