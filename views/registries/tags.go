package registries

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/synced"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/views/kit"
	"ringside/views/screen"
)

// tag is a row of the matrix: a tag, its digest in each registry, and the containers that
// run it.
type tag struct {
	*registry.Row
	name  string         // team/web:1.9.2
	state registry.State // worst state across its syncs
	since time.Time      // when it entered that state
	older bool           // the state may have begun earlier
	why   string         // reason for an unknown state
	runs  runs

	// Built lazily, since most tags are never displayed.
	text string // the text that filters search
	in   string
	on   []string
}

func (t *tag) Key() string { return t.name }

// nowhere is the state of a tag that is in use but not in any registry.
const nowhere registry.State = "nowhere"

// states lists the tag states, worst first.
var states = []struct {
	state registry.State
	sign  sign
}{{nowhere, bad}, {registry.Gone, warn}, {registry.Moved, warn}, {registry.Unknown, unsure}, {registry.Extra, off}, {registry.Equal, good}}

func rank(s registry.State) int {
	for i, x := range states {
		if x.state == s {
			return i
		}
	}
	return len(states) - 1
}

func (t *tag) sign() sign { return states[rank(t.state)].sign }

// behind reports whether a tag in state s needs to be copied.
func behind(s registry.State) bool { return s == registry.Gone || s == registry.Moved }

// tagsOf builds the tag rows from a snapshot's images.
func tagsOf(im *synced.Images) []*tag {
	all, out := make([]tag, len(im.Rows)), make([]*tag, len(im.Rows))
	for i := range im.Rows {
		t := &all[i]
		*t = tag{Row: &im.Rows[i], name: im.Rows[i].Repository + ":" + im.Rows[i].Tag, state: registry.Equal}
		t.runs = count(t.Running)
		if len(t.In) == 0 {
			t.state = nowhere
			if t.runs.gone == 0 { // started after the last comparison, so the tag was in some registry
				t.state = registry.Unknown
			}
		}
		for _, in := range t.In {
			if rank(in.State) < rank(t.state) || t.since.IsZero() {
				t.state, t.since, t.older, t.why = in.State, in.Since, in.Older, in.Why
			}
		}
		out[i] = t
	}
	return out
}

// nobody describes a tag that is not in any registry.
func (t *tag) nobody() string {
	if t.state == nowhere {
		return "not in any registry"
	}
	return "missing from all registries at the last check"
}

// runs counts a tag's containers by how their images compare with the registry's.
type runs struct {
	same, moved, gone, unknown int
	digest                     string // digest of the worst-affected container
	several                    bool   // the worst-affected containers have different digests
	production                 bool   // production runs an image that was removed or replaced in its registry
}

func count(list []registry.Run) (r runs) {
	for _, x := range list {
		switch x.State {
		case registry.Runs:
			r.same++
		case registry.RunsMoved:
			r.moved++
		case registry.RunsGone:
			r.gone++
		default:
			r.unknown++
		}
	}
	worst := registry.RunsMoved
	if r.gone > 0 {
		worst = registry.RunsGone
	}
	for _, x := range list {
		if x.State != worst {
			continue
		}
		r.several = r.several || r.digest != "" && r.digest != x.Digest
		r.digest = x.Digest
		r.production = r.production || fleet.IsProduction(x.Environment)
	}
	return r
}

// attention ranks tags by urgency. The most urgent tags are those that run in production
// and can no longer be pulled.
func (t *tag) attention() float64 {
	switch r := t.runs; {
	case r.gone > 0 && r.production:
		return 0
	case r.gone > 0:
		return 1
	case r.moved > 0 && r.production:
		return 2
	case r.moved > 0:
		return 3
	case r.unknown > 0 && t.state == registry.Equal:
		return 8.5
	}
	return 4 + float64(rank(t.state))
}

// elsewhere reports whether the column's registry has a different image from the sync's
// source.
func (s *Screen) elsewhere(t *tag, column int) bool {
	c := t.Cells[column]
	if !c.Known || c.Digest == "" {
		return false
	}
	for _, in := range t.In {
		if in.Sync.To.Registry == s.images.Registries[column] && in.State == registry.Moved {
			return true
		}
	}
	return false
}

// missing reports whether the column's registry should have the tag, either because the
// sync's source has it or because a container pulled it from that registry.
func (s *Screen) missing(t *tag, column int) bool {
	for _, r := range t.Running {
		if r.Registry == s.images.Registries[column] && r.State == registry.RunsGone {
			return true
		}
	}
	for _, in := range t.In {
		if in.Sync.To.Registry == s.images.Registries[column] && in.State == registry.Gone {
			return true
		}
	}
	return false
}

// digestCell shows a tag's digest in one registry: "-" if absent, "?" if unknown, and blank
// if no sync covers it.
func digestCell(s *Screen, t *tag, column int) kit.Cell {
	theme, c := s.look.Theme, t.Cells[column]
	switch {
	case !c.Known && len(t.In) > 0 && !s.compared(t, s.images.Registries[column]):
		return kit.Cell{}
	case !c.Known:
		return kit.Cell{Text: "  " + theme.Glyph.Unknown, Style: theme.Unknown}
	case c.Digest == "" && s.missing(t, column):
		return kit.Cell{Text: theme.Glyph.Warn + " -", Style: theme.Warn}
	case c.Digest == "":
		return kit.Cell{Text: "  -", Style: theme.Dim}
	case s.elsewhere(t, column):
		return kit.Cell{Text: theme.Glyph.Warn + " " + short(c.Digest), Style: theme.Warn}
	}
	return kit.Cell{Text: "  " + short(c.Digest)}
}

// runsCell summarizes the containers that run the tag, showing the worst case.
func runsCell(s *Screen, t *tag) kit.Cell {
	n, r := len(t.Running), t.runs
	what := short(r.digest)
	switch {
	case r.several:
		what = "several"
	case what == "":
		what = s.look.Theme.Glyph.Unknown
	}
	look, text := good, fmt.Sprintf("%d running", n)
	switch {
	case n == 0:
		return kit.Cell{Text: "  -", Style: s.look.Theme.Dim}
	case r.gone > 0:
		look, text = bad, fmt.Sprintf("%d run %s", r.gone, what)
	case r.moved > 0:
		look, text = warn, fmt.Sprintf("%d of %d %s", r.moved, n, what)
	case r.unknown > 0:
		look, text = unsure, fmt.Sprintf("%d of %d unknown", r.unknown, n)
	}
	if s.unread(t) {
		text += s.look.Theme.Glyph.Stale
	}
	return signCell(s.look.Theme, look, text)
}

// outdated reports whether any of the tag's syncs has stale data.
func (s *Screen) outdated(t *tag) bool {
	return slices.ContainsFunc(t.In, func(in registry.In) bool { return s.old[in.Sync.Sync] })
}

// compared reports whether any of the tag's syncs covers the registry.
func (s *Screen) compared(t *tag, at string) bool {
	return slices.ContainsFunc(t.In, func(in registry.In) bool { return in.Sync.From.Registry == at || in.Sync.To.Registry == at })
}

// unread reports whether any engine that runs the tag has stale data.
func (s *Screen) unread(t *tag) bool {
	return slices.ContainsFunc(t.Running, func(r registry.Run) bool { return s.silent[r.Engine] })
}

// sinceText formats how long a state has lasted, prefixed with ">" if it may be longer.
func sinceText(since time.Time, older bool, now time.Time) string {
	switch {
	case since.IsZero():
		return ""
	case older && now.Sub(since) < time.Minute:
		return ">0m"
	case older:
		return ">" + screen.Minutes(since, now)
	}
	return screen.Minutes(since, now)
}

// checked returns when the tag was last compared. With several syncs, it returns the oldest
// time.
func (t *tag) checked() (at time.Time) {
	for _, in := range t.In {
		if at.IsZero() || in.Repository.Checked.Before(at) {
			at = in.Repository.Checked
		}
	}
	return at
}

// syncs returns the names of the tag's syncs.
func (t *tag) syncs() string {
	if t.in == "" {
		names := make([]string, len(t.In))
		for i, in := range t.In {
			names[i] = in.Sync.Sync
		}
		t.in = strings.Join(names, " ")
	}
	return t.in
}

// engines returns the distinct engines that run the tag.
func (t *tag) engines() []string {
	if t.on == nil {
		for _, r := range t.Running {
			if !slices.Contains(t.on, r.Engine) {
				t.on = append(t.on, r.Engine)
			}
		}
	}
	return t.on
}

// odds returns the differing tags, grouped by sync, worst first.
func odds(all []*tag) map[string][]odd {
	out := map[string][]odd{}
	for _, x := range states[:len(states)-1] {
		for _, t := range all {
			for _, in := range t.In {
				if in.State == x.state {
					out[in.Sync.Sync] = append(out[in.Sync.Sync], odd{t, in})
				}
			}
		}
	}
	return out
}

// odd is a tag that differs between the two sides of a sync.
type odd struct {
	*tag
	in registry.In
}

func tagText(t *tag) string {
	if t.text == "" {
		t.text = strings.ToLower(strings.Join(append([]string{t.name, string(t.state)}, t.engines()...), "\x00"))
	}
	return t.text
}

// spellDigests returns the tag's digests in all registries and containers, with and without "sha256:".
func (t *tag) spellDigests() (digests []string) {
	for _, c := range t.Cells {
		digests = append(digests, c.Digest, strings.TrimPrefix(c.Digest, "sha256:"))
	}
	for _, r := range t.Running {
		digests = append(digests, r.Digest, strings.TrimPrefix(r.Digest, "sha256:"))
	}
	return digests
}

// digestWord returns a matcher if word looks like a pasted digest prefix, and nil otherwise.
func digestWord(word string) func(*tag) bool {
	hex, _ := strings.CutPrefix(word, "sha256:")
	if len(hex) < 6 || strings.Trim(hex, "0123456789abcdef") != "" {
		return nil
	}
	hasHex := func(digest string) bool { return strings.Contains(digest, hex) }
	return func(t *tag) bool {
		return slices.ContainsFunc(t.spellDigests(), hasHex) || strings.Contains(tagText(t), word)
	}
}
