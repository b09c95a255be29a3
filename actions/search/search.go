// Package search finds lines in the logs of a fleet. It only reads.
package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/store/timeline"
	"ringside/backends/bmc"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
)

// Defaults and bounds of a search.
const (
	DefaultRange = time.Hour
	DefaultLines = 10_000
	MaxLines     = 1_000_000

	sourceLimit = time.Minute
)

// Request is a search as the user has asked for it.
type Request struct {
	logs.Query
	Targets []string // none for the whole fleet
	Files   []string // patterns, beside the known ones
	Lines   int      // the newest so many are kept

	Groups bool // the patterns are wanted, more than the lines

	hasStart, hasEnd bool // the user has set them
}

// NewRequest returns the default search for a text.
func NewRequest(text string, now time.Time) Request {
	return Request{Query: logs.Query{Text: text}, Lines: DefaultLines}.Renewed(now)
}

// SetRange takes a zero until for now.
func (r *Request) SetRange(since, until, now time.Time) {
	r.hasStart = true
	r.hasEnd = !until.IsZero() && until.Before(now)
	r.Since = since
	r.Until = now
	if r.hasEnd {
		r.Until = until
	}
}

// HasEnd is false if the range ends when the search is made.
func (r Request) HasEnd() bool { return r.hasEnd }

// Renewed returns the request for a search at a later time. Its default range is the last hour, or the time of
// the Swift request whose ID its text is.
func (r Request) Renewed(now time.Time) Request {
	if r.hasStart {
		if !r.hasEnd {
			r.Until = now
		}
		return r
	}

	r.SetRange(now.Add(-DefaultRange), now, now)
	if since, until, isID := logs.TransactionRange(r.Text); isID && since.Before(now) {
		r.SetRange(since, until, now)
	}
	r.hasStart = false
	return r
}

// Check returns what is wrong with a request, as far as that shows without the fleet.
func (r Request) Check() error {
	if r.Lines < 1 || r.Lines > MaxLines {
		return fmt.Errorf("--limit must be from 1 to %d", MaxLines)
	}
	if r.Since.After(r.Until) {
		return errors.New("the range begins in the future")
	}
	for _, pattern := range r.Files {
		if err := checkPattern(pattern); err != nil {
			return err
		}
	}
	_, err := r.Compile()
	return err
}

// Searcher has the clients of a fleet.
type Searcher struct {
	Fleet    *fleet.Fleet
	SSH      *ssh.Pool
	Survey   *survey.Source // reads the journals that are followed
	Docker   *docker.Set
	BMCs     *bmc.Set
	Swift    *swift.Set
	Timeline timeline.Store

	Timeout time.Duration // for each source; 0 for the default
}

// ErrUnknownTarget is wrapped by the error for a name that nothing has.
var ErrUnknownTarget = errors.New("nothing has that name")

// Search returns once every source has answered or timed out. With an error, nothing was searched.
func (s Searcher) Search(ctx context.Context, r Request, found *logs.Results) error {
	chosen, err := s.choose(ctx, r.Targets, found)
	if err != nil {
		return err
	}
	return s.SearchIn(ctx, r.Query, found, s.listSources(chosen, r.Files, found)...)
}

// SearchIn is Search for sources that an earlier one has found.
func (s Searcher) SearchIn(ctx context.Context, q logs.Query, found *logs.Results, sources ...logs.Source) error {
	filter, err := q.Compile()
	if err == nil {
		found.Search(ctx, filter, sources, actions.DefaultParallel, s.limit())
	}
	return err
}

func (s Searcher) limit() time.Duration { return cmp.Or(s.Timeout, sourceLimit) }
