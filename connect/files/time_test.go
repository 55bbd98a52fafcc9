package files_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/sheaf-go/sheaf/connect/files"
)

func TestSpellingsOfATime(t *testing.T) {
	want := time.Date(2001, 10, 31, 18, 30, 0, 0, time.UTC)
	for _, text := range []string{
		"2001-10-31T18:30", "2001-10-31 18:30:00.000Z", "2001/10/31 19:30 +0100", "31.10.2001, 18:30", "10/31/2001 6:30 pm", "31/10/2001 18:30 UTC",
		"31-Oct-2001 18:30", "October 31, 2001 6:30:00 PM", "2001-11-01T00:00:00+05:30", "2001-10-31 18:30:00,000", "2001-10-31 18:30:00+00",
		"1004553000", "1004553000.0", "1004553000000", "1004553000000000", "1004553000000000000", "20011031183000", "200110311830", "20011031T183000Z",
		"Wed, 31 Oct 2001 18:30:00 GMT", "Wed, 31 Oct 2001 13:30:00 -0500", "Wednesday, October 31, 2001 6:30 PM UTC", "Wed Oct 31 18:30:00 UTC 2001",
		"2001-10-31 18:30:00 +0000 UTC", "2001-10-31 19:30:00 +0100 CET m=+0.001", "2001-10-31 15:30:00 -0300 -03", "2001 Oct 31 06:30:00 PM",
		"31.10.2001\u202f6:30\u00a0PM",
	} {
		if got, err := files.ParseTime(text); err != nil || !got.Equal(want) {
			t.Errorf("%s: got %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "1/2/2001", "31/10/01", "2001-02-30", "37195", "2001-10-31 18:30 CST", "Wed, 31 Oct 2001 18:30:00 EST", "2001-10", "2001103118", "10045530000",
		"2001-10-31 18:30 GMT+3",
	} {
		if got, err := files.ParseTime(text); err == nil {
			t.Errorf("%s: got %v, want an error", text, got)
		}
	}
}

type stamped struct{ At time.Time }

func (s stamped) String() string { return s.At.UTC().Format("2006-01-02 15:04:05.999") }

func TestLayoutAndLocationLeaveNothingToGuess(t *testing.T) {
	berlin := must(time.LoadLocation("Europe/Berlin"))
	const dayFirst, named, misfit, unknown = "02/01/2006", "2006-01-02 15:04 MST", "<…correct the file or the layout>", "<…a place with that zone>"
	for _, c := range []struct {
		layout     string
		location   *time.Location
		text, want string
	}{
		{dayFirst, nil, "03/04/2024", "2024-04-03 00:00:00"},
		{dayFirst, nil, "3/4/2024 10:30", "2024-04-03 10:30:00"},
		{dayFirst, nil, "2024-03-14", "2024-03-14 00:00:00"},
		{dayFirst, nil, "03/14/2024", misfit},
		{dayFirst, nil, "3-14-2024 10:30", misfit},
		{"01/02/2006", nil, "14/03/2024", misfit},
		{"01.02.2006", nil, "14.03.2024", misfit},
		{"01.02.2006", nil, "3.4.2024", "2024-03-04 00:00:00"},
		{"2006-02-01", nil, "2024-03-14", misfit},
		{"02012006", nil, "20240314", misfit},
		{"unix", nil, "2024031410.5", "2034-02-20 06:56:50.5"},
		{"unixmilli", nil, "-1500", "1969-12-31 23:59:58.5"},
		{"unix", nil, "1710412200000", misfit},
		{named, nil, "2026-10-25 02:40 CEST", unknown},
		{named, nil, "2026-10-25 02:40 GMT+3", unknown},
		{named, nil, "2026-10-25 02:40 GMT", "2026-10-25 02:40:00"},
		{named, berlin, "2026-10-25 02:40 CEST", "2026-10-25 00:40:00"},
		{named, berlin, "2026-10-25 02:40 EST", unknown},
		{"2006-01-02 15:04 -0700 MST", nil, "2026-10-25 02:40 +0200 CEST", "2026-10-25 00:40:00"},
		{"", berlin, "2026-10-25 02:20 CET", "2026-10-25 01:20:00"},
		{"", berlin, "2026-07-01 12:00", "2026-07-01 10:00:00"},
		{"", berlin, "2026-07-01 12:00 UTC", "2026-07-01 12:00:00"},
		{"", berlin, "2026-10-25 02:20", "<…write it with an offset>"},
		{"", berlin, "2026-03-29 02:20", "<…write it with an offset>"},
	} {
		for text, format := range map[string]files.Format[stamped]{"at\n" + c.text: files.CSV[stamped](), fmt.Sprintf(`{"at":%q}`, c.text): files.JSON[stamped]()} {
			format.TimeLayout, format.Location = c.layout, c.location
			wantText(t, c.layout+": "+text, decoded(strings.NewReader(text), format), c.want)
		}
	}
}
