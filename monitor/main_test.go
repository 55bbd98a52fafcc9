package monitor_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/logtest"
)

func TestMain(m *testing.M) {
	// An example gives its instance the default logger, which gets each step of the start.
	logtest.Expect(" INFO ")
	m.Run()
}
