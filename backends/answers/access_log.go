package answers

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"math"
	"strings"
)

// Mark is a place in a log. Runs store it.
type Mark struct {
	Inode uint64 `json:"inode"`
	Size  int64  `json:"size"`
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

// Requests counts those for pages that worked before. Errors are the statuses from 500 on, but for 503.
type Requests struct {
	Earlier, EarlierErrors int
	Total, Errors          int
	SinceError             int // the good ones at the end
	Refused                int // with 403, 404 or 503, on pages where that was rare; they are not in Total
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
		if _, err := fmt.Sscan(line, &r.End.Inode, &r.End.Size, &r.Earlier, &r.EarlierErrors, &r.Total, &r.Errors, &r.SinceError, &r.Refused); err != nil {
			r = LogReading{Denied: line == "denied\n"}
		}
		readings = append(readings, r)
	}
	if err != nil || len(readings) != len(queries) {
		return make([]LogReading, len(queries)), cmp.Or(err, errors.New("the host did not count them"))
	}
	return readings, nil
}

// fewest is the smallest number of requests that says anything.
const fewest = 10

// AreTooFew reports whether the requests allow no judgement.
func (r Requests) AreTooFew() bool { return r.Total < fewest }

func (r Requests) share() float64 { return float64(r.Errors) / float64(max(1, r.Total)) }

// AreSuspect reports whether the share of errors has risen by five points. A burst that has ended does
// not count: that takes enough good requests for five more errors to have been due.
func (r Requests) AreSuspect() bool {
	hasRisen := r.share() >= float64(r.EarlierErrors)/float64(max(1, r.Earlier))+0.05
	hasEnded := r.SinceError >= fewest && float64(r.SinceError)*r.share() >= 5
	return hasRisen && !hasEnded
}

// AreOftenRefused is worth a remark, but no pause: crawlers and rate limits cause it too.
func (r Requests) AreOftenRefused() bool { return r.Refused >= 5 && r.Refused*4 >= r.Total }

// AreWorse reports whether that rise is beyond chance.
func (r Requests) AreWorse() bool {
	return r.AreSuspect() && !r.AreTooFew() && r.Errors >= 3 && r.chance() < 0.01
}

// chance is the one-sided p of Fisher's exact test.
func (r Requests) chance() (p float64) {
	all := r.Errors + r.EarlierErrors
	for late := r.Errors; late <= min(all, r.Total); late++ {
		p += math.Exp(logChoose(r.Total, late) + logChoose(r.Earlier, all-late) - logChoose(r.Total+r.Earlier, all))
	}
	return p
}

func logChoose(n, k int) float64 {
	logFactorial := func(x int) float64 {
		value, _ := math.Lgamma(float64(x + 1))
		return value
	}
	return logFactorial(n) - logFactorial(k) - logFactorial(n-k)
}
