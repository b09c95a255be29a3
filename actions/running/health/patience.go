package health

import (
	"context"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
)

// The time that a live container gets to start, on top of its start_period.
const (
	usualStart   = 2 * time.Minute // counted again whenever its log shows progress
	longestStart = 15 * time.Minute
	logPace      = 10 * time.Second
)

// StartLimit returns the timeout for a step that waits with Patience.
func StartLimit(startPeriod time.Duration) time.Duration {
	return startPeriod + longestStart + usualStart
}

// Patience decides how long a container that runs, but does not work yet, may still be starting. Stopping
// it in the middle of a migration can leave data that neither release accepts. The zero value works, and
// counts from its first use.
type Patience struct {
	began, advanced time.Time

	logRead     time.Time
	said        map[string]bool // its log lines, without their numbers
	isMigrating bool
}

// HasTime reports whether to keep waiting for a container. Call it with each reading.
func (p *Patience) HasTime(ctx context.Context, e *docker.Engine, c *docker.Container) bool {
	now := time.Now()
	if now.Sub(p.logRead) >= logPace {
		ctx, cancel := context.WithTimeout(ctx, logTimeout)
		defer cancel()
		lines, _ := e.LastLog(ctx, c.ID, 50, 32<<10) // without a log, it gets the usual time
		p.takeLog(lines, now)
	}
	return p.allows(c, now)
}

var (
	number       = lazyregexp.New(`[[:xdigit:]]*\d[[:xdigit:]]*`)
	request      = lazyregexp.New(`\b(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)\s+"?(/|https?:)|["=\[](GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)(["\],]|\s+\w+=|$)|\bHTTP/\d`)
	requestField = lazyregexp.New(`(?i)\b(ur[il]|route|request\w*)"?\s*[:=]\s*"?/|\b(req(uest)?[_.-]?id|user[_-]?agent|remote_?(addr|ip)|client_?ip)"?\s*[:=]|\bstatus(_?code)?"?\s*[:=]\s*"?[1-5]\d\d\b`)
	failureWord  = lazyregexp.New(`(?i)error|exception|fail|not found|\b[45]\d\d\b`)
	anyPath      = lazyregexp.New(`/[^\s"]*`)
	migration    = lazyregexp.New(`(?i)migrat|upgrading|applying`)
	ending       = lazyregexp.New(`(?i)\b(done|complete|finish|succe|fail|error|fatal|crash|migrated|no(thing)?\b)`)
)

// takeLog counts only new kinds of lines as progress, since a supervisor repeats itself for ever.
func (p *Patience) takeLog(lines []docker.LogLine, now time.Time) {
	if p.said == nil {
		p.said = map[string]bool{}
		p.began = now
		p.advanced = now
	}
	p.logRead = now

	for _, line := range lines {
		kind := kindOfLine(line.Text)
		if p.said[kind] || request.MatchString(line.Text) || requestField.MatchString(line.Text) {
			continue
		}
		p.said[kind] = true
		p.advanced = now
		p.isMigrating = migration.MatchString(line.Text) && !ending.MatchString(line.Text)
	}
}

// kindOfLine is the same for an error that visitors cause on different pages.
func kindOfLine(text string) string {
	if failureWord.MatchString(text) {
		text = anyPath.ReplaceAllString(text, "/")
	}
	return number.ReplaceAllString(text, "")
}

func (p *Patience) allows(c *docker.Container, now time.Time) bool {
	overdue := now.Sub(p.began) - c.StartPeriod
	if c.State != docker.Running || overdue >= longestStart {
		return false
	}

	showsWork := p.isMigrating || now.Sub(p.advanced) < usualStart
	return overdue < usualStart || c.Health == docker.Starting || showsWork
}
