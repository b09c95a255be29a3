package safe

import "sync"

// Map is a sync.Map for the fields of types that many packages use. A sync.Map is generic inside, so Go
// would compile it again in each of those packages. The zero value is empty and ready for use.
type Map struct {
	once    sync.Once
	entries concurrentMap
}

type concurrentMap interface {
	Load(key any) (value any, ok bool)
	LoadOrStore(key, value any) (actual any, loaded bool)
	Store(key, value any)
	Delete(key any)
	Range(yield func(key, value any) bool)
}

//go:noinline
func (m *Map) open() concurrentMap {
	m.once.Do(func() { m.entries = new(sync.Map) })
	return m.entries
}

// Load returns a key's value.
func (m *Map) Load(key any) (value any, ok bool) { return m.open().Load(key) }

// LoadOrStore returns a key's value, which it first sets if there is none.
func (m *Map) LoadOrStore(key, value any) (actual any, loaded bool) {
	return m.open().LoadOrStore(key, value)
}

// Store sets a key's value.
func (m *Map) Store(key, value any) { m.open().Store(key, value) }

// Delete removes a key.
func (m *Map) Delete(key any) { m.open().Delete(key) }

// Range calls yield for each entry, until that returns false.
func (m *Map) Range(yield func(key, value any) bool) { m.open().Range(yield) }
