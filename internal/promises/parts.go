package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf/internal/promises/live"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
)

func allParts() []string {
	return []string{"api", "commands", "config", "json", "metrics", "record", "routes"}
}

// view returns the facts of a part that hold now. Types have the names that they have in released, which may be nil.
type view func(released surface.Facts) surface.Facts

// observe compiles or runs what a part is about.
func observe(ctx context.Context, part string) (view, error) {
	switch part {
	case "api":
		packages, err := surface.Load(ctx)
		return func(released surface.Facts) surface.Facts { return surface.API(packages, released) }, err
	case "commands":
		return fixed(surface.Commands(ctx, "demo", "sheaf", "sheafvet"))
	case "config":
		return fixed(surface.Config(), nil)
	case "json":
		return fixed(live.CommandJSON(ctx))
	case "metrics":
		return fixed(live.Metrics(ctx))
	case "record":
		return fixed(surface.Record(), nil)
	case "routes":
		return fixed(live.Routes(ctx))
	}
	return nil, fmt.Errorf("no part %q: want one of %s", part, strings.Join(allParts(), ", "))
}

// fixed returns the view of facts that are spelled alike for every release.
func fixed(facts surface.Facts, err error) (view, error) {
	return func(surface.Facts) surface.Facts { return facts }, err
}
