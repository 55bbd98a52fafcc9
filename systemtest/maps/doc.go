// Package maps tests the followers of maps from outside: by the copies that they keep.
package maps
