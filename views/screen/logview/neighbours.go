package logview

import (
	"context"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/search"
	"ringside/backends/logs"
)

// neighbours is one line among those around it in its own log.
type neighbours struct {
	of       logs.Line
	run      *run
	lines    *lineList
	progress progress
}

// neighboursAbove leaves most of the screen to what follows a line, such as its stack trace.
const neighboursAbove = 5

func openNeighbours(life context.Context, s search.Searcher, q logs.Query, l logs.Line) *neighbours {
	n := &neighbours{of: l, lines: newLineList()}
	n.lines.isOneLog = true
	n.lines.highlight(q)
	n.lines.pane.SetWrap(true)
	n.lines.anchor = &l
	n.lines.row = neighboursAbove
	n.lines.set([]logs.Line{l})

	r := search.Request{Query: q.Around(l), Lines: search.DefaultLines}
	n.run = startSearch(life, func(ctx context.Context, r search.Request, found *logs.Results) error {
		return s.SearchIn(ctx, r.Query, found, l.Log.Source)
	}, r)
	return n
}

func (n *neighbours) show(p progress) tea.Cmd {
	if !p.isWhole {
		return n.run.await
	}
	n.run.stop()
	n.progress = p
	if len(p.answer.Lines) > 0 {
		n.lines.set(p.answer.Lines)
	}
	return nil
}
