//go:build slow

package continuous_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/logtest"
)

func TestMain(m *testing.M) {
	logtest.Expect("the store is empty: restoring its backup", "the start waits until the program that writes the backup")
	m.Run()
}
