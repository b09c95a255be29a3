package impact

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// Service is the state of one service: its live colour, both colours and its proxies.
type Service struct {
	fleet.Service
	Live    fleet.Colour // the colour live on all proxies; "" if they disagree or are unknown
	Why     string       // why Live is ""
	Blue    ColourState
	Green   ColourState
	Proxies []ProxyState   // in switch order
	History record.History // from all engines, and from the ledger once it is marked
	Stopped []StoppedPart  // known only from the readings of whole engines
	Held    []StoppedPart  // those that a hold has taken out of Stopped

	Members []*docker.Container // in place, the containers besides the web part

	Running    bool              // according to the ledger, a run is at work on it
	Moving     bool              // a run is moving its work from one colour to the other
	Mover      *docker.Container // the lock that says so
	Unfinished string            // according to the ledger, its newest interrupted run, or ""
	Unproven   string            // according to the ledger, the run that moved its users and whose watch never passed, or ""
}

// Colour returns the state of colour c.
func (s *Service) Colour(c fleet.Colour) *ColourState {
	if c == fleet.Green {
		return &s.Green
	}
	return &s.Blue
}

// Ready reports whether c can take traffic and, if not, why. The colour must not have
// failed a trial, and it must be up on every engine and on every proxy that was
// polled.
func (s *Service) Ready(c fleet.Colour) (bool, string) {
	if s.Colour(c).Failed != "" {
		return false, "it " + s.Colour(c).Failed.Verdict()
	}
	if up, why := s.Colour(c).Up(); !up {
		return false, why
	}
	for _, p := range s.Proxies {
		if p.View == nil {
			continue
		}
		if ok, why := p.View.Side(c).Ready(); !ok {
			return false, p.Name + ": " + why
		}
	}
	return true, ""
}

// EngineErr returns the reason why one of the service's engines cannot be read, or nil.
func (s *Service) EngineErr(engine string) error {
	blue, _ := s.Blue.On(engine)
	green, _ := s.Green.On(engine)
	return cmp.Or(blue.Err, green.Err)
}

// Settled reports whether every proxy was polled and matches its saved config.
func (s *Service) Settled() bool {
	return !slices.ContainsFunc(s.Proxies, func(p ProxyState) bool { return p.View == nil || !p.View.Agrees() })
}

// savedBy returns a proxy whose saved config would send users to c, or "".
func (s *Service) savedBy(c fleet.Colour) string {
	for _, p := range s.Proxies {
		if p.View != nil && p.View.Keeps && p.View.Kept == c {
			return p.Name
		}
	}
	return ""
}

// ProxyState is one proxy of a service.
type ProxyState struct {
	Name, Kind string
	View       *traffic.View // nil if not polled
	Rates      *traffic.Facts
	Err        error
	At         time.Time    // time of the last poll; zero if never polled
	Missed     fleet.Colour // target colour of a swap that this proxy missed while unreachable, or ""
}

// ColourState is one colour of a service across all its engines.
type ColourState struct {
	Colour   fleet.Colour
	Engines  []EngineColour // one per engine of this colour, in the service's order
	Strays   []EngineColour // running containers of this colour on the other colour's engines
	Failed   record.Trial   // the trial that its release or digest has failed, or ""
	Lingers  *Lingering     // according to the ledger, it is idle and no longer needed; otherwise nil
	Sessions int            // total across proxies; -1 if unknown
	Rate     traffic.Rate
}

// On returns the colour's place on an engine. ok is false if it does not run there.
func (c *ColourState) On(engine string) (p EngineColour, ok bool) {
	if i := slices.IndexFunc(c.Engines, func(p EngineColour) bool { return p.Engine == engine }); i >= 0 {
		return c.Engines[i], true
	}
	return EngineColour{Engine: engine}, false
}

// EngineColour is a colour on one engine.
type EngineColour struct {
	Engine    string
	Known     bool      // the engine was polled
	At        time.Time // when
	Err       error
	Container *docker.Container   // the newest running container or, failing that, the newest; nil if none
	More      []*docker.Container // the further web containers of Container's release
	Others    []*docker.Container // older containers left by a deploy
	Roles     []Role              // of all releases, newest first
	Headless  bool                // the service has no web role

	History   record.History    // as this engine has it
	Record    *record.Release   // of the colour's release; nil if there is none
	Behind    bool              // the colour's release was deployed without this engine
	Unadopted *docker.Container // before the first deploy, what Compose runs on the colour's port
	recalled  *docker.Container // see Recall

	mayHaveServed bool // before the first deploy, Compose has a stopped container of its name, which shows no ports
}

// Rivals returns the replaced containers that would race for the port at the engine's next
// boot.
func (p EngineColour) Rivals() (out []*docker.Container) {
	for _, c := range p.Others {
		if c.StartsAtBoot() && !c.Created.After(p.Container.Created) {
			out = append(out, c)
		}
	}
	return out
}

// Release identifies what is deployed to a colour.
type Release struct {
	Image   string // as requested; "" if unknown
	Version string // the image's tag
	Digest  string // "sha256:…"
	Run     string // ID of the run that deployed it
	By      string
	At      time.Time
}

// Release returns the colour's release. same is false if the engines have different digests
// or only some have a container. Engines that were not polled are ignored.
func (c *ColourState) Release() (r Release, same bool) {
	same = true
	read := 0
	for _, p := range c.Engines {
		var x Release
		if p.Behind {
			continue
		}
		if lead := p.Lead(); lead != nil {
			x = ReleaseOf(lead)
		} else if p.Err != nil || !p.Known || p.Headless {
			continue
		}
		if read++; read > 1 && x.Digest != r.Digest {
			same = false
		}
		if r.Digest == "" && x != (Release{}) {
			r = x
		}
	}
	return r, same
}

// ReleaseOf derives a container's release from its labels and image.
func ReleaseOf(c *docker.Container) Release {
	r := Release{Image: c.Labels[fleet.LabelImage], Digest: c.Digest, Run: c.Labels[fleet.LabelRun], By: c.Labels[fleet.LabelBy], At: c.Created}
	if r.Image == "" {
		r.Image = strings.TrimSuffix(c.Image+":"+c.Tag, ":")
	}
	if i := strings.LastIndexByte(r.Image, ':'); i > strings.LastIndexByte(r.Image, '/') {
		r.Version = r.Image[i+1:]
	}
	return r
}

// Empty reports whether no polled engine has a container of this colour.
func (c *ColourState) Empty() bool {
	return !slices.ContainsFunc(c.Engines, func(p EngineColour) bool { return p.Lead() != nil })
}

// Up reports whether the colour is running and healthy on every engine and, if not, why.
func (c *ColourState) Up() (bool, string) {
	for _, p := range c.Engines {
		switch {
		case p.Behind:
			continue
		case p.Err != nil:
			return false, fmt.Sprintf("%s cannot be read", p.Engine)
		case !p.Known:
			return false, fmt.Sprintf("%s has not been polled", p.Engine)
		case p.Container == nil && (!p.Headless || c.Empty()):
			return false, fmt.Sprintf("there is no %s container on %s", c.Colour, p.Engine)
		}
		for _, x := range p.Web() {
			if x.State != docker.Running {
				return false, fmt.Sprintf("%s/%s is %s", p.Engine, x.Name, x.State)
			}
			if x.Health == docker.Unhealthy || x.Health == docker.Starting {
				return false, fmt.Sprintf("%s/%s is %s", p.Engine, x.Name, x.Health)
			}
		}
	}
	return true, ""
}

// Migration reports whether the release includes a migration that prevents an instant
// rollback.
func (c *ColourState) Migration() bool {
	return slices.ContainsFunc(c.Engines, func(p EngineColour) bool {
		return p.Lead() != nil && p.Lead().Labels[fleet.LabelMigration] == fleet.MigrationContract
	})
}

// Reading is the result of polling one engine or proxy, as input to ServiceOf.
type Reading[T any] struct {
	Facts T
	Err   error
	At    time.Time // zero if never polled
}

// ServiceOf assembles a service's state from its engines' containers and its proxies' views,
// both keyed by name.
func ServiceOf(s fleet.Service, engines map[string]Reading[record.Holdings], proxies map[string]Reading[*traffic.Facts]) Service {
	out := Service{Service: s, Blue: ColourState{Colour: fleet.Blue}, Green: ColourState{Colour: fleet.Green}}
	for _, e := range s.Engines {
		r := engines[e]
		out.Mover = cmp.Or(out.Mover, r.Facts.Mover)
		out.Moving = out.Mover != nil
		out.History = record.Merge(out.History, r.Facts.History)
		for _, c := range []*ColourState{&out.Blue, &out.Green} {
			p := EngineColour{Engine: e, Known: !r.At.IsZero(), At: r.At, Err: r.Err, Headless: s.Headless()}
			p.choose(s.Name, c.Colour, r.Facts.Containers)
			p.findRecord(c.Colour, r.Facts.History)
			p.findUnadopted(s, c.Colour, r.Facts)
			if slices.Contains(s.EnginesOf(c.Colour), e) {
				c.Engines = append(c.Engines, p)
			} else if p.Container != nil && p.Container.State == docker.Running {
				c.Strays = append(c.Strays, p)
			}
		}
	}
	for _, t := range s.Traffic {
		r := proxies[t.Name]
		p := ProxyState{Name: t.Name, Kind: t.Kind(), Err: r.Err, At: r.At, Rates: r.Facts}
		if r.Facts != nil {
			p.View = r.Facts.View
		}
		out.Proxies = append(out.Proxies, p)
	}
	for _, c := range []*ColourState{&out.Blue, &out.Green} {
		c.add(out.Proxies)
		c.markBehind(out.Proxies)
		if s.Headless() { // nothing of its idle colour runs, so a prune takes all of it
			c.Recall()
		}
	}
	out.MarkFailures()
	if out.Live, out.Why = Live(out.Proxies); s.Headless() {
		out.Live, out.Why = out.working()
	}
	if s.InPlace {
		out.readInPlace(engines[s.Engines[0]])
	}
	return out
}

// choose picks the containers of a colour.
func (p *EngineColour) choose(service string, c fleet.Colour, all []*docker.Container) {
	var found []*docker.Container
	for _, x := range all {
		if x.Labels[fleet.LabelService] == service && x.Labels[fleet.LabelColour] == string(c) {
			found = append(found, x)
		}
	}
	slices.SortStableFunc(found, func(a, b *docker.Container) int {
		if ra, rb := a.State == docker.Running, b.State == docker.Running; ra != rb {
			if ra {
				return -1
			}
			return 1
		}
		if record.Adopted(a) != record.Adopted(b) { // a stray "docker compose up" makes no release the newest
			return cmp.Compare(b.Labels[fleet.LabelRun], a.Labels[fleet.LabelRun])
		}
		if a.Labels[fleet.LabelRun] == b.Labels[fleet.LabelRun] && a.Labels[fleet.LabelReplica] != b.Labels[fleet.LabelReplica] {
			return cmp.Compare(Replica(a), Replica(b))
		}
		return b.Created.Compare(a.Created)
	})
	for i, x := range found {
		switch {
		case i == 0:
			p.Container = x
		case x.Labels[fleet.LabelRun] == p.Container.Labels[fleet.LabelRun] && Replica(x) != Replica(p.Container):
			p.More = append(p.More, x)
		default:
			p.Others = append(p.Others, x)
		}
	}
	p.Roles = slices.DeleteFunc(RolesOf(service, all), func(r Role) bool { return r.Colour() != c })
}

// Replica returns the number of a web container on its engine, from 1.
func Replica(c *docker.Container) int {
	n, _ := strconv.Atoi(c.Labels[fleet.LabelReplica])
	return max(1, n)
}

// add sums the proxies' sessions and rates for the colour.
func (c *ColourState) add(proxies []ProxyState) {
	for _, p := range proxies {
		if p.View == nil || p.View.Side(c.Colour).Sessions < 0 {
			c.Sessions = -1
		} else if c.Sessions >= 0 {
			c.Sessions += p.View.Side(c.Colour).Sessions
		}
		if p.Rates != nil && p.Rates.Rate(c.Colour).Known {
			r := p.Rates.Rate(c.Colour)
			c.Rate.Known, c.Rate.Requests, c.Rate.Errors = true, c.Rate.Requests+r.Requests, c.Rate.Errors+r.Errors
		}
	}
}

// Live returns the colour that is live on all the proxies, or the reason why there is none.
func Live(proxies []ProxyState) (fleet.Colour, string) {
	var out fleet.Colour
	for i, p := range proxies {
		switch {
		case p.View == nil && p.Err != nil:
			return "", fmt.Sprintf("%s does not answer", p.Name)
		case p.View == nil:
			return "", fmt.Sprintf("%s has not been polled yet", p.Name)
		case p.View.Live == "":
			return "", fmt.Sprintf("%s: %s", p.Name, p.View.Why)
		case i > 0 && p.View.Live != out:
			return "", fmt.Sprintf("%s routes to %s, but %s routes to %s", proxies[0].Name, out, p.Name, p.View.Live)
		}
		out = p.View.Live
	}
	return out, ""
}

// LiveWhereRead is like Live but ignores unreachable proxies. It returns "" if the rest disagree or
// none is reachable.
func (s *Service) LiveWhereRead() fleet.Colour {
	if s.Headless() || s.OwnProxy.Part != "" {
		return s.Live
	}
	live, _ := Live(slices.DeleteFunc(slices.Clone(s.Proxies), func(p ProxyState) bool { return p.View == nil }))
	return live
}

// Services returns the state of every service in the fleet.
func Services(f *fleet.Fleet, s *watch.State) []Service { return new(ServiceMemo).Services(f, s) }

// ServiceMemo caches each engine's service containers until the engine's facts change. The
// zero value is ready to use.
type ServiceMemo struct {
	gathered map[holder]record.Holdings
}

// holder is a service on one reading of an engine.
type holder struct {
	facts   *docker.Facts
	service string
}

// Services is like the package-level Services, but uses the cache.
func (m *ServiceMemo) Services(f *fleet.Fleet, s *watch.State) []Service {
	if len(f.Services) == 0 {
		return nil
	}
	next := map[holder]record.Holdings{}
	out := make([]Service, 0, len(f.Services))
	for _, svc := range f.Services {
		engines := map[string]Reading[record.Holdings]{}
		for _, name := range svc.Engines {
			entry, _ := s.Entry("docker/" + name)
			r := Reading[record.Holdings]{Err: entry.Err, At: entry.At}
			if facts, ok := entry.Facts.(*docker.Facts); ok {
				key := holder{facts, svc.Name}
				if r.Facts, ok = m.gathered[key]; !ok {
					r.Facts = record.Gather(svc.Name, facts.Containers, facts.Records)
				}
				next[key] = r.Facts
			}
			engines[name] = r
		}

		proxies := map[string]Reading[*traffic.Facts]{}
		for _, t := range svc.Traffic {
			if entry, ok := s.Entry("traffic/" + svc.Name + "/" + t.Name); ok {
				facts, _ := entry.Facts.(*traffic.Facts)
				proxies[t.Name] = Reading[*traffic.Facts]{Facts: facts, Err: entry.Err, At: entry.At}
			}
		}
		state := ServiceOf(svc, engines, proxies)
		state.findStoppedParts(engines)
		out = append(out, state)
	}
	m.gathered = next
	return out
}

// ServiceProblems returns the problems of the services, worst first.
func ServiceProblems(list []Service) (out []Problem) {
	for i := range list {
		svc := &list[i]
		about := func(what string, severity Severity, text, why, do string) {
			out = append(out, Problem{ID: "service/" + what + "/" + svc.Name, Severity: severity, System: "services", Subject: svc.Target(), Text: text, Why: why, Do: do})
		}
		settle := advice.Action("service.settle", svc.Target())
		unsettled := func(what, text, why, do string) {
			about(what, Critical, text, why, do)
			out[len(out)-1].Advice = settle
		}

		read := 0
		for _, p := range svc.Proxies {
			switch {
			case p.Missed != "":
				unsettled("late/"+p.Name, fmt.Sprintf("proxy %s may still send users to %s, not %s", p.Name, p.Missed.Other(), p.Missed),
					"it was unreachable during the swap", "Ringside will switch it once it answers, or run: "+settle.String())
			case p.Err != nil:
				out = append(out, Problem{ID: "service/proxy/" + svc.Name + "/" + p.Name, Severity: Warning, System: "services", Subject: svc.Target(),
					Text: "proxy " + p.Name + " does not answer", Why: p.Err.Error(), Do: "Ringside keeps retrying; users may still be served"})
			case p.View != nil && !p.View.Agrees():
				unsettled("half/"+p.Name, fmt.Sprintf("reloading proxy %s would switch users from %s to %s", p.Name, orName(p.View.Live, p.View.LiveName), orName(p.View.Kept, p.View.KeptName)),
					"its running config and saved config differ", settle.String()+" saves the live colour")
			}
			if p.View != nil {
				read++
			}
		}
		if p, ok := canaryProblem(svc); ok {
			out = append(out, p)
		}
		if svc.InPlace && svc.History.Change.IsUnfinished() {
			out = append(out, unfinishedChangeProblems(svc)...)
			continue
		}
		out = append(out, stoppedPartProblems(svc)...)
		if read < len(svc.Proxies) {
			continue
		}
		if slices.ContainsFunc(svc.Proxies, func(p ProxyState) bool { return p.View.Unknown() }) {
			unsettled("live", "the live colour is unknown", svc.Why, settle.String()+" reloads the proxy")
			continue
		}
		lacksRelease := svc.Colour(svc.Live).Empty() && (svc.Headless() || svc.History.Releases == nil)
		if isProxyless := svc.Headless() || svc.OwnProxy.Part != ""; isProxyless && (svc.Live == "" || lacksRelease) {
			continue // an engine problem, or no release yet
		}
		if svc.Live == "" {
			about("live", Critical, "no colour is live on all proxies", svc.Why, "resume or roll back the unfinished run, or switch the proxy by hand")
			continue
		}
		if svc.Unproven != "" && svc.Share().Percent == 0 {
			about("unproven", Warning, "a swap did not finish, so the live release was not watched for errors", "run "+svc.Unproven+" ended after it moved users", "resume that run or roll it back")
		}
		out = slices.Concat(out, roleProblems(svc), behindProblems(svc))
		c := svc.Colour(svc.Live)
		if slices.ContainsFunc(c.Engines, func(p EngineColour) bool { return p.Err != nil || !p.Known }) {
			continue // already reported as an engine problem
		}
		if svc.isNeverDeployed() {
			continue
		}
		if ok, why := c.Up(); !ok && !c.servedByCompose() {
			out = append(out, downProblem(svc, why))
			continue
		}
		out = append(out, findUnserved(svc)...)
		out = append(out, leftovers(svc)...)
	}
	Sort(out)
	return out
}

func orName(c fleet.Colour, name string) string {
	if c != "" {
		return string(c)
	}
	return name
}
