package azure

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

type silentIdentity struct{}

func (silentIdentity) GetToken(ctx context.Context, _ policy.TokenRequestOptions) (azcore.AccessToken, error) {
	<-ctx.Done()
	return azcore.AccessToken{}, ctx.Err()
}

func TestRenewalOfATokenEndsByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, err := (timely{silentIdentity{}}).GetToken(t.Context(), policy.TokenRequestOptions{}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want a deadline", err)
		}
	})
}

func TestRefusedIdentityIsPermanent(t *testing.T) {
	for status, want := range map[int]driver.Verdict{401: driver.Refused, 412: driver.Unheard, 503: driver.Unheard} {
		if got := new(connection).Judge(&azidentity.AuthenticationFailedError{RawResponse: &http.Response{StatusCode: status}}); got != want {
			t.Errorf("status %d for a token: got verdict %d, want %d", status, got, want)
		}
	}
}
