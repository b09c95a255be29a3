package logs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// scriptedEngine answers each request for a log with the next of its readings, and then stays silent.
type scriptedEngine struct {
	Engine
	readings []reading
}

type reading struct {
	texts []string
	err   error
}

func (e *scriptedEngine) Logs(ctx context.Context, _ string, _ docker.LogOptions, each func(docker.LogLine)) error {
	if len(e.readings) == 0 {
		<-ctx.Done()
		return nil
	}
	next := e.readings[0]
	e.readings = e.readings[1:]
	for _, text := range next.texts {
		each(docker.LogLine{At: time.Now().Add(-time.Minute), Text: text})
	}
	return next.err
}

func newScriptedFeed(id string, readings ...reading) *ContainerFeed {
	return &ContainerFeed{Title: id, Engine: &scriptedEngine{readings: readings}, Container: &docker.Container{ID: id, State: docker.Running}}
}

// followUntil returns the lines and notes up to a last one.
func followUntil(t *testing.T, last string, feed Feed) (texts []string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	each := func(l Line) error {
		if texts = append(texts, l.Text); l.Text == last {
			cancel()
		}
		return nil
	}
	selected := Selection{Feeds: []Feed{feed}}
	follower := Follower{Each: each, Report: func(e Event) { each(e.Note()) }, Select: func(context.Context) Selection { return selected }}
	if err := follower.Run(ctx, selected.Feeds); err != nil {
		t.Fatal(err)
	}
	return texts
}

func TestWhatHappensToALogIsSaidOnce(t *testing.T) {
	t.Parallel()
	refused := errors.New("connection refused")
	feed := newScriptedFeed("web", reading{texts: []string{"one"}}, reading{}, reading{[]string{"two"}, refused}, reading{err: refused}, reading{}, reading{err: docker.ErrNoLog})
	want := []string{
		"one", "end of log; it continues when the container runs again",
		"the container restarted", "two", "lost the log: connection refused; retrying",
		"the log is back", "no log: no log",
	}
	if got := followUntil(t, "no log: no log", feed); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestALongBacklogEndsALog(t *testing.T) {
	t.Parallel()
	feed := newScriptedFeed("web", reading{texts: []string{"1", "2", "3"}})
	feed.MaxBacklog = 2
	if got, want := followUntil(t, ErrBacklog.Error(), feed), []string{"1", "2", ErrBacklog.Error()}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// updatingEngine shows a container in another state from some time on.
type updatingEngine struct {
	Engine
	meanwhile docker.Container
	runsAt    time.Time
}

func (e updatingEngine) Get(context.Context, string) (*docker.Container, error) {
	c := e.meanwhile
	if time.Now().After(e.runsAt) {
		c.State = docker.Running
	}
	return &c, nil
}

func TestALogWaitsForItsContainerToRunAgain(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile docker.Container
		takes     time.Duration
		goesOn    bool
	}{
		"its replacement waits for a database": {docker.Container{ID: "new", State: docker.Created}, time.Minute, true},
		"it was stopped":                       {docker.Container{ID: "old", State: docker.Exited, ExitCode: 143}, 5 * time.Second, true},
		"a job has ended":                      {docker.Container{ID: "old", State: docker.Exited, ExitCode: 1}, 5 * time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			e := updatingEngine{meanwhile: c.meanwhile, runsAt: time.Now().Add(c.takes)}
			if got := awaitRunning(t.Context(), e, &docker.Container{ID: "old"}) != nil; got != c.goesOn {
				t.Errorf("%s: the log goes on: %t, want %t", name, got, c.goesOn)
			}
		})
	}
}

type printedJournal struct {
	Shell
	name  string
	lines []string
	ahead time.Duration
}

func (j printedJournal) Spec() fleet.Host { return fleet.Host{Name: j.name} }

func (j printedJournal) ReadJournal(context.Context, survey.JournalQuery) (survey.JournalReading, error) {
	return survey.JournalReading{Lines: j.lines, Clock: time.Now().Add(j.ahead)}, nil
}

func TestAFollowedJournalCorrectsItsClockAndSaysSoOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := printedJournal{name: "a", lines: []string{"2026-03-01T12:00:09+0000 a app: up"}, ahead: 2 * time.Hour}
		feed := &JournalFeed{Host: host, Limit: context.WithCancel}
		var got []string
		for range 2 {
			feed.Read(t.Context(), func(l Line) {
				if l.IsNote {
					got = append(got, l.Text)
				} else {
					got = append(got, l.At.UTC().Format(time.TimeOnly))
				}
			})
		}
		want := []string{"10:00:09", "the clock of a is 2h0m0s ahead of this machine's; its lines are placed by the corrected time", "10:00:09"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestJournalsAreMergedByTheirOwnTimes(t *testing.T) {
	var feeds []Feed
	for _, j := range []printedJournal{
		{name: "a", lines: []string{"2026-03-01T10:00:09+0000 a app: panic", "  at main", "2026-03-01T10:00:01+0000 a ntp: clock set"}},
		{name: "b", lines: []string{"2026-03-01T19:00:05+09:00 b app: up"}},
	} {
		feeds = append(feeds, &JournalFeed{Host: j, Limit: context.WithCancel})
	}

	var got []string
	_, err := Merge(t.Context(), feeds, func(l Line) error {
		got = append(got, fmt.Sprint(l.At.UTC().Format("15:04:05 "), l.Log.Name, " ", l.Body()))
		return nil
	})
	want := []string{"10:00:05 b journal app: up", "10:00:09 a journal app: panic", "10:00:09 a journal   at main", "10:00:01 a journal ntp: clock set"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}
