package webserver

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"ringside/backends/base/shellquote"
	"ringside/backends/sitecheck"
)

// Mark is a place in a log, or in HAProxy's counts. Runs store it.
type Mark struct {
	Inode  uint64 `json:"inode"`
	Size   int64  `json:"size"` // bytes, or requests
	Errors int64  `json:"errors,omitempty"`
}

// Mark returns where the counts stand. It is never zero.
func (c Counts) Mark() Mark { return Mark{Inode: 1, Size: c.Requests, Errors: c.Errors} }

// AsLog gives the reading that a log of the counted requests would give. lastError is where the errors
// were last seen to rise, since counts do not show in which order the requests came.
func (c Counts) AsLog(q LogQuery, lastError Mark) LogReading {
	wasReset := c.Requests < q.From.Size || c.Errors < q.From.Errors // by a reload
	if wasReset {
		q.From = Mark{}
	}

	r := LogReading{End: c.Mark()}
	r.Earlier = int(q.Before.Size)
	r.EarlierErrors = int(min(q.Before.Errors, q.Before.Size))
	r.Total = int(c.Requests - q.From.Size)
	r.Errors = min(int(c.Errors-q.From.Errors), r.Total)
	r.SinceError = min(max(0, int(c.Requests-lastError.Size)), r.Total)
	return r
}

// LogQuery asks how visitors have fared since From, on the pages that worked at Before. Without marks,
// it asks only where the log ends.
type LogQuery struct {
	File         string
	Before, From Mark
}

// LogReading is the result of a LogQuery. End is zero if the log cannot be read.
type LogReading struct {
	End    Mark
	Denied bool
	Requests
}

// Requests counts those for pages that worked before. Any status from 400 on is a failure: a refusal
// if it is below 500 or is 503, and otherwise an error.
type Requests struct {
	Earlier, EarlierErrors int
	Total, Errors          int
	SinceError             int // the good ones at the end

	Refused      int // on pages where that was rare; they are not in Total
	SinceRefusal int
	OnDeadPage   int // the failures of one busy page that has not worked since

	// A noticeable page had a fiftieth of the earlier requests.
	UnseenPages          int // the noticeable ones that nobody has requested since
	OnDeadNoticeablePage int // like OnDeadPage
	MovedPages           int // the noticeable ones that did not redirect, and now always do; a front page is never one
}

//go:embed access_log.sh
var countRequests string

// ReadLogs returns a reading for each query. Only counts leave the host.
func ReadLogs(ctx context.Context, h Shell, queries []LogQuery) (readings []LogReading, _ error) {
	var args []string
	for _, q := range queries {
		args = append(args, q.File, fmt.Sprint(q.Before.Inode), fmt.Sprint(q.Before.Size), fmt.Sprint(q.From.Inode), fmt.Sprint(q.From.Size))
	}
	out, err := runScript(ctx, h, "web-logs", countRequests, args...)

	for line := range strings.Lines(out) {
		var r LogReading
		if _, err := fmt.Sscan(line, &r.End.Inode, &r.End.Size, &r.Earlier, &r.EarlierErrors, &r.Total, &r.Errors, &r.SinceError, &r.Refused, &r.SinceRefusal, &r.OnDeadPage, &r.UnseenPages, &r.OnDeadNoticeablePage, &r.MovedPages); err != nil {
			r = LogReading{Denied: line == "denied\n"}
		}
		readings = append(readings, r)
	}
	if err != nil || len(readings) != len(queries) {
		return make([]LogReading, len(queries)), cmp.Or(err, errors.New("the host did not count the requests"))
	}
	return readings, nil
}

// fewest is the smallest number of requests that says anything.
const fewest = 10

// AreTooFew reports whether the requests allow no judgement.
func (r Requests) AreTooFew() bool { return r.Total+r.Refused < fewest }

func (r Requests) share() float64 { return float64(r.Errors) / float64(max(1, r.Total)) }

// AreSuspect reports whether the requests are worth watching for longer.
func (r Requests) AreSuspect() bool {
	return r.haveMoreErrors() || r.areOftenRefused() || r.OnDeadPage > 0
}

// haveMoreErrors reports whether the share of errors has risen by five points. A burst that has ended does
// not count: that takes enough good requests for five more errors to have been due.
func (r Requests) haveMoreErrors() bool {
	hasRisen := r.share() >= float64(r.EarlierErrors)/float64(max(1, r.Earlier))+0.05
	hasEnded := r.SinceError >= fewest && float64(r.SinceError)*r.share() >= 5
	return hasRisen && !hasEnded
}

// areOftenRefused takes a quarter of the requests, since crawlers and rate limits cause some refusals.
func (r Requests) areOftenRefused() bool {
	share := float64(r.Refused) / float64(max(1, r.Total+r.Refused))
	hasEnded := r.SinceRefusal >= fewest && float64(r.SinceRefusal)*share >= 5
	return share >= 0.25 && !hasEnded
}

// AreWorse reports whether the failures are beyond chance.
func (r Requests) AreWorse() bool {
	const enough = 5
	areTurnedAway := r.areOftenRefused() && r.Refused >= enough
	now := sitecheck.Counts{Responses: int64(r.Total), Errors: int64(r.Errors)}
	earlier := sitecheck.Counts{Responses: int64(r.Earlier), Errors: int64(r.EarlierErrors)}
	hasErrors := r.haveMoreErrors() && r.Errors >= 3 && now.ExceedsSample(earlier)
	return !r.AreTooFew() && (hasErrors || areTurnedAway || r.OnDeadPage >= enough)
}

// ListFailingPaths returns a shell command that counts the latest failures in a log by path, without queries.
func ListFailingPaths(file string) string {
	const failures, paths = `(\" |status\w*\W+|/[0-9]+ )[45][0-9]{2}\b`, `(\"[A-Z]+ |(ur.|path)\W+)/[^ ?\"]*`
	return `tail -n 2000 ` + shellquote.Join(file) + ` | grep -E "` + failures + `" | grep -oE "` + paths + `" | sort | uniq -c | sort -rn | head`
}
