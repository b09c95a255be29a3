package simulation

import (
	"os"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
)

func init() {
	releases[repository+":5"] = lab.Release{JobTakes: 20 * time.Second}
	releases[repository+":bad-job"] = lab.Release{JobFails: true}
	releases[repository+":bad-worker"] = lab.Release{WorkerDies: true}
	addAnnex("roles", addRoles, map[string]string{
		"roles:service.deploy":          "deploy web {3|4|5|5|bad-job|bad-worker|bad-pages}{| --swap| --swap| --swap}",
		"roles:contract:service.deploy": "deploy web {4|5|bad-job|bad-pages} --swap --contract-migration",
		"roles:service.swap":            "swap web",
		"roles:service.rollback":        "rollback web",
		"roles:service.retire":          "retire web",
		"roles:service.exec":            "services exec web --yes -- echo hello",
		"roles:container.exec":          "containers exec e1/db --yes -- echo hello",
	}, theme{[]string{"roles:", "roles:service.deploy", "roles:service.deploy", "roles:service.rollback"}, "{e1|e2}", "deploy web 3 --swap", []int{12, 40},
		[]string{"{silent|silent|slow} {e1|e2|haproxy-2}", "heal", "move-scheduler now", "wait {2s|30s}"}})
}

// roles gives the service web a migration, workers and a scheduler. The judge goes by the lab's
// record of every process that started.
type roles struct {
	w     *world
	moved bool // the configuration now has the scheduler on e2
}

func addRoles(w *world) annex {
	text, err := os.ReadFile(w.file("web.compose.yaml"))
	must(err)
	for _, name := range []string{"migrate", "worker", "scheduler"} {
		text = append(text, "  "+name+": {image: "+repository+", network_mode: bridge, restart: always}\n"...)
	}
	w.write("web.compose.yaml", string(text))
	return &roles{w: w}
}

// settings continues the entry of web, which is the last before those of annexes.
func (r *roles) settings() settings {
	return settings{services: "    roles: {migrate: job, worker: worker, scheduler: {kind: singleton, engine: " + map[bool]string{false: "e1", true: "e2"}[r.moved] + "}}\n"}
}

func (r *roles) repair() {}
func (r *roles) close()  {}

func (r *roles) accident(verb, _ string) bool {
	if verb != "move-scheduler" {
		return false
	}
	r.moved = !r.moved
	r.w.configure()
	return true
}

func (r *roles) requested(*process, string, string) bool { return false }

// succeeded checks that only the live release works after a swap or a rollback.
func (r *roles) succeeded(p *process, claim func(ok bool, format string, args ...any)) bool {
	if kind := p.run.kind; kind != "service.swap" && kind != "service.rollback" && (kind != "service.deploy" || !p.has("--swap")) {
		return false
	}
	version, working := r.w.version(r.w.live[proxies[0]]), 0
	if version == "" || strings.HasPrefix(version, "bad") {
		return false
	}
	for _, s := range r.w.lab.RoleStarts() {
		if s.Kind.Lasts() && s.To.IsZero() {
			claim(s.Version == version, "the %s of %s works, and users get %s", s.Role, s.Version, version)
			working++
		}
	}
	claim(working == len(engines)+1 || version < "3", "%d workers and schedulers run", working) // 1 and 2 have no roles
	return false
}

func (r *roles) look() {
	starts := r.w.lab.RoleStarts()
	for i, s := range starts {
		for _, o := range starts[:i] {
			switch {
			case s.Kind != o.Kind:
			case s.Kind == fleet.Job && s.Run == o.Run:
				r.w.fail("job", "run %s started its migration twice", s.Run)
			case s.Kind == fleet.Singleton && (o.To.IsZero() || s.From.Before(o.To)) && (s.To.IsZero() || o.From.Before(s.To)):
				r.w.fail("singleton", "the schedulers of %s on %s and of %s on %s ran at once", s.Version, s.Engine, o.Version, o.Engine)
			}
		}
		if s.Kind.Lasts() && !migrated(starts, s.Version) {
			r.w.fail("job", "the %s of %s started before its migration had succeeded", s.Role, s.Version)
		}
	}
	for _, t := range r.w.things {
		_, version, _ := strings.Cut(t.Labels[fleet.LabelImage], ":")
		if t.State == "running" && t.Labels[fleet.LabelColour] != "" && version >= "3" && !migrated(starts, version) {
			r.w.fail("job", "%s runs %s before its migration has succeeded", t.Name, version)
		}
	}
}

func migrated(starts []lab.RoleStart, version string) bool {
	return slices.ContainsFunc(starts, func(s lab.RoleStart) bool {
		return s.Kind == fleet.Job && s.Version == version && !s.To.IsZero() && s.Code == 0
	})
}
