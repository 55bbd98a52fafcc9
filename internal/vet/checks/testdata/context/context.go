package context

import (
	"context"
	"net/http"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

func fetch(context.Context, string, shop.Charge) (string, error) {
	_, _ = (&http.Client{Timeout: time.Second}).Get("http://rates.invalid")
	_, err := http.Get("http://rates.invalid") // want `ignores the call's context`
	return "", err
}

var _ = entity.Calls(fetch, entity.CallLimits{})
