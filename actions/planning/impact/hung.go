package impact

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// Life is what the readings say about whether a host's system runs.
type Life struct {
	Answers []string // "SSH", "engine tokyo-1", "Swift"
	Silent  []string
	SSH     fleet.Trouble // why SSH is among the silent, or ""
	Stalled bool          // sshd greets, but a login or a script does not finish
	Way     ssh.Way
}

// RefusesSSH is among the answers of a host that refuses connections: its kernel runs.
const RefusesSSH = "its network stack"

// IsSilent reports whether the host has been asked, and nothing on it answers.
func (l Life) IsSilent() bool { return l.Silent != nil && l.Answers == nil && !l.Way.Broken }

// IsStuck reports whether the host takes connections without serving them, which proves the path to it.
func (l Life) IsStuck() bool { return (l.SSH == ssh.Mute || l.SSH == ssh.Slow) && !l.Way.Broken }

// IsSSHSilent reports whether an error leaves open that sshd runs. A refused login does not.
func IsSSHSilent(err error) bool {
	return ssh.WayOf(err).Broken || slices.Contains([]fleet.Trouble{ssh.Mute, ssh.Slow, ssh.Unreachable, ssh.Lost, ssh.Refused}, fleet.TroubleOf(err))
}

// IsLoginRefused reports whether sshd answers, but the keys of either side are not accepted.
func IsLoginRefused(err error) bool {
	return !ssh.WayOf(err).Broken && slices.Contains([]fleet.Trouble{ssh.Denied, ssh.UnknownKey, ssh.ChangedKey}, fleet.TroubleOf(err))
}

// Clusters returns the overview of each Swift cluster.
func Clusters(f *fleet.Fleet, s *watch.State, now time.Time) (all []*swift.Overview) {
	for _, c := range f.Clusters {
		all = append(all, Cluster(f, c, s, now, nil))
	}
	return all
}

// LifeOf returns the signs of life of a host.
func LifeOf(f *fleet.Fleet, s *watch.State, clusters []*swift.Overview, host string) (l Life) {
	add := func(name string, silent, answers bool) {
		if silent {
			l.Silent = append(l.Silent, name)
		} else if answers {
			l.Answers = append(l.Answers, name)
		}
	}

	e, _ := s.Entry(survey.Name + "/" + host)
	add("SSH", IsSSHSilent(e.Err), IsLoginRefused(e.Err) || e.Err == nil && e.Facts != nil)
	if l.Silent != nil {
		l.SSH = fleet.TroubleOf(e.Err)
	}
	if l.SSH == ssh.Refused {
		l.Answers = append(l.Answers, RefusesSSH)
	}

	l.Way = ssh.WayOf(e.Err)
	if facts, _ := e.Facts.(*survey.Facts); facts != nil && e.Err == nil {
		l.Way = facts.Way
	}
	l.Stalled = ssh.IsStalled(e.Err) && !l.Way.Broken

	for _, engine := range f.Engines {
		if engine.Host == host {
			e, _ := s.Entry("docker/" + engine.Name)
			add("engine "+engine.Name, e.Err != nil, e.Facts != nil)
			l.Way = cmp.Or(l.Way, ssh.WayOf(e.Err))
		}
	}
	for _, c := range clusters {
		for _, n := range c.NodesOf(host) {
			add("Swift", n.Err != nil || n.State == swift.Down, n.State == swift.Up)
		}
	}
	l.Silent, l.Answers = slices.Compact(l.Silent), slices.Compact(l.Answers)
	return l
}

// Neighbours returns some hosts that share a host's path: those of its rack or, if it is alone
// there, of its site.
func Neighbours(f *fleet.Fleet, of fleet.Host) []string {
	const most = 64

	var rack, site []string
	for _, h := range f.Hosts {
		switch {
		case h.Name == of.Name, h.Site != of.Site:
		case h.Rack == of.Rack && len(rack) < most:
			rack = append(rack, h.Name)
		case len(site) < most:
			site = append(site, h.Name)
		}
	}
	if rack == nil {
		return site
	}
	return rack
}

// Testimony is what a silent host's neighbours say about the path to it.
type Testimony struct {
	Answers string   // a neighbour that shows life on the same way, or ""
	Silent  []string // otherwise, those that are silent without being off
	Stuck   int      // how many of these accept connections
}

// sameMoment is how close together two readings must begin to see the same path.
const sameMoment = 2 * time.Second

// Witnesses hears some neighbours of a host. One that is reached in another way proves nothing,
// least of all the jump host itself.
func Witnesses(f *fleet.Fleet, s *watch.State, clusters []*swift.Overview, host string, neighbours []string) (t Testimony) {
	way := LifeOf(f, s, clusters, host).Way
	own, _ := s.Entry(survey.Name + "/" + host)
	for _, name := range neighbours {
		l := LifeOf(f, s, clusters, name)
		if l.Way.Via != way.Via {
			continue
		}

		showsLife := l.Answers != nil || l.Stalled
		if way.Via != "" {
			e, _ := s.Entry(survey.Name + "/" + name)
			answeredSince := e.Err == nil && own.Since.Sub(e.At) < sameMoment
			answersNow := l.Stalled || l.SSH == ssh.Refused || IsLoginRefused(e.Err)
			showsLife = answeredSince && e.Facts != nil || answersNow && !way.Unproven
		}
		if showsLife {
			return Testimony{Answers: name}
		}

		entry, _ := s.Entry("bmc/" + name)
		if power, _ := entry.Facts.(*bmc.Facts); l.IsSilent() && (power == nil || power.Power != bmc.Off) {
			t.Silent = append(t.Silent, name)
		}
		if l.IsStuck() {
			t.Stuck++
		}
	}
	return t
}

// HungProblem begins the ID of a hung host's problem.
const HungProblem = "bmc/hung/"

// Hung puts the problems of a host that is on, but answers nothing, under one problem. Hosts that
// fall silent together share one. It comes after Absent.
func Hung(f *fleet.Fleet, s *watch.State, clusters []*swift.Overview, problems []Problem, asked []Asked, quiet map[string]string, now time.Time) []Problem {
	causes := map[string]*Problem{} // by host; nil if it is not hung
	moved := map[string]string{}
	var hung []string

	for _, p := range problems {
		hosts := silentHostsOf(f, p)
		for _, name := range hosts {
			if _, judged := causes[name]; !judged && quiet[name] == "" {
				if causes[name] = hungProblem(f, s, clusters, name, asked, now); causes[name] != nil {
					hung = append(hung, name)
				}
			}
			if cause := causes[name]; cause != nil {
				cause.Severity, cause.Since = max(cause.Severity, p.Severity), earlier(cause.Since, p.Since)
			}
		}
		if hosts != nil && !slices.ContainsFunc(hosts, func(name string) bool { return causes[name] == nil }) {
			moved[p.ID] = causes[hosts[0]].ID
		}
	}
	if hung == nil {
		return problems
	}

	moveUnder(problems, moved)
	for _, o := range clusters {
		if i := slices.IndexFunc(hung, func(h string) bool { return len(o.NodesOf(h)) > 0 }); i >= 0 {
			blamePartitions(problems, o, hung, causes[hung[i]].ID)
		}
	}

	var singles []Problem
	for _, name := range hung {
		singles = append(singles, *causes[name])
	}
	groups, grouped := groupSilent(singles)
	moveUnder(problems, grouped)

	problems = append(problems, groups...)
	Sort(problems)
	return problems
}

// moveUnder gives problems, and those that they cause, the new causes that are listed by their IDs.
func moveUnder(problems []Problem, causes map[string]string) {
	for i, p := range problems {
		problems[i].Cause = cmp.Or(causes[p.ID], causes[p.Cause], p.Cause)
	}
}

// silentHostsOf returns the hosts of a problem that is about a missing answer, and has no cause yet.
func silentHostsOf(f *fleet.Fleet, p Problem) (hosts []string) {
	if p.Cause != "" {
		return nil
	}

	for _, single := range p.Singles() {
		if unanswered(single) {
			hosts = append(hosts, HostOf(f, single.Subject))
		} else if strings.HasPrefix(single.ID, "ssh///"+survey.KindSSH+"/") {
			hosts = append(hosts, single.Subject.Name)
		}
	}
	return hosts
}

func hungProblem(f *fleet.Fleet, s *watch.State, clusters []*swift.Overview, name string, asked []Asked, now time.Time) *Problem {
	entry, _ := s.Entry("bmc/" + name)
	power, _ := entry.Facts.(*bmc.Facts)
	if power == nil || entry.Err != nil || power.Power != bmc.On {
		return nil
	}

	// One silent daemon may only have stopped.
	life := LifeOf(f, s, clusters, name)
	wholeHost := len(life.Silent) > 1 || life.IsStuck() || life.SSH == ssh.Unreachable
	if !life.IsSilent() || !wholeHost {
		return nil
	}

	h, _ := f.Host(name)
	if !life.IsStuck() {
		if mayBeBooting(s, power, asked, now) {
			return nil
		}
		if Witnesses(f, s, clusters, name, Neighbours(f, h)).Answers == "" {
			return nil
		}
	}

	p := &Problem{ID: HungProblem + name, Severity: Warning, System: "bmc", Subject: HostTarget(h), Text: "seems hung",
		Why: "it is on, but gives no answer: " + strings.Join(life.Silent, ", ")}
	if fleet.IsProduction(h.Environment) {
		p.Severity = Critical
	}
	if life.Stalled {
		p.Text = "is alive, but does not respond in time"
		p.Why = "its sshd sends a banner, and then hangs"
		p.Do = "check its load and its console"
		return p
	}
	p.Advise("run %s", advice.Action("hosts.recover", p.Subject))
	return p
}

// mayBeBooting reports whether a host was started lately, and has not answered since.
func mayBeBooting(s *watch.State, power *bmc.Facts, asked []Asked, now time.Time) bool {
	started := power.Changed
	for _, a := range asked {
		if a.Host != power.Host || a.Failed {
			continue
		}
		if a.Until.IsZero() {
			return true
		}
		if a.Until.After(started) {
			started = a.Until
		}
	}

	e, _ := s.Entry(survey.Name + "/" + power.Host)
	answeredSince := e.Facts != nil && e.At.After(started)
	return now.Sub(started) < bootTime && !answeredSince
}

// FoundSilent is the Detail of an effect whose step first proves that nothing answers on this host.
type FoundSilent string

// WithoutSilence drops the losses that only repeat that those hosts do not answer.
func WithoutSilence(f *fleet.Fleet, losses []Loss, silent []FoundSilent) []Loss {
	isSilent := func(host string) bool { return slices.Contains(silent, FoundSilent(host)) }

	return slices.DeleteFunc(losses, func(l Loss) bool {
		switch l.ID {
		case "containers/unread":
			return isSilent(l.Subject)
		case "partitions/unknown":
			return len(l.affects) == 1 && isSilent(l.affects[0])
		case "services/unknown":
			service, _ := f.Service(l.Subject)
			return slices.ContainsFunc(f.WithEnginesPlaced().Engines, func(e fleet.Engine) bool { return isSilent(e.Host) && slices.Contains(service.Engines, e.Name) })
		}
		return false
	})
}
