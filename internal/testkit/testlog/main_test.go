package main

import (
	"strings"
	"testing"
)

const mixedRun = `no JSON
{"Action":"build-output","Output":"c.go:1: wrong\n"}
{"Action":"output","Package":"b","Test":"TestBad","Output":"=== RUN   TestBad\n"}
{"Action":"output","Package":"b","Test":"TestBad","Output":"got 1, want 2\n"}
{"Action":"fail","Package":"b","Test":"TestBad","Elapsed":2}
{"Action":"skip","Package":"a","Test":"TestSkipped"}
{"Action":"output","Package":"a","Output":"PASS\n"}
{"Action":"output","Package":"a","Output":"ok  \ta\t1.5s\n"}
{"Action":"pass","Package":"a","Elapsed":1.5}
{"Action":"output","Package":"b","Test":"TestGood","Output":"noise\n"}
{"Action":"pass","Package":"b","Test":"TestGood"}
{"Action":"output","Package":"b","Test":"TestHung","Output":"panic: test timed out\n"}
{"Action":"output","Package":"b","Output":"FAIL\tb\t9s\n"}
{"Action":"fail","Package":"b","Elapsed":9}
{"Action":"output","Package":"killed","Output":"last words\n"}
`

func TestScreenHasTheFailuresAndTheFileAllVerdicts(t *testing.T) {
	var screen, verdicts strings.Builder
	if err := convert(strings.NewReader(mixedRun), &screen, &verdicts); err != nil {
		t.Fatal(err)
	}
	want := "no JSON\nc.go:1: wrong\nok  \ta\t1.5s\n" +
		"got 1, want 2\npanic: test timed out\nFAIL\tb\t9s\nlast words\n"
	if got := screen.String(); got != want {
		t.Errorf("the screen has %q, want %q", got, want)
	}
	want = "fail 2.00 b TestBad\nskip 0.00 a TestSkipped\npass 1.50 a \npass 0.00 b TestGood\nfail 9.00 b \n"
	if got := verdicts.String(); got != want {
		t.Errorf("the file has %q, want %q", got, want)
	}
}

func TestScreenHasATimeoutThatIsGivenToASoundTest(t *testing.T) {
	const run = `{"Action":"output","Package":"a","Test":"TestGood","Output":"noise\n"}
{"Action":"output","Package":"a","Test":"TestGood","Output":"panic: test timed out\n"}
{"Action":"output","Package":"a","Test":"TestGood","Output":"goroutine 1\n"}
{"Action":"pass","Package":"a","Test":"TestGood"}
{"Action":"fail","Package":"a"}
`
	var screen, verdicts strings.Builder
	if err := convert(strings.NewReader(run), &screen, &verdicts); err != nil {
		t.Fatal(err)
	}
	if got, want := screen.String(), "panic: test timed out\ngoroutine 1\n"; got != want {
		t.Errorf("the screen has %q, want %q", got, want)
	}
}
