package service

import (
	"context"
	"net/http"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/monitor"
)

// RunWithHandOver is Main with state.hand_over. That needs a real bucket, so the instance itself lacks the setting.
func RunWithHandOver(
	app sheaf.App[string, string, int],
	routes func(context.Context, *sheaf.Instance[string, string, int]) (http.Handler, error),
) error {
	open := func(ctx context.Context, config sheaf.Config) (*opened, error) {
		config.State.HandOver = false
		return openerOf(app, monitor.Options{}, routes)(ctx, config)
	}
	return run(app.Name, sheaf.Config{State: backend.Config{HandOver: true}}, open)
}
