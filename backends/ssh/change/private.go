package change

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/base/shellquote"
)

var lettersOpenToOthers = lazyregexp.New(`(?:^|,)(?:\w*[oa]\w*)?[=+]\w*r`)

// isClosedMode reports whether the mode that a tool gives a file, such as 0640 or u=rw, may keep others
// from reading it.
func isClosedMode(mode string) bool {
	if bits, err := strconv.ParseUint(strings.TrimPrefix(mode, "0o"), 8, 32); err == nil {
		return bits&0o004 == 0
	}
	onlyAdds := mode == "" || strings.Contains(mode, "+") && !strings.ContainsAny(mode, "=-")
	return !onlyAdds && !lettersOpenToOthers.MatchString(mode)
}

// sayIfOpen names a file if any account can read it, or could once it is created.
const sayIfOpen = `lets() { [ ! -e "$1" ] || [ -n "$(find -L "$1" -prune -perm "-$2" 2>/dev/null)" ]; }
open() {
d=$(readlink -f "$1" 2>/dev/null) || d=$1
lets "$d" 004 || return 0
while d=${d%/*}; [ -n "$d" ] && [ "$d" != "${RINGSIDE_ROOT-}" ]; do lets "$d" 001 || return 0; done
printf 'ringside:%s\n' "$1"
}
`

// Conceal returns a preview's effects as they may be shown and stored. Unless everyone on the host is
// seen to be able to read a file, they have only the number of changed lines. Other diffs are redacted.
// With mayHoldSecrets every file is private, since a template can give a secret a form that no mask knows.
func (r Run) Conceal(ctx context.Context, effects []Effect, mayHoldSecrets bool) []Effect {
	var asked, open []string
	for _, e := range effects {
		if e.Quoted > 0 && e.mayBeOpen() {
			asked = append(asked, e.Name)
		}
	}
	if asked != nil && !mayHoldSecrets {
		open, _ = r.answers(ctx, "readable", sayIfOpen+"for f in "+shellquote.Join(asked...)+`; do open "$f"; done`+"\n") // or they all count as private
	}

	effects = slices.Clone(effects)
	for i, e := range effects {
		lines := slices.Clone(e.Diff)
		for k, line := range lines {
			lines[k] = redact.Text(line)
		}

		isOpen := e.mayBeOpen() && slices.Contains(open, e.Name)
		if e.Quoted > 0 && !isOpen {
			count := "(private: " + human.Count(e.Quoted, "changed line") + "; apply --reveal shows them)"
			lines = slices.Replace(lines, 0, min(e.Quoted, len(lines)), count)
		}
		effects[i].Diff = lines
	}
	return effects
}

func (e Effect) mayBeOpen() bool {
	hasKey := slices.ContainsFunc(e.Diff, func(line string) bool { return strings.Contains(line, "PRIVATE KEY") })
	isOnThisHost := e.Kind == File && e.Host == ""
	return isOnThisHost && !e.Closed && !hasKey
}

// KeepDiffs makes the store hold the whole diffs of new previews in memory, until forget is called.
func (b *Store) KeepDiffs() (forget func()) {
	set := func(to map[string][]Effect) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.unconcealed = to
	}
	set(map[string][]Effect{})
	return func() { set(nil) }
}

// OfferDiffs takes a host's effects from before Conceal.
func (b *Store) OfferDiffs(host string, effects []Effect) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.unconcealed != nil {
		b.unconcealed[host] = effects
	}
}

// Reveal returns the facts with any diffs that were kept.
func (b *Store) Reveal(f Facts) *Facts {
	b.mu.Lock()
	defer b.mu.Unlock()

	f.Records = maps.Clone(f.Records)
	for host, effects := range b.unconcealed {
		if r := f.Records[host]; r.Preview != nil && len(r.Preview.Effects) == len(effects) {
			r.Preview = new(*r.Preview)
			r.Preview.Effects = effects
			f.Records[host] = r
		}
	}
	return &f
}
