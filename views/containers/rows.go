// Package containers implements the containers screen: a list of the containers on all
// engines, a detail view, live logs and a shell. Rows provides the same list as data for the
// command line.
package containers

import (
	"encoding/json"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Row is a flat record of one container, with stable field names. Unknown values are null,
// never zero. An empty string means none, such as no health check or no Compose project.
type Row struct {
	Engine      string `json:"engine"`
	Site        string `json:"site"`
	Environment string `json:"environment"`
	Project     string `json:"project"` // Compose project
	Service     string `json:"service"` // Compose service
	Name        string `json:"name"`
	ID          string `json:"id"`     // 64 hex digits
	Image       string `json:"image"`  // repository without the tag
	Tag         string `json:"tag"`    // "" if the image was referenced by digest
	Digest      string `json:"digest"` // registry digest, "sha256:…"; "" if never pulled or pushed
	State       string `json:"state"`  // created, running, paused, restarting, removing, exited, dead
	Health      string `json:"health"` // healthy, unhealthy, starting, "" without a health check

	ExitCode *int       `json:"exit_code"` // last exit code; null if running or never run
	Created  *time.Time `json:"created"`
	Started  *time.Time `json:"started"`
	Finished *time.Time `json:"finished"`
	Uptime   *int64     `json:"uptime_seconds"` // null unless running
	Restarts *int       `json:"restarts"`       // automatic restarts since creation
	Policy   *string    `json:"policy"`         // restart policy: no, always, unless-stopped, on-failure:3

	CPU         *float64 `json:"cpu_percent"` // percent of one core: 250 means 2.5 cores
	Memory      *int64   `json:"memory_bytes"`
	MemoryLimit *int64   `json:"memory_limit_bytes"` // null if unlimited
	Ports       string   `json:"ports"`              // "127.0.0.1:8080->80/tcp, 9000/tcp"

	Age   float64 `json:"age_seconds"` // time since the engine reported this
	Stale bool    `json:"stale"`       // the engine is currently unreachable
	Error string  `json:"error"`       // why it is unreachable
}

// Rows returns all known containers, with engines in fleet order and containers by name.
func Rows(state *watch.State, f *fleet.Fleet, now time.Time) []Row {
	var out []Row
	for _, e := range f.Engines {
		s := readSource(state, e)
		if s.facts == nil {
			continue
		}
		out = slices.Grow(out, len(s.facts.Containers))
		for _, c := range s.facts.Containers {
			out = append(out, s.row(c, now))
		}
	}
	return out
}

// source holds an engine's latest facts and whether they are still current.
type source struct {
	spec  fleet.Engine
	entry watch.Entry
	facts *docker.Facts      // nil until the first response
	stats *docker.StatsFacts // for the visible containers; nil until the first sample

	dependents dependents
}

func readSource(state *watch.State, e fleet.Engine) source {
	s := source{spec: e}
	s.facts, s.entry = docker.Latest(state, e.Name)
	if stats, reading := docker.LatestStats(state, e.Name); reading.Heard && reading.Err == nil {
		s.stats = stats
	}
	return s
}

// stale reports whether the engine is unreachable, and returns the age of its facts. If
// there are no facts, the duration is how long the engine has been unreachable.
func (s *source) stale(now time.Time) (time.Duration, bool) {
	if s.entry.Err == nil {
		return 0, false
	}
	if age, ok := s.entry.Age(now); ok {
		return age, true
	}
	return max(0, now.Sub(s.entry.Since)), true
}

// stat returns a container's latest sample, or nil if there is no current one.
func (s *source) stat(id string) *docker.Stats {
	if s.stats == nil || s.entry.Err != nil {
		return nil
	}
	return s.stats.Stats[id]
}

func (s *source) row(c *docker.Container, now time.Time) Row {
	r := Row{
		Engine: s.spec.Name, Site: c.Site, Environment: c.Environment, Project: c.Project, Service: c.Service,
		Name: c.Name, ID: c.ID, Image: c.Image, Tag: c.Tag, Digest: c.Digest,
		State: string(c.State), Health: string(c.Health), Created: moment(c.Created), Ports: portList(c.Ports),
	}
	if c.Known {
		r.Started, r.Finished = moment(c.Started), moment(c.Finished)
		r.Restarts, r.Policy = &c.Restarts, &c.Policy
		if c.MemLimit > 0 {
			r.MemoryLimit = &c.MemLimit
		}
		if ended(c.State) && !c.Finished.IsZero() {
			r.ExitCode = &c.ExitCode
		}
	}
	if up, ok := uptime(c, now); ok {
		seconds := int64(up / time.Second)
		r.Uptime = &seconds
	}
	if st := s.stat(c.ID); st != nil && alive(c.State) {
		if !math.IsNaN(st.CPU) {
			r.CPU = &st.CPU
		}
		r.Memory = &st.Memory
	}
	if age, ok := s.entry.Age(now); ok {
		r.Age = age.Seconds()
	}
	if s.entry.Err != nil {
		r.Stale, r.Error = true, sanitize.Line(s.entry.Err.Error())
	}
	return r
}

// JSON returns the row as one line of JSON.
func (r Row) JSON() string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false) // "8080->80/tcp"
	if err := enc.Encode(r); err != nil {
		return err.Error() // unreachable: a Row always encodes
	}
	return strings.TrimSuffix(b.String(), "\n")
}

func moment(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// alive reports whether a container in state s has processes.
func alive(s docker.State) bool { return s == docker.Running || s == docker.Paused }

func ended(s docker.State) bool { return s == docker.Exited || s == docker.Dead }

func uptime(c *docker.Container, now time.Time) (time.Duration, bool) {
	if !c.Known || !alive(c.State) || c.Started.IsZero() {
		return 0, false
	}
	return max(0, now.Sub(c.Started)), true
}

// portList formats ports like `docker ps`, with published ports first. A port published on
// both IPv4 and IPv6 is listed once.
func portList(ports []docker.Port) string {
	var open, closed []string
	for _, p := range ports {
		text := strconv.Itoa(int(p.Private)) + "/" + p.Protocol
		if p.Public == 0 {
			closed = append(closed, text)
			continue
		}
		public := strconv.Itoa(int(p.Public))
		if p.IP.IsValid() && !p.IP.IsUnspecified() {
			public = netip.AddrPortFrom(p.IP, p.Public).String()
		}
		open = append(open, public+"->"+text)
	}
	slices.Sort(open)
	slices.Sort(closed)
	return strings.Join(append(slices.Compact(open), slices.Compact(closed)...), ", ")
}
