package schedule

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/store/accounts"
	"ringside/backends/base/records"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Limits on the record of one kind of target.
const (
	mostSkips = 500
	skipsSize = 4 << 20
)

// saving keeps the jobs of one process from overwriting each other's skips.
var saving sync.Mutex

func remember(ctx context.Context, env *actions.Env, asked []fleet.Target, skips []actions.Skip) error {
	saving.Lock()
	defer saving.Unlock()

	record := Skipped{Dir: env.StateDir, Kind: asked[0].Kind}
	earlier := record.Read()
	if len(earlier)+len(skips) == 0 {
		return nil
	}

	var all []actions.Skip
	for _, s := range skips {
		s.Since = env.Now()
		if i := slices.IndexFunc(earlier, func(o actions.Skip) bool { return o.Target == s.Target && o.Finding.Subject == s.Finding.Subject }); i >= 0 {
			s.Since = earlier[i].Since
		}
		all = append(all, s)
	}
	for _, s := range earlier {
		if !slices.ContainsFunc(asked, func(t fleet.Target) bool { return t.String() == s.Target.String() }) {
			all = append(all, s)
		}
	}
	all = all[:min(len(all), mostSkips)]
	if err := records.Save(record.file(), all); err != nil {
		return err
	}

	if err := post(ctx, env.SharedDir, record.Kind, all); err != nil {
		slog.Warn("could not notify other accounts", "error", err)
	}
	return nil
}

// postedSkip is what the machine's other accounts may know of a skip. A warning's text is private.
type postedSkip struct {
	Target  fleet.Target `json:"target"`
	Subject string       `json:"subject"`
	Warning string       `json:"warning"`
	Since   time.Time    `json:"since"`
}

func nameNote(kind string) []string { return []string{"skipped/" + kind} }

func post(ctx context.Context, sharedDir, kind string, skips []actions.Skip) error {
	if sharedDir == "" {
		return nil
	}

	var posted []postedSkip
	for _, s := range skips {
		posted = append(posted, postedSkip{s.Target, s.Finding.Subject, s.Finding.ID(), s.Since})
	}
	text, err := json.Marshal(posted)
	if err != nil {
		return err
	}
	return accounts.NewNotes(sharedDir).Write(ctx, nameNote(kind), text)
}

// Skipped reads what the account's unattended work has left out. A plan without steps leaves no run, so the
// ledger cannot tell.
type Skipped struct {
	Dir, Kind string
	SharedDir string // where the machine's accounts post; "" for none

	mu       sync.Mutex
	cache    records.Cache[[]actions.Skip]
	posted   []actions.Skip
	postedAt time.Time // when those were read
}

func (s *Skipped) file() string { return filepath.Join(s.Dir, "skipped", s.Kind+".json") }

// Read is cheap while nothing changes. The next plan replaces a record that cannot be read.
func (s *Skipped) Read() []actions.Skip {
	if s.Dir == "" {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if skips, _ := s.cache.Load(s.file(), skipsSize, nil); skips != nil {
		return *skips
	}
	return nil
}

// readPosted returns the skips of the account that posted last, or nil if none has. Any account may have written them.
func (s *Skipped) readPosted() []actions.Skip {
	const pace, limit = 15 * time.Second, 2 * time.Second

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.SharedDir == "" || time.Since(s.postedAt) < pace {
		return s.posted
	}
	s.postedAt = time.Now()

	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var posted []postedSkip
	text, err := accounts.NewNotes(s.SharedDir).Read(ctx, nameNote(s.Kind))
	if err != nil || json.Unmarshal(text, &posted) != nil {
		return s.posted
	}

	s.posted = []actions.Skip{}
	for _, p := range posted[:min(len(posted), mostSkips)] {
		t := &p.Target
		for _, field := range []*string{&t.Scope, &t.ID, &t.Name, &t.Site, &t.Environment, &p.Subject, &p.Warning} {
			*field = sanitize.Line(fmt.Sprintf("%.300s", *field))
		}
		t.Kind = s.Kind

		finding := actions.NewFinding(p.Warning, actions.Warn, p.Subject, "another account's job has skipped it because of a warning")
		s.posted = append(s.posted, actions.Skip{Target: *t, Finding: finding, Since: p.Since})
	}
	return s.posted
}

// AddSkips is a system's way to turn those skips into problems that the readings do not show as over.
type AddSkips func([]problem.Problem, []actions.Skip, *watch.State) []problem.Problem

// AddProblems adds the skips of this account, and of the machine's others. A bastion whose own jobs have
// never skipped anything takes the team's from open, the problems in the timeline.
func (s *Skipped) AddProblems(problems []problem.Problem, add AddSkips, state *watch.State, open func() []problem.Problem) []problem.Problem {
	skips, posted := slices.Clone(s.Read()), s.readPosted()
	for _, other := range posted {
		if !slices.ContainsFunc(skips, func(own actions.Skip) bool {
			return own.Target == other.Target && own.Finding.Subject == other.Finding.Subject
		}) {
			skips = append(skips, other)
		}
	}
	problems = add(problems, skips, state)

	if _, err := os.Stat(s.file()); err == nil || posted != nil {
		return problems
	}
	for _, p := range open() {
		isSkip := p.Subject.Kind == s.Kind && p.ID.Has(problem.UpdateSkipped, problem.SyncSkipped)
		if !isSkip || slices.ContainsFunc(problems, func(known problem.Problem) bool { return known.ID == p.ID }) {
			continue
		}
		if stillStands := add(nil, []actions.Skip{{Target: p.Subject}}, state) != nil; stillStands {
			problems = append(problems, p)
		}
	}
	return problems
}
