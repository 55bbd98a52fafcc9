//go:build !unix

package tables

func segmentsAtOnce() int { return mostSegments }
