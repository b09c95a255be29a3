package endpoint

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode"

	"ringside/backends/base/lazyregexp"
)

// sample returns the leg whose response stands for the address, or nil.
func (a *Address) sample() *Leg {
	for i := range h3 {
		if l := &a.Legs[i]; l.answersWell() {
			return l
		}
	}
	return nil
}

// compareAddresses marks the addresses that answer differently from the usual one.
func (p *prober) compareAddresses(ctx context.Context, r *Report) {
	serving := slices.DeleteFunc(slices.Clone(r.Addresses), func(a *Address) bool { return a.sample() == nil })
	if len(serving) < 2 {
		return
	}

	ctx, cancel := withinLimit(ctx, repeatLimit)
	defer cancel()

	usual := p.chooseUsual(serving)
	usualIsSteady := sync.OnceValue(func() bool { return p.answersSteadily(ctx, usual) })
	for _, a := range serving {
		if !p.answerAlike(a, usual) && usualIsSteady() && p.answersSteadily(ctx, a) {
			a.unlike = usual
		}
	}
}

// chooseUsual prefers an answer that is no error, then the most common one, and then that of IPv4,
// which a site's owner is the most likely to have tried.
func (p *prober) chooseUsual(serving []*Address) *Address {
	score := map[*Address]int{}
	for _, a := range serving {
		if a.sample().Status < 400 {
			score[a] = len(serving)
		}
		for _, b := range serving {
			if p.answerAlike(a, b) {
				score[a]++
			}
		}
	}

	return slices.MaxFunc(serving, func(a, b *Address) int {
		return cmp.Or(score[a]-score[b], b.At.Addr().BitLen()-a.At.Addr().BitLen())
	})
}

func (p *prober) answerAlike(a, b *Address) bool {
	x, y := a.sample(), b.sample()
	bothOurs := p.ExpectText != "" || (x.Colour != "" && y.Colour != "")
	return x.Status == y.Status && (bothOurs || x.page.resembles(y.page))
}

// answersSteadily reports whether two more requests get the same page. One may differ by chance.
func (p *prober) answersSteadily(ctx context.Context, a *Address) bool {
	first := a.sample()
	for range 2 {
		again := p.measureAfter(ctx, shortPause, a, first)
		if again.isThrottled() {
			again = p.measureAfter(ctx, longPause, a, first)
		}
		if again.Status != first.Status || !again.page.resembles(first.page) {
			return false
		}
	}
	return true
}

// resembles reports whether two pages share most of their words, as those do that differ only in
// the name of their server.
func (p page) resembles(q page) bool {
	if p.sum == q.sum || p.cut || q.cut {
		return true
	}

	ours, theirs := p.words(), q.words()
	shared := 0
	for _, word := range ours {
		if slices.Contains(theirs, word) {
			shared++
		}
	}
	return 2*shared > max(len(ours), len(theirs))
}

var markup = lazyregexp.New(`<[^>]*>`)

func (p page) words() []string {
	return strings.FieldsFunc(markup.ReplaceAllString(p.start, " "), func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`"{}[],:=/?&`, r) })
}

func otherAnswer(r *Report, a *Address) Finding {
	if a.unlike == nil {
		return Finding{}
	}

	got, usual := a.sample(), a.unlike.sample()
	f := Finding{Kind: "other-answer", Level: Warning, Text: "serves another page{on}", Users: "visitors see different pages, depending on the IP address that they reach",
		Answered: fmt.Sprintf("%s returns %s, %s returns %s", a.ip(), got.page.says, a.unlike.ip(), usual.page.says),
		Fix:      "serve this site on every address"}

	switch {
	case got.Status == usual.Status:
		f.Fix += "; if the pages may differ, set expect_text or pass --expect-text"
	case got.Status >= 400 && usual.Status < 400:
		f.Level = Critical
		f.Text = fmt.Sprintf("returns status %d{on}, but %d elsewhere", got.Status, usual.Status)
	}
	if a.At.Addr().Is6() && a.unlike.At.Addr().Is4() {
		f.Recipes = r.recipes(forIPv6)
	}
	return f
}

// ComparePages notes where b serves another page than a. It is no part of Compare, since a release
// is meant to change pages.
func ComparePages(a, b *Report) (out []Difference) {
	for _, pair := range pairs(a, b) {
		was, is := pair.was.sample(), pair.is.sample()
		if was == nil || is == nil {
			continue
		}
		if was.Status == is.Status && !was.page.resembles(is.page) {
			out = append(out, Difference{Kind: "page", Level: Note, Legs: []string{string(is.Protocol) + " on " + pair.name},
				Text: "serves another page: " + is.page.says + " instead of " + was.page.says})
		}
	}
	return out
}
