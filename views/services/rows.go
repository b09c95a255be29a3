// Package services shows blue-green services: the live colour, the release in each colour
// and the history. Rows are pure functions of the known state and feed both the screen and
// the command line.
package services

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/swap"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/views/screen/releases"
)

// Row is one service as a flat record with stable field names. Unknown values are null.
type Row struct {
	Service     string     `json:"service"`
	Environment string     `json:"environment"`
	Live        string     `json:"live"`    // blue or green; "" unless one colour is live everywhere
	Seen        string     `json:"seen"`    // the live colour on the proxies that answer; equals Live if all do
	Settled     bool       `json:"settled"` // every proxy's saved config matches its live colour
	Unsaved     string     `json:"-"`       // why a proxy cannot save it, or ""
	Version     string     `json:"version"` // the live release's tag
	Digest      string     `json:"digest"`
	Health      string     `json:"health"` // healthy, unhealthy, starting, running (no check), stopped, missing, unknown
	Run         string     `json:"run"`    // the run that deployed it
	By          string     `json:"by"`
	Deployed    *time.Time `json:"deployed"`
	Sessions    *int       `json:"sessions"` // open requests and streams
	Requests    *float64   `json:"requests_per_second"`
	Errors      *float64   `json:"errors_per_second"`
	Share       *int       `json:"share"` // of users, in percent; below 100 during a canary

	Other         string     `json:"other"`       // the idle colour
	OtherState    string     `json:"other_state"` // empty, ready, canary, held (for a rollback), stopped, gate failed, canary failed, watch failed, rolled back, not ready, unknown
	OtherVersion  string     `json:"other_version"`
	OtherDigest   string     `json:"other_digest"`
	OtherHealth   string     `json:"other_health"`
	OtherSessions *int       `json:"other_sessions"`
	OtherShare    *int       `json:"other_share"`
	HeldUntil     *time.Time `json:"held_until"` // kept for rollback until this time
	HeldBy        string     `json:"held_by"`

	Release      deployed.Release `json:"-"` // the live one
	OtherRelease deployed.Release `json:"-"`

	Strategy string `json:"strategy,omitempty"` // in-place, or "" for blue-green

	Roles []RoleRow `json:"roles,omitempty"` // of the live release

	Engines []string `json:"engines"`
	Cloud   string   `json:"cloud,omitempty"` // of a service of machines
	Proxies []string `json:"proxies"`
	Error   string   `json:"error"` // why a value is unknown or no colour is live
}

// Rows returns a row for each service, in fleet order.
func Rows(list []deployed.Service, holds []actions.Hold, now time.Time) []Row {
	out := make([]Row, len(list))
	for i := range list {
		out[i] = row(&list[i], holds, now)
	}
	return out
}

func row(s *deployed.Service, holds []actions.Hold, now time.Time) Row {
	r := Row{Service: s.Name, Environment: s.Environment, Live: string(s.Live), Settled: s.Settled(), Engines: s.Engines, Error: trouble(s)}
	if s.Machines != nil {
		r.Engines = []string{}
		r.Cloud = s.Machines.Cloud
	}
	if s.InPlace {
		r.Strategy = fleet.InPlace
	}
	for _, p := range s.Proxies {
		if p.View == nil {
			continue
		}
		r.Settled = r.Settled && !p.View.Unknown()
		for _, g := range p.View.Gaps {
			if g.Promise == traffic.Saves || g.Promise == traffic.Switches {
				r.Settled, r.Unsaved = false, p.Name+": "+g.String()
			}
		}
	}
	for _, p := range s.Proxies {
		r.Proxies = append(r.Proxies, p.Name)
	}
	seen := s.LiveWhereRead()
	if r.Seen = string(seen); seen == "" {
		return r
	}
	live, other := s.Colour(seen), s.Colour(seen.Other())
	rel, _ := live.Release()
	r.Version, r.Digest, r.Run, r.By, r.Health = rel.Version, rel.Digest, rel.Run, rel.By, Health(live)
	r.Release = rel
	r.Roles = roleRows(s, live)
	if at := rel.At; !at.IsZero() {
		r.Deployed = &at
	}
	r.Sessions, r.OtherSessions = known(live.Sessions), known(other.Sessions)
	if live.Rate.Known {
		r.Requests, r.Errors = &live.Rate.Requests, &live.Rate.Errors
	}
	rel, _ = other.Release()
	r.OtherRelease = rel
	r.Other, r.OtherVersion, r.OtherDigest, r.OtherHealth = string(other.Colour), rel.Version, rel.Digest, Health(other)
	if h, ok := releases.Held(other, holds, now); ok {
		r.HeldBy = h.By
		if !h.Until.IsZero() {
			r.HeldUntil = &h.Until
		}
	}
	ready, _ := s.Ready(other.Colour)
	share := s.Share().Percent
	if s.Live != "" && !s.Headless() {
		r.Share, r.OtherShare = known(100-share), known(share)
	}
	switch {
	case share > 0:
		r.OtherState = "canary"
	case r.OtherHealth == "unknown":
		r.OtherState = "unknown"
	case other.Empty():
		r.OtherState = "empty"
	case other.Failed != "":
		r.OtherState = other.Failed.State()
	case isAtRest(s, other) && r.HeldBy == "":
		r.OtherState = "stopped"
	case !ready && !isAtRest(s, other):
		r.OtherState = "not ready"
	case r.HeldBy != "":
		r.OtherState = "held"
	case swap.HadFailedUsers(other):
		r.OtherState = "not ready"
	default:
		r.OtherState = "ready"
	}
	return r
}

// isAtRest reports whether a colour is stopped as stop_old intends, which is no fault.
func isAtRest(s *deployed.Service, c *deployed.ColourState) bool {
	hasUsers := s.Live != c.Colour.Other() || s.Share().To == c.Colour
	hasExited := func(p deployed.EngineColour) bool { return p.Container != nil && p.Container.State == docker.Exited }
	return s.StopOld && !s.InPlace && !hasUsers && Health(c) == "stopped" && slices.ContainsFunc(c.Engines, hasExited)
}

// OtherStatus returns OtherState, with the share of a canary.
func (r Row) OtherStatus() string {
	if r.OtherShare != nil && *r.OtherShare > 0 {
		return fmt.Sprintf("%s %d %%", r.OtherState, *r.OtherShare)
	}
	return r.OtherState
}

func known(n int) *int {
	if n < 0 {
		return nil
	}
	return &n
}

// trouble explains why part of a service's state is unknown.
func trouble(s *deployed.Service) string {
	var out []string
	if s.Live == "" {
		out = append(out, s.Why)
	}
	for _, p := range s.Proxies {
		if p.Missed != "" {
			out = append(out, fmt.Sprintf("%s missed the switch to %s: its users may still be on %s", p.Name, p.Missed, p.Missed.Other()))
		}
		if p.Err != nil {
			out = append(out, p.Err.Error())
		}
	}
	for _, e := range s.Locations() {
		if err := s.EngineErr(e); err != nil {
			out = append(out, err.Error())
		}
	}
	return strings.Join(out, "; ")
}

// Health returns a colour's overall health, which is that of its worst container.
func Health(c *deployed.ColourState) string {
	worst := ""
	order := []string{"", "healthy", "running", "starting", "stopped", "missing", "unhealthy", "unknown"}
	for _, p := range c.Engines {
		if p.Behind {
			continue
		}
		if p.Headless && p.Known && p.Err == nil && p.Lead() == nil && !c.Empty() {
			continue // its roles run on other engines
		}
		if h := health(p); slices.Index(order, h) > slices.Index(order, worst) {
			worst = h
		}
	}
	return worst
}

func health(p deployed.EngineColour) string {
	c := cmp.Or(p.Lead(), p.Unadopted)
	if i := slices.IndexFunc(p.More, func(x *docker.Container) bool { return x.State != docker.Running || x.Health == docker.Unhealthy }); i >= 0 {
		c = p.More[i]
	}
	switch {
	case !p.Known || p.Err != nil:
		return "unknown"
	case p.Group != nil:
		return groupHealth(p)
	case c == nil:
		return "missing"
	case c.State != docker.Running:
		return "stopped"
	case c.Health != "":
		return string(c.Health)
	}
	return "running"
}

func groupHealth(p deployed.EngineColour) string {
	running := len(slices.DeleteFunc(p.Replicas(), func(r deployed.Replica) bool { return !r.Runs }))
	switch {
	case running >= p.Group.Count:
		return "running"
	case slices.ContainsFunc(p.Replicas(), func(r deployed.Replica) bool { return strings.HasPrefix(r.Status, string(cloud.Pending)) }):
		return "starting"
	case running == 0:
		return "stopped"
	}
	return "unhealthy"
}

// machineParts lists a colour's machines.
func machineParts(s *deployed.Service, c *deployed.ColourState, holds []actions.Hold, now time.Time) (out []Part) {
	for i, group := range c.Groups() {
		for _, m := range deployed.GroupReplicas(s.Machines.Cloud, group) {
			r := Part{
				Type:     "machine",
				Service:  s.Name,
				Colour:   string(c.Colour),
				Live:     s.Live == c.Colour && i == 0,
				Engine:   m.Target.Scope,
				Name:     m.Target.Name,
				ID:       m.Target.ID,
				Address:  m.Address,
				State:    m.Status,
				Image:    m.Release.Image,
				Version:  m.Release.Version,
				Digest:   m.Release.Digest,
				Run:      m.Release.Run,
				By:       m.Release.By,
				Created:  &m.Started,
				Release:  m.Release.Name(),
				Replaced: i > 0,
			}
			if i == 0 {
				r.Failed = string(c.Failed)
			}
			if h, isHeld := releases.Held(c, holds, now); isHeld && i == 0 && !h.Until.IsZero() {
				r.HeldUntil = &h.Until
			}
			out = append(out, r)
		}
	}
	return out
}

// Part is one container or proxy of a service, as a flat record.
type Part struct {
	Type      string     `json:"type"` // container (of the web role), machine, role or proxy
	Service   string     `json:"service"`
	Colour    string     `json:"colour"` // containers only
	Live      bool       `json:"live"`   // belongs to the live colour
	Engine    string     `json:"engine"`
	Name      string     `json:"name"`
	ID        string     `json:"id"`
	Address   string     `json:"address"` // published address
	State     string     `json:"state"`
	Health    string     `json:"health"`
	Image     string     `json:"image"`
	Version   string     `json:"version"`
	Digest    string     `json:"digest"`
	Run       string     `json:"run"` // the run that created it
	By        string     `json:"by"`
	Created   *time.Time `json:"created"`
	Release   string     `json:"-"`                // its name
	Replaced  bool       `json:"replaced"`         // left over from an earlier deploy
	Failed    string     `json:"failed,omitempty"` // the trial that a web container's release has failed
	HeldUntil *time.Time `json:"held_until"`

	Role     string `json:"role,omitempty"`      // roles only: the name in the Compose file
	ExitCode *int   `json:"exit_code,omitempty"` // roles only

	Kind       string `json:"kind"`    // job, worker or singleton; haproxy, caddy, nginx or traefik
	LiveIs     string `json:"live_is"` // the live target, in the proxy's own terms
	KeptIs     string `json:"kept_is"` // the target in its saved config
	Settled    bool   `json:"settled"` // the two match
	Blue       *int   `json:"blue_sessions"`
	Green      *int   `json:"green_sessions"`
	BlueShare  *int   `json:"blue_share"` // of users, in percent
	GreenShare *int   `json:"green_share"`
	Notes      string `json:"notes"` // costs or risks of a switch
	Error      string `json:"error"`
}

// IsLeftover reports a stopped container of a replaced release. A job that has failed since the run of the
// live release is none, since it shows why a deploy has ended.
func (p Part) IsLeftover(liveRun string) bool {
	isStopped := p.State == string(docker.Exited) || p.State == string(docker.Created)
	hasFailed := p.Kind == string(fleet.Job) && p.ExitCode != nil && *p.ExitCode != 0
	return p.Replaced && isStopped && !(hasFailed && p.Run > liveRun)
}

// Parts lists the containers and proxies of a service.
func Parts(s deployed.Service, holds []actions.Hold, now time.Time) (out []Part) {
	for _, c := range []*deployed.ColourState{&s.Blue, &s.Green} {
		out = append(out, machineParts(&s, c, holds, now)...)
		for _, p := range c.Engines {
			for i, x := range slices.Concat(p.Web(), p.Others) {
				replaced := i > len(p.More)
				r := Part{Type: "container", Service: s.Name, Colour: string(c.Colour), Live: s.Live == c.Colour && !replaced, Engine: p.Engine, Name: x.Name, ID: x.ID,
					Address: s.Ports.On(p.Engine).Nth(deployed.NumberOf(x)).Address(c.Colour), State: string(x.State), Health: string(x.Health), Created: &x.Created, Replaced: replaced}
				if s.Ports.Blue == 0 {
					r.Address = ""
				}
				if !replaced {
					r.Failed = string(c.Failed)
				}
				rel := deployed.ReleaseOf(x)
				r.Image, r.Version, r.Digest, r.Run, r.By = rel.Image, rel.Version, rel.Digest, rel.Run, rel.By
				r.Release = rel.Name()
				one := deployed.ColourState{Engines: []deployed.EngineColour{{Container: x}}}
				if h, ok := releases.Held(&one, holds, now); ok && !h.Until.IsZero() {
					r.HeldUntil = &h.Until
				}
				out = append(out, r)
			}
			if out = append(out, roleParts(&s, c.Colour, p)...); p.Err != nil {
				out = append(out, Part{Type: services.NameReplicas(s.Service), Service: s.Name, Colour: string(c.Colour), Engine: p.Engine, State: "unknown", Error: p.Err.Error()})
			}
		}
	}
	out = append(out, memberParts(&s)...)
	for _, p := range s.Proxies {
		r := Part{Type: "proxy", Service: s.Name, Name: p.Name, Kind: p.Kind}
		if v := p.View; v != nil {
			r.LiveIs, r.KeptIs, r.Settled, r.Notes = v.LiveName, v.KeptName, v.Saved(), strings.Join(v.Remarks(), "; ")
			r.Blue, r.Green = known(v.Blue.Sessions), known(v.Green.Sessions)
			if v.Live != "" {
				r.BlueShare, r.GreenShare = known(v.Percent(fleet.Blue)), known(v.Percent(fleet.Green))
			}
		}
		if p.Err != nil {
			r.Error = p.Err.Error()
		}
		out = append(out, r)
	}
	return out
}

// DescribeLastBackup returns the age of a service's last backup, or "" if it is unknown to need one.
func DescribeLastBackup(s deployed.Service, now time.Time) string {
	switch {
	case !s.History.Backup.Began.IsZero():
	case !s.Has(fleet.LongLived) && !s.InPlace:
		return ""
	case s.EngineErr(s.Engines[0]) != nil:
		return "unknown"
	}

	last := s.History.Backup
	text := data.DescribeBackup(last, now)
	switch {
	case s.Backups.Offsite == nil, last.Began.IsZero(), last.BeforeMigration:
		return text
	case last.Began.After(s.History.CopiedTo(s.Backups.Offsite)):
		return text + ", not copied"
	}
	return text + ", copied"
}
