//go:build slow

package signals_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/logtest"
)

func TestMain(m *testing.M) {
	logtest.Expect("web: a command still waits")
	m.Run()
}
