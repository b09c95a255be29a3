package cli

import (
	"cmp"
	"context"
	"sync"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Engines is a snapshot of the fleet.
type Engines struct {
	Fleet  *fleet.Fleet
	List   []fleet.Engine // the engines that were read
	State  *watch.State
	Failed int // number of engines that did not answer

	readStandings func() deployed.Standings
}

// ReadEngines reads the named engines, or all engines, in parallel, each with its own timeout. An
// engine that does not answer is reported on stderr and does not delay the others.
func (l *Loader) ReadEngines(ctx context.Context, names []string) (*Engines, error) {
	f, err := l.Load()
	if err != nil {
		return nil, err
	}
	w := &Engines{Fleet: f, List: f.Engines}
	if len(names) > 0 {
		w.List = nil
		for _, n := range names {
			e, ok := f.Engine(n)
			if !ok {
				return nil, Usagef("unknown engine %q; the fleet has %s", n, EngineNames(f))
			}
			w.List = append(w.List, e)
		}
	}
	if len(f.Engines) == 0 {
		return nil, Usagef("no engine found: no Docker context, no DOCKER_HOST and no local socket%s\n%s", describeDiscovery(f),
			"add engines to ringside.yaml (ringside init writes a starter file), or try ringside demo")
	}

	w.State = l.clients.Reader().ReadEngines(ctx, w.List)
	w.readStandings = sync.OnceValue(func() deployed.Standings { return l.readStandings(ctx, w) })
	w.TellFailed(l.out)
	return w, ctx.Err()
}

// TellFailed counts the engines that did not answer and prints their errors.
func (w *Engines) TellFailed(out *Output) {
	for _, spec := range w.List {
		if _, e := docker.Latest(w.State, spec.Name); e.Err != nil {
			w.Failed++
			out.Complain("%v", e.Err)
		}
	}
}

// facts returns what an engine reported, or nil if it did not answer.
func (w *Engines) facts(e fleet.Engine) *docker.Facts {
	return livestate.Engine(w.Fleet, w.State, e.Name).Facts
}

// Containers returns all containers that were read, ordered by engine as in the fleet.
func (w *Engines) Containers() []*docker.Container {
	var out []*docker.Container
	for _, e := range w.List {
		if f := w.facts(e); f != nil {
			out = append(out, f.Containers...)
		}
	}
	return out
}

// Partial returns the result of a read-only command: exit code 3 if an engine did not
// answer.
func (w *Engines) Partial() error {
	if w.Failed > 0 {
		return ExitQuietly(ExitFailed)
	}
	return nil
}

func EngineNames(f *fleet.Fleet) string {
	var names []string
	for _, e := range f.Engines {
		names = append(names, e.Name)
	}
	return cmp.Or(SomeNames(names), "none")
}

func describeDiscovery(f *fleet.Fleet) string {
	out := ""
	for _, n := range f.Notices {
		out += "\n" + n
	}
	return out
}

// CheckLimit is the timeout for checking one target.
const CheckLimit = 5 * time.Second

// EngineRow is one engine in list output.
type EngineRow struct {
	Kind        string  `json:"kind"` // engine
	Engine      string  `json:"engine"`
	Site        string  `json:"site"`
	Environment string  `json:"environment"`
	Reachable   bool    `json:"reachable"`
	Version     Known   `json:"version"`
	API         Known   `json:"api"`
	Containers  int     `json:"containers"`
	Running     int     `json:"running"`
	Unhealthy   int     `json:"unhealthy"`
	Stopped     int     `json:"stopped"`
	Critical    int     `json:"critical"` // number of critical problems
	Warnings    int     `json:"warnings"`
	CPUs        int     `json:"cpus"`
	Memory      int64   `json:"memory_bytes"`
	Answer      float64 `json:"answer_seconds"` // how long the read took
	Insecure    string  `json:"insecure"`       // why the connection is not verified
	Error       string  `json:"error"`
}

// EngineRows returns a row for each engine that was read.
func (w *Engines) EngineRows(problems []problem.Problem) (out []EngineRow) {
	for _, e := range w.List {
		out = append(out, w.engineRow(e, problems))
	}
	return out
}

func (w *Engines) engineRow(e fleet.Engine, problems []problem.Problem) EngineRow {
	_, entry := docker.Latest(w.State, e.Name)
	r := EngineRow{Kind: "engine", Engine: e.Name, Site: e.Site, Environment: e.Environment, Answer: entry.Took.Seconds()}
	if entry.Err != nil {
		r.Error = sanitize.Line(entry.Err.Error())
	}
	for _, p := range problems {
		if p.Subject.Engine() != e.Name && !(p.Subject.Kind == fleet.KindEngine && p.Subject.Name == e.Name) {
			continue
		}
		if p.Severity == problem.Critical {
			r.Critical++
		} else {
			r.Warnings++
		}
	}
	f := w.facts(e)
	if f == nil {
		return r
	}
	r.Reachable, r.Version, r.API, r.CPUs, r.Memory, r.Insecure = true, Known(f.Version), Known(f.API), f.CPUs, f.Memory, f.Insecure
	r.Containers = len(f.Containers)
	for _, c := range f.Containers {
		switch {
		case c.State == docker.Running:
			r.Running++
		case c.State == docker.Exited || c.State == docker.Created || c.State == docker.Dead:
			r.Stopped++
		}
		if c.State == docker.Running && c.Health == docker.Unhealthy {
			r.Unhealthy++
		}
	}
	return r
}
