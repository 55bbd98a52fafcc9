package main

import (
	"context"
	"fmt"
	"sync"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

type instance = sheaf.Instance[int, payment, int]

const firstPort = 7470

// storesOf returns the configuration of one process, or of each member of a static cluster. Here the members
// share a process and a folder. In production each has its own machine, and they share a bucket.
func storesOf(dir string, members int) []backend.Config {
	if members <= 1 {
		return []backend.Config{backend.Disk(dir)}
	}
	all := make([]backend.Config, members)
	peers := make([]string, members)
	for i := range all {
		c := backend.ObjectStore("file://"+dir, fmt.Sprint("n", i))
		c.Cluster.Listen = fmt.Sprint("127.0.0.1:", firstPort+i)
		first, next := i*c.Capacity()/members, (i+1)*c.Capacity()/members
		c.Vnodes = backend.ListVnodes(backend.VnodeRange{First: first, Last: next - 1})
		c.SeedPeers = peers
		all[i], peers[i] = c, c.InstanceID+"="+c.Cluster.Listen
	}
	return all
}

// openAll opens the members together, since each waits for the others.
func openAll(
	ctx context.Context, cfg sheaf.Config, app sheaf.App[int, payment, int], stores []backend.Config,
) []*instance {
	all := make([]*instance, len(stores))
	var opening sync.WaitGroup
	for i, store := range stores {
		own := cfg
		own.State = store
		opening.Go(func() {
			in, err := sheaf.Open(ctx, own, app)
			must(err)
			all[i] = in
		})
	}
	opening.Wait()
	return all
}

func closeAll(ctx context.Context, all []*instance) {
	var closing sync.WaitGroup
	for _, in := range all {
		closing.Go(func() { must(in.Close(ctx)) })
	}
	closing.Wait()
}
