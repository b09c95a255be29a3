// Package liveness tells from the readings whether a host's system runs, and whether the way to it works.
package liveness

import (
	"cmp"
	"slices"
	"time"

	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/fleet"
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

// LifeOf returns the signs of life of a host.
func LifeOf(f *fleet.Fleet, s *watch.State, clusters []*swift.Overview, host string) (l Life) {
	add := func(name string, silent, answers bool) {
		if silent {
			l.Silent = append(l.Silent, name)
		} else if answers {
			l.Answers = append(l.Answers, name)
		}
	}

	facts, e := survey.Latest(s, host)
	add("SSH", IsSSHSilent(e.Err), IsLoginRefused(e.Err) || (e.Err == nil && e.Facts != nil))
	if l.Silent != nil {
		l.SSH = fleet.TroubleOf(e.Err)
	}
	if l.SSH == ssh.Refused {
		l.Answers = append(l.Answers, RefusesSSH)
	}

	l.Way = ssh.WayOf(e.Err)
	if facts != nil && e.Err == nil {
		l.Way = facts.Way
	}

	l.Stalled = ssh.IsStalled(e.Err) && !l.Way.Broken

	for _, engine := range f.Engines {
		if engine.Host == host {
			_, e := docker.Latest(s, engine.Name)
			add("engine "+engine.Name, e.Err != nil, e.Facts != nil)
			l.Way = cmp.Or(l.Way, ssh.WayOf(e.Err))
		}
	}

	for _, c := range clusters {
		for _, n := range c.NodesOf(host) {
			add("Swift", n.Err != nil || n.State == swift.Down, n.State == swift.Up)
		}
	}
	l.Silent = slices.Compact(l.Silent)
	l.Answers = slices.Compact(l.Answers)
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

// SameMoment is how close together two readings must begin to see the same path.
const SameMoment = 2 * time.Second

// Witnesses hears some neighbours of a host. One that is reached in another way proves nothing,
// least of all the jump host itself.
func Witnesses(f *fleet.Fleet, s *watch.State, clusters []*swift.Overview, host string, neighbours []string) (t Testimony) {
	way := LifeOf(f, s, clusters, host).Way
	_, own := survey.Latest(s, host)
	for _, name := range neighbours {
		l := LifeOf(f, s, clusters, name)
		if l.Way.Via != way.Via {
			continue
		}

		showsLife := l.Answers != nil || l.Stalled
		if way.Via != "" {
			_, e := survey.Latest(s, name)
			answeredSince := e.Err == nil && e.Facts != nil && own.Since.Sub(e.At) < SameMoment
			answersNow := l.Stalled || l.SSH == ssh.Refused || IsLoginRefused(e.Err)
			showsLife = answeredSince || (answersNow && !way.Unproven)
		}

		if showsLife {
			return Testimony{Answers: name}
		}

		power, _ := bmcstate.Latest(s, name)
		if l.IsSilent() && (power == nil || power.Power != bmcstate.Off) {
			t.Silent = append(t.Silent, name)
		}
		if l.IsStuck() {
			t.Stuck++
		}
	}
	return t
}

// ManySilent is the number of hosts from which a shared cause is likelier than a hang of each.
const ManySilent = 3

// BootTime is how long after power-on a host may take to answer.
const BootTime = 5 * time.Minute
