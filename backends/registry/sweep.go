package registry

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/match"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Limits on a sweep.
const (
	lookLimit = 15 * time.Second // for one HEAD request, including time in the queue
	listLimit = 60 * time.Second // for all the pages of one listing
	inARow    = 3                // consecutive registry-wide failures that abort a sweep
)

// A sweep is one comparison of a sync's registries.
type sweep struct {
	*Sync
	stats    Stats
	from, to side
	slots    chan struct{} // limits the goroutines waiting for responses
}

// side counts one registry's failures, to distinguish an outage from a single unreadable
// tag.
type side struct {
	*Registry
	mu     sync.Mutex
	good   int
	row    int // consecutive failures
	gaveUp error
}

// judge records the result of a request. It returns an error once the whole registry appears
// to be down, in which case the sweep should stop.
func (s *side) judge(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch t := fleet.TroubleOf(err); {
	case err == nil, t == Missing:
		s.good, s.row = s.good+1, 0
	case t == Cancelled:
		if s.gaveUp == nil {
			s.gaveUp = err
		}
	case isCut(err), t == NoLogin && s.good == 0, t == NoSecret, t == BadTLS, t == Refused:
		s.gaveUp = err
	case t == Silent || t == Limited || t == Broken || t == Failing:
		if s.row++; s.row >= inARow {
			s.gaveUp = err
		}
	}
	return s.gaveUp
}

// look compares the sync's repositories, or those selected by only if it is not nil. It
// calls found with each result, possibly concurrently. An error means that a whole registry
// is unreadable.
func (s *Sync) look(ctx context.Context, only func(repository string) bool, found func(*Repository)) (requests int, err error) {
	w := s.sweep()
	names, err := w.names(ctx)
	if err != nil {
		return 0, err
	}
	if only != nil {
		names = slices.DeleteFunc(names, func(n string) bool { return !only(n) })
	}
	return w.run(ctx, names, found)
}

// lookAt is like look, but compares only the named repositories.
func (s *Sync) lookAt(ctx context.Context, names []string, found func(*Repository)) (requests int, err error) {
	return s.sweep().run(ctx, names, found)
}

func (s *Sync) sweep() *sweep {
	w := &sweep{Sync: s, slots: make(chan struct{}, 2*(s.from.spec.Concurrency+s.to.spec.Concurrency))}
	w.from.Registry, w.to.Registry = s.from, s.to
	return w
}

func (w *sweep) run(ctx context.Context, names []string, found func(*Repository)) (requests int, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer func() { requests, _, _ = w.stats.Sum() }()
	safe.Each("registry", names, repositoriesAtOnce, func(_ int, name string) {
		if ctx.Err() != nil {
			return
		}
		r, err := w.repository(ctx, name)
		if err != nil {
			cancel(err)
			return
		}
		found(r)
	})
	return 0, context.Cause(ctx)
}

const repositoriesAtOnce = 8

// both runs two functions concurrently.
func both(f, g func()) {
	safe.Each("registry", []func(){f, g}, safe.AllAtOnce, func(_ int, call func()) { call() })
}

// names returns the source names of the sync's repositories, from its patterns or from the
// catalogs. It includes repositories that exist only on the target.
func (w *sweep) names(ctx context.Context) ([]string, error) {
	if exact, ok := w.repositories.Exact(); ok {
		exact = slices.Clone(exact)
		slices.Sort(exact)
		return slices.Compact(exact), nil
	}
	ctx, cancel := context.WithTimeout(ctx, listLimit)
	defer cancel()
	var source, target []string
	var err, targetErr error
	both(func() { source, err = w.from.repositories(ctx, &w.stats) },
		func() { target, targetErr = w.to.repositories(ctx, &w.stats) })
	if err != nil {
		return nil, err
	}
	if isCut(targetErr) { // a target need not have a catalog: it only shows extra repositories
		return nil, targetErr
	}
	for _, t := range target {
		if s, ok := w.spec.SourceName(t); ok {
			source = append(source, s)
		}
	}
	source = slices.DeleteFunc(source, func(n string) bool { return !w.repositories.Match(n) })
	slices.Sort(source)
	return slices.Compact(source), nil
}

// repository compares one repository. An error means that a registry is down.
func (w *sweep) repository(ctx context.Context, name string) (*Repository, error) {
	r := &Repository{Name: name, Target: w.spec.TargetName(name)}
	source, target, err := w.lists(ctx, r)
	if err != nil {
		return nil, err
	}
	var picked []string
	for _, list := range [][]string{source.names, target.names} {
		for _, t := range list {
			if _, _, belongs := digestTag(t); !belongs && w.tags.Match(t) {
				picked = append(picked, t)
			}
		}
	}
	r.Tags, err = w.heads(ctx, r, picked, source, target)
	if err != nil {
		return nil, err
	}
	if source.err != nil && len(r.Tags) == 0 { // otherwise nothing would show that the source was not read
		r.Tags = []Tag{{Name: "*", State: Unknown, Why: source.err.Error()}}
	}
	r.IsEmptyAtSource = w.isEmptyAtSource(ctx, r, source)
	if w.spec.Referrers {
		if err := w.belongings(ctx, r, source, target); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(r.Tags, func(a, b Tag) int { return match.Tags(a.Name, b.Name) })
	r.Checked = time.Now()
	return r, nil
}

// listing is one side's tag list. Without a list, any tag may exist.
type listing struct {
	names []string
	has   map[string]bool // nil if unknown
	err   error
}

func (l listing) may(tag string) bool { return l.has == nil || l.has[tag] }

// lists fetches the tag lists of both sides, unless the sync names its tags explicitly.
func (w *sweep) lists(ctx context.Context, r *Repository) (source, target listing, err error) {
	if exact, ok := w.tags.Exact(); ok {
		return listing{names: exact}, listing{names: exact}, nil
	}
	both(func() { source = w.list(ctx, &w.from, r.Name) }, func() { target = w.list(ctx, &w.to, r.Target) })
	for _, s := range []struct {
		l *listing
		s *side
	}{{&source, &w.from}, {&target, &w.to}} {
		if down := s.s.judge(s.l.err); down != nil {
			return source, target, down
		}
	}
	return source, target, nil
}

func (w *sweep) list(ctx context.Context, s *side, repository string) (l listing) {
	ctx, cancel := context.WithTimeout(ctx, listLimit)
	defer cancel()
	l.names, l.err = s.Registry.tags(ctx, repository, &w.stats)
	l.has = make(map[string]bool, len(l.names))
	for _, t := range l.names {
		l.has[t] = true
	}
	if IsMissing(l.err) {
		l.err = nil // a missing repository has no tags
	}
	return l
}

// belongings recursively adds the signatures and other referrers of the images found.
func (w *sweep) belongings(ctx context.Context, r *Repository, source, target listing) error {
	if _, exact := w.tags.Exact(); exact && slices.ContainsFunc(r.Tags, func(t Tag) bool { return t.State == Equal }) {
		source = w.list(ctx, &w.from, r.Name) // images that need copying get their referrers during the copy
		if isCut(source.err) {
			return source.err
		}
	}
	seen := map[string]bool{}
	for found, depth := r.Tags, 0; len(found) > 0 && depth < maxDepth; depth++ {
		subjects := map[string]bool{}
		for _, t := range found {
			subjects[t.Source] = true
		}
		listedIn := w.members(ctx, r, found, source, func(tag, subject string) bool { return seen[tag] || subjects[subject] })
		for digest := range listedIn {
			subjects[digest] = true
		}
		var names []string
		for i, list := range [][]string{source.names, target.names} {
			for _, t := range list {
				subject, kind, ok := digestTag(t)
				// Skip the target's referrers lists, which it may keep as tags even if the
				// source does not. If the sync has no tag filter, include the referrers of
				// untagged images too.
				if ok && !seen[t] && (i == 0 || kind != "") && (subjects[subject] || i == 0 && w.spec.Tags == nil) {
					seen[t] = true
					names = append(names, t)
				}
			}
		}
		tags, err := w.heads(ctx, r, names, source, target)
		if err != nil {
			return err
		}
		for i := range tags {
			tags[i].Subject = cmp.Or(listedIn[tags[i].Subject], tags[i].Subject)
			if t := &tags[i]; t.State == Moved && isList(t.Name) && w.listsAll(ctx, r.Name, t.Name) {
				t.State, t.Target = Equal, t.Source
			}
		}
		late, there, err := w.referrers(ctx, r, found, seen)
		if err != nil {
			return err
		}
		r.Tags = append(append(r.Tags, tags...), late...)
		found = append(tags, there...)
	}
	return nil
}

// listsAll reports whether the target's referrers list includes all of the source's entries.
func (w *sweep) listsAll(ctx context.Context, repository, tag string) bool {
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	theirs, err := w.Sync.to.listed(ctx, w.spec.TargetName(repository), tag, reading(&w.stats))
	if err != nil {
		return false
	}
	ours, err := w.Sync.from.listed(ctx, repository, tag, reading(&w.stats))
	return err == nil && !slices.ContainsFunc(ours, func(d string) bool { return !slices.Contains(theirs, d) })
}

// referrers queries the source's referrers API, if it has one, for the images that are
// equal on both sides. late holds the referrers that are missing from the target.
func (w *sweep) referrers(ctx context.Context, r *Repository, images []Tag, asked map[string]bool) (late, there []Tag, err error) {
	var subjects []string
	for _, t := range images {
		if t.State == Equal && !asked[t.Source] && !isList(t.Name) {
			asked[t.Source] = true
			subjects = append(subjects, t.Source)
		}
	}
	var mu sync.Mutex
	safe.Each("registry", subjects, max(1, w.Sync.from.spec.Concurrency), func(_ int, subject string) {
		ctx, cancel := context.WithTimeout(ctx, lookLimit)
		defer cancel()
		list, failed := w.Sync.from.referrers(ctx, r.Name, subject, reading(&w.stats))
		down := w.from.judge(failed)
		if failed != nil {
			mu.Lock()
			late = append(late, Tag{Name: subject, Subject: subject, State: Unknown, Why: failed.Error()})
			mu.Unlock()
		}
		for _, d := range list {
			target, gone := w.head(ctx, &w.to, r.Target, d, listing{})
			t, _ := compare(d, seen{digest: d}, target)
			t.Subject = subject
			down = firstOf(down, gone)
			mu.Lock()
			if t.State == Equal {
				there = append(there, t)
			} else {
				late = append(late, t)
			}
			mu.Unlock()
		}
		if down != nil {
			mu.Lock()
			err = down
			mu.Unlock()
		}
	})
	return late, there, err
}

// heads compares tags, sending one HEAD request per tag to each side that lists it.
func (w *sweep) heads(ctx context.Context, r *Repository, tags []string, source, target listing) ([]Tag, error) {
	slices.Sort(tags)
	tags = slices.Compact(tags)
	out := make([]Tag, len(tags))
	here := make([]bool, len(tags))
	var wg safe.Group
	var mu sync.Mutex
	var down error
	for i, t := range tags {
		select {
		case w.slots <- struct{}{}:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			break
		}
		wg.Go("registry", func() {
			defer func() { <-w.slots }()
			var a, b seen
			var errA, errB error
			both(func() { a, errA = w.head(ctx, &w.from, r.Name, t, source) }, func() { b, errB = w.head(ctx, &w.to, r.Target, t, target) })
			if a.err == nil && !a.there() {
				a.err = w.checkUnlisted(ctx, r.Name, t, source, b)
			}
			out[i], here[i] = compare(t, a, b)
			for _, err := range []error{errA, errB} {
				if err != nil {
					mu.Lock()
					down = err
					mu.Unlock()
				}
			}
		})
	}
	wg.Wait()
	if down != nil {
		return nil, down
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	kept := out[:0]
	for i := range out {
		if here[i] {
			kept = append(kept, out[i])
		}
	}
	return kept, nil
}

// checkUnlisted returns an error if the source still lists a tag for which it has no manifest. The
// target may then have the last good copy. The same damage at the target needs only another copy.
func (w *sweep) checkUnlisted(ctx context.Context, repository, tag string, source listing, target seen) error {
	if source.has == nil && target.there() {
		source = w.list(ctx, &w.from, repository)
	}
	if source.has[tag] {
		return errors.New(w.from.spec.Name + " lists the tag, but cannot serve it; push it again, or delete it there")
	}
	return source.err
}

// head resolves one tag on one side. down is set if the whole registry is down.
func (w *sweep) head(ctx context.Context, s *side, repository, tag string, l listing) (out seen, down error) {
	if l.err != nil {
		return seen{err: l.err}, nil
	}
	if !l.may(tag) {
		return seen{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	out.digest, out.err = s.Registry.digest(ctx, repository, tag, reading(&w.stats))
	down = s.judge(out.err)
	if IsMissing(out.err) {
		out = seen{}
	}
	out.digest = strings.Clone(out.digest) // do not retain the response header
	return out, down
}
