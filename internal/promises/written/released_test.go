package written_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
	"github.com/sheaf-go/sheaf/internal/testkit/nettest"
)

// No test here is parallel, since the form of messages is one for the whole process.

// legacyRelease is the last release that took a message inside another value for a struct.
const legacyRelease = "v0.4.0"

func factsOf(t *testing.T, release string) surface.Facts {
	t.Helper()
	text, err := os.ReadFile("testdata/" + release + ".txt")
	must(t, err)
	facts, err := surface.Parse(string(text))
	must(t, err)
	return facts
}

func wantFacts(t *testing.T, release string, want, now surface.Facts) {
	t.Helper()
	for _, broken := range want.BrokenBy(now) {
		t.Errorf("%s: %s", release, broken)
	}
}

// dropsAField reports whether v0.4.0 read the text of a fact without a field that the text sets. Release
// v0.5.0 refused those texts, so only the setting brings that reading back.
func dropsAField(subject string) bool {
	return strings.HasSuffix(subject, " skipped key") || strings.HasSuffix(subject, " skipped hex")
}

func TestReleasedBytesStay(t *testing.T) {
	now := observe(t)
	names, err := filepath.Glob("testdata/*.txt")
	must(t, err)
	for _, name := range names {
		release := strings.TrimSuffix(filepath.Base(name), ".txt")
		want := factsOf(t, release)
		if release == legacyRelease { // where v0.5.0 differs, only the setting can serve both
			newer := factsOf(t, "v0.5.0")
			maps.DeleteFunc(want, func(subject, _ string) bool { return newer[subject] != "" || dropsAField(subject) })
		}
		wantFacts(t, release, want, now)
	}
}

func TestReleasedBytesOfTheLegacyFormComeWithTheSetting(t *testing.T) {
	sheaf.SetLegacyProtobuf(true)
	defer sheaf.SetLegacyProtobuf(false)
	wantFacts(t, legacyRelease, factsOf(t, legacyRelease), observe(t))
}

func TestReleasedBytesOfCodecsFollowTheLevel(t *testing.T) {
	var config sheaf.Config
	config.State.Level = 6
	in, err := sheaf.Open(t.Context(), config, lastEvent())
	must(t, err)
	defer func() { must(t, in.Close(t.Context())) }()

	// The codecs write what v0.4.0 did, and the level changes no JSON.
	want := factsOf(t, "v0.5.0")
	for subject, bytes := range factsOf(t, legacyRelease) {
		if strings.HasPrefix(subject, "CBOR ") || strings.HasPrefix(subject, "default codec ") {
			want[subject] = bytes
		}
	}
	wantFacts(t, "at level 6", want, observe(t))

	must(t, in.Finalize(t.Context()))
	wantFacts(t, "after Finalize", factsOf(t, "v0.5.0"), observe(t))
}

// wantLegacy checks whether package cbor reads what a codec writes, as release v0.4.0 has to.
func wantLegacy(t *testing.T, when string, c sheaf.Codec[mixed], want bool) {
	t.Helper()
	encoded, err := c.Append(nil, new(mixeds()["times"]))
	must(t, err)
	if err := cbor.Unmarshal(encoded, new(mixed)); (err == nil) != want {
		t.Errorf("%s: package cbor reads %x with the error %v, want the legacy form: %t", when, encoded, err, want)
	}
}

func TestLegacyFormLastsAsLongAsAMemberOrClientAtLevelSix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := storehook.WithTransport(t.Context(), nettest.New(1).Open)
		config := sheaf.Config{State: backend.ObjectStore("mem://", "n0")}
		config.State.SeedPeers = []string{"n0=127.0.0.1:1"}
		config.State.Cluster.Listen = "127.0.0.1:1"
		config.State.Level = 6
		app := lastEvent()

		member, err := sheaf.Open(ctx, config, app)
		must(t, err)
		client, err := sheaf.Dial(ctx, config, app)
		must(t, err)
		must(t, member.Close(ctx))
		wantLegacy(t, "with only a client", app.EventCodec, true)
		must(t, client.Close(ctx))
		wantLegacy(t, "after the last Close", app.EventCodec, false)
	})
}

// Neither has an instance that has published a record when it encodes its first state.
func TestImportAndPreloadAtLevelSixWriteTheLegacyForm(t *testing.T) {
	config := sheaf.Config{State: backend.Local(t.TempDir())}
	config.State.Level = 6
	app := lastEvent()
	keys := func(yield func(sheaf.Imported[string, mixed], error) bool) {
		wantLegacy(t, "during an import", app.StateCodec, true)
		yield(sheaf.Imported[string, mixed]{Key: "key", State: mixeds()["times"]}, nil)
	}
	must(t, sheaf.Import(t.Context(), config, app, keys, nil))
	wantLegacy(t, "after the import", app.StateCodec, false)
	first, err := sheaf.Open(t.Context(), config, app)
	must(t, err)
	must(t, first.Close(t.Context()))

	var migrated atomic.Bool
	app.Version++
	app.Migrate = func(_ int, old []byte) (mixed, error) {
		migrated.Store(true)
		wantLegacy(t, "during a migration", app.StateCodec, true)
		var state mixed
		err := app.StateCodec.Decode(old, &state)
		return state, err
	}
	second, err := sheaf.Open(storehook.WithPreload(t.Context()), config, app)
	must(t, err)
	must(t, second.Close(t.Context()))
	if !migrated.Load() {
		t.Error("no state was migrated")
	}
}

// The shape in the store lets a program rename a field of a message, which the legacy form would lose.
func TestCodecWithARecordedShapeNeverWritesTheLegacyForm(t *testing.T) {
	sheaf.SetLegacyProtobuf(true)
	defer sheaf.SetLegacyProtobuf(false)
	for name, states := range map[string]sheaf.Codec[mixed]{"default": nil, "CBOR": sheaf.CBOR[mixed]()} {
		app := lastEvent()
		app.StateCodec = states
		in, err := sheaf.Open(t.Context(), sheaf.Config{}, app)
		must(t, err)
		wantLegacy(t, name, inside.PartsOf[mixed](in).Codec, false)
		must(t, in.Close(t.Context()))
	}
}
