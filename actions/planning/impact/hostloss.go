// Package impact says what a change would cost: what goes down with hosts, daemons, containers and disks.
// Its functions are pure: they take readings and return losses.
package impact

import (
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// Loss is something that goes down, or may go down, when a set of hosts does.
type Loss struct {
	ID      string // the reporting system and what it found, as in a finding: "containers/unread"
	Level   string // finding level: note, warn or block
	Subject string // the host, or the cluster, service or engine on it
	Text    string

	Advice  *advice.Advice // the command that Text recommends, or nil
	Options []advice.Option

	// See actions.Finding.
	predicate bool
	affects   []string
	extent    int
	total     int
	transient bool
	users     []string
	rings     []actions.RingHarm

	resumes bool // see OnlyPausesWork
}

// advise is like Advise of a finding.
func (l Loss) advise(lead string, a *advice.Advice) Loss {
	l.Text += lead + a.String()
	l.Advice = a
	return l
}

func loss(id, level, subject, text string) Loss {
	return Loss{ID: id, Level: level, Subject: subject, Text: text}
}

func (l Loss) affecting(names []string) Loss {
	l.affects = names
	return l
}

// lossFinders has one function per system. A function added here applies to every plan that
// takes hosts down and every screen that previews the impact.
var lossFinders = []func(f *fleet.Fleet, s *watch.State, hosts map[string]bool, now time.Time) []Loss{
	containersOn,
	unjoinedEngines,
	partitionsOn,
	servicesOn,
	guestsOn,
	sandboxesOn,
}

// HostLoss returns the impact of losing all the given hosts at once.
func HostLoss(f *fleet.Fleet, s *watch.State, hosts []string, now time.Time) []Loss {
	if f == nil {
		return nil
	}
	return append(Outage{Hosts: hosts}.groupLosses(f, s), findLosses(f, s, hosts, now)...)
}

func findLosses(f *fleet.Fleet, s *watch.State, hosts []string, now time.Time) (out []Loss) {
	f, hosts = vms.WithGuests(f, s, hosts)
	set := make(map[string]bool, len(hosts))
	for _, h := range hosts {
		set[h] = true
	}
	for _, ask := range lossFinders {
		out = append(out, ask(f, s, set, now)...)
	}
	return out
}

// containersOn returns the containers that go down with the hosts.
func containersOn(f *fleet.Fleet, s *watch.State, hosts map[string]bool, now time.Time) (out []Loss) {
	for _, e := range f.Engines {
		if e.Host == "" || !hosts[e.Host] {
			continue
		}

		facts, entry := docker.Latest(s, e.Name)
		l := Loss{ID: "containers/unread", Level: "warn", Subject: e.Host}
		var names, lasting, stayDown, users []string
		if facts != nil {
			for _, c := range facts.Containers {
				if c.State == docker.Running || c.State == docker.Paused || c.State == docker.Restarting {
					names = append(names, c.Name)
					if !isJob(c) {
						lasting = append(lasting, c.Name)
						users = append(users, sharing.NamesForUsers(c)...)
					}
					if !isJob(c) && c.Policy == "no" {
						stayDown = append(stayDown, c.Name)
					}
				}
			}
		}
		slices.Sort(names)
		switch {
		case facts == nil:
			l.Text = fmt.Sprintf("runs engine %s, which does not answer: its containers are unknown", e.Name)
		case len(names) > 0 && entry.IsStale(now):
			l.Text = fmt.Sprintf("ran %s on engine %s when last seen; the engine does not answer now: %s", human.Plural(len(names), "container", "containers"), e.Name, human.Some(names))
		case len(names) > 0:
			l.affects = lasting
			l.users = users
			l.transient = lasting == nil
			l.ID, l.Text = "containers/running", fmt.Sprintf("runs %s on engine %s: %s", human.Plural(len(names), "container", "containers"), e.Name, human.Some(names))
			slices.Sort(stayDown)
			if stayDown != nil {
				l.Text += "; no restart policy restarts " + human.Some(stayDown)
			}
		case entry.IsStale(now):
			l.Text = fmt.Sprintf("runs engine %s, which does not answer; it had no running containers when last seen", e.Name)
		default:
			continue
		}
		out = append(out, l)
	}
	return out
}

// isJob reports whether a container is a job: Ringside's own, one from "compose run", or one that its engine
// removes when it stops and that has no port for users.
func isJob(c *docker.Container) bool {
	isRemovedWithoutUsers := c.Fleeting && len(c.Ports) == 0
	return c.IsScratch() || c.Labels["com.docker.compose.oneoff"] == "True" || isRemovedWithoutUsers
}
