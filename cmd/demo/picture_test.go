//go:build slow

package main_test

import (
	"slices"
	"strings"
	"testing"

	demo "github.com/sheaf-go/sheaf/cmd/demo"
)

// A picture is 64 columns wide. Each vnode has the colour of its owner, and a vnode without an owner has none.
func TestPictureShowsProgressAndOwners(t *testing.T) {
	owners := slices.Concat(slices.Repeat([]string{"n0"}, 100), slices.Repeat([]string{"n2"}, 155), []string{""})
	got := demo.DrawPicture(1000, 4000, owners, []string{"n0", "n1", "n2"})
	got = strings.NewReplacer("\x1b[48;5;214m  \x1b[0m", "00", "\x1b[48;5;33m  \x1b[0m", "11", "\x1b[48;5;36m  \x1b[0m", "22").Replace(got)
	zero, two := strings.Repeat("0", 64)+"\n", strings.Repeat("2", 64)+"\n"
	want := "\n" + strings.Repeat("█", 10) + strings.Repeat("░", 31) + " 1,000 of 4,000 flights\n\n" +
		zero + zero + zero + strings.Repeat("0", 8) + strings.Repeat("2", 56) + "\n" + two + two + two + strings.Repeat("2", 62) + "··\n" +
		"00 n0: 100 vnodes   11 n1:   0 vnodes   22 n2: 155 vnodes   \n"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
