package logs

import (
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
)

// linesAbove is the last messages of one log, by which a secret on the next line is known.
type linesAbove struct{ messages []string }

// syslogTag matches what begins each line of a program, also the further lines of one message.
var syslogTag = lazyregexp.New(`^[\w./@-]+\[\d+\]: `)

// splitTag returns a line up to its message, and the message.
func splitTag(l Line) (head, message string) {
	at := l.messageAt
	if l.Log.Kind != KindContainer {
		at += len(syslogTag.FindString(l.Text[at:]))
	}
	return l.Text[:at], l.Text[at:]
}

// mayContinue reports whether a line can be masked only with those above it.
func mayContinue(l Line) bool {
	_, message := splitTag(l)
	return redact.MayContinue(message)
}

// mask returns a line without the secret that the lines above announce.
func (a *linesAbove) mask(l Line) Line {
	head, message := splitTag(l)
	if masked := redact.Below(a.messages, message); masked != message {
		l.plain = l.Text
		l.Text = head + masked
	}
	return l
}

func (a *linesAbove) add(l Line) {
	_, message := splitTag(l.Revealed())
	a.messages = append(a.messages[max(0, len(a.messages)+1-redact.LinesAbove):], message)
}

// next masks a line, and adds it.
func (a *linesAbove) next(l Line) Line {
	l = a.mask(l)
	a.add(l)
	return l
}

func (a *linesAbove) clear() { a.messages = a.messages[:0] }
