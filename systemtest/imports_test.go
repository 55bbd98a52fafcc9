package systemtest_test

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

const (
	module     = "github.com/sheaf-go/sheaf"
	protoactor = "github.com/asynkron/protoactor-go"
)

// mayImport is the import table of the design. It lists the packages of this module that the packages in each folder,
// and below it, may import. A folder may always import packages below itself, and the utilities. Tests may also import
// packages whose names end in "test".
func mayImport() map[string][]string {
	return map[string][]string{
		"internal/backoff":     {},
		"internal/layout":      {},
		"internal/keytext":     {},
		"internal/untyped":     {},
		"internal/heat":        {},
		"internal/gate":        {},
		"internal/browsertest": {},
		"internal/slowtest":    {},
		"internal/lifecycle":   {"vnode", "backend", "merger", "internal/parcel", "internal/feed"},
		"internal/feed":        {"vnode", "backend", "internal/parcel", "actors/api"},
		"window":               {"."},
		"internal/format1":     {"vnode", "backend", "internal/lifecycle"},
		"internal/findings":    {"actors/api"},
		"monitor":              {".", "vnode", "backend", "actors/api", "internal/findings", "internal/untyped"},
		"internal/deep":        {},
		"internal/stall":       {},
		"internal/reason":      {},
		"internal/protovalue":  {},
		"internal/receipt":     {},
		"internal/connecttest": {".", "backend", "sheaftest"},
		"connect/natsjs":       {"."},
		"connect/web":          {".", "backend"},
		"connect/protocluster": {"remote"},
		"internal/origin":      {},
		"vnode":                {"internal/stall", "internal/lane", "internal/receipt"},
		"internal/lane":        {},
		"internal/deal":        roomsBefore("internal/deal"),
		"internal/repair":      {"vnode", "backend", "internal/parcel"},
		"backend":              {"vnode"},
		"merger":               {"vnode", "internal/origin"},
		"remote":               {"vnode"},
		"actors/api":           roomsBefore("actors/api"),
		"actors/protocol":      {"vnode", "backend", "merger", "internal/repair", "internal/parcel"},
		"internal/parcel":      {"vnode", "backend"},
		"internal/local":       roomsBefore("internal/local"),
		"internal/wire":        roomsBefore("internal/wire"),
		"internal/cluster":     roomsBefore("internal/cluster"),
		"internal/ingest":      roomsBefore("internal/ingest"),
		"internal/state":       roomsBefore("internal/state"),
		"internal/lead":        roomsBefore("internal/lead"),
		"actors":               roomsBefore("actors"),
		"internal/roomtest":    {"vnode", "backend", "remote", "actors/api", "internal/local", "internal/cluster"},
		".":                    {"vnode", "backend", "merger", "remote", "actors", "actors/api", "actors/protocol", "internal/repair", "internal/receipt", "internal/ingest", "internal/feed", "internal/lifecycle", "internal/storehook"},
		"actors/bridge":        {"."},
		"connect/kafka":        {".", "backend"},
		"sheaftest":            {".", "vnode", "backend", "merger", "internal/storehook", "internal/nettest"},
		"systemtest": {
			".", "internal/origin", "vnode", "backend", "remote", "internal/repair", "internal/parcel", "actors", "actors/api", "actors/protocol", "internal/lifecycle", "internal/storehook",
		},
		"internal/storehook":  {"backend", "remote"},
		"internal/nettest":    {"vnode", "remote"},
		"internal/promises":   {".", "vnode", "backend", "remote", "internal/storehook", "internal/nettest"},
		"internal/servertest": {"backend", "vnode"},
		"connect/files":       {".", "backend"},
		"cmd": {
			".", "connect/files", "monitor", "vnode", "backend", "merger", "remote", "actors", "actors/api", "internal/repair", "internal/parcel",
			"internal/lifecycle", "internal/format1", "internal/findings", "internal/untyped",
		},
		"bench": {".", "monitor", "vnode", "backend", "merger", "remote", "internal/storehook"},
	}
}

func utilities() []string {
	return []string{"internal/backoff", "internal/deep", "internal/reason", "internal/protovalue", "internal/layout", "internal/keytext", "internal/heat", "internal/gate"}
}

// roomsBefore lists what a package of the engine may import.
func roomsBefore(room string) []string {
	order := []string{
		"internal/stall", "internal/lane", "internal/receipt", "vnode", "backend", "internal/parcel", "internal/repair", "merger", "remote", "actors/protocol", "actors/api", "internal/origin",
		"internal/feed", "internal/deal", "internal/local", "internal/wire", "internal/cluster", "internal/ingest", "internal/state", "internal/lead", "actors",
	}
	return order[:slices.Index(order, room)]
}

// protoactorUsers lists the folders that may import protoactor. They may import only its actor package.
func protoactorUsers() []string {
	return []string{"vnode", "merger", "actors", "actors/bridge", "internal/local", "internal/cluster", "internal/state", "internal/lead", "internal/roomtest"}
}

// notLinked lists packages that a program must not link by importing the root package: drivers of clouds, gossip, and
// protoactor's own remoting.
func notLinked() []string {
	return []string{
		"cloud.google.com/", "github.com/aws/", "github.com/Azure/", "github.com/hashicorp/memberlist", "github.com/twmb/franz-go",
		protoactor + "/remote", protoactor + "/cluster", protoactor + "/persistence",
		"github.com/jszwec/csvutil", "github.com/nats-io/",
	}
}

// maxLinked is the largest number of other modules that a program links by importing the root package. Most come with
// protoactor (metrics, logs) and the blob library. Raising the number must be a conscious decision.
const maxLinked = 45

// goPackage holds the output of go list for a package.
type goPackage struct {
	ImportPath   string
	Imports      []string
	TestImports  []string
	XTestImports []string
	Module       *struct{ Path string }
}

func goList(t *testing.T, args ...string) []goPackage {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-json=ImportPath,Imports,TestImports,XTestImports,Module"}, args...)...)
	out, err := cmd.Output()
	if err != nil {
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			t.Fatalf("%v: %v\n%s", cmd, err, exit.Stderr)
		}
		t.Fatal(err)
	}
	var all []goPackage
	for d := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p goPackage
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatalf("%v: %v", cmd, err)
		}
		all = append(all, p)
	}
}

// folderOf returns the folder of a package of this module; false for others.
func folderOf(pkg string) (string, bool) {
	if pkg == module {
		return ".", true
	}
	return strings.CutPrefix(pkg, module+"/")
}

// rowOf returns the row of the table for a folder: its own row, or that of the nearest folder above.
func rowOf(t *testing.T, folder string) string {
	t.Helper()
	table := mayImport()
	for row := folder; row != "."; row = path.Dir(row) {
		if _, ok := table[row]; ok {
			return row
		}
	}
	if folder != "." {
		t.Errorf("folder %s is in no row of the import table", folder)
	}
	return "."
}

// within reports whether a folder is equal to another or below it.
func within(folder, above string) bool {
	return folder == above || (above != "." && strings.HasPrefix(folder, above+"/"))
}

func TestImportsRunOneWay(t *testing.T) {
	t.Parallel()
	packages := goList(t, module+"/...")
	if len(packages) < 8 {
		t.Fatalf("go list found %d packages: %v", len(packages), packages)
	}
	for _, p := range packages {
		folder, _ := folderOf(p.ImportPath)
		row := rowOf(t, folder)
		allowed := mayImport()[row]
		check := func(imports []string, inTests bool) {
			for _, i := range imports {
				to, ours := folderOf(i)
				switch {
				case !ours, within(to, row), slices.Contains(utilities(), to), inTests && (strings.HasSuffix(to, "test") || to == "internal/storehook"):
				case inTests && row == "actors/protocol" && (to == "internal/deal" || to == "internal/lane"): // the simulator runs all rules
				case !slices.Contains(allowed, rowOf(t, to)):
					t.Errorf("%s imports %s (tests: %v); folder %s may import %v", folder, to, inTests, row, allowed)
				}
			}
		}
		check(p.Imports, false)
		check(p.TestImports, true)
		check(p.XTestImports, true)
	}
}

func TestProtoactorIsUsedForActorsAlone(t *testing.T) {
	t.Parallel()
	users := protoactorUsers()
	for _, p := range goList(t, module+"/...") {
		folder, _ := folderOf(p.ImportPath)
		for _, i := range slices.Concat(p.Imports, p.TestImports, p.XTestImports) {
			if !within(i, protoactor) || folder == "connect/protocluster" { // it connects to the program's own cluster
				continue
			}
			if i != protoactor+"/actor" {
				t.Errorf("%s imports %s; only %s/actor is used", folder, i, protoactor)
			}
			if !slices.Contains(users, folder) && slices.Contains(p.Imports, i) {
				t.Errorf("%s imports %s; only %v may", folder, i, users)
			}
		}
	}
}

func TestCoreLinksNoCloud(t *testing.T) {
	t.Parallel()
	modules := map[string]bool{}
	for _, p := range goList(t, "-deps", module) {
		if p.Module != nil && p.Module.Path != module {
			modules[p.Module.Path] = true
		}
		for _, no := range notLinked() {
			if strings.HasPrefix(p.ImportPath, no) {
				t.Errorf("the root package links %s", p.ImportPath)
			}
		}
		folder, ours := folderOf(p.ImportPath)
		if ours && !within(folder, "remote/transport") && slices.ContainsFunc(p.Imports, func(i string) bool { return within(i, "google.golang.org/grpc") }) {
			t.Errorf("%s imports grpc: only the transport of a cluster may", p.ImportPath)
		}
	}
	if len(modules) > maxLinked {
		t.Errorf("the root package links %d other modules, the budget is %d: %v", len(modules), maxLinked, slices.Sorted(maps.Keys(modules)))
	}
	t.Logf("%d other modules are linked, of %d", len(modules), maxLinked)
}
