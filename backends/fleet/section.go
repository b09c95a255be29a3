package fleet

import (
	"cmp"
	"fmt"
	"reflect"
	"time"
)

// Section is a part of the configuration file owned by one system. It is a list of structs
// of type T, whose field tags define the allowed keys:
//
//	type Spec struct {
//		Name    string        `key:"name" doc:"Name of the plugin."`
//		Command []string      `key:"command" need:"yes" doc:"Program to run."`
//		Every   time.Duration `key:"every" doc:"How often it runs. Default: 1m."`
//		Where   fleet.Position
//	}
//
// The tags drive validation, the JSON Schema and the starter file. Fields may be strings,
// string slices, ints, bools or durations. Four keys have their usual meaning: name must be
// unique, site must exist, environment defaults to the fleet's, and command is a list of
// arguments or a string for sh -c. The tag "use" marks a string as a "command" or as "free"
// text (see textUse), or as a "duration" that is kept as it was written.
type Section[T any] struct{ name string }

// NewSection registers a section; call it to initialise a package variable. The starter
// file shows the example when the section has no entries.
func NewSection[T any](name, doc, example string) Section[T] {
	s := &section{name: name, doc: doc, example: example, entry: reflect.TypeFor[T]()}
	sections = append(sections, s)
	root.fields = append(root.fields, field{name: name, shape: &shape{kind: kindList, of: s.shape(), empty: true, doc: doc}})
	return Section[T]{name}
}

// Of returns the section's entries in f.
func (s Section[T]) Of(f *Fleet) []T {
	if f == nil {
		return nil
	}
	list, _ := f.sections[s.name].([]T)
	return list
}

// Set replaces the section's entries in a fleet that was not read from a file.
func (s Section[T]) Set(f *Fleet, list ...T) {
	if f.sections == nil {
		f.sections = map[string]any{}
	}
	f.sections[s.name] = list
}

// section is the untyped form of Section.
type section struct {
	name, doc, example string
	entry              reflect.Type
}

var sections []*section

// Sections calls the given function for every registered section in use, in file order,
// passing its name and entry count.
func (f *Fleet) Sections(each func(name string, entries int)) {
	for _, s := range sections {
		if list, ok := f.sections[s.name]; ok {
			each(s.name, reflect.ValueOf(list).Len())
		}
	}
}

// keyed calls the given function for every entry field that has a key tag.
func (s *section) keyed(each func(i int, key string, f reflect.StructField)) {
	for i := range s.entry.NumField() {
		if f := s.entry.Field(i); f.Tag.Get("key") != "" {
			each(i, f.Tag.Get("key"), f)
		}
	}
}

func (s *section) shape() *shape {
	out := &shape{kind: kindObject, doc: s.doc}
	s.keyed(func(_ int, key string, f reflect.StructField) {
		of := &shape{doc: f.Tag.Get("doc")}
		switch f.Type {
		case reflect.TypeFor[string]():
			of.kind = kindText
		case reflect.TypeFor[[]string]():
			of.kind, of.min, of.lines = kindTexts, 1, true
		case reflect.TypeFor[int]():
			of.kind, of.max = kindNumber, 1<<31-1
		case reflect.TypeFor[bool]():
			of.kind = kindBool
		case reflect.TypeFor[time.Duration]():
			of = span(of.doc)
		default:
			panic(fmt.Sprintf("fleet: section %s: %s cannot be a %v", s.name, key, f.Type))
		}
		switch f.Tag.Get("use") {
		case "command":
			of.use = useCommand
		case "free":
			of.use = useFree
		case "duration":
			of = span(of.doc)
		}
		switch key {
		case "command":
			of.use = useCommand
		case "name":
			of.syntax, of.max = nameSyntax, maxName
		case "site":
			of = siteRef
		case "environment":
			of = environmentShape
		}
		out.fields = append(out.fields, field{key, key == "name" || f.Tag.Get("need") != "", of})
	})
	return out
}

// decode adds the section's entries to the fleet.
func (s *section) decode(d *decoder, v *value) {
	list := reflect.MakeSlice(reflect.SliceOf(s.entry), 0, len(v.list()))
	names := map[string]Position{}
	for _, e := range v.list() {
		if e == nil {
			continue
		}
		x := reflect.New(s.entry).Elem()
		s.keyed(func(i int, key string, _ reflect.StructField) {
			switch to := x.Field(i).Addr().Interface().(type) {
			case *string:
				*to = e.str(key)
			case *[]string:
				*to = e.get(key).texts()
			case *int:
				*to = e.number(key)
			case *bool:
				*to = e.true(key)
			case *time.Duration:
				*to = d.span(e, key, 0)
			}
			switch key {
			case "command":
				x.Field(i).Set(reflect.ValueOf(command(e.get(key))))
			case "name":
				name := e.str(key)
				if first, twice := names[name]; twice && name != "" {
					d.add(e.get(key).at, "", "%q is already defined on %s", name, d.line(first))
				}
				names[name] = e.at
			case "site":
				d.site(e)
			case "environment":
				x.Field(i).SetString(cmp.Or(d.environment(e), d.fleet.Environment))
			}
		})
		if w := x.FieldByName("Where"); w.IsValid() {
			w.Set(reflect.ValueOf(e.at))
		}
		if c, ok := x.Interface().(interface{ check(*decoder, *value) }); ok {
			c.check(d, e)
		}
		list = reflect.Append(list, x)
	}
	if list.Len() > 0 {
		if d.fleet.sections == nil {
			d.fleet.sections = map[string]any{}
		}
		d.fleet.sections[s.name] = list.Interface()
	}
}

// entries writes a section's entries to the starter file.
func (w *writer) entries(s *section, f *Fleet) {
	list := reflect.ValueOf(f.sections[s.name])
	used := list.IsValid()
	w.section(s.name, used, s.doc, s.example)
	for i := 0; used && i < list.Len(); i++ {
		var fields []kv
		s.keyed(func(n int, key string, _ reflect.StructField) {
			value := list.Index(i).Field(n).Interface()
			if t, ok := value.(time.Duration); ok {
				value = ""
				if t > 0 {
					value = t.String()
				}
			}
			if key == "environment" && value == f.Environment {
				return
			}
			fields = append(fields, kv{key, value})
		})
		w.line("  - " + flow(fields...))
	}
}
