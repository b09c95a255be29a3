package traffic

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

const (
	logRead   = 2 << 20  // most bytes per reading; of more, the newest are a sample
	logSample = 16 << 10 // bytes of earlier lines that show the log's format
)

// accessLog counts the responses that a proxy has logged since the first reading.
type accessLog struct {
	on   machine
	path string
	gate fleet.Gate

	awaited sync.Map                  // the User-Agents of marked requests that it does not show yet
	rotated atomic.Pointer[time.Time] // when a rotation was last noticed

	turn    chan struct{} // a lock that can be given up on; guards the rest
	id      string
	offset  int64 // of the first line that has not been read
	totals  totals
	garbled bool // the newest line is in another format
}

// logAt returns nil if path is "".
func logAt(on machine, path string, gate fleet.Gate) *accessLog {
	if path == "" {
		return nil
	}
	return &accessLog{on: on, path: path, gate: gate, turn: make(chan struct{}, 1)}
}

// entry is one line of an access log.
type entry struct {
	status int
	agent  string       // the request's User-Agent
	by     fleet.Colour // "" if it was not a request to this service
}

// own reports whether a User-Agent is that of test requests.
func (l *accessLog) own(name string) bool {
	return name == sitecheck.UserAgent || strings.HasPrefix(name, sitecheck.UserAgent+"/") ||
		name != "" && slices.ContainsFunc(l.gate.Headers, func(h fleet.Header) bool { return h.Name == "User-Agent" && h.Value == name })
}

// count reads the new lines and puts the totals in v. format says how to mend a log that
// parse cannot read.
func (l *accessLog) count(ctx context.Context, v *View, format string, parse func([]byte) (entry, bool)) {
	var err error
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
		v.Sampled, err = l.read(ctx, parse)
	case <-ctx.Done():
		err = ctx.Err()
	}
	switch {
	case err != nil:
		why, _ := explain(err)
		v.blind("cannot read the access log: "+why, "check that the proxy writes "+l.path+", and that your user can read it")
	case l.garbled:
		v.blind(l.path+" is in another format", format)
	default:
		l.totals.show(v)
	}
}

func (l *accessLog) read(ctx context.Context, parse func([]byte) (entry, bool)) (skipped bool, err error) {
	info, err := l.on.stat(ctx, l.path)
	if err != nil {
		return false, err
	}
	first, from, most := l.totals == nil, l.offset, int64(logRead)
	if first {
		most = logSample
	}
	if info.id != l.id || info.size < from { // rotated or truncated
		if from = 0; !first {
			now := time.Now()
			l.rotated.Store(&now)
		}
	}
	if skipped = info.size-from > most; skipped {
		from = info.size - most
	}
	var text []byte
	if first || from < info.size { // the first reading also shows whether the log can be read
		if text, err = l.on.readAt(ctx, l.path, from, int(info.size-from)); err != nil {
			return false, err
		}
	}
	text = text[:bytes.LastIndexByte(text, '\n')+1] // the last line may be incomplete
	if l.id, l.offset = info.id, from+int64(len(text)); skipped {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	if first {
		l.totals = totals{}
	}
	for line := range bytes.Lines(text) {
		e, ok := parse(bytes.TrimSpace(bytes.TrimLeft(line, "\x00"))) // Caddy keeps its offset in a truncated file
		if l.garbled = !ok; l.own(e.agent) {
			l.awaited.Delete(e.agent)
		} else if !first && e.by != "" {
			l.totals[e.by] = l.totals[e.by].plus(e.status, 1)
		}
	}
	return skipped && !first, nil
}
