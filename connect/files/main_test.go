package files_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/logtest"
)

func TestMain(m *testing.M) {
	logtest.Expect("files: an option has no effect", "files: a subfolder is not read")
	m.Run()
}
