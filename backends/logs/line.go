package logs

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"ringside/backends/base/logline"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Source is somewhere to search.
type Source interface {
	Name() string
	// Search adds what it finds. An error means that some or all of its logs were not searched.
	Search(ctx context.Context, f *Filter, found *Results) error
}

// Kinds of logs.
const (
	KindContainer = "container"
	KindJournal   = "journal"
	KindFile      = "file"
	KindBMC       = "bmc"
	KindTimeline  = "timeline"
)

// Log is one container's output, one journal, or one file with its rotations.
type Log struct {
	Name   string // as the console calls it
	Kind   string
	Of     fleet.Target // its container or host; zero for the timeline
	Path   string       // of a file
	Source Source       // searches only this log
}

// Line is one line of a log.
type Line struct {
	At        time.Time // by this machine's clock
	Log       *Log
	Text      string // safe for a terminal; only the known secrets are masked, and those that a line above announces
	Cut       int    // bytes that were dropped from its end
	IsStderr  bool
	IsContext bool
	IsUndated bool   // its file has no times, so At is that of the last change
	IsNote    bool   // Ringside's own, such as "the container restarted"
	Pattern   string // the key of its Group, unless it is context

	messageAt int    // where Text continues after its time and its host
	plain     string // Text as it was, if a line above has had a part of it masked
}

// Revealed returns a line with only the known secrets masked.
func (l Line) Revealed() Line {
	l.Text = cmp.Or(l.plain, l.Text)
	l.plain = ""
	return l
}

// Body returns a line without the time and the host with which it begins.
func (l Line) Body() string {
	if l.Cut > 0 {
		return fmt.Sprintf("%s ... %d more bytes", l.Text[l.messageAt:], l.Cut)
	}
	return l.Text[l.messageAt:]
}

// Message is Body as people read it: as words if it is JSON. redact.Log is slow, so mask only what is shown.
func (l Line) Message() string { return logline.Format(l.Body()) }

// cleaned returns a line of a host that is safe to show, and no longer than a container's.
func (l Line) cleaned() Line {
	head := sanitize.Line(l.Text[:l.messageAt])
	message := sanitize.Line(strings.ReplaceAll(l.Text[l.messageAt:], "\t", "    "))
	if over := len(message) - docker.MaxLogLine; over > 0 {
		kept := strings.ToValidUTF8(redact.Log(message[:docker.MaxLogLine+min(over, 4096)]), "") // half a secret would not be masked
		message = strings.ToValidUTF8(kept[:min(len(kept), docker.MaxLogLine)], "")
		l.Cut += over
	}
	l.Text = head + message
	l.messageAt = len(head)
	return l
}
