//go:build unix

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/sheaf-go/sheaf/examples/internal/campaign"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

// node is the script that runs Apache Kafka.
const node = "../../.ci/kafka/node"

// saslOffset is how far the port with SASL of a broker is above its plain one.
const saslOffset = 10

// The topics have 12 partitions with three replicas. Every 40 s a broker is killed, frozen or shut down, and is back after 15 s.
func TestJoinOnApacheKafka(t *testing.T) {
	campaign.Run(t, *duration, func(t *testing.T, port int) campaign.World {
		return startApache(t, port).world(seeds(port))
	})
}

// The join has only the permissions that the manual lists.
func TestJoinWithSASLAndACLs(t *testing.T) {
	campaign.Run(t, *duration, func(t *testing.T, port int) campaign.World {
		a := startApache(t, port, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
		a.allow(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders", "payments", "sales")
		a.allow(kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "sales")
		a.allow(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "shop", "shop.sales")
		a.allow(kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTransactionalId, "shop.sales")
		return a.world(seeds(port+saslOffset), "app", "app-secret")
	})
}

// apache is a cluster of three brokers.
type apache struct {
	*testing.T
	dir      string
	port     int // of the first
	settings []string
	brokers  [3]*exec.Cmd
	admin    *kgo.Client
}

func seeds(first int) string {
	return fmt.Sprint(proctest.Address(first), ",", proctest.Address(first+1), ",", proctest.Address(first+2))
}

func startApache(t *testing.T, port int, settings ...string) *apache {
	a := &apache{T: t, dir: t.TempDir(), port: port, settings: settings}
	if out, err := exec.Command(node, "install").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for i := range a.brokers {
		a.must(a.start(i))
		t.Cleanup(func() { a.kill(i) })
	}
	var err error
	a.admin, err = kgo.NewClient(kgo.SeedBrokers(strings.Split(seeds(port), ",")...))
	a.must(err)
	t.Cleanup(a.admin.Close)
	for _, name := range []string{"orders", "payments", "sales"} {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 12, ReplicationFactor: 3}
		a.retry(func(ctx context.Context) error { return a.create(ctx, topic) })
	}
	return a
}

func (a *apache) world(args ...string) campaign.World {
	return campaign.World{Args: args, Patience: patience, Harm: a.harm, Produce: producer(a.T, strings.Split(seeds(a.port), ",")...), Read: a.read}
}

func (a *apache) must(err error) {
	a.Helper()
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(a.dir, "log"))
		a.Fatalf("%v; the log of the brokers ends:\n%s", err, log[max(0, len(log)-3000):])
	}
}

// retry repeats a request while the brokers start.
func (a *apache) retry(request func(context.Context) error) {
	a.Helper()
	ctx, cancel := context.WithTimeout(a.Context(), 5*time.Minute)
	defer cancel()
	err := request(ctx)
	for ; err != nil && ctx.Err() == nil; err = request(ctx) {
		<-time.After(time.Second)
	}
	a.must(err)
}

func (a *apache) start(i int) error {
	log, err := os.OpenFile(filepath.Join(a.dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	id := strconv.Itoa(i + 1)
	cmd := exec.Command(node, append([]string{"serve", filepath.Join(a.dir, id), id, "3", strconv.Itoa(a.port)}, a.settings...)...)
	cmd.Stdout, cmd.Stderr, a.brokers[i] = log, log, cmd
	return cmd.Start()
}

func (a *apache) kill(i int) {
	if cmd := a.brokers[i]; cmd.Process != nil {
		_, _ = cmd.Process.Kill(), cmd.Wait() // it may have ended by itself
	}
}

func (a *apache) create(ctx context.Context, topic kmsg.CreateTopicsRequestTopic) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{topic}
	resp, err := req.RequestWith(ctx, a.admin)
	if err != nil {
		return err
	}
	err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	return a.checkAllKnow(ctx, topic.Topic)
}

// checkAllKnow fails unless each broker knows a topic. The controller confirms a new topic before
// the brokers have heard of it, and a producer soon gives up on a topic that is unknown.
func (a *apache) checkAllKnow(ctx context.Context, topic string) error {
	for _, broker := range a.admin.SeedBrokers() {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		resp, err := req.RequestWith(ctx, broker)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil {
			return err
		}
	}
	return nil
}

func (a *apache) allow(operation kmsg.ACLOperation, kind kmsg.ACLResourceType, names ...string) {
	for _, name := range names {
		req := kmsg.NewPtrCreateACLsRequest()
		req.Creations = []kmsg.CreateACLsRequestCreation{{
			ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:app", Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}
		resp, err := req.RequestWith(a.Context(), a.admin)
		a.must(err)
		a.must(kerr.ErrorForCode(resp.Results[0].ErrorCode))
	}
}

func (a *apache) harm(until time.Time) {
	const calm, outage = 25 * time.Second, 15 * time.Second
	signals := []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL, syscall.SIGTERM}
	n := 0
	for ; time.Until(until) > calm+outage; n++ {
		<-time.After(calm)
		i, signal := rand.IntN(len(a.brokers)), signals[n%len(signals)]
		a.Logf("broker %d is %v at %s", i+1, signal, time.Now().Format(time.StampMilli))
		err := a.brokers[i].Process.Signal(signal)
		if <-time.After(outage); signal == syscall.SIGSTOP {
			err = errors.Join(err, a.brokers[i].Process.Signal(syscall.SIGCONT))
		} else {
			a.kill(i)
			err = errors.Join(err, a.start(i))
		}
		if err != nil {
			a.Error(err)
			return
		}
	}
	if n == 0 {
		a.Error("the campaign is too short to harm a broker")
	}
}

// read returns the committed records of a topic, by Kafka's own consumer.
func (a *apache) read(topic string) (all []campaign.Sale) {
	var out []byte
	a.retry(func(ctx context.Context) (err error) {
		if out, err = exec.CommandContext(ctx, node, "committed", seeds(a.port), topic).Output(); err != nil {
			if failed, is := errors.AsType[*exec.ExitError](err); is {
				return fmt.Errorf("%w: %s", err, failed.Stderr)
			}
		}
		return err
	})
	for line := range bytes.Lines(out) {
		stamp, value, _ := bytes.Cut(line, []byte(" "))
		var s campaign.Sale
		millis, err := strconv.ParseInt(string(stamp), 10, 64)
		a.must(errors.Join(err, json.Unmarshal(value, &s)))
		s.At = time.UnixMilli(millis)
		all = append(all, s)
	}
	return all
}
