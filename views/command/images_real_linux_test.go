package command

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/docker/go-units"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/cli"
)

// ownEngine is a real engine that only one test uses.
type ownEngine struct {
	*testing.T
	dir string
}

func startOwnEngine(t *testing.T) ownEngine {
	if os.Getenv("RINGSIDE_TEST_ALL") != "1" || os.Getenv("RINGSIDE_TEST_ENGINE_A") == "" {
		t.Skip("needs RINGSIDE_TEST_ALL=1 and what .ci/engines needs")
	}
	dir, err := os.MkdirTemp("", "engine")
	if err != nil {
		t.Fatal(err)
	}
	e := ownEngine{t, dir}
	daemon := exec.Command("dockerd", "--config-file", dir+"/daemon.json", "--data-root", dir+"/data", "--exec-root", dir+"/exec", "--pidfile", dir+"/pid", "-H", e.address(), "--iptables=false", "--ip-forward=false", "--bridge=none")
	config, bin := "{}", os.Getenv("RINGSIDE_TEST_DIR")+"/bin"
	if _, err := os.Stat(bin); err == nil { // the rig has a current engine
		config = `{"features": {"containerd-snapshotter": true}}`
		daemon.Path, daemon.Env = bin+"/dockerd", append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	}
	if os.WriteFile(dir+"/daemon.json", []byte(config), 0o600) != nil || daemon.Start() != nil {
		t.Fatal("cannot start dockerd")
	}
	t.Cleanup(func() { _ = daemon.Process.Signal(syscall.SIGTERM); _ = daemon.Wait(); os.RemoveAll(dir) })
	for deadline := time.Now().Add(2 * time.Minute); exec.Command("docker", "-H", e.address(), "version").Run() != nil; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("dockerd did not come up")
		}
	}
	return e
}

func (e ownEngine) address() string { return "unix://" + e.dir + "/sock" }

func (e ownEngine) docker(in []byte, args ...string) {
	e.Helper()
	c := exec.Command("docker", append([]string{"-H", e.address()}, args...)...)
	c.Stdin, c.Env = bytes.NewReader(in), append(os.Environ(), "DOCKER_BUILDKIT=0")
	if out, err := c.CombinedOutput(); err != nil {
		e.Fatalf("docker %v: %v\n%s", args, err, out)
	}
}

func (e ownEngine) create(name, image string) {
	e.Helper()
	engine := docker.New(fleet.Engine{Address: e.address()})
	defer engine.Close()
	var spec docker.Spec
	spec.Config.Image, spec.Config.Cmd = image, []string{"/none"}
	if _, _, err := engine.Create(e.Context(), name, spec); err != nil {
		e.Fatal(err)
	}
}

// onDisk returns the size of the engine's layers in bytes, according to du. It leaves out the unused
// parts of blocks, which depend on the file system.
func (e ownEngine) onDisk() float64 {
	out, err := exec.Command("du", "-sb", e.dir+"/data").Output()
	if err != nil {
		e.Fatal(err)
	}
	n, _ := strconv.ParseFloat(strings.Fields(string(out))[0], 64)
	return n
}

// load adds unlabelled images app:FROM to app:TO to the engine. Image n is built on base
// n%10 and adds three layers: one with only a directory, one with dependencies shared with
// a few other images, and one that is unique. If bases is set, load also adds the base
// images.
func (e ownEngine) load(from, to int, scale int, bases bool) {
	var archive bytes.Buffer
	w, known := tar.NewWriter(&archive), map[string]string{}
	put := func(w *tar.Writer, name string, data []byte) {
		_ = w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(data))})
		_, _ = w.Write(data)
	}
	layer := func(name string, size int) string {
		if known[name] == "" {
			var b bytes.Buffer
			inner := tar.NewWriter(&b)
			if data := make([]byte, size); size > 0 {
				_, _ = rand.NewChaCha8(sha256.Sum256([]byte(name))).Read(data)
				put(inner, name, data)
			} else {
				_ = inner.WriteHeader(&tar.Header{Name: name + "/", Mode: 0o755, Typeflag: tar.TypeDir})
			}
			_ = inner.Close()
			known[name] = fmt.Sprintf("sha256:%x", sha256.Sum256(b.Bytes()))
			put(w, known[name][7:], b.Bytes())
		}
		return known[name]
	}
	type object = map[string]any
	var manifest []object
	image := func(tag string, diffs ...string) {
		var history []object
		var files []string
		for _, d := range diffs {
			history, files = append(history, object{"created_by": "RUN make"}, object{"created_by": "ENV A=b", "empty_layer": true}), append(files, d[7:])
		}
		config, _ := json.Marshal(object{"architecture": "amd64", "os": "linux", "created": "2026-01-01T00:00:00Z", "config": object{}, "history": history, "rootfs": object{"type": "layers", "diff_ids": diffs}})
		put(w, tag+".json", config)
		manifest = append(manifest, object{"Config": tag + ".json", "RepoTags": []string{tag}, "Layers": files})
	}
	for n := from; n < to; n++ {
		base := []string{layer(fmt.Sprint("os", n%2), 40*scale), layer(fmt.Sprint("base", n%10), 20*scale)}
		if bases && n < from+10 {
			image(fmt.Sprint("base:", n%10), base...)
		}
		image(fmt.Sprint("app:", n), base[0], base[1], layer("app", 0), layer(fmt.Sprint("deps", n%70), (5+n%70%9)*scale), layer(fmt.Sprint("own", n), (2+n%5)*scale))
	}
	list, _ := json.Marshal(manifest)
	put(w, "manifest.json", list)
	_ = w.Close()
	e.docker(archive.Bytes(), "load", "-q")
}

func benchOn(t *testing.T, engines ...ownEngine) *bench {
	b := newBench(t)
	b.change = func(f *fleet.Fleet) {
		f.Engines = nil
		for i, e := range engines {
			f.Engines = append(f.Engines, fleet.Engine{Name: fmt.Sprint("e", i), Environment: "development", Address: e.address()})
		}
	}
	return b
}

func TestRealPruneFreesWhatItSays(t *testing.T) {
	e := startOwnEngine(t)
	e.load(0, 490, 200_000, true)
	for n := 0; n < 490; n += 13 {
		e.create(fmt.Sprint("c", n), fmt.Sprint("app:", n))
	}
	// Images built on the engine have parents and intermediate images, and an image can have
	// several names.
	e.docker([]byte("FROM app:1\nENV A=c\nLABEL b=c\n"), "build", "-t", "built:1", "-")
	e.docker([]byte("FROM app:2\nENV A=c\n"), "build", "-t", "built:2", "-")
	e.create("built", "built:2")
	e.docker(nil, "tag", "app:3", "other/name:3")
	e.docker(nil, "tag", "app:13", "other/name:13")
	b := benchOn(t, e)

	began := time.Now()
	plan := b.run(t, "images", "prune", "--all", "--dry-run")
	took := time.Since(began)
	m := regexp.MustCompile(`frees ((?:about )?[0-9.]+ .B) in (\d+) images`).FindStringSubmatch(plan.out + plan.err)
	if m == nil {
		t.Fatalf("%+v", plan)
	}
	wantResult(t, b.run(t, "images", "list"), cli.ExitDone, "a prune frees "+m[1])
	said, _ := units.FromHumanSize(strings.TrimPrefix(m[1], "about "))
	before := e.onDisk()
	began = time.Now()
	wantResult(t, b.run(t, "images", "prune", "--all", "--yes", "--reason", "test"), cli.ExitDone)
	freed := before - e.onDisk()
	t.Logf("the plan took %v and said %s for %s images; the run took %v and freed %.1f of %.1f MB", took, m[1], m[2], time.Since(began), freed/1e6, before/1e6)
	if math.Abs(freed/float64(said)-1) > 0.05 {
		t.Errorf("the plan said %d bytes, the engine freed %.0f", said, freed)
	}
	e.docker(nil, "image", "inspect", "app:13", "other/name:13", "app:2", "built:2", "base:0")
	wantResult(t, b.run(t, "images", "prune", "--all", "--yes"), cli.ExitDone, "nothing to do")
}

func TestRealTraceFindsEveryBase(t *testing.T) {
	engines := []ownEngine{startOwnEngine(t), startOwnEngine(t)}
	for i, e := range engines {
		e.load(150*i, 150*i+150, 100, i == 0) // the second engine has only the finished images
		for n := 150 * i; n < 150*i+150; n++ {
			e.create(fmt.Sprint("c", n), fmt.Sprint("app:", n))
		}
	}
	b := benchOn(t, engines...)
	for range 5 {
		began := time.Now()
		r := b.run(t, "trace", "--all", "-o", "json")
		t.Logf("took %v", time.Since(began))
		rows := decode(t, r.out)
		for _, row := range rows {
			if n, _ := strconv.Atoi(row["name"].(string)[1:]); row["base"] != fmt.Sprint("base:", n%10) {
				t.Errorf("wrong base: %v", row)
			}
		}
		if len(rows) != 300 {
			t.Fatalf("%d containers: %s", len(rows), r.err)
		}
	}
	wantResult(t, b.run(t, "trace", "base:3"), cli.ExitDone, "30 containers of 30 services on 2 hosts have this base")
}
