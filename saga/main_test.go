package saga_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/listtest"
)

func TestMain(m *testing.M) {
	listtest.Check()
	m.Run()
}
