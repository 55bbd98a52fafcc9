package kafka_test

import (
	"encoding/base64"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
)

// tellID makes the brokers name another id for the topic, until end is called.
func (b *bed) tellID(id [16]byte) (end func()) {
	p := b.fake.PartitionInfo(b.topic, 0)
	return intercept(b, func(req *kmsg.MetadataRequest) kmsg.Response { return b.describe(req, id, p.Leader, p.Epoch) })
}

func TestTopicIDsMayComeAndGo(t *testing.T) {
	for _, first := range []bool{false, true} {
		onFake(t, func(b *bed) {
			dir, c := b.TempDir(), kafka.Config{Group: "lag"}
			for run, ids := range []bool{first, !first, first} {
				b.produce(0, "1")
				end := func() {}
				if !ids {
					end = b.tellID([16]byte{})
				}
				a := b.run(dir, c)
				a.awaitSum(run + 1)
				a.stop()
				if end(); b.groupOffset("lag") != int64(run+1) {
					b.Errorf("run %d: the group has offset %d", run, b.groupOffset("lag"))
				}
			}
		})
	}
}

func TestTopicIDAppearsWhileItIsRead(t *testing.T) {
	onFake(t, func(b *bed) {
		b.produce(0, "1")
		end := b.tellID([16]byte{})
		a := b.run("", kafka.Config{})
		a.awaitSum(1)
		end()
		b.produce(1, "2")
		b.produce(0, "4")
		a.awaitSum(7)
		b.deleteTopic()
		b.createTopic()
		a.awaitProblemSoon("counts twice")
	})
}

func TestChangedIDCanBeAccepted(t *testing.T) {
	onFake(t, func(b *bed) {
		dir, id := b.TempDir(), b.fake.TopicInfo(b.topic).TopicID
		b.produce(0, "1")
		end := b.tellID([16]byte{7})
		a := b.run(dir, kafka.Config{Client: byName()})
		a.awaitSum(1)
		a.stop()
		end()
		b.produce(0, "2")
		a = b.run(dir, kafka.Config{})
		err, text := <-a.fed, base64.RawURLEncoding.EncodeToString(id[:])
		_, refused := errors.AsType[*sheaf.LogError](err)
		if !refused || !errors.Is(err, kafka.ErrRecreated) || !strings.Contains(err.Error(), text) || !strings.Contains(err.Error(), "counts twice") {
			b.Fatalf("got %v, want ErrRecreated with the id %s and a warning", err, text)
		}
		b.must(a.in.Close(b.Context()))
		b.run(dir, kafka.Config{AcceptIDs: []string{text}}).awaitSum(3)
	})
}

// byName makes a client fetch by the name of a topic.
func byName() []kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.Fetch), 12)
	return []kgo.Opt{kgo.MaxVersions(versions)}
}

func TestPartitionHasOneName(t *testing.T) {
	onFake(t, func(b *bed) {
		a := b.unfed("")
		_, err := a.in.Attach(b.Context(), "first", b.source(kafka.Config{Start: kafka.StartAtNewest()}))
		b.must(err)
		b.produce(0, "1")
		_, err = a.in.Attach(b.Context(), "second", b.source(kafka.Config{}))
		if got, is := errors.AsType[*sheaf.LogError](err); !is || got.Name != "first" {
			b.Errorf("got %v, want that the partition is read as the source first", err)
		}
	})
}
