package live

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
	"github.com/sheaf-go/sheaf/monitor"
)

// Metrics lists each metric with its type and its labels, and each value of a label, since alerts select by these values.
func Metrics(ctx context.Context) (surface.Facts, error) {
	facts := surface.Facts{}
	err := errors.Join(
		addMetricsOfCalls(ctx, facts, entity.CallLimits{}),
		addMetricsOfCalls(ctx, facts, entity.CallLimits{PerMember: new(1)}),
		addMetricsOfInlets(ctx, facts), addMetricsOfBackups(ctx, facts), addMetricsOfCommands(ctx, facts))
	if err != nil {
		return nil, err
	}
	return facts, withInstance(ctx, func(in *instance) error {
		collector := monitor.NewCollector(in)
		if err := addMetrics(facts, collector, ""); err != nil {
			return err
		}
		shown := 0
		for subject := range facts {
			if strings.HasPrefix(subject, "metric ") {
				shown++
			}
		}
		if want := countDescribed(collector); shown != want {
			return fmt.Errorf("the instances show %d of %d metrics: give their apps what the others need", shown, want)
		}
		return nil
	})
}

// addMetrics adds the facts of the metrics whose names have a prefix.
func addMetrics(facts surface.Facts, collector prometheus.Collector, prefix string) error {
	registry := prometheus.NewRegistry()
	if err := registry.Register(collector); err != nil {
		return err
	}
	families, err := registry.Gather()
	for _, family := range families {
		name, kind := family.GetName(), strings.ToLower(family.GetType().String())
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		for _, metric := range family.GetMetric() {
			var labels []string
			for _, label := range metric.GetLabel() {
				labels = append(labels, label.GetName())
				facts[fmt.Sprintf("series %s{%s=%q}", name, label.GetName(), label.GetValue())] = ""
			}
			facts["metric "+name] = fmt.Sprintf("%s {%s}", kind, strings.Join(labels, ","))
		}
	}
	return err
}

// payOut is a request of a wallet.
type payOut struct{}

// Done implements [entity.Request].
func (payOut) Done(*entity.Turn, *Wallet, bool, error) {}

// addMetricsOfCalls adds the metrics that only an app of entities with calls has.
func addMetricsOfCalls(ctx context.Context, facts surface.Facts, limits entity.CallLimits) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	pay := func(context.Context, string, payOut) (bool, error) { return true, nil }
	in, err := sheaf.Open(ctx, sheaf.Config{}, entity.NewApp[kinds]("wallets", entity.Calls(pay, limits)))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close(ctx)) }()

	// Its term begins a moment after Open.
	for len(in.Status().Calls) == 0 && ctx.Err() == nil {
		<-time.After(time.Millisecond)
	}
	return addMetrics(facts, monitor.NewCollector(in), "sheaf_call")
}

// addMetricsOfCommands adds the metrics that only an app of entities has, after a reply.
func addMetricsOfCommands(ctx context.Context, facts surface.Facts) (err error) {
	in, err := sheaf.Open(ctx, sheaf.Config{}, entity.NewApp[kinds]("wallets", entity.Applies[empty]()))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close(ctx)) }()
	if err := entity.Tell(ctx, in, "ann", empty{}); err != nil {
		return err
	}
	return addMetrics(facts, monitor.NewCollector(in), "sheaf_command")
}

// addMetricsOfInlets adds the metrics that only an app with an inlet has.
func addMetricsOfInlets(ctx context.Context, facts surface.Facts) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	in, err := sheaf.Open(ctx, sheaf.Config{}, entity.NewApp[kinds]("wallets", entity.Applies[empty]()))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close(ctx)) }()
	props, err := bridge.Inlet(ctx, in, "lines", bridge.Config{})
	if err != nil {
		return err
	}
	silent := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	root := actor.NewActorSystem(actor.WithLoggerFactory(silent)).Root
	inlet := root.Spawn(props)
	defer func() { err = errors.Join(err, root.StopFuture(inlet).Wait()) }()

	// The actor opens its source a moment after its start.
	isInlet := func(s api.SourceStatus) bool { return s.Inlet != nil }
	for !slices.ContainsFunc(in.Status().Sources, isInlet) && ctx.Err() == nil {
		<-time.After(time.Millisecond)
	}
	return addMetrics(facts, monitor.NewCollector(in), "sheaf_inlet")
}

// addMetricsOfBackups adds the metrics that only a store with a continuous backup has.
func addMetricsOfBackups(ctx context.Context, facts surface.Facts) (err error) {
	dir, err := os.MkdirTemp("", "sheaf-promises")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	state := backend.Local(filepath.Join(dir, "state"))
	state.Backup = filepath.Join(dir, "backup")
	in, err := sheaf.Open(ctx, sheaf.Config{State: state}, entity.NewApp[kinds]("wallets", entity.Applies[empty]()))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close(ctx)) }()
	return addMetrics(facts, monitor.NewCollector(in), "sheaf_backup")
}

// countDescribed returns the number of metrics that a collector may show.
func countDescribed(collector prometheus.Collector) int {
	descriptions := make(chan *prometheus.Desc)
	go func() {
		collector.Describe(descriptions)
		close(descriptions)
	}()
	distinct := map[string]bool{}
	for d := range descriptions {
		distinct[d.String()] = true
	}
	return len(distinct)
}
