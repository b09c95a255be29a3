package causes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/evidence"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/logline"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
)

// leadingTime matches the time with which a line begins, as in "2027/01/04 21:00:00 " or "[2027-01-04T21:00:00.123Z] ".
var leadingTime = lazyregexp.New(`^\[?\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:\d\d:\d\d[\d.,:+Z-]*( UTC| [+-]\d{4})?\]? `)

// qualifiedException matches a Python library's exception, whose name need not end in Error, as in "jinja2.exceptions.TemplateNotFound: ".
var qualifiedException = lazyregexp.New(`^[a-z_][\w.]*\.[A-Z]\w*(: |$)`)

// anyException matches the last line of a Python traceback, as in "StopIteration" or "NotConfigured: no key".
var anyException = lazyregexp.New(`^[\w.]+(: |$)`)

var fatalWord = lazyregexp.New(`(?i)(^|[^\w-])(fatal|emerg|panic|panicked)\b`)

// loggedErrors are the last error of a log, and its last fatal one. Either may be zero.
type loggedErrors struct{ last, fatal docker.LogLine }

// findErrors returns lines that are masked and short.
func findErrors(log []docker.LogLine) (found loggedErrors) {
	for i, line := range slices.Backward(log) {
		isFatal := fatalWord.MatchString(line.Text)
		isWanted := isFatal || found.last.Text == ""
		if !isWanted || !(evidence.IsErrorLine(line.Text) || endsTraceback(log, i)) {
			continue
		}

		if found.last.Text == "" {
			found.last = quoteError(log, i)
		}
		if isFatal {
			found.fatal = quoteError(log, i)
			break
		}
	}
	return found
}

func isIndented(text string) bool {
	return strings.HasPrefix(text, " ") || strings.HasPrefix(text, "\t")
}

// endsTraceback reports whether a log's line is an exception, right below its indented stack frames.
func endsTraceback(log []docker.LogLine, i int) bool {
	if i == 0 || !isIndented(log[i-1].Text) || !anyException.MatchString(log[i].Text) {
		return false
	}

	above := i - 1
	for above > 0 && isIndented(log[above].Text) {
		above--
	}
	return evidence.BeginsTraceback(log[above].Text) || qualifiedException.MatchString(log[i].Text)
}

// skipTraceback returns the exception at the end of the traceback that follows an error's line, or else that line.
func skipTraceback(log []docker.LogLine, i int) int {
	end := i + 1
	for end < len(log) && (isIndented(log[end].Text) || evidence.BeginsTraceback(log[end].Text)) {
		end++
	}
	if end < len(log) && endsTraceback(log, end) {
		return end
	}
	return i
}

// quoteError joins an error's line with those that continue it: the one after a colon, and indented ones.
//
//	failed to connect to `user=shop database=shop`:
//		172.18.0.2:5432 (db): dial error: connection refused
func quoteError(log []docker.LogLine, i int) docker.LogLine {
	const maxLines = 5

	i = skipTraceback(log, i)
	quote := log[i]
	text := strings.TrimSpace(redact.Free(logline.Format(quote.Text)))
	for _, next := range log[i+1 : min(len(log), i+maxLines)] {
		continues := strings.HasSuffix(text, ":") || isIndented(next.Text)
		isFrame := evidence.IsStackFrame(next.Text) || evidence.IsTracebackFrame(next.Text)
		if !continues || isFrame || next.At.Sub(quote.At) > time.Second {
			break
		}
		text = strings.TrimSpace(text + " " + strings.TrimSpace(next.Text))
	}

	text = sanitize.Line(redact.Free(text))
	quote.Text = fmt.Sprintf("%.240s", strings.TrimPrefix(text, leadingTime.FindString(text)))
	return quote
}
