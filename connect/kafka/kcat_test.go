package kafka_test

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/sheaf-go/sheaf/connect/kafka"
)

var withKcat = flag.Bool("kcat", false, "test with the program kcat, which must be installed")

// A client that shares no code with ours reads what the sink has committed, and writes what the source reads.
func TestKcatAgrees(t *testing.T) {
	if !*withKcat {
		t.Skip("needs -kcat")
	}
	brokers := os.Getenv("SHEAF_KAFKA_BROKERS")
	if brokers == "" {
		fake := kfake.MustCluster(kfake.NumBrokers(1))
		t.Cleanup(fake.Close)
		brokers = fake.ListenAddrs()[0]
	}
	onBrokers(t, strings.Split(brokers, ","), func(b *bed) {
		kcat := func(input string, args ...string) string {
			cmd := exec.CommandContext(b.Context(), "kcat", append(args, "-q", "-b", brokers, "-t", b.topic)...)
			cmd.Stdin, cmd.Stderr = strings.NewReader(input), os.Stderr
			out, err := cmd.Output()
			b.must(err)
			return string(out)
		}
		if b.sink(0).Emit(b.Context(), messages(1, tooLarge)) == nil {
			b.Fatal("Kafka took a message that is too large")
		}
		b.must(b.sink(0).Emit(b.Context(), messages(1, 3)))
		if got, want := kcat("", "-C", "-e", "-K:", "-X", "isolation.level=read_committed"), "k:1\nk:2\nk:3\n"; got != want {
			b.Errorf("kcat read %q, want %q", got, want)
		}
		for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
			kcat(strings.Repeat("10\n", 100), "-P", "-z", codec)
		}
		b.run("", kafka.Config{}).awaitSum(5006)
	})
}
