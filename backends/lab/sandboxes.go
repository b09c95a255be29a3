package lab

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"ringside/backends/fleet"
)

const evalTemplate = `services:
  api:
    image: ` + china + `team/api:${VERSION:-4.0.0-alpha}
    mem_limit: 1g
    ports: ["8080"]
    depends_on: [db]
  db:
    image: postgres:16.4
    mem_limit: 2g
    volumes: ["db:/var/lib/postgresql/data"]
volumes:
  db:
`

const ciTemplate = `services:
  db:
    image: postgres:16.4
    mem_limit: 512m
    ports: ["5432"]
`

// demoSandboxes lists the projects on shanghai-dev that become sandboxes.
var demoSandboxes = []struct {
	name, id, owner, purpose string
	age, left                time.Duration // time left; negative once the sandbox has expired
	volumes                  map[string]int64
}{
	{"eval-tanaka", "7a4c19e0b352", "tanaka", "新しい画面の評価", 5 * time.Hour, time.Hour, map[string]int64{"db": 3_100_000_000}},
	{"eval-wang", "c81f5d06a9e7", "wang", "api 3.3.0 for the tax report", 3 * day, -19 * time.Hour, map[string]int64{"db": 8_100_000_000, "files": 900_000_000}},
}

// sandboxLabels returns the labels for one part of a demo sandbox.
func sandboxLabels(name, id, owner, part string) map[string]string {
	return map[string]string{"ringside.sandbox": name, "ringside.sandbox.id": id, "ringside.sandbox.owner": owner, "ringside.sandbox.part": part}
}

// AddSandboxes gives the demo two templates, a sandbox that expires in an hour, and one
// that expired yesterday.
func (l *Lab) AddSandboxes(f *fleet.Fleet) error {
	dir := l.opts.Dir
	fleet.Templates.Set(f, fleet.Template{Name: "eval", Compose: filepath.Join(dir, "eval.yaml"), Keep: "3d", Price: 2},
		fleet.Template{Name: "ci", Compose: filepath.Join(dir, "ci.yaml"), Keep: "2h", Price: 1})
	fleet.Owners.Set(f, fleet.Owner{Name: "default", Sandboxes: 4, Memory: "16GB", Longest: "14d"}, fleet.Owner{Name: "ci", Sandboxes: 50, Memory: "32GB"})
	e := l.Engine("shanghai-dev")
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range demoSandboxes {
		if l.opts.Healthy {
			s.left = 2 * day
		}
		marker := s.name + "-lease-" + s.id + "-1"
		if e.names[marker] != nil {
			continue
		}
		part := func(name string) map[string]string { return sandboxLabels(s.name, s.id, s.owner, name) }
		at := func(d time.Duration) string { return e.now().Add(d).UTC().Format(time.RFC3339) }
		lease := map[string]string{"serial": "1", "purpose": s.purpose, "template": "eval", "created": at(-s.age), "ends": at(s.left), "warn": "24h", "grace": "24h",
			"memory": "3221225472", "price": "2", "built": "true", "awake": at(-s.age), "warned": at(s.left - min(day, (s.age+s.left)/2))}
		if s.left < 0 {
			lease["awake"], lease["stopped"], lease["used"] = "", at(s.left), fmt.Sprintf("%s=%.0f", at(s.left)[:7], (s.age+s.left).Hours())
		}
		if l.opts.Healthy {
			delete(lease, "warned")
		}
		labels := part(marker)
		for key, value := range lease {
			labels["ringside.sandbox."+key] = value
		}
		for _, c := range e.order {
			if !strings.HasPrefix(c.name, s.name+"-") {
				continue
			}
			spec := *c.spec
			spec.Labels, spec.Mounts = part(c.name), nil
			maps.Copy(spec.Labels, c.spec.Labels)
			for name, size := range s.volumes {
				e.volume(VolumeSpec{Name: s.name + "_" + name, Labels: part(s.name + "_" + name), Size: size, Age: s.age})
				if spec.Service == "api" {
					spec.Mounts = append(spec.Mounts, MountSpec{Name: s.name + "_" + name, Target: "/srv/" + name})
				}
			}
			old := c.volumeMounts()
			c.spec = &spec
			for _, m := range old {
				if len(e.mounters(m.Name)) == 0 {
					delete(e.volumes, m.Name)
				}
			}
			if s.left < 0 && c.up() {
				c.manual = true
				e.die(c, 0, false)
				c.ended = e.now().Add(s.left)
				c.runs[len(c.runs)-1].to = c.ended
			}
		}
		e.networks = append(e.networks, madeNetwork{s.name + "_default", part(s.name + "_default")})
		e.adopt(&ContainerSpec{Name: marker, Image: "ringside-lease:1", Command: []string{"lease"}, State: created, Age: s.age, Labels: labels, Networks: []string{"none"}})
	}
	return errors.Join(os.WriteFile(filepath.Join(dir, "eval.yaml"), []byte(evalTemplate), 0o600), os.WriteFile(filepath.Join(dir, "ci.yaml"), []byte(ciTemplate), 0o600))
}
