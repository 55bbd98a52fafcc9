//go:build unix

package main_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/sheaf-go/sheaf/cmd/demo/internal/cluster"
	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/remote/gossip"
)

var buildImage = flag.Bool("image", false, "run the command of deploy/Dockerfile that builds the programs, and deploy those")

// container is what a deployment says of one member.
type container struct {
	hosts  []string // its names and addresses
	env    map[string]string
	probes []string // paths
}

func deployed(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile("../../deploy/" + file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// instructions returns the arguments of the instructions of one kind in the Dockerfile.
func instructions(t *testing.T, kind string) (all []string) {
	for line := range strings.Lines(deployed(t, "Dockerfile")) {
		if rest, is := strings.CutPrefix(strings.TrimSpace(line), kind+" "); is {
			all = append(all, rest)
		}
	}
	if len(all) == 0 {
		t.Fatalf("the Dockerfile has no %s", kind)
	}
	return all
}

func TestComposeFileRunsAsProcesses(t *testing.T) {
	t.Parallel()
	var compose struct {
		Services map[string]struct{ Environment map[string]string }
	}
	if err := yaml.Unmarshal([]byte(deployed(t, "compose.yaml")), &compose); err != nil {
		t.Fatal(err)
	}
	var all []container
	for name, service := range compose.Services {
		all = append(all, container{hosts: []string{name}, env: service.Environment, probes: []string{"/readyz"}})
	}
	runContainers(t, all)
}

func TestStatefulSetRunsAsProcesses(t *testing.T) {
	t.Parallel()
	type probe struct {
		Get struct{ Path string } `yaml:"httpGet"`
	}
	var set struct {
		Kind     string
		Metadata struct{ Name string }
		Spec     struct {
			Replicas int
			Service  string `yaml:"serviceName"`
			Template struct {
				Spec struct {
					Containers []struct {
						Startup   probe `yaml:"startupProbe"`
						Liveness  probe `yaml:"livenessProbe"`
						Readiness probe `yaml:"readinessProbe"`
						Env       []struct {
							Name, Value string
							From        map[string]map[string]string `yaml:"valueFrom"`
						}
					}
				}
			}
		}
	}
	for documents := yaml.NewDecoder(strings.NewReader(deployed(t, "statefulset.yaml"))); set.Kind != "StatefulSet"; {
		if err := documents.Decode(&set); err != nil {
			t.Fatal(err)
		}
	}
	var all []container
	for i := range set.Spec.Replicas {
		spec, pod, ip := set.Spec.Template.Spec.Containers[0], fmt.Sprint(set.Metadata.Name, "-", i), fmt.Sprint("address-", i)
		c := container{[]string{"[" + ip + "]", pod + "." + set.Spec.Service}, map[string]string{}, []string{spec.Startup.Get.Path, spec.Liveness.Get.Path, spec.Readiness.Get.Path}}
		for _, v := range spec.Env {
			value := v.Value + map[string]string{"metadata.name": pod, "status.podIP": ip}[v.From["fieldRef"]["fieldPath"]]
			for name, earlier := range c.env {
				value = strings.ReplaceAll(value, "$("+name+")", earlier)
			}
			c.env[v.Name] = value
		}
		all = append(all, c)
	}
	runContainers(t, all)
}

// What only Kubernetes acts on is at least there.
func TestStatefulSetIsFitForRollouts(t *testing.T) {
	t.Parallel()
	text := deployed(t, "statefulset.yaml")
	for documents := yaml.NewDecoder(strings.NewReader(text)); ; {
		if err := documents.Decode(new(yaml.Node)); err == io.EOF {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	for what, pattern := range map[string]string{
		"an image with a tag":                `image: [\w-]+:\d`,
		"members on different nodes":         `topologyKey: kubernetes.io/hostname\s+maxSkew: 1\s+whenUnsatisfiable: DoNotSchedule`,
		"a budget that lets unready pods go": `unhealthyPodEvictionPolicy: AlwaysAllow`,
		"a store that must exist":            `SHEAF_MUST_EXIST: "true"`,
		"addresses that may be IPv6":         `(?s)"\[\$\(POD_IP\)]:7070".*"\[\$\(POD_IP\)]:7946"`,
		"a pause before SIGTERM":             `preStop:.*\s+sleep: { seconds: [1-9]`,
		"a numeric user that is not root":    `runAsNonRoot: true\s+runAsUser: [1-9]`,
		"a container without privileges":     `allowPrivilegeEscalation: false\s+readOnlyRootFilesystem: true`,
		"a fifth more memory than Go takes":  `(?s)GOMEMLIMIT, value: 850MiB.*limits: { memory: 1Gi }`,
		"a service without the monitor":      `name: sheaf-http .*\n(.*\n){3} +- { name: http, port: 8080 }\n---`,
		"a probe that needs no seal":         `readinessProbe:.*\s+httpGet: { path: "/readyz\?for=reads"`,
	} {
		if !regexp.MustCompile(pattern).MatchString(text) {
			t.Errorf("the file lacks %s", what)
		}
	}
}

// runContainers runs the command of the image for each container. Each host and port becomes a port on loopback, and each path a temporary one.
func runContainers(t *testing.T, all []container) {
	if !*buildImage {
		t.Skip("runs with -image")
	}
	dir, ports := t.TempDir(), []string{":7070", ":7946", ":8081"}
	addresses, err := cluster.FreeAddresses(t.Context(), len(ports)*len(all))
	if err != nil || len(all) != 3 {
		t.Fatalf("%d containers: %v", len(all), err)
	}
	var ids, moves, command []string
	for i, c := range all {
		ids = append(ids, c.env["SHEAF_ID"])
		for _, host := range c.hosts {
			for k, port := range ports {
				to := addresses[len(ports)*i+k]
				if strings.HasPrefix(host, "[") {
					to = "[" + strings.Replace(to, ":", "]:", 1)
				}
				moves = append(moves, host+port, to)
			}
		}
	}
	moves = append(moves, "/run/sheaf", dir, "/etc/sheaf", "../../deploy")
	call("certs", "--dir", dir, "--ids", strings.Join(ids, ",")).want(t, 0)
	if err := os.WriteFile(filepath.Join(dir, "gossip.key"), []byte(gossip.NewKey()), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(instructions(t, "CMD")[0]), &command); err != nil {
		t.Fatal(err)
	}
	var members []*subprocess.Process
	for i, c := range all {
		here := strings.NewReplacer(append(slices.Clone(moves), ports[0], addresses[3*i], ports[1], addresses[3*i+1], ports[2], addresses[3*i+2])...)
		cmd := exec.Command(programOfImage(t, dir), strings.Fields(here.Replace(strings.Join(command, " ")))...)
		env := strings.Fields(strings.Join(instructions(t, "ENV"), " "))
		for _, name := range slices.Sorted(maps.Keys(c.env)) {
			env = append(env, name+"="+c.env[name])
		}
		cmd.Env = slices.Concat(os.Environ(), strings.Fields(here.Replace(strings.Join(env, " "))), []string{asDemo + "=1", "SHEAF_URL=file://" + dir + "/state"})
		p, err := subprocess.Start(cmd, func(string) {})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.Kill)
		members = append(members, p)
	}
	for i, c := range all {
		for _, path := range c.probes {
			awaitBody(t, members[i], "http://"+addresses[3*i+2]+path, `^ok\n`)
		}
		awaitBody(t, members[i], "http://"+addresses[3*i+2]+"/metrics", `(?s)sheaf_events_total [1-9].*sheaf_members 3\n`)
	}
	for _, p := range members {
		if p.Signal(syscall.SIGTERM); p.Err() != nil {
			t.Error(p.Err())
		}
	}
}

// programOfImage returns what the Dockerfile builds.
func programOfImage(t *testing.T, dir string) string {
	words := strings.Fields(strings.ReplaceAll(instructions(t, "RUN")[0], "/out/", dir+"/"))
	build := exec.Command(words[0], words[1:]...)
	build.Dir = "../.."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join(dir, strings.Trim(instructions(t, "ENTRYPOINT")[0], `[]"`))
}

// request sends one request with some headers, each a name and a value. The code is 0 if there is no answer.
func request(t *testing.T, method, url string, headers ...string) (code int, body []byte) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Host, r.Close = r.Header.Get("Host"), true
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, []byte(err.Error())
	}
	defer response.Body.Close()
	body, _ = io.ReadAll(response.Body) // a part of it does not match
	return response.StatusCode, body
}

// awaitBody waits until a process answers with a body that matches a pattern.
func awaitBody(t *testing.T, p *subprocess.Process, url, pattern string) {
	t.Helper()
	for end := time.Now().Add(4 * time.Minute); ; <-time.After(100 * time.Millisecond) {
		code, body := request(t, http.MethodGet, url)
		switch {
		case code == http.StatusOK && regexp.MustCompile(pattern).Match(body):
			return
		case p.HasEnded():
			t.Fatalf("%s: the process has ended: %v", url, p.Err())
		case time.Now().After(end):
			t.Fatalf("%s: got %d %.500s, want %s", url, code, bytes.TrimSpace(body), pattern)
		}
	}
}
