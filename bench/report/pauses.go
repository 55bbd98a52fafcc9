package main

import "fmt"

const pausesFolder = "systemtest/outages"

// pausesSuite runs a test too, since it needs virtual time as the bill does.
func pausesSuite(quick bool) suite {
	args := []string{"-test.run=^TestPauses$", fmt.Sprint("-full=", !quick)}
	return suite{pausesFolder, []string{"Pauses"}, args, 1}
}
