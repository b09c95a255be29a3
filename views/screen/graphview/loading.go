package graphview

import (
	"context"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/store/series"
)

// question is a range, and how much of its last column has been recorded.
type question struct {
	within series.Range
	until  time.Time
}

func (q question) isOfSameRange(other question) bool {
	return q.within.Since.Equal(other.within.Since) && q.within.Step == other.within.Step && q.within.Columns == other.within.Columns
}

// loading reads in the background, and keeps the last answer meanwhile.
type loading[T any] struct {
	answer    T
	err       error
	hasAnswer bool

	asked   question
	pending *context.CancelFunc // nil while nothing is read
}

// loaded brings an answer.
type loaded[T any] struct {
	of     *context.CancelFunc
	answer T
	err    error
}

// ask starts to read, unless that is the last question. It gives up the one before.
func (l *loading[T]) ask(life context.Context, q question, read func(context.Context) (T, error)) tea.Cmd {
	if q.isOfSameRange(l.asked) && q.until.Equal(l.asked.until) {
		return nil
	}
	l.expire()

	ctx, cancel := context.WithCancel(life)
	l.asked = q
	l.pending = &cancel
	return func() tea.Msg {
		defer cancel()
		answer, err := read(ctx)
		return loaded[T]{of: &cancel, answer: answer, err: err}
	}
}

func (l *loading[T]) take(msg loaded[T]) {
	if msg.of == l.pending {
		*l = loading[T]{answer: msg.answer, err: msg.err, hasAnswer: true, asked: l.asked}
	}
}

// expire makes the next ask read again.
func (l *loading[T]) expire() {
	if l.pending != nil {
		(*l.pending)()
	}
	l.pending = nil
	l.asked = question{}
}

// reset also forgets the answer.
func (l *loading[T]) reset() {
	l.expire()
	*l = loading[T]{}
}
