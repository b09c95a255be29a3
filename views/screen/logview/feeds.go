package logview

import (
	"context"
	"slices"
	"time"

	"ringside/actions/search"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/backends/ssh/survey"
	"ringside/views/screen"
)

// Followed asks for the logs of some containers, services, units or hosts, with their new lines.
type Followed struct {
	Subjects []fleet.Target
	Lines    int       // of each log, to begin with; 0 for the default
	Since    time.Time // if set, the logs begin then
}

// Bounds of followed logs, all together.
const (
	firstLines   = 1000
	maxLines     = 20_000
	journalLines = 10_000 // of one reading
)

// listFeeds returns the logs of the subjects as they are now.
func (f Followed) listFeeds(s search.Searcher, snap *screen.Snapshot) (now logs.Selection) {
	for _, t := range f.Subjects {
		if t.Kind == fleet.KindHost || t.Kind == fleet.KindUnit {
			now.Feeds = append(now.Feeds, f.openJournal(s, t)...)
		}
	}

	containers := ListContainers(snap, f.Subjects)
	for i, name := range NameApart(snap.Fleet, containers) {
		if e, isKnown := s.Docker.Engine(containers[i].Engine); isKnown {
			feed := &logs.ContainerFeed{Title: name, Engine: e, Container: containers[i], Ahead: logs.KnownClockError(e)}
			feed.Window.Tail = f.linesOfEach(len(containers))
			if !f.Since.IsZero() {
				feed.Window = docker.LogOptions{Since: f.Since.Add(feed.Ahead)}
				feed.MaxBacklog = maxLines/len(containers) - 1 // and the note that says so
			}
			now.Feeds = append(now.Feeds, feed)
		}
	}

	now.IsPartial = len(now.Feeds) == 0
	for _, service := range snap.Services {
		if slices.ContainsFunc(f.Subjects, func(t fleet.Target) bool { return t.Kind == fleet.KindService && t.Name == service.Name }) {
			now.Linger = max(now.Linger, service.Drain) // until its last requests have ended
		}
	}
	return now
}

func (f Followed) linesOfEach(logs int) int {
	if f.Lines > 0 {
		return min(f.Lines, maxLines)
	}
	return max(20, firstLines/logs)
}

// openJournal returns nothing for a host without an SSH address, or a unit that is not systemd's.
func (f Followed) openJournal(s search.Searcher, t fleet.Target) []logs.Feed {
	query := survey.JournalQuery{Lines: min(f.linesOfEach(len(f.Subjects)), journalLines)}
	if !f.Since.IsZero() {
		query = survey.JournalQuery{Lines: journalLines, Since: time.Since(f.Since)}
	}

	name := t.Name
	if t.Kind == fleet.KindUnit {
		name = t.Scope
		query.Unit = fleet.UnitNamed(s.Fleet.UnitsByHost()[name], t.Name).Systemd
	}
	host := s.Survey.Host(name)
	if host == nil || (t.Kind == fleet.KindUnit && query.Unit == "") {
		return nil
	}
	limit := func(ctx context.Context) (context.Context, context.CancelFunc) {
		return bound.Silence(ctx, survey.ReadLimit)
	}
	return []logs.Feed{&logs.JournalFeed{Host: host, Query: query, Limit: limit}}
}

// ListContainers returns those that some subjects stand for now: a service's live release, and the container
// that has a name.
func ListContainers(snap *screen.Snapshot, subjects []fleet.Target) (all []*docker.Container) {
	for _, t := range subjects {
		switch t.Kind {
		case fleet.KindContainer:
			if c := findContainer(snap, t); c != nil {
				all = append(all, c)
			}
		case fleet.KindService:
			for i := range snap.Services {
				if snap.Services[i].Name == t.Name {
					all = append(all, snap.Services[i].LiveContainers("")...)
				}
			}
		}
	}
	return all
}

// findContainer prefers the name, which a replacement takes over. A run may know only the start of an ID, as a name.
func findContainer(snap *screen.Snapshot, t fleet.Target) *docker.Container {
	facts, _ := docker.Latest(snap.State, t.Scope)
	if facts == nil {
		return nil
	}
	i := slices.IndexFunc(facts.Containers, func(c *docker.Container) bool { return c.Name == t.Name })
	if i < 0 {
		i = slices.IndexFunc(facts.Containers, func(c *docker.Container) bool { return c.ID == t.ID || c.Is(t.Name) })
	}
	if i < 0 {
		return nil
	}
	return facts.Containers[i]
}

// NameApart returns the shortest names that tell some containers apart. They outlast a swap, so they do not say what is live.
func NameApart(f *fleet.Fleet, all []*docker.Container) (names []string) {
	for _, name := range []func(*docker.Container) string{
		func(c *docker.Container) string { return f.NameParts(c.Name) },
		func(c *docker.Container) string { return c.Engine + "/" + f.NameParts(c.Name) },
		func(c *docker.Container) string { return c.Engine + "/" + c.Name },
	} {
		names = names[:0]
		for _, c := range all {
			names = append(names, name(c))
		}
		if sorted := slices.Sorted(slices.Values(names)); len(slices.Compact(sorted)) == len(all) {
			break
		}
	}
	return names
}
