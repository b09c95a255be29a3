package console

import (
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
)

// reading stops users from answering a question they have not read, either with a key that
// was already in flight when the question appeared or with typing meant for something else.
type reading struct {
	question *kit.Question // the top dialog's question
	until    time.Time     // keys are dropped until this time; each key extends it
	time     time.Duration // initial delay for a new question
	gap      time.Duration // a pause longer than this means typing has stopped
}

const (
	readTime = 500 * time.Millisecond
	typeGap  = 400 * time.Millisecond
	slowGap  = 2 * time.Second // allows for slow typists and slow links
)

// readMsg signals that a question's reading delay may have ended.
type readMsg struct{ question *kit.Question }

// newQuestion detects a new question. It runs after every message, so dialogs do not have to
// call it.
func (s *dialogStack) newQuestion() tea.Cmd {
	var q *kit.Question
	if top := s.top(); top != nil {
		q = top.Question()
	}
	r := &s.reading
	if q == r.question {
		return nil
	}
	if r.question = q; q == nil || q.Read {
		return nil
	}
	q.Early, r.until, r.gap = true, s.o.Env.Now().Add(r.time), typeGap
	return s.endReading(readMsg{q})
}

// endReading starts accepting keys once the delay has ended.
func (s *dialogStack) endReading(msg readMsg) tea.Cmd {
	if msg.question != s.reading.question || !msg.question.Early {
		return nil
	}
	left := s.reading.until.Sub(s.o.Env.Now())
	if left <= 0 {
		msg.question.Early, msg.question.Read = false, true
		return nil
	}
	return after(left, msg)
}

// isTooEarly reports whether a key or a paste comes too soon to be an answer.
func (s *dialogStack) isTooEarly() bool {
	r, now := &s.reading, s.o.Env.Now()
	if r.question == nil || !r.question.Early {
		return false
	}
	if !now.Before(r.until) {
		r.question.Early, r.question.Read = false, true
		return false
	}
	r.until = later(r.until, now.Add(r.gap))
	return true
}

// dropStray detects a letter that is not an answer to the top question. Such a letter is part
// of a word meant for something else, so the following letters are dropped too.
func (s *dialogStack) dropStray(key tea.KeyPressMsg) tea.Cmd {
	r, top := &s.reading, s.top()
	if top == nil || top.Typing() || top.Question() == nil || top.Question() != r.question || key.Text == "" || strings.Contains(r.question.Letters, key.Text) {
		return nil
	}
	r.question.Early, r.question.Read = true, false
	r.gap, r.until = slowGap, s.o.Env.Now().Add(slowGap)
	return s.endReading(readMsg{r.question})
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
