package zones

import (
	"fmt"
	"strings"
	"testing"
	_ "time/tzdata"
)

func TestFindsEachZoneOnce(t *testing.T) {
	for _, name := range []string{
		"UTC", "CET", "EST5EDT", "Etc/GMT+5", "America/Port-au-Prince", "America/Argentina/Buenos_Aires",
	} {
		zone := Find(name)
		if zone == nil || zone.String() != name || Find(name) != zone {
			t.Errorf("%s: got %p and then %p, want that zone at one address", name, zone, Find(name))
		}
	}
}

func TestFindsNothingButTheDatabase(t *testing.T) {
	for _, name := range []string{
		"", "Local", "localtime", "right/UTC", "posix/Europe/Berlin", "Europe", "Europe/Bonn", "Europe/",
		"Europe//Berlin", "Europe/./Berlin", "Europe/../UTC", "/etc/localtime", `Europe\Berlin`, "UTC\x00",
		strings.Repeat("A", 1000),
	} {
		if zone := Find(name); zone != nil {
			t.Errorf("%.40q: got the zone %v, want none", name, zone)
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	for i := range maxCached + 10 {
		Find(fmt.Sprint("Nowhere/N", i))
	}
	cached := 0
	for range cache.byName.Range {
		cached++
	}
	if cached > maxCached || Find("Europe/Berlin") == nil {
		t.Errorf("got %d names, want at most %d, and Berlin", cached, maxCached)
	}
}
