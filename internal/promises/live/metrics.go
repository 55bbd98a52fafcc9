package live

import (
	"context"
	"fmt"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/sheaf-go/sheaf/internal/promises/surface"
	"github.com/sheaf-go/sheaf/monitor"
)

// Metrics lists each metric with its type and its labels, and each value of a label, since alerts select by these values.
func Metrics(ctx context.Context) (surface.Facts, error) {
	facts := surface.Facts{}
	return facts, withInstance(ctx, func(in *instance) error {
		collector, registry := monitor.NewCollector(in), prometheus.NewRegistry()
		if err := registry.Register(collector); err != nil {
			return err
		}
		families, err := registry.Gather()
		if err != nil {
			return err
		}
		if want := countDescribed(collector); len(families) != want {
			return fmt.Errorf("the instance shows %d of %d metrics: give its app what the others need", len(families), want)
		}
		for _, family := range families {
			for _, metric := range family.GetMetric() {
				var labels []string
				for _, label := range metric.GetLabel() {
					labels = append(labels, label.GetName())
					facts[fmt.Sprintf("series %s{%s=%q}", family.GetName(), label.GetName(), label.GetValue())] = ""
				}
				facts["metric "+family.GetName()] = fmt.Sprintf("%s {%s}", strings.ToLower(family.GetType().String()), strings.Join(labels, ","))
			}
		}
		return nil
	})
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
