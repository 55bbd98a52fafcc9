//go:build slow

package deploys_test

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	v1 "github.com/sheaf-go/sheaf/systemtest/deploys"
	"github.com/sheaf-go/sheaf/view"
	"github.com/sheaf-go/sheaf/vnode"
)

func editing(id, does string) entity.Event { return entity.Telling(id, v1.Edit{Does: does}) }

func TestEarlierReleaseKeepsUnknownFieldsAndKinds(t *testing.T) {
	for _, mode := range []string{"segments", "journal", "tables"} {
		t.Run(mode, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				cfg := s.alone()
				cfg.State.Journal = mode == "journal"
				if mode == "tables" {
					cfg.State.Memory = 1 << 20
					cfg.State.CacheDir = t.TempDir()
				}
				crash(start(s, cfg, v1.NewClub(), editing("ann", "")))
				crash(start(s, cfg, newClub(), entity.Telling("ann", enrol{}), entity.Telling("bob", enrol{}),
					entity.Telling("cem", enrol{}), entity.Telling("7", rent{})))

				back := start(s, cfg, v1.NewClub(), editing("ann", "give"), editing("bob", "move out"),
					editing("bob", "move in"), editing("cem", "delete"), editing("cem", ""))
				pass(2 * time.Minute) // the last timer of the locker ends
				wantText(t, entity.Tell(s.context(), back, "ann", v1.Edit{Does: "refuse"}), "refused")
				must(t, entity.Tell(s.context(), back, "ann", v1.Edit{Does: "reverse"}))
				crash(back)

				in, ann, bob := start(s, cfg, newClub()), enrolled(), enrolled()
				ann.Visits, bob.Visits = 2, 2
				ann.Items = []item{ann.Items[1], ann.Items[0]}
				bob.Home = &place{City: "Rome"}
				bob.Places["work"] = *bob.Home
				all := map[string]Member{"ann": ann, "bob": bob, "cem": {Visits: 1}, "dora": {Items: bob.Items[:1]}}
				for id, wanted := range all {
					if got := stateOf[Member](s, in, id); !reflect.DeepEqual(got, wanted) {
						t.Errorf("%s is %+v, want %+v", id, got, wanted)
					}
				}
				want(t, "the locker", stateOf[Locker](s, in, "7"), Locker{true})
			})
		})
	}
}

func TestMemberThatOutlastsALaterReleaseKeepsItsFields(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		const entities = 16
		stays := start(s, s.member(0), v1.NewClub(), editing("ann", ""))
		later := []*entity.Instance[club]{start(s, s.member(1), newClub()), start(s, s.member(2), newClub())}
		pass(5 * time.Second)
		for id := range entities {
			must(t, entity.Tell(s.context(), later[0], fmt.Sprint(id), enrol{}))
		}
		want(t, "a remote read", stateOf[v1.Member](s, stays, "0").Home.City, "Bonn")

		earlier := []*entity.Instance[v1.Club]{stays}
		for n, in := range later {
			must(t, in.Close(s.context()))
			earlier = append(earlier, start(s, s.member(1+n), v1.NewClub()))
			pass(5 * time.Second)
		}
		for id := range entities {
			must(t, entity.Tell(s.context(), stays, fmt.Sprint(id), v1.Edit{}))
		}
		_, err := view.Of(s.context(), stays, nil)
		must(t, err)
		for _, in := range earlier {
			must(t, in.Close(s.context()))
		}

		in, wanted := start(s, s.member(0), newClub()), enrolled()
		wanted.Visits = 1
		for id := range entities {
			want(t, "all is kept", reflect.DeepEqual(stateOf[Member](s, in, fmt.Sprint(id)), wanted), true)
		}
	})
}

func plainRelease[S any](version int, update func(*S)) sheaf.App[string, int, S] {
	return sheaf.App[string, int, S]{
		Name: "plain", Version: version, KeyOf: func(int) string { return "key" },
		Update: func(_ *sheaf.Turn, s *S, _ int) error {
			update(s)
			return nil
		},
	}
}

func TestFieldThatAMigrationDropsDoesNotComeBack(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		crash(start(s, s.alone(), plainRelease(1, func(x *item) { x.Colour = "red" }), 0))
		dropping := plainRelease(2, func(x *v1.Item) { x.Name = "cap" })
		dropping.Migrate = func(_ int, state []byte) (x v1.Item, err error) {
			err = vnode.CBOR[v1.Item]().Decode(state, &x)
			return x, err
		}
		crash(start(s, s.alone(), dropping, 0))
		start(s, s.alone(), plainRelease(3, func(x *item) { want(t, "the state", *x, item{Name: "cap"}) }), 0)
	})
}
