package redact

import (
	"reflect"
	"sync"
)

// Fields returns a value with Free applied to each field, at any depth, that has the tag redact:"text".
// Names, IDs and whatever else a program reads back have no tag, and stay exact. The value itself is not changed.
func Fields(value any) any {
	if value == nil {
		return nil
	}
	return copyRedacted(reflect.ValueOf(value), false).Interface()
}

func copyRedacted(v reflect.Value, isText bool) reflect.Value {
	if !isText && !holdsText(v.Type()) || v.IsZero() {
		return v
	}
	if lines, ok := v.Interface().([]string); ok {
		return reflect.ValueOf(Lines(lines))
	}

	out := reflect.New(v.Type()).Elem()
	out.Set(v)
	switch v.Kind() {
	case reflect.String:
		out.SetString(Free(v.String()))
	case reflect.Pointer:
		out.Set(reflect.New(v.Type().Elem()))
		out.Elem().Set(copyRedacted(v.Elem(), isText))
	case reflect.Slice:
		out.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		for i := range v.Len() {
			out.Index(i).Set(copyRedacted(v.Index(i), isText))
		}
	case reflect.Map:
		out.Set(reflect.MakeMap(v.Type()))
		for key, value := range v.Seq2() {
			out.SetMapIndex(key, copyRedacted(value, isText))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); isStored(field) {
				out.Field(i).Set(copyRedacted(v.Field(i), isTagged(field)))
			}
		}
	}
	return out
}

func isStored(f reflect.StructField) bool { return f.IsExported() && f.Tag.Get("json") != "-" }
func isTagged(f reflect.StructField) bool { return f.Tag.Get("redact") == "text" }

var textHolders sync.Map // the answers of holdsText, by type

func holdsText(t reflect.Type) bool {
	holds, isKnown := textHolders.Load(t)
	if !isKnown {
		holds = findTag(t, map[reflect.Type]bool{})
		textHolders.Store(t, holds)
	}
	return holds.(bool)
}

func findTag(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true

	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return findTag(t.Elem(), seen)
	case reflect.Struct:
		for i := range t.NumField() {
			if field := t.Field(i); isStored(field) && (isTagged(field) || findTag(field.Type, seen)) {
				return true
			}
		}
	}
	return false
}
