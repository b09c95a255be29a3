// Package accounts shares locks and holds between all accounts on a machine, with no setup.
// Each account posts its runs and holds in a directory that everyone can read but only that
// account can write to.
package accounts

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// post is a run or hold as published to other accounts. It contains only enough for them to
// avoid a conflict and to know whom to contact.
type post struct {
	Run     string         `json:"run,omitempty"`                  // run ID; empty for a hold
	Text    string         `json:"text" redact:"text"`             // run title, reason for the hold, or who has released it
	Reason  string         `json:"reason,omitempty" redact:"text"` // set for a finished run
	Outcome actions.Status `json:"outcome,omitempty"`              // likewise
	Purpose string         `json:"purpose,omitempty"`              // of a hold
	Hold    string         `json:"hold,omitempty"`                 // its ID
	Loud    bool           `json:"loud,omitempty"`                 // likewise
	Person  string         `json:"person,omitempty"`
	Console string         `json:"console,omitempty"`
	PID     int            `json:"pid,omitempty"`
	Since   time.Time      `json:"since"`
	Until   time.Time      `json:"until,omitzero"`
	Target  fleet.Target   `json:"target,omitzero"` // a hold's target, as named by its account
	Keys    actions.Keys   `json:"keys"`
	On      actions.Keys   `json:"on,omitempty"`

	Kind      string       `json:"kind,omitempty"`       // the run's action
	Down      actions.Keys `json:"down,omitempty"`       // what it takes down
	TakesOver []string     `json:"takes_over,omitempty"` // the runs that must give way to it
	Building  bool         `json:"building,omitempty"`   // the run yields to a rollback

	Pools *poolChanges `json:"pools,omitempty"` // only in the post of an end

	account account // the file's owner, regardless of its contents
	file    string  // its name
	state   state
}

// state is a run's progress. It comes from the kernel, so it cannot be faked in a file.
type state int

const (
	gone    state = iota // the file is not locked
	wanting              // its process is checking for conflicts
	running
)

// ended is the name prefix of files that list a run's changes. The run ID follows.
const ended = "past-"

// Limits on reading other accounts' posts.
const (
	maxPost  = 4 << 20  // bytes; a site has many keys
	maxPosts = 16 << 20 // bytes per account
	maxFiles = 10_000   // per account
	maxEnded = 1000     // finished runs per account
	maxText  = 300      // bytes
	maxKeys  = 100_000
)

var (
	keyForm = regexp.MustCompile(`^~?[0-9a-f]{32}$`)
	runForm = regexp.MustCompile(`^([0-9a-z]{13})?$`)
)

// parse parses an untrusted post.
func parse(r io.Reader, now time.Time) (p post, err error) {
	d := json.NewDecoder(io.LimitReader(r, maxPost))
	if err := d.Decode(&p); err != nil {
		return p, err
	}
	switch {
	case !runForm.MatchString(p.Run), slices.ContainsFunc(p.TakesOver, func(id string) bool { return !runForm.MatchString(id) }):
		return p, errors.New("invalid run ID")
	case len(p.Keys) == 0, len(p.Keys) > maxKeys, len(p.On) > maxKeys, len(p.Down) > maxKeys,
		slices.ContainsFunc(slices.Concat(p.Keys, p.On, p.Down), func(k string) bool { return !keyForm.MatchString(k) }):
		return p, errors.New("missing or invalid keys")
	}
	slices.Sort(p.Keys)
	slices.Sort(p.On)
	slices.Sort(p.Down)
	for _, s := range p.texts() {
		*s = short(*s)
	}
	if p.Since.After(now) {
		p.Since = now
	}
	return p, nil
}

// texts returns pointers to a post's free-text fields.
func (p *post) texts() []*string {
	t := &p.Target
	return []*string{(*string)(&p.Outcome), &p.Kind, &p.Text, &p.Reason, &p.Purpose, &p.Hold, &p.Person, &p.Console, &t.Kind, &t.Scope, &t.ID, &t.Name, &t.Site, &t.Environment}
}

func short(s string) string {
	if len(s) > maxText {
		s = s[:maxText]
	}
	return strings.ToValidUTF8(sanitize.Line(s), "")
}

// over reports whether a post is obsolete: its run's process has exited, or its hold has
// expired.
func (p post) over(now time.Time) bool {
	return p.Run != "" && p.state == gone || !p.Until.IsZero() && !p.Until.After(now)
}

// lock converts a run from another account or process to a Lock.
func (p post) lock() actions.Lock {
	l := actions.Lock{Run: p.Run, Title: p.Text, Since: p.Since, Keys: p.Keys, Building: p.Building, Kind: p.Kind, Down: p.Down,
		Actor: actions.Actor{User: p.account.with(p.Person), Host: hostname(), PID: p.PID, Console: p.Console}}
	if !p.account.ours() {
		l.Account = p.account.String()
	}
	return l
}

func (p post) hold() actions.Hold {
	h := actions.Hold{Target: p.Target, By: p.account.with(p.Person), Why: p.Text, Since: p.Since, Until: p.Until, Keys: p.Keys, On: p.On, Posted: true,
		ID: short(p.file), PostOf: cmp.Or(p.Hold, p.Target.Key()), Loud: p.Loud,
		Purpose: p.Purpose}
	if !p.account.ours() {
		h.Account = p.account.String()
	}
	return h
}

// takenError reports that another run has locked one of a run's targets.
type takenError struct{ by post }

func (e *takenError) Error() string { return e.by.Text + " holds the lock" }
