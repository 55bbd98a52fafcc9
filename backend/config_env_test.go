package backend_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
)

func TestValuesComeFromTheEnvironment(t *testing.T) {
	const file = `[state]
		backend = "object_store"
		url = "mem://"
		instance_id = { env = "ID" }
		seed_peers = { env = "SEEDS" }
		vnodes = { env = "VNODES" }
		vnode_capacity = { env = "CAPACITY" }
		epoch = { env = "EPOCH" }`
	right := map[string]string{"ID": "7", "SEEDS": "a=127.0.0.1:1, b=127.0.0.1:2", "VNODES": "0,8-15", "CAPACITY": "16", "EPOCH": "200ms"}
	for name, value := range right {
		t.Setenv(name, value)
	}
	c, err := backend.Parse([]byte(file))
	if err != nil || c.InstanceID != "7" || !slices.Equal(c.SeedPeers, []string{"a=127.0.0.1:1", "b=127.0.0.1:2"}) || len(*c.Vnodes) != 2 ||
		c.VnodeCapacity != 16 || c.Epoch != 200*time.Millisecond {
		t.Fatalf("got %v, %v", c, err)
	}
	text, _ := c.Encode()
	if again, err := backend.Parse(text); err != nil || again.Epoch != c.Epoch {
		t.Errorf("%s: got %v, %v", text, again, err)
	}
	for name, wrong := range map[string]string{"ID": " ", "CAPACITY": "many", "EPOCH": "200"} {
		t.Setenv(name, wrong)
		if _, err := backend.Parse([]byte(file)); err == nil || !strings.Contains(err.Error(), "environment variable "+name) {
			t.Errorf("%s=%s: got %v", name, wrong, err)
		}
		t.Setenv(name, right[name])
	}
}
