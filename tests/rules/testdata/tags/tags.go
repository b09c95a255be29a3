// Package tags has one untagged field for each way to encoding/json, and some that need no tag.
package tags

import "encoding/json"

type base struct{ Embedded int }

type record struct {
	base
	Tagged      []*struct{ Nested int } `json:"tagged"`
	Params      any                     `json:"params"`
	OnlyOptions int                     `json:",omitempty"`
	BesideATag  int
	Skipped     struct{ NeverEncoded int } `json:"-"`
	private     int
}

type printer interface{ print(any) }

type stdout struct{}

func (stdout) print(v any) { json.Marshal(v) }

type entry struct{ InGenericType int }

type file[T any] struct{}

func (file[T]) write(v T) { json.Marshal(v) }

func save(v any)           { json.Marshal(v) }
func load[T any]() (v T)   { json.Unmarshal(nil, &v); return v }
func result() (any, error) { return struct{ Returned int }{}, nil }
func ignore(any)           {}

func use(p printer) {
	json.Marshal(struct{ Direct int }{})
	json.NewDecoder(nil).Decode(&struct{ Decoded int }{})
	save(struct{ ThroughAny int }{})
	save(map[string]any{"key": struct{ InMap int }{}})
	save(record{Params: struct{ InField int }{}})
	load[struct{ ThroughGeneric int }]()
	p.print(struct{ ThroughInterface int }{})
	file[entry]{}.write(entry{})
	ignore(struct{ OnlyInMemory int }{})

	v, _ := result()
	save(v)
}
