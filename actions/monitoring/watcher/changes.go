package watcher

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/reading/deployed"
	"ringside/actions/store/timeline"
	"ringside/backends/base/bound"
	"ringside/backends/base/secrets"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// comparison is one look for what has changed since it was last recorded.
type comparison struct {
	*Watcher
	alerts.Moment
	events  []timeline.Event
	waiting map[string]bool
}

func (w *Watcher) findChanges(m alerts.Moment) []timeline.Event {
	c := &comparison{Watcher: w, Moment: m, waiting: map[string]bool{}}
	c.comparePower()
	c.compareBoots()
	c.compareUnits()
	c.compareContainers()
	c.compareParts()
	c.compareRings()
	c.compareProxies()
	c.compareConfiguration()
	c.recordWorkingPages()

	w.differed = c.waiting
	return c.events
}

// keyOf has the target's place, since one ledger may serve two fleets with the same names.
func keyOf(prefix, name string, t fleet.Target) string {
	return secrets.Mask(prefix + name + "@" + t.Site + "/" + t.Environment)
}

func asChange(e timeline.Event, verb string, target fleet.Target, text string) timeline.Event {
	e.Kind, e.Verb, e.Text = timeline.Change, verb, text
	e.Targets = []fleet.Target{target}
	return e
}

// timeBetween returns t if it is possible, and otherwise latest. It may come from another machine's clock.
func timeBetween(t, earliest, latest time.Time) time.Time {
	if t.After(earliest) && t.Before(latest) {
		return t
	}
	return latest
}

// compare records an observation if it differs from the stored one. Unless it is the first, describe
// may turn it into an event. A console reads the ledger apart from the fleet, so it waits one more
// look for the run that made the change.
func (c *comparison) compare(e timeline.Event, describe func(was timeline.Event) timeline.Event) {
	if was, known := c.stored[e.Key]; known {
		c.compareWith(was, e, describe)
	} else {
		c.events = append(c.events, e)
	}
}

func (c *comparison) compareWith(was, e timeline.Event, describe func(was timeline.Event) timeline.Event) {
	switch {
	case was.Value == e.Value, !e.At.After(was.At):
	case c.role == Console && !c.differed[e.Key]:
		c.waiting[e.Key] = true
	default:
		c.events = append(c.events, describe(was))
	}
}

// wasWorkedOn reports whether a run was at work on a target at some time in a range.
func (c *comparison) wasWorkedOn(t fleet.Target, from, to time.Time) bool {
	subject := timeline.Subject(t)
	return c.memory.mayHaveChanged(c.Fleet, t) && from.Before(c.began) || slices.ContainsFunc(slices.Concat(c.Runs, c.memory.unwatched), func(r actions.RunRecord) bool {
		last := r.Ended
		for _, s := range r.Steps {
			if s.Started.After(last) { // its process has died
				last = s.Started.Add(time.Minute)
			}
		}
		overlaps := r.Created.Before(to) && (r.Alive || last.After(from))
		return overlaps && slices.Contains(timeline.SubjectsOf(timeline.TargetsOf(r)), subject)
	})
}

// bootDelay is how long after a run's power change the kernel may start.
const bootDelay = 10 * time.Minute

func (c *comparison) compareBoots() {
	for _, h := range c.Fleet.Hosts {
		facts, entry := survey.Latest(c.State, h.Name)
		if facts == nil || facts.BootID == "" {
			continue
		}

		host := h.Target()
		e := timeline.Event{Key: keyOf("boot/", h.Name, host), Value: facts.BootID, Detail: facts.Kernel, At: entry.At}
		c.compare(e, func(was timeline.Event) timeline.Event {
			e.At = timeBetween(entry.At.Add(-facts.Uptime), was.At, entry.At)
			ask := latestAsk(h.Name, c.Asked, c.memory.asked)
			if ask.At.After(was.At) && e.At.Before(cmp.Or(ask.Until, c.Now).Add(bootDelay)) {
				return e
			}

			if was.Detail != e.Detail {
				return asChange(e, "boot", host, "booted into kernel "+e.Detail+", was "+was.Detail)
			}
			return asChange(e, "boot", host, "booted")
		})
	}
}

// compareUnits records the stop of a unit that is meant to run. One that has failed is a problem instead.
func (c *comparison) compareUnits() {
	const jitter = time.Minute // of a time that is read as an age

	for _, h := range c.Fleet.Hosts {
		facts, entry := survey.Latest(c.State, h.Name)
		if facts == nil {
			continue
		}

		for _, u := range facts.Inactive.Items {
			unit, at := survey.Unit{Name: u.Name}.Target(h), entry.At.Add(-u.Ago)
			e := timeline.Event{Key: keyOf("stop/", unit.String(), unit), Value: at.Format(time.RFC3339), At: at}
			isNews := at.After(cmp.Or(c.memory.looked, c.began)) && at.Sub(c.stored[e.Key].At) > jitter
			if !u.HasRun || u.ByItself || u.IsBroken() || !isNews {
				continue
			}
			c.compareWith(c.stored[e.Key], e, func(timeline.Event) timeline.Event {
				if c.wasWorkedOn(h.Target(), at.Add(-skew), at.Add(skew)) {
					return e
				}
				return asChange(e, stateVerb, unit, "stopped")
			})
		}
	}
}

const (
	imagePrefix = "image/"
	exitVerb    = "exit"
	// skew is how far an engine's clock may be from ours.
	skew = 5 * time.Second
)

// compareContainers skips the work while neither the facts nor the store have changed since they agreed.
func (c *comparison) compareContainers() {
	var all []*docker.Facts
	for _, facts := range watch.Latest[*docker.Facts](c.State) {
		all = append(all, facts)
	}
	if slices.Equal(all, c.agreedEngines) {
		return
	}

	c.agreedEngines = nil
	if c.compareEachContainer() {
		c.agreedEngines = all
	}
}

// compareEachContainer reports whether the store agrees with the facts.
func (c *comparison) compareEachContainer() bool {
	differs, earlierEvents := false, len(c.events)
	present, readAt := map[string]bool{}, map[string]time.Time{}
	for entry, facts := range watch.Latest[*docker.Facts](c.State) {
		engine, _ := c.Fleet.Engine(facts.Engine)
		prefix := keyOf(imagePrefix, engine.Name, engine.Target())
		readAt[prefix] = entry.At

		for _, container := range facts.Containers {
			if container.Labels[docker.LabelSandbox] != "" || container.Fleeting || container.ImageID == "" {
				continue
			}

			key := prefix + "|" + container.Name
			if container.State != docker.Created && !container.IsOneOff() {
				hasNewImage := c.stored[key].Detail != "" && !strings.HasPrefix(c.stored[key].Detail, container.ImageID)
				present[key+"|"+stateVerb] = true
				differs = !c.compareState(key+"|"+stateVerb, container, entry.At, hasNewImage) || differs
			}
			if isDeployed := container.Labels[fleet.LabelService] != ""; isDeployed {
				continue
			}

			present[key] = true
			if c.stored[key].Value != container.ImageID {
				differs = true
				c.compareImage(key, container, entry.At)
			}
			if container.State == docker.Exited {
				present[key+"|"+exitVerb] = true
				c.compareExit(key+"|"+exitVerb, container, entry.At)
			}
		}
	}

	// The stores forget an empty value after a week. Until then, Detail serves for a successor.
	for key, was := range c.stored {
		prefix, _, _ := strings.Cut(key, "|")
		at, isRead := readAt[prefix]
		if !isRead || was.Value == "" || present[key] {
			continue
		}

		differs = true
		if at.After(was.At) {
			c.events = append(c.events, timeline.Event{Key: key, Detail: was.Detail, At: at})
		}
	}
	return !differs && len(c.events) == earlierEvents
}

func (c *comparison) compareImage(key string, container *docker.Container, at time.Time) {
	name := strings.TrimSuffix(container.Image+":"+container.Tag, ":")
	e := timeline.Event{Key: key, Value: container.ImageID, Detail: container.ImageID + " " + name, At: at}
	c.compare(e, func(was timeline.Event) timeline.Event {
		target := container.Target()
		oldID, oldName, _ := strings.Cut(was.Detail, " ")
		e.At = timeBetween(container.Created, was.At, at)

		switch {
		case oldID == e.Value, c.wasWorkedOn(target, e.At.Add(-skew), e.At.Add(skew)):
			return e
		case oldName == name:
			return asChange(e, "image", target, "new image under the same name, "+name)
		}
		return asChange(e, "image", target, "new image "+name+", was "+oldName)
	})
}

// compareExit records a failure that is no problem: the container was killed, or has no restart policy.
func (c *comparison) compareExit(key string, container *docker.Container, at time.Time) {
	failed := container.Known && container.ExitCode != 0
	isNews := c.stored[key].Value == "" && container.Finished.After(cmp.Or(c.memory.looked, c.began))
	if !failed || !isNews {
		return
	}

	target := container.Target()
	e := timeline.Event{Key: key, Value: exitVerb, At: timeBetween(container.Finished, c.stored[key].At, at)}
	if _, isProblem := containerrules.StillDead(c.State, target); !isProblem && !c.wasWorkedOn(target, e.At.Add(-skew), e.At.Add(skew)) {
		e = asChange(e, exitVerb, target, fmt.Sprint("exited with code ", container.ExitCode))
	}
	c.events = append(c.events, e)
}

func (c *comparison) compareRings() {
	for _, o := range c.Clusters {
		cluster := o.Cluster.Target()
		for _, p := range o.Policies {
			// The file's own time keeps a bastion with an old copy from reporting that as new.
			e := timeline.Event{Key: keyOf("ring/", cluster.Name+"/"+p.Ring.Name, cluster), Value: p.Ring.File().MD5, At: cmp.Or(p.Changed, o.RingsAt)}
			c.compare(e, func(timeline.Event) timeline.Event {
				return asChange(e, "ring", cluster, fmt.Sprintf("new %s ring, version %d", p.Ring.Name, p.Ring.Version()))
			})
		}
	}
}

func (c *comparison) compareProxies() {
	for _, s := range c.Services {
		for _, p := range s.Proxies {
			if p.View == nil || p.Err != nil || p.View.Live == "" {
				continue
			}

			service := s.Target()
			e := timeline.Event{Key: keyOf("proxy/", s.Name+"/"+p.Name, service), Value: string(p.View.Live), At: p.At}
			if c.stored[e.Key].Value == e.Value {
				c.agreed[e.Key] = p.At
			}
			c.compare(e, func(was timeline.Event) timeline.Event {
				unchanged := slices.MaxFunc([]time.Time{cmp.Or(c.agreed[e.Key], c.memory.looked), was.At}, time.Time.Compare)
				if c.wasWorkedOn(service, unchanged, c.Now) {
					return e
				}
				return asChange(e, "switch", service, describeSwitch(s, p, was.Value, unchanged))
			})
		}
	}
}

// describeSwitch is for one that no run in this ledger has made. The engines know the runs of other machines.
func describeSwitch(s deployed.Service, p deployed.ProxyState, from string, since time.Time) string {
	if !s.Moving && !s.History.HasRunSince(since.Add(-skew)) {
		return fmt.Sprintf("proxy %s switched from %s to %s, not by Ringside", p.Name, from, p.View.Live)
	}

	release, _ := s.Colour(p.View.Live).Release()
	to := strings.TrimSpace(string(p.View.Live) + " " + release.Name())
	return fmt.Sprintf("a run on another machine switched proxy %s from %s to %s", p.Name, from, to)
}

// maxConfiguration bounds what is read of one file.
const maxConfiguration = 64 << 20

func (c *comparison) compareConfiguration() {
	stamp := c.Fleet.Stamp()
	if stamp == c.stamp {
		return
	}

	sum, edited := sha256.New(), time.Time{}
	for _, file := range c.Fleet.Files() {
		info, err := os.Stat(file)
		if err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
			return
		}
		text, err := bound.File(file, maxConfiguration)
		if err != nil {
			return
		}
		if sum.Write(text); info.ModTime().After(edited) {
			edited = info.ModTime()
		}
	}

	file, _ := filepath.Abs(c.Fleet.File) // it has just been read
	e := timeline.Event{Key: "configuration/" + timeline.Identify(c.host, file), Value: fmt.Sprintf("%.8x", sum.Sum(nil)), At: c.Now}
	if c.stored[e.Key].Value == e.Value {
		c.stamp = stamp
	}
	c.compare(e, func(was timeline.Event) timeline.Event {
		e.Kind, e.Verb, e.Text = timeline.Change, "edit", "configuration edited: "+file+" on "+c.host
		e.At = timeBetween(edited, was.At, c.Now)
		return e
	})
}
