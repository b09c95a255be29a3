package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// templateBase is the image that the demo's templates build on.
const templateBase = "debian:12.9"

// Packer simulates the packer program. It supports the docker and qemu builders of a JSON
// template, and shell provisioners, whose commands it prints but does not run. The command
// "exit N" fails the build. It also stands in for docker build.
type Packer struct {
	Engine *Engine
	Pause  func(ctx context.Context, line string) error // called after each line; nil for the demo's default delay
	past   []byte
}

func template(builder string, commands ...string) []byte {
	inline, _ := json.Marshal(commands)
	return fmt.Appendf(nil, `{"builders": [%s], "provisioners": [{"type": "shell", "inline": %s}], "post-processors": [{"type": "manifest"}]}`, builder, inline)
}

// AddBuilds adds a build for the image of each service, and one for a machine image.
func (l *Lab) AddBuilds(f *fleet.Fleet) (_ *Packer, err error) {
	l.mu.Lock()
	l.stock(templateBase)
	l.mu.Unlock()
	var builds []fleet.Build
	add := func(b fleet.Build, text []byte) {
		b.Packer = filepath.Join(l.opts.Dir, "builds", b.Name, b.Name+".json")
		err = errors.Join(err, os.MkdirAll(filepath.Dir(b.Packer), 0o700), os.WriteFile(b.Packer, text, 0o600))
		builds = append(builds, b)
	}
	p := &Packer{Engine: l.engines[0]}
	for _, s := range f.Services {
		if s.Machines != nil {
			add(fleet.Build{Name: s.Name, Environment: s.Environment}, machineTemplate(s.Name))
			continue
		}
		add(fleet.Build{Name: s.Name, Environment: s.Environment, Engine: p.Engine.opts.Name, Repository: s.Image},
			template(`{"type": "docker", "image": "`+templateBase+`", "commit": true}`, "apt-get update", "apt-get -y upgrade", "make -C /src/"+s.Name, "make -C /src/"+s.Name+" test", "make -C /src/"+s.Name+" install"))
	}
	add(fleet.Build{Name: "storage-node", Environment: "verification"},
		template(`{"type": "qemu", "vm_name": "storage-node.qcow2"}`, "apt-get -y install swift-object xfsprogs", "puppet apply /etc/puppet/site.pp", "fstrim -a"))
	fleet.Builds.Set(f, builds...)

	began := time.Now().Add(-9 * day)
	p.past, _ = json.Marshal([]map[string]any{{"build": "storage-node", "run": "1m9h3k2q7c4ve", "by": "tanaka", "state": "built", "began": began, "ended": began.Add(6*time.Minute + 12*time.Second),
		"environment": "verification", "revision": digestOf("revision")[7:47], "tail": []string{"==> qemu: Converting hard drive...", "Build 'qemu' finished."},
		"machines": []map[string]any{{"builder": "qemu", "file": "/srv/images/storage-node.qcow2", "size": 1843 << 20, "sha256": digestOf("storage-node")[7:]}}}})
	return p, err
}

// EarlierBuilds returns the builds that ran before the demo started.
func (p *Packer) EarlierBuilds() []byte { return p.past }

// Run runs "packer build -machine-readable" in dir, or "docker build".
func (p *Packer) Run(ctx context.Context, command []string, dir string, out io.Writer) error {
	if command[0] == "docker" {
		return p.buildDockerfile(ctx, command, out)
	}

	var t struct {
		Builders []struct {
			Type, Image string
			File        string `json:"vm_name"`
		}
		Provisioners []struct{ Inline []string }
	}
	text, err := os.ReadFile(filepath.Join(dir, command[len(command)-1]))
	if err = errors.Join(err, json.Unmarshal(text, &t)); err != nil {
		return err
	}
	b := t.Builders[0]
	first := map[string]string{"docker": "Starting docker container...", "qemu": "Starting VM, booting disk image"}[b.Type]
	for _, line := range slices.Concat([]string{first, "Provisioning with shell script"}, t.Provisioners[0].Inline, []string{"Running post-processor: manifest"}) {
		if code, fails := strings.CutPrefix(line, "exit "); fails {
			fmt.Fprintf(out, "%d,%s,error,Script exited with non-zero exit status: %s\n", time.Now().Unix(), b.Type, code)
			return errors.New("exit status 1")
		}
		fmt.Fprintf(out, "%d,,ui,say,==> %s: %s\n", time.Now().Unix(), b.Type, line)
		if err := p.pause(ctx, line); err != nil {
			return err
		}
	}
	made := map[string]any{"builder_type": b.Type, "packer_run_uuid": "1"}
	if b.Type == "docker" {
		p.Engine.mu.Lock()
		made["artifact_id"] = p.Engine.derive(p.Engine.images.add(b.Image), 23<<20).id
		p.Engine.mu.Unlock()
	} else {
		made["files"] = []map[string]string{{"name": b.File}}
		err = os.WriteFile(filepath.Join(dir, b.File), fmt.Appendf(append([]byte("QFI\xfb"), make([]byte, 1<<20-4)...), "%v", time.Now()), 0o600)
	}
	text, _ = json.Marshal(map[string]any{"builds": []any{made}, "last_run_uuid": "1"})
	return errors.Join(err, os.WriteFile(filepath.Join(dir, "packer-manifest.json"), text, 0o600))
}

func (p *Packer) pause(ctx context.Context, line string) error {
	if p.Pause != nil {
		return p.Pause(ctx, line)
	}
	return retry.Sleep(ctx, time.Duration(float64(700*time.Millisecond)/max(1, p.Engine.lab.opts.Speed)))
}

// derive adds an unnamed image that consists of base and, if size is not 0, one new layer.
// The caller holds e.mu.
func (e *Engine) derive(base *image, size int64) *image {
	e.serial++
	img := &image{id: digestOf("commit", e.id, strconv.Itoa(e.serial)), size: base.size + size, made: e.now(), layers: slices.Clone(base.stack())}
	if size > 0 {
		img.layers = append(img.layers, imageLayer{digestOf("layer", img.id), size})
	}
	e.images.byID[img.id] = img
	return img
}

// commit creates an image from a container with no file changes.
func (e *Engine) commit(a *answer, r *http.Request) {
	q := r.URL.Query()
	e.mu.Lock()
	defer e.mu.Unlock()
	c := e.find(q.Get("container"))
	if c == nil || e.images.byID[c.imageID] == nil {
		a.fail(http.StatusNotFound, "No such container: "+q.Get("container"))
		return
	}
	img := e.derive(e.images.byID[c.imageID], 0)
	delete(e.images.byID, c.imageID) // a real engine hides the parent
	img.repo, img.labels = strings.TrimPrefix(q.Get("repo"), "docker.io/"), c.spec.Labels
	e.images.tags[img.repo+":"+q.Get("tag")] = img
	e.imageEvent("tag", img.id, img.repo+":"+q.Get("tag"))
	a.json(http.StatusCreated, map[string]string{"Id": img.id})
}

// push pushes an image, so that every engine can pull it.
func (e *Engine) push(a *answer, r *http.Request) {
	if ref, ok := strings.CutSuffix(r.PathValue("ref"), "/tag"); ok {
		e.tagImage(a, r, ref)
		return
	}

	repo, ok := strings.CutSuffix(strings.TrimPrefix(r.PathValue("ref"), "docker.io/"), "/push")
	tag := r.URL.Query().Get("tag")
	e.mu.Lock()
	defer e.mu.Unlock()
	img := e.images.find(repo + ":" + tag)
	if !ok || img == nil {
		a.fail(http.StatusNotFound, "An image does not exist locally with the tag: "+repo)
		return
	}
	e.lab.Push(repo + ":" + tag)
	img.repo, img.digest = repo, e.lab.manifestDigest(repo, tag)
	e.lab.stamped.Store(img.digest, *img)
	e.imageEvent("push", img.id, repo)
	a.json(http.StatusOK, progress{Status: fmt.Sprintf("%s: digest: %s size: 1784", tag, img.digest)})
}
