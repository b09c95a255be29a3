package logs

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/evidence"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/logline"
)

// Period is a time that is compared with the one before it.
type Period struct {
	From  time.Time // of the time before
	Start time.Time
	Until time.Time
}

// Tally counts the lines of each pattern before and since the start of a period. It is safe for concurrent use,
// as long as the lines of each log come in their order.
type Tally struct {
	period Period

	mu       sync.Mutex
	kinds    map[kindKey]*kind
	perLevel map[severity]int // how many kinds there are
	logs     map[string]*logState
	lines    int
	skipped  int
	reloads  []Line
	undated  map[string]*Log // by name, the files without times that have changed in the period
}

// maxKinds is for each severity, so that chatter leaves room for errors.
const maxKinds = 3000

type severity int

const (
	plain severity = iota
	warning
	failedRequest
	failure
	fatal
)

type kindKey struct {
	severity  severity
	isRequest bool
	pattern   string
}

// kind is the lines of one pattern.
type kind struct {
	kindKey
	before, since int
	moments       int                  // in the period; the lines of one second are one, since a scanner's requests are no separate events
	paths         map[string]pathCount // of failed requests in the period
	minutes       uint64               // a bit for each with a line, backwards from the start of the period
	isHeadline    bool                 // of a traceback, whose exception says more
	first         time.Time            // of all
	firstSince    time.Time
	firstLog      *logState

	sample    Line // the latest
	continues []string
	order     int // of the sample among all lines
}

type logState struct {
	log   *Log
	first time.Time
	lines int

	requests   int
	lastMinute Traffic

	entry
}

// entry is the part of a log that its next line may continue.
type entry struct {
	open        *kind // the one whose sample the next line may continue
	isInFrames  bool  // the last line was indented
	isTraceback bool  // and those follow the start of a traceback
}

// NewTally returns an empty one.
func NewTally(p Period) *Tally {
	return &Tally{period: p, kinds: map[kindKey]*kind{}, perLevel: map[severity]int{}, logs: map[string]*logState{}, undated: map[string]*Log{}}
}

// Add counts a line. One that continues another only lengthens that one's sample.
func (t *Tally) Add(l Line) {
	if l.IsUndated {
		t.noteUndated(l)
		return
	}
	text := l.Message()
	key, isCounted := classify(text)

	t.mu.Lock()
	defer t.mu.Unlock()
	log := t.logs[l.Log.Name]
	if log == nil {
		log = &logState{log: l.Log, first: l.At}
		t.logs[l.Log.Name] = log
	}
	log.lines++
	t.lines++

	if log.endsTraceback(text) {
		key.severity = max(failure, log.takeHeadline())
	} else if log.takeContinuation(l.At, text) {
		return
	}
	log.entry = entry{}
	if key.isRequest && !isOwnRequest(text) {
		log.countRequest(key, t.period.Until.Sub(l.At))
	}
	if isAboutReload(text) && len(t.reloads) < maxReloads {
		t.reloads = append(t.reloads, l)
	}
	if isCounted {
		log.open = t.count(key, l, log)
	}
}

func (t *Tally) noteUndated(l Line) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !l.At.Before(t.period.Start) {
		t.undated[l.Log.Name] = l.Log
	}
}

// ListUndated returns the files that have changed in the period, and whose lines have no times.
func (t *Tally) ListUndated() []*Log {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.SortedFunc(maps.Values(t.undated), func(a, b *Log) int { return strings.Compare(a.Name, b.Name) })
}

const maxReloads = 200

// isAboutReload knows the words of PostgreSQL, nginx and systemd.
func isAboutReload(text string) bool {
	isNewSetting := strings.Contains(text, `LOG:  parameter "`) && containsAny(text, `" changed to "`, "reset to default")
	isUnit := strings.Contains(text, "systemd[1]: Reloaded ")
	return isNewSetting || isUnit || containsAny(text, "received SIGHUP, reloading", "(SIGHUP) received")
}

// ListReloads returns the lines in which a program says that it has read its configuration again, masked and short.
func (t *Tally) ListReloads() []Line {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := slices.Clone(t.reloads)
	for i, l := range all {
		all[i].Text = shorten(mask(l.Message()))
	}
	return all
}

// count returns the kind if the line has become its sample.
func (t *Tally) count(key kindKey, l Line, log *logState) *kind {
	k := t.kinds[key]
	if k == nil && t.perLevel[key.severity] >= maxKinds {
		t.skipped++
		return nil
	}
	if k == nil {
		k = &kind{kindKey: key, first: l.At, firstLog: log}
		t.kinds[key] = k
		t.perLevel[key.severity]++
	}
	if l.At.Before(k.first) {
		k.first = l.At
		k.firstLog = log
	}

	if l.At.Before(t.period.Start) {
		k.before++
		k.minutes |= 1 << min(63, t.period.Start.Sub(l.At)/time.Minute)
		return nil
	}
	k.since++
	if l.At.Sub(k.sample.At).Abs() >= time.Second {
		k.moments++
	}
	if k.isRequest && k.pattern >= "400" {
		k.countPath(findPath(l.Message()))
	}
	if k.firstSince.IsZero() || l.At.Before(k.firstSince) {
		k.firstSince = l.At
	}
	if l.At.Before(k.sample.At) {
		return nil
	}
	k.sample = l
	k.continues = nil
	k.order = t.lines
	return k
}

// Skipped returns how many lines were not counted, because the logs have too many patterns.
func (t *Tally) Skipped() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.skipped
}

var (
	// qualifiedException matches a Python library's, whose name need not end in Error, as in "jinja2.exceptions.TemplateNotFound: ".
	qualifiedException = lazyregexp.New(`^[a-z_][\w.]*\.[A-Z]\w*(: |$)`)

	// anyException matches the last line of a Python traceback, as in "StopIteration" or "NotConfigured: no key".
	anyException = lazyregexp.New(`^[\w.]+(: |$)`)
)

// endsTraceback reports whether a line is an exception, right below its indented stack frames.
func (s *logState) endsTraceback(text string) bool {
	return s.isInFrames && anyException.MatchString(text) && (s.isTraceback || qualifiedException.MatchString(text))
}

// takeHeadline returns the severity of the line above a traceback, which then is no news of its own.
func (s *logState) takeHeadline() severity {
	if s.open == nil || !s.isTraceback || s.open.severity < failure {
		return plain
	}
	s.open.isHeadline = true
	return s.open.severity
}

// takeContinuation reports whether a line belongs to the one before: it is indented, or follows an error's colon.
//
//	failed to connect to `user=shop database=shop`:
//		172.18.0.2:5432 (db): dial error: connection refused
func (s *logState) takeContinuation(at time.Time, text string) bool {
	const maxLines = 4

	if evidence.BeginsTraceback(text) {
		s.isTraceback = true
		return true
	}

	k := s.open
	isIndented := strings.HasPrefix(text, " ") || strings.HasPrefix(text, "\t")
	isSameMoment := k != nil && at.Sub(k.sample.At) <= time.Second
	followsColon := isSameMoment && k.severity >= failure && k.continues == nil && strings.HasSuffix(k.sample.Text, ":")
	if !isIndented && (!followsColon || s.isInFrames) {
		return false
	}

	s.isInFrames = isIndented
	isFrame := s.isTraceback || evidence.IsStackFrame(text) || evidence.IsTracebackFrame(text)
	if isSameMoment && !isFrame && len(k.continues) < maxLines {
		k.continues = append(k.continues, strings.TrimSpace(text))
	}
	return true
}

var fatalWord = lazyregexp.New(`(?i)(^|[^\w-])(fatal|emerg|panic|panicked)\b`)

// classify takes all requests with one status for one pattern, since their paths and browsers vary without end.
func classify(text string) (key kindKey, isCounted bool) {
	text = withoutRequestDetails(text)
	pattern := logline.PatternOf(text).Key
	isError := mayBeError(text) && evidence.IsErrorLine(text)
	if status := findStatus(pattern); status != "" && findMethod(text) != "" && !isError {
		key = kindKey{isRequest: true, pattern: status}
		if status >= "500" {
			key.severity = failedRequest
		}
		return key, key.severity == failedRequest || !isOwnRequest(text)
	}

	key = kindKey{severity: rate(text, isError), pattern: withoutDatesAndPaths(pattern)}
	return key, key.pattern != "" && (key.severity > plain || !isAboutLogin(text))
}

// nginxIDs matches the process and the connection in "[error] 451#451: *191 connect() failed".
var nginxIDs = lazyregexp.New(`\d+#\d+: \*\d+ `)

// withoutRequestDetails drops the request that follows each error of nginx and Swift. It keeps the address of the upstream.
func withoutRequestDetails(text string) string {
	text, _, _ = strings.Cut(text, " (txn: ")
	cause, request, hasRequest := strings.Cut(text, ", client: ")
	if !hasRequest || !nginxIDs.MatchString(cause) {
		return text
	}

	_, upstream, _ := strings.Cut(request, `upstream: "`)
	_, upstream, _ = strings.Cut(upstream, "://")
	address, _, _ := strings.Cut(upstream, "/")
	return strings.TrimSpace(nginxIDs.ReplaceAllString(cause, "") + " " + address)
}

func rate(text string, isError bool) severity {
	level, _, _ := logline.FindLevelWord(text)
	switch {
	case level == logline.Warning, isMissingPage(text):
		return warning
	case level == logline.Plain && !isError:
		return plain
	case fatalWord.MatchString(text):
		return fatal
	}
	return failure
}

// isMissingPage knows the error that nginx logs for each 404, and so for each scanner.
func isMissingPage(text string) bool {
	return strings.Contains(text, `[error] open() "`) && strings.HasSuffix(text, "(2: No such file or directory)")
}

// mayBeError spares most lines the regular expressions of evidence.IsErrorLine.
func mayBeError(text string) bool {
	return containsAny(strings.ToLower(text), "err", "fatal", "panic", "exception", "crit", "emerg", "failed", "caused by", `"level":`)
}

// isAboutLogin knows what a host logs for each login, and so for each time that Ringside looks.
func isAboutLogin(text string) bool {
	return containsAny(text, "Accepted publickey", ":session): session ", "systemd-logind", "ession-", "Session ", " for UID ", " of UID ", "user@", "user-runtime-dir@",
		"disconnected by user", "Disconnected from user", "Reached target ", "Stopped target ", "Startup finished in", "Queued start job for default target")
}

func containsAny(text string, parts ...string) bool {
	for _, part := range parts {
		if strings.Contains(text, part) {
			return true
		}
	}
	return false
}

// withoutDatesAndPaths blanks paths, and the names of days and months, which would make every line new at midnight.
func withoutDatesAndPaths(pattern string) string {
	const names = " Mon Tue Wed Thu Fri Sat Sun Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec "
	words := strings.Fields(pattern)
	for i, word := range words {
		name := strings.Trim(word, "[],/:-+\x00")
		isDate := len(name) == 3 && strings.Contains(names, " "+name+" ")
		if isDate || strings.HasPrefix(strings.TrimLeft(word, `"'`), "/") {
			words[i] = "\x00"
		}
	}
	return strings.Join(words, " ")
}
