package logs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/ssh/survey"
)

// Feed is a log that is read line by line. Each reading continues where the last one has ended.
type Feed interface {
	// Key is the same for two feeds of one log.
	Key() string
	Log() *Log
	// IsLive is false if no line can be added now, as in a stopped container.
	IsLive() bool
	// Read passes on the lines that exist.
	Read(ctx context.Context, each func(Line)) error
	// Follow is Read, and goes on until the log ends or ctx is done.
	Follow(ctx context.Context, each func(Line)) error
}

// ContainerFeed is a container's output.
type ContainerFeed struct {
	Title     string
	Engine    Engine
	Container *docker.Container
	Window    docker.LogOptions // by its engine's clock
	Ahead     time.Duration     // is taken off its times

	// ByName makes Follow go on after a restart, and with the container that takes its name.
	ByName bool
	// MaxBacklog ends Follow with ErrBacklog after so many lines from before it began. 0 is no limit.
	MaxBacklog int

	log   *Log
	above linesAbove
}

// ErrBacklog means that a log has too many old lines to reach its new ones.
var ErrBacklog = errors.New("its later lines are not loaded")

// Key implements Feed, as do the methods below.
func (f *ContainerFeed) Key() string { return f.Container.Engine + "/" + f.Container.ID }

func (f *ContainerFeed) Log() *Log {
	if f.log == nil {
		f.log = Container{f.Title, f.Engine, f.Container}.newLog()
	}
	return f.log
}

func (f *ContainerFeed) IsLive() bool {
	state := f.Container.State
	return state == docker.Running || state == docker.Restarting
}

func (f *ContainerFeed) Read(ctx context.Context, each func(Line)) error {
	return f.read(ctx, f.Window, each)
}

func (f *ContainerFeed) read(ctx context.Context, o docker.LogOptions, each func(Line)) error {
	return f.Engine.Logs(ctx, f.Container.ID, o, func(l docker.LogLine) {
		if !l.At.Before(f.Window.Since) {
			f.Window.Since = l.At.Add(time.Nanosecond) // since is inclusive
			f.Window.Tail = 0
		}
		each(f.above.next(newContainerLine(f.Log(), l, f.Ahead)))
	})
}

func (f *ContainerFeed) Follow(ctx context.Context, each func(Line)) error {
	for wasLive := f.IsLive(); ; {
		err := f.followOne(ctx, each)
		mayGoOn := f.ByName && wasLive && f.Window.Until.IsZero()
		if !mayGoOn || (err != nil && !docker.IsNotFound(err)) {
			return err
		}

		next := awaitRunning(ctx, f.Engine, f.Container)
		if next == nil {
			return err
		}
		if next.ID != f.Container.ID {
			f.Window = docker.LogOptions{}
		}
		f.Container = next
	}
}

func (f *ContainerFeed) followOne(ctx context.Context, each func(Line)) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	o, began, backlog := f.Window, time.Now(), 0
	o.Follow = true
	err := f.read(ctx, o, func(l Line) {
		if l.At.Before(began) {
			backlog++
		}
		if f.MaxBacklog > 0 && backlog > f.MaxBacklog {
			stop(ErrBacklog)
		} else {
			each(l)
		}
	})
	if context.Cause(ctx) == ErrBacklog {
		return ErrBacklog
	}
	return err
}

// How long a container may be down before its log counts as ended.
const (
	restartGrace = 15 * time.Second
	jobGrace     = 2 * time.Second // without a restart policy; a script may wait for the end of its log
	updateGrace  = 5 * time.Minute // for a replacement that waits for another container
	gracePace    = 250 * time.Millisecond
)

// signalExit is what a shell or an engine adds to the number of the signal that has ended a program.
const signalExit = 128

func awaitRunning(ctx context.Context, e Engine, c *docker.Container) *docker.Container {
	grace := restartGrace
	if c.Policy == "" || c.Policy == "no" {
		grace = jobGrace
	}

	for began := time.Now(); time.Since(began) < grace && retry.Sleep(ctx, gracePace) == nil; {
		asking, cancel := context.WithTimeout(ctx, grace)
		next, err := e.Get(asking, c.Name)
		cancel()

		switch {
		case err != nil || next.Name != c.Name:
		case next.State == docker.Running:
			return next
		case next.ID == c.ID && next.ExitCode > signalExit: // somebody has stopped it, and may start it again
			grace = max(grace, restartGrace)
		case next.ID == c.ID:
		case next.State == docker.Created:
			grace = updateGrace
		default: // a replacement that has crashed at once has a log too
			return next
		}
	}
	return nil
}

// JournalHost reads its own journal. *survey.Host implements it.
type JournalHost interface {
	Shell
	ReadJournal(context.Context, survey.JournalQuery) (survey.JournalReading, error)
}

// JournalFeed is the journal of a unit, or of a whole host. Its lines begin with their time, by the host's
// clock, and their host. A note says if that clock is wrong.
type JournalFeed struct {
	Host  JournalHost
	Query survey.JournalQuery
	Limit func(context.Context) (context.Context, context.CancelFunc) // of one reading

	log   *Log
	above linesAbove
	last  time.Time
	ahead time.Duration // the host's clock
}

// journalPace is how often a followed journal is read.
const journalPace = time.Second

// Key implements Feed, as do the methods below.
func (f *JournalFeed) Key() string { return f.Log().Name }

func (f *JournalFeed) Log() *Log {
	if f.log == nil {
		f.log = newJournalLog(f.Host, f.Query.Unit)
	}
	return f.log
}

func (f *JournalFeed) IsLive() bool { return true }

func (f *JournalFeed) Read(ctx context.Context, each func(Line)) error {
	ctx, cancel := f.Limit(ctx)
	defer cancel()

	asked := time.Now()
	r, err := f.Host.ReadJournal(ctx, f.Query)
	if err == nil {
		f.Query.After = r.Cursor
	}

	var drift time.Duration
	if !r.Clock.IsZero() {
		drift = measureClock(r.Clock.Add(-f.ahead), asked)
	}
	if f.ahead += drift; f.ahead.Abs() < clockSlack {
		f.ahead = 0
	}
	for _, text := range r.Lines {
		each(f.above.next(f.parse(text)))
	}
	if drift != 0 {
		each(Line{At: time.Now(), Log: f.Log(), Text: f.describeClock(), IsNote: true})
	}
	return err
}

func (f *JournalFeed) describeClock() string {
	host := f.Host.Spec().Name
	if f.ahead == 0 {
		return "the clock of " + host + " is right again"
	}
	return describeClock(host, f.ahead) + "; its lines are placed by the corrected time"
}

// parse reads "2026-03-01T10:00:09+0000 web1 app[7]: panic". A line that continues a message has the time of its start.
func (f *JournalFeed) parse(text string) Line {
	l := Line{Log: f.Log(), Text: text}
	if at, rest, hasTime := survey.CutJournalTime(text); hasTime {
		_, message, _ := strings.Cut(rest, " ")
		l.messageAt = len(text) - len(message)
		f.last = at.Add(-f.ahead)
	}
	l.At = f.last
	return l
}

func (f *JournalFeed) Follow(ctx context.Context, each func(Line)) error {
	for {
		if err := f.Read(ctx, each); err != nil || retry.Sleep(ctx, journalPace) != nil {
			return err
		}
	}
}

// newJournalLog takes "" for the journal of the whole host.
func newJournalLog(shell Shell, unit string) *Log {
	h := shell.Spec()
	if unit == "" {
		return &Log{Name: h.Name + " journal", Kind: KindJournal, Of: h.Target(), Source: Host{Shell: shell, onlyJournal: true}}
	}
	name := fmt.Sprint(h.Name, "/", strings.TrimSuffix(unit, ".service"))
	return &Log{Name: name, Kind: KindJournal, Of: h.Target(), Source: Host{Shell: shell, Units: []string{unit}}}
}
