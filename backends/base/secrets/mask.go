package secrets

import (
	"cmp"
	"slices"
	"strings"
)

// table indexes patterns by their first four bytes.
type table struct {
	seen [1 << 14]uint64 // one bit per prefix hash, to skip most text quickly
	by   map[uint32][]*pattern
}

func newIndex() *table { return &table{by: map[uint32][]*pattern{}} }

func hash(k uint32) uint32 { return k * 0x9e3779b1 >> 12 }

func (t *table) add(ps []*pattern) {
	for _, p := range ps {
		k := uint32(p.text[0])<<24 | uint32(p.text[1])<<16 | uint32(p.text[2])<<8 | uint32(p.text[3])
		t.by[k] = append(t.by[k], p)
		h := hash(k)
		t.seen[h>>6] |= 1 << (h & 63)
	}
}

// span is a byte range in a text.
type span struct{ from, to int }

// layers is how many layers of escaping are removed. For example, JSON nested in JSON
// inside a URL has three.
const layers = 4

// Mask returns text with all known secrets masked.
func Mask(text string) string {
	mu.RLock()
	defer mu.RUnlock()
	return index.mask(text)
}

// Own returns a function that masks the given secrets as Mask would, without registering
// them. It suits secrets that matter only in one text, such as a container's in its log.
func Own(secrets []string) func(text string) string {
	own := newIndex()
	for _, s := range secrets {
		if len(s) >= tiny {
			own.add(patterns(s, false))
		}
	}
	return own.mask
}

func (t *table) mask(text string) string {
	if len(t.by) == 0 || len(text) < tiny {
		return text
	}
	spans := t.find(text, nil, nil)
	for n, plain, at, more := 0, text, []int(nil), true; n < layers; n++ {
		if plain, at, more = unescape(plain, at); !more {
			break
		}
		spans = t.find(plain, at, spans)
	}
	if spans == nil {
		return text
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var b strings.Builder
	end := 0
	for _, s := range spans {
		if s.from >= end {
			b.WriteString(text[end:s.from])
			b.WriteString(Masked)
		}
		end = max(end, s.to)
	}
	b.WriteString(text[end:])
	return b.String()
}

// find appends the spans of secrets in text to out. If at is non-nil, text was unescaped,
// and at[i] is the original offset of byte i.
func (t *table) find(text string, at []int, out []span) []span {
	var k uint32
	for i := range len(text) {
		k = k<<8 | uint32(fold[text[i]])
		h := hash(k)
		if t.seen[h>>6]&(1<<(h&63)) == 0 || i < 3 {
			continue
		}
		for _, p := range t.by[k] {
			from := i - 3
			to := p.match(text, from)
			if to == 0 {
				continue
			}
			if at != nil {
				from, to = at[from], at[to]
			}
			out = append(out, span{from, to})
		}
	}
	return out
}

// match returns the end of the secret starting at from, or 0 if there is no match.
func (p *pattern) match(text string, from int) int {
	to := from + len(p.text)
	if to > len(text) {
		return 0
	}
	for i := tiny; i < len(p.text); i++ {
		if fold[text[from+i]] != p.text[i] {
			return 0
		}
	}
	if p.exact != "" && (text[from:to] != p.exact || !standsAsSecret(text[:from], text[to:])) {
		return 0
	}
	for p.open && to < len(text) && (letter(text[to]) || strings.IndexByte("+/=_-.~", text[to]) >= 0) {
		to++
	}
	return to
}

func letter(c byte) bool {
	return c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= 0x80
}
