package cli

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

// Known is a text that is null in JSON while it is unknown, which is when it is empty.
type Known string

// MarshalJSON implements json.Marshaler.
func (k Known) MarshalJSON() ([]byte, error) {
	if k == "" {
		return []byte("null"), nil
	}
	return PlainJSON(string(k))
}

// wholeRow encodes a row with all its keys. Rows embed stored records, which leave out empty fields.
func wholeRow(row any) ([]byte, error) {
	b, err := PlainJSON(row)
	t := reflect.TypeOf(row)
	var has map[string]json.RawMessage
	if err != nil || json.Unmarshal(b, &has) != nil || has == nil {
		return b, err
	}
	b = b[:len(b)-1]
	optionalKeys(t, false, func(key, empty string) {
		if has[key] != nil {
			return
		}
		if len(has) > 0 {
			b = append(b, ',')
		}
		b, has[key] = fmt.Appendf(b, "%q:%s", key, empty), json.RawMessage(empty)
	})
	return append(b, '}'), nil
}

// optionalKeys calls each with the keys of t that encoding/json may omit, and their empty values.
// Under an embedded pointer, which may be nil, that is every key.
func optionalKeys(t reflect.Type, underPointer bool, each func(key, empty string)) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		f := t.Field(i)
		key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous && key == "":
			optionalKeys(f.Type, underPointer || f.Type.Kind() == reflect.Pointer, each)
		case strings.Contains(options, "omit"):
			each(key, emptyValue(f.Type))
		case underPointer && key != "" && key != "-":
			each(key, "null")
		}
	}
}

func emptyValue(t reflect.Type) string {
	switch t.Kind() {
	case reflect.String:
		return `""`
	case reflect.Bool:
		return "false"
	case reflect.Slice:
		return "[]"
	case reflect.Map:
		return "{}"
	}
	return "null" // a time, a number or an object that is unknown or does not apply
}
