package dynamic

import (
	"cmp"
	"slices"
	"strings"
)

// merger compares three states of each entry: what Ringside wrote, what the file has, and what is wanted.
type merger struct {
	*editor
	wrote map[string]Object // the next record
	err   error
}

func isSameField(key string, a, b any) bool {
	if strings.EqualFold(key, "middlewares") {
		return slices.Equal(namesIn(a), namesIn(b))
	}
	return isSame(a, b)
}

func describeField(key string, value any) string {
	if strings.EqualFold(key, "middlewares") {
		return describeList(namesIn(value))
	}
	return encode(value, "")
}

func keysOf(objects ...Object) (keys []string) {
	for _, o := range objects {
		for _, key := range sortedKeys(o) {
			if !slices.ContainsFunc(keys, func(other string) bool { return strings.EqualFold(key, other) }) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// merge writes the fields of an entry that nobody has edited, and returns the result.
func (m *merger) merge(w wish) Object {
	has := m.further.entry(w.section, w.name)
	wrote := m.record.Wrote[w.key()]
	m.wrote[w.key()] = clone(w.entry).(Object)

	if has == nil {
		kept := m.record.Kept[w.key()]
		delete(m.record.Kept, w.key())
		m.set(clone(w.entry), w.section, w.name)
		for _, key := range sortedKeys(kept) {
			m.set(kept[key], w.section, w.name, key)
		}
		has = m.further.entry(w.section, w.name)
		wrote = w.entry
	}

	for _, key := range keysOf(w.entry, wrote, has) {
		want, edit, old := field(w.entry, key), field(has, key), field(wrote, key)
		if isSameField(key, edit, want) {
			continue
		}

		isEdited := !isSameField(key, edit, old)
		if isEdited && !m.disagrees(w, key, old) {
			continue
		}
		conflict := Conflict{m.FurtherFile(), w.name, key, describeField(key, want), describeField(key, edit)}
		if isEdited && !m.isOverridden(conflict) {
			setField(m.wrote[w.key()], key, old) // so that the next plan finds it too
			continue
		}
		m.set(want, w.section, w.name, key)
	}
	return m.further.entry(w.section, w.name)
}

// disagrees reports whether a setting speaks against the edit of a field. What an entry only inherits never does.
func (m *merger) disagrees(w wish, key string, old any) bool {
	want := field(w.entry, key)
	switch {
	case strings.EqualFold(key, "middlewares"):
		return w.listed || m.lacksSiteMiddleware(w)
	case key == "rule":
		_, oldPath, _ := strings.Cut(encode(old, ""), "PathPrefix")
		_, newPath, _ := strings.Cut(encode(want, ""), "PathPrefix")
		keepsHost := func(host string) bool { return slices.Contains(describeRouter(w.entry).Hosts(), host) }
		oldHosts := describeRouter(Object{"rule": old}).Hosts()
		return oldPath != newPath || (oldHosts != nil && !slices.ContainsFunc(oldHosts, keepsHost))
	case w.section != routers:
		return !isSame(want, old)
	}
	return false
}

// lacksSiteMiddleware reports whether an edit keeps one of the service's listed middlewares from a router.
func (m *merger) lacksSiteMiddleware(w wish) bool {
	has := describeRouter(m.further.entry(w.section, w.name)).Middlewares
	inherited := describeRouter(w.entry).Middlewares
	return slices.ContainsFunc(namesIn(listOf(m.record.Settings.Middlewares)), func(name string) bool {
		return slices.Contains(inherited, name) && !slices.Contains(has, name)
	})
}

// removeUnwanted keeps the edits of a removed entry in the record. A rollback may bring a route back, and
// must not bring it back without its password.
func (m *merger) removeUnwanted() {
	for _, key := range sortedKeys(m.record.Wrote) {
		section, name, _ := strings.Cut(key, "/")
		has := m.further.entry(section, name)
		if m.wrote[key] != nil || has == nil {
			continue
		}

		edits := Object{}
		for own, value := range has {
			if !isSameField(own, value, field(m.record.Wrote[key], own)) {
				edits[own] = value
			}
		}
		if len(edits) > 0 {
			if m.record.Kept == nil {
				m.record.Kept = map[string]Object{}
			}
			m.record.Kept[key] = edits
		}
		m.set(nil, section, name)
	}
}

func (m *merger) set(value any, path ...string) {
	err := m.further.set(value, append([]string{"http"}, path...)...)
	m.err = cmp.Or(m.err, err)
}
