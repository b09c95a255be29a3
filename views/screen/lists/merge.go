package lists

import (
	"cmp"
	"slices"
)

// Part is a set of items that are read together, such as one engine's containers. Call Set
// when the items or their sort keys change.
type Part[T Keyed] struct {
	things  []T
	fresh   bool // not yet merged into the list
	entries []entry[T]
	round   int // the last Merge round that included this part
	rank    int // position among the parts
}

// Set replaces the items. Their order breaks ties when sorting.
func (p *Part[T]) Set(things []T) { p.things, p.fresh = things, true }

// entry is an item with its sort keys.
type entry[T Keyed] struct {
	it     T
	part   *Part[T]
	place  int // index in its part
	group  string
	first  *entry[T] // the group's first entry, if the grouping is AsLoaded
	text   string
	number float64
	words  string // see searchText; "" until a filter needs them
}

// loaded compares entries by the order in which they were passed to Merge and Set.
func loaded[T Keyed](a, b *entry[T]) int {
	return cmp.Or(cmp.Compare(a.part.rank, b.part.rank), cmp.Compare(a.place, b.place))
}

// Load replaces the items with those of a new snapshot. Their order breaks ties when
// sorting.
func (l *List[S, T]) Load(things []T) {
	l.whole.Set(things)
	l.Merge(&l.whole)
}

// Merge shows the given parts. It sorts only the parts on which Set has been called since
// the last Merge, and merges them into the rest, so it is very cheap when nothing has
// changed.
func (l *List[S, T]) Merge(parts ...*Part[T]) {
	changed := len(parts) != l.parts
	l.parts = len(parts)
	l.round++
	l.isMeasured = false
	var fresh []*entry[T]
	for i, p := range parts {
		p.fresh = p.fresh || p.rank != i || p.round != l.round-1 || l.group != nil && l.group.AsLoaded
		p.rank, p.round = i, l.round
		if p.fresh {
			changed = true
			fresh = p.enter(fresh)
		}
	}
	if !changed {
		l.fit() // a warning may have appeared or disappeared
		return
	}
	l.prepare(fresh)
	slices.SortFunc(fresh, l.compare)
	ranked := l.spare[:0]
	for _, e := range l.ranked {
		if e.part.fresh || e.part.round != l.round {
			continue
		}
		for len(fresh) > 0 && l.compare(fresh[0], e) < 0 {
			ranked, fresh = append(ranked, fresh[0]), fresh[1:]
		}
		ranked = append(ranked, e)
	}
	l.ranked, l.spare = append(ranked, fresh...), l.ranked
	for _, p := range parts {
		p.fresh = false
	}
	l.sorted()
	l.showFilledColumns()
}

// enter builds the part's entries and appends them to the given slice.
func (p *Part[T]) enter(to []*entry[T]) []*entry[T] {
	p.entries = slices.Grow(p.entries[:0], len(p.things))
	to = slices.Grow(to, len(p.things))
	for i, it := range p.things {
		p.entries = append(p.entries, entry[T]{it: it, part: p, place: i})
		to = append(to, &p.entries[i])
	}
	return to
}

// sorted refreshes the list from the ranked entries.
func (l *List[S, T]) sorted() {
	l.all = l.all[:0]
	for _, e := range l.ranked {
		l.all = append(l.all, e.it)
	}
	l.collect()
	l.keep(0, l.ranked, l.all)
	l.Recount()
}
