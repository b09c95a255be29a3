package logview

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	"ringside/backends/base/evidence"
	"ringside/backends/base/safe"
	"ringside/backends/logs"
	"ringside/views/kit"
)

// PreviewLines is how many lines a preview keeps. The error of a crash may be above a long stack trace.
const PreviewLines = 300

// Preview is the end of some followed logs, for a part of another page. It takes no keys.
type Preview struct {
	pane      *kit.LogPane
	theme     *kit.Theme
	hasNames  bool
	selection atomic.Pointer[logs.Selection]
	stop      context.CancelFunc
	touch     func()

	mu      sync.Mutex
	arrived []logs.Line // since the last Refresh
}

// NewPreview begins to follow. It calls touch, which must not block, when Refresh has new lines to take.
func NewPreview(feeds []logs.Feed, touch func()) *Preview {
	ctx, stop := context.WithCancel(context.Background())
	p := &Preview{pane: kit.NewLogPane(PreviewLines, 4<<20), theme: kit.NewTheme(true, false), hasNames: len(feeds) > 1, stop: stop, touch: touch}
	p.pane.SetTimes(kit.TimesClock)
	p.pane.Empty = "no lines yet"
	p.selection.Store(&logs.Selection{Feeds: feeds})
	safe.Go("follow the logs of a preview", func() { followSelected(ctx, &p.selection, p.add) })
	return p
}

func (p *Preview) add(l logs.Line) {
	p.mu.Lock()
	isFirst := len(p.arrived) == 0
	p.arrived = append(p.arrived[max(0, len(p.arrived)-4*PreviewLines):], l)
	p.mu.Unlock()
	if isFirst {
		p.touch()
	}
}

// Refresh takes the new lines, and continues with the logs as they are now.
func (p *Preview) Refresh(feeds []logs.Feed) {
	p.selection.Store(&logs.Selection{Feeds: feeds})

	p.mu.Lock()
	arrived := p.arrived
	p.arrived = nil
	p.mu.Unlock()
	p.pane.Append(toPane(p.theme, arrived, p.hasNames))
}

// Restyle also says whether JSON lines are shown as they are.
func (p *Preview) Restyle(t *kit.Theme, isRaw bool) {
	p.theme = t
	p.pane.Restyle(t)
	p.pane.SetFormat(chooseFormat(isRaw))
}

// Draw returns the last lines.
func (p *Preview) Draw(w, h int) []string {
	p.pane.Resize(w, h)
	return strings.Split(p.pane.View(), "\n")
}

// DrawCrash is Draw, but begins with the last error if that has scrolled away.
func (p *Preview) DrawCrash(w, h int) []string {
	p.pane.Resize(w, h)
	return strings.Split(p.pane.ViewFrom(evidence.IsErrorHeadline, PreviewLines), "\n")
}

// Close stops following, without waiting for a read that hangs.
func (p *Preview) Close() { p.stop() }
