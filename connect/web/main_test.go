package web_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/logtest"
)

func TestMain(m *testing.M) {
	logtest.Expect("web: a request has failed", "web.States cannot show", "web.Follow cannot show", "web: path")
	logtest.Expect(`run \"Board.look\"`) // a method Join that panics
	m.Run()
}
