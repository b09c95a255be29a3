package containers

import (
	"slices"
	"strings"
)

// identity is a container under the name that it had when the user chose it.
type identity struct {
	engine, id, name string
}

func identityOf(it *item) identity { return identity{it.src.spec.Name, it.c.ID, it.c.Name} }

// nameOf returns an item's name, which for this very container is the earlier one.
func (who identity) nameOf(it *item) string {
	if it.c.ID == who.id {
		return who.name
	}
	return it.c.Name
}

// replacementOf returns the other container that has the name now, or nil.
func (l *list) replacementOf(who identity) *item {
	for _, p := range l.parts {
		if p.spec.Name != who.engine {
			continue
		}
		i, found := slices.BinarySearchFunc(p.items, who.name, func(it *item, name string) int { return strings.Compare(it.c.Name, name) })
		if found && p.items[i].c.ID != who.id {
			return p.items[i]
		}
	}
	return nil
}

// noteCursor remembers the container that the user has moved the cursor to.
func (l *list) noteCursor() {
	if at, ok := l.Current(); !ok {
		l.followed = identity{}
	} else if at.c.ID != l.followed.id {
		l.followed = identityOf(at)
	}
}

// followReplacement moves the cursor on to a container's replacement, while its log is previewed.
func (l *list) followReplacement() {
	next := l.replacementOf(l.followed)
	if next != nil && l.HasPreview() {
		for it := range l.Lines(false) {
			if it == next { // Show would clear a filter that hides it
				l.Show(next.c.ID)
				break
			}
		}
	}

	if _, listed := l.Find(l.followed.id); listed || next != nil || l.followed.id == "" {
		l.noteCursor()
	}
}
