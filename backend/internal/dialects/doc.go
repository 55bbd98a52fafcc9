// Package dialects tests the drivers of all clouds against servers in memory, one for each cloud's dialect of HTTP.
// It has only tests.
//
// They are not in package driver, since go mod tidy would then download the SDKs for every program.
package dialects
