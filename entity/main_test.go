package entity_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/worktest"
)

func TestMain(m *testing.M) {
	worktest.Check()
	m.Run()
}
