package admission

import (
	"context"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/anyapp"
	"github.com/sheaf-go/sheaf/internal/member/settings"
)

// noVerdict ends a check that has failed. The zero Verdict would approve the release.
func noVerdict(why error) (Verdict, error) {
	err := fmt.Errorf("check: %w", why)
	return Verdict{Refusal: err}, err
}

// prepare validates an app, and sets its defaults.
func (a judge) prepare(clustered bool) error {
	if err := a.Validate(clustered); err != nil {
		return err
	}
	a.SetDefaults()
	return nil
}

// prepareAnywhere is prepare for an app without a config, which may run alone or in a cluster.
func (a judge) prepareAnywhere() error { return a.prepare(a.Validate(true) == nil) }

// CheckStore judges an app on the store of a config.
func CheckStore(ctx context.Context, app *anyapp.App, cfg settings.Config) (v Verdict, err error) {
	a := judge{app}
	clustered := settings.InCluster(cfg.State)
	err = errors.Join(a.prepare(clustered), cfg.Validate(), a.CheckMemory(cfg.State))
	if err == nil {
		err = lifecycle.InStore(ctx, cfg.State, lifecycle.Reading, func(s *lifecycle.Store) (err error) {
			v, err = a.verdictOn(ctx, deploy.Store{Objects: s.Objects, Record: s.Newest, Notes: s.Notes()}, cfg)
			return err
		})
	}
	if err != nil {
		return noVerdict(err)
	}
	return v, nil
}

// CheckBackup judges an app on the backup with a number, or on the newest.
func CheckBackup(ctx context.Context, app *anyapp.App, from backend.Config, number uint64) (v Verdict, err error) {
	a := judge{app}
	err = a.prepareAnywhere()
	if err == nil {
		err = lifecycle.InPlace(ctx, from, lifecycle.Reading, func(archive backend.Objects) error {
			objects, rec, err := lifecycle.OpenBackup(ctx, archive, number)
			if err != nil {
				return err
			}
			var cfg settings.Config
			cfg.State.VnodeCapacity = rec.Identity.Capacity
			cfg.State.Cluster.Name = rec.Identity.Cluster
			v, err = a.verdictOn(ctx, deploy.Store{Objects: objects, Record: rec}, cfg)
			return err
		})
	}
	if err != nil {
		return noVerdict(err)
	}
	return v, nil
}

// Describe returns the text of an app that [CheckDescription] reads.
func Describe(app *anyapp.App) ([]byte, error) {
	a := judge{app}
	if err := a.prepareAnywhere(); err != nil {
		return nil, fmt.Errorf("describe: %w", err)
	}
	id := a.Identity(backend.Config{})
	p := a.Program(id)
	traits := &p.Traits
	traits.KnownSteps, traits.Reach = a.Reach()
	return deploy.Describe(id, p, a.Events.ID).Text(), nil
}

// CheckDescription judges an app beside the described release that runs.
func CheckDescription(app *anyapp.App, text []byte) (Verdict, error) {
	a := judge{app}
	running, err := deploy.Parse(text)
	if err := errors.Join(err, a.prepareAnywhere()); err != nil {
		return noVerdict(err)
	}
	return a.verdictBeside(running), nil
}
