package logs

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

const (
	listPace = time.Second

	// together is how long lines are held, so that those of about one time are passed on in order.
	together = 50 * time.Millisecond
)

// Change is what has happened to a followed log.
type Change int

// Changes.
const (
	Ended     Change = iota + 1 // its container has stopped
	Lost                        // it cannot be read
	Back                        // after it was lost
	Restarted                   // it has new lines after its end
	Joined                      // it was not among the first, like a container's replacement
)

// Event is a change of one log.
type Event struct {
	Log    *Log
	Change Change
	Err    error // why it was lost
}

// Note returns the line that stands for an event in a log on screen.
func (e Event) Note() Line {
	note := Line{At: time.Now(), Log: e.Log, IsNote: true}
	switch {
	case e.Change == Ended:
		note.Text = "end of log; it continues when the container runs again"
	case e.Change == Back:
		note.Text = "the log is back"
	case e.Change == Restarted:
		note.Text = "the container restarted"
	case e.Change == Joined:
		note.Text = "now following the container " + e.Log.Of.ID[:min(12, len(e.Log.Of.ID))]
	case docker.IsNotFound(e.Err):
		note.Text = "end of log: the container was removed"
	case errors.Is(e.Err, docker.ErrNoLog):
		note.Text = "no log: " + fleet.Reason(e.Err)
	case errors.Is(e.Err, ErrBacklog):
		note.Text = e.Err.Error()
	default:
		note.Text = "lost the log: " + fleet.Reason(e.Err) + "; retrying"
	}
	return note
}

// Selection is the logs to follow now.
type Selection struct {
	Feeds     []Feed
	IsPartial bool          // so one that is missing may still be wanted
	Linger    time.Duration // how long a log is followed after it has left the selection
}

// Follower follows any number of logs. It calls Each and Report from one goroutine.
type Follower struct {
	Each   func(Line) error // an error ends the following
	Report func(Event)

	// Select is asked every second. A selected log is read again after an error, and when its container runs
	// again. Without Select, each log is followed once.
	Select func(context.Context) Selection
}

// stream is the reading of one feed. Only Run's goroutine uses it.
type stream struct {
	feed     Feed
	stop     context.CancelFunc // nil while it is not read
	selected time.Time          // when it last was
	state    Change             // the last that was reported; 0 while lines arrive
	isFinal  bool               // reading it again is useless
}

// delivery is a line of a stream, or a change of it.
type delivery struct {
	of     *stream
	order  time.Time // never earlier than that of the stream's last delivery
	line   Line
	change Change
	err    error
}

// following is one run of a Follower.
type following struct {
	Follower
	streams    map[string]*stream
	deliveries chan delivery
	readers    safe.Group
	reading    int
}

// Run returns the error of Each, or nil once ctx is done. Without Select, it also returns when all logs have ended.
func (f Follower) Run(ctx context.Context, feeds []Feed) error {
	x := &following{Follower: f, streams: map[string]*stream{}, deliveries: make(chan delivery, queueLines)}
	defer x.readers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	for _, feed := range feeds {
		x.start(ctx, x.add(feed))
	}
	selections := make(chan Selection)
	if f.Select != nil {
		x.readers.Go("select the logs to follow", func() {
			for retry.Sleep(ctx, listPace) == nil {
				send(ctx, selections, f.Select(ctx))
			}
		})
	}

	for f.Select != nil || x.reading > 0 {
		select {
		case <-ctx.Done():
			return nil
		case now := <-selections:
			x.apply(ctx, now)
		case first := <-x.deliveries:
			if err := x.deliver(ctx, x.gather(first)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (x *following) add(feed Feed) *stream {
	s := &stream{feed: feed, selected: time.Now()}
	x.streams[feed.Key()] = s
	return s
}

func (x *following) apply(ctx context.Context, now Selection) {
	for _, feed := range now.Feeds {
		s := x.streams[feed.Key()]
		if s == nil {
			s = x.add(feed)
			x.Report(Event{Log: feed.Log(), Change: Joined})
		}
		s.selected = time.Now()
		if hasMore := s.state != Ended || feed.IsLive(); hasMore && s.stop == nil && !s.isFinal {
			x.start(ctx, s)
		}
	}

	for _, s := range x.streams {
		if s.stop != nil && !now.IsPartial && time.Since(s.selected) > now.Linger+listPace {
			s.stop()
		}
	}
}

func (x *following) start(run context.Context, s *stream) {
	ctx, stop := context.WithCancel(run)
	s.stop = stop
	x.reading++

	wasLost := s.state == Lost
	x.readers.Go("follow "+s.feed.Log().Name, func() {
		defer stop()
		var order time.Time
		put := func(d delivery) {
			if d.line.At.After(order) {
				order = d.line.At
			}
			d.of = s
			d.order = order
			send(run, x.deliveries, d)
		}
		each := func(l Line) { put(delivery{line: l}) }

		var err error
		if wasLost { // a quiet log would not show that it is back
			if err = s.feed.Read(ctx, each); err == nil {
				put(delivery{change: Back})
			}
		}
		if err == nil {
			err = s.feed.Follow(ctx, each)
		}

		switch {
		case ctx.Err() != nil:
			put(delivery{change: dropped})
		case err != nil:
			put(delivery{change: Lost, err: err})
		default:
			put(delivery{change: Ended})
		}
	})
}

// dropped ends the reading of a log that has left the selection. It is not reported.
const dropped Change = -1

// gather returns what arrives together with a first delivery, in time order.
func (x *following) gather(first delivery) []delivery {
	const most = 10_000

	batch := []delivery{first}
	timer := time.NewTimer(together)
	defer timer.Stop()
	for isOpen := true; isOpen && len(batch) < most; {
		select {
		case d := <-x.deliveries:
			batch = append(batch, d)
		case <-timer.C:
			isOpen = false
		}
	}
	slices.SortStableFunc(batch, func(a, b delivery) int { return a.order.Compare(b.order) })
	return batch
}

func (x *following) deliver(ctx context.Context, batch []delivery) error {
	for _, d := range batch {
		s := d.of
		switch d.change {
		case 0:
			if s.state == Ended {
				x.Report(Event{Log: d.line.Log, Change: Restarted})
				s.state = 0
			}
			if err := x.Each(d.line); err != nil {
				return err
			}
		case Back:
			x.Report(Event{Log: s.feed.Log(), Change: Back})
			s.state = 0
		default:
			x.end(ctx, d)
		}
	}
	return nil
}

// end reports the end of a reading, unless the last one has ended in the same way.
func (x *following) end(ctx context.Context, d delivery) {
	s := d.of
	s.stop = nil
	x.reading--
	if d.change == dropped || ctx.Err() != nil {
		return
	}

	s.isFinal = docker.IsNotFound(d.err) || errors.Is(d.err, docker.ErrNoLog) || errors.Is(d.err, ErrBacklog)
	if s.state != d.change || s.isFinal {
		x.Report(Event{Log: s.feed.Log(), Change: d.change, Err: d.err})
	}
	s.state = d.change
}
