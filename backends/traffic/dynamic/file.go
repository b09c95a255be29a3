// Package dynamic works out the files of the Traefik that Ringside sets up. It goes from texts to texts,
// and keeps what people have edited in them.
package dynamic

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
)

// Object is a mapping in Traefik's configuration, such as a router. Traefik ignores the case of its keys.
type Object = map[string]any

// Sections under http:.
const (
	routers     = "routers"
	services    = "services"
	middlewares = "middlewares"
)

// file is one file of dynamic configuration.
type file struct {
	text string
	data Object
}

// parse never quotes the text in its error, since that may hold a secret.
func parse(text string) (file, error) {
	if text == Opaque {
		return file{}, errors.New("it is not YAML, or the SSH user cannot read it")
	}

	var read any
	if plain := normalize(text); hasContent.MatchString(plain) {
		if err := yaml.Unmarshal([]byte(plain), &read); err != nil {
			return file{}, describeSyntaxError(err)
		}
	}

	data, isObject := clone(read).(Object)
	if read != nil && !isObject {
		return file{}, errors.New("it must be YAML with keys such as http and tls")
	}
	if data == nil {
		data = Object{}
	}
	return file{text, data}, nil
}

func normalize(text string) string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(ownfile.Text([]byte(text)))
}

var hasContent = lazyregexp.New(`(?m)^[ \t]*[^#\s-]|^[ \t]*- `)

func describeSyntaxError(err error) error {
	if at, ok := errors.AsType[yaml.Error](err); ok && at.GetToken() != nil {
		return fmt.Errorf("line %d is not valid YAML; check its indentation, quotes and spaces", at.GetToken().Position.Line)
	}
	return errors.New("it is not valid YAML")
}

// clone also parts the values that YAML's aliases share.
func clone(value any) any {
	switch v := value.(type) {
	case Object:
		copied := Object{}
		for key, item := range v {
			copied[key] = clone(item)
		}
		return copied
	case []any:
		copied := make([]any, len(v))
		for i, item := range v {
			copied[i] = clone(item)
		}
		return copied
	}
	return value
}

// spelling returns a key as an object has it.
func spelling(o Object, key string) string {
	if _, isExact := o[key]; isExact {
		return key
	}
	for own := range o {
		if strings.EqualFold(own, key) {
			return own
		}
	}
	return key
}

func field(o Object, key string) any { return o[spelling(o, key)] }

func child(o Object, path ...string) Object {
	for _, key := range path {
		o, _ = field(o, key).(Object)
	}
	return o
}

func textOf(o Object, key string) string {
	if value := field(o, key); value != nil {
		return fmt.Sprint(value)
	}
	return ""
}

// setField removes the key for nil.
func setField(o Object, key string, value any) {
	if value == nil {
		delete(o, spelling(o, key))
		return
	}
	o[spelling(o, key)] = value
}

// namesIn returns a list of middlewares. Traefik also takes one text with commas.
func namesIn(value any) (names []string) {
	items, isList := value.([]any)
	if !isList && value != nil {
		items = listOf(strings.Split(fmt.Sprint(value), ","))
	}
	for _, item := range items {
		names = append(names, strings.TrimSuffix(strings.TrimSpace(fmt.Sprint(item)), "@file"))
	}
	return names
}

func listOf(texts []string) (list []any) {
	for _, text := range texts {
		list = append(list, text)
	}
	return list
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// encode returns JSON, which is YAML too.
func encode(value any, indent string) string {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", indent)
	if encoder.Encode(value) != nil { // only .nan and .inf have no JSON
		return strconv.Quote(fmt.Sprint(value))
	}
	return strings.TrimSuffix(b.String(), "\n")
}

func isSame(a, b any) bool { return encode(a, "") == encode(b, "") }

func (f file) section(name string) Object { return child(f.data, "http", name) }

func (f file) entry(section, name string) Object {
	found, _ := f.section(section)[name].(Object)
	return found
}

// set changes the value at a path, or removes it for nil. All other lines stay as they are.
func (f *file) set(value any, path ...string) error {
	want := clone(f.data).(Object)
	path = setAt(want, slices.Clone(path), value)
	if isSame(want, f.data) {
		return nil
	}

	lines := slices.Collect(strings.Lines(f.text))
	if last := len(lines) - 1; last >= 0 && !strings.HasSuffix(lines[last], "\n") {
		lines[last] += "\n"
	}
	edited, err := parse(strings.Join(rewrite(lines, want, path, 0), ""))
	if err != nil || !isSame(edited.data, want) {
		return fmt.Errorf("cannot change %s alone: write the file with one key on each line, and without anchors", strings.Join(path, "."))
	}
	*f = edited
	return nil
}

// setAt returns the path as the object spells it. Traefik refuses an empty section, so none is left.
func setAt(o Object, path []string, value any) []string {
	path[0] = spelling(o, path[0])
	if len(path) > 1 {
		inner, _ := o[path[0]].(Object)
		if inner == nil {
			inner = Object{}
		}
		setAt(inner, path[1:], value)

		value = nil
		if len(inner) > 0 {
			value = inner
		}
	}
	setField(o, path[0], value)
	return path
}

var (
	keyLine      = lazyregexp.New(`^( *)["']?([^\s"':#]+)["']? *:(?:\s+(.*?))?\s*$`)
	finalComment = lazyregexp.New(`\s+#[^"']*$`)
)

// rewrite takes the lines of a mapping, and makes one of its keys agree with want.
func rewrite(lines []string, want Object, path []string, depth int) []string {
	key := path[0]
	indent, begin, end := findKey(lines, key, 2*depth)
	if want[key] == nil {
		return slices.Delete(lines, begin, end)
	}
	if begin == end {
		return slices.Insert(lines, begin, render(key, want[key], indent, depth)...)
	}

	rest := keyLine.FindStringSubmatch(lines[begin])[3]
	opensBlock := end > begin+1 && (rest == "" || strings.HasPrefix(rest, "#"))
	if inner, isObject := want[key].(Object); isObject && opensBlock && len(path) > 1 {
		return slices.Replace(lines, begin+1, end, rewrite(slices.Clone(lines[begin+1:end]), inner, path[1:], depth+1)...)
	}

	rendered := render(key, want[key], indent, depth)
	if comment := finalComment.FindString(strings.TrimRight(lines[begin], "\r\n")); comment != "" {
		rendered[0] = strings.TrimSuffix(rendered[0], "\n") + comment + "\n"
	}
	return slices.Replace(lines, begin, end, rendered...)
}

// findKey returns the lines of a key and its value. If there is none, both bounds are where it belongs.
func findKey(lines []string, key string, usualIndent int) (indent, begin, end int) {
	indent, begin, end = -1, -1, -1
	afterLast := -1
	for i, line := range lines {
		content := strings.TrimSpace(line)
		if content == "" || content == "---" || strings.HasPrefix(content, "#") {
			continue
		}
		own := len(line) - len(strings.TrimLeft(line, " "))
		if indent < 0 {
			indent = own
		}

		isNextKey := own <= indent && !strings.HasPrefix(content, "-")
		if isNextKey && begin >= 0 {
			break
		}
		if m := keyLine.FindStringSubmatch(line); isNextKey && m != nil && m[2] == key {
			begin = i
		}
		afterLast = i + 1
	}

	switch {
	case indent < 0:
		return usualIndent, len(lines), len(lines)
	case begin < 0:
		return indent, afterLast, afterLast
	}
	return indent, begin, afterLast
}

// entryDepth is that of a router's name, beneath http: and routers:.
const entryDepth = 2

var plainKey = lazyregexp.New(`^[A-Za-z]\w*$`)

func render(key string, value any, indent, depth int) []string {
	if depth == entryDepth || !plainKey.MatchString(key) {
		key = strconv.Quote(key)
	}
	head := strings.Repeat(" ", indent) + key + ":"

	inner, _ := value.(Object)
	if len(inner) == 0 || depth > entryDepth {
		return []string{head + " " + encode(value, "") + "\n"}
	}

	keys := sortedKeys(inner)
	isNoRule := func(key string) int { return min(1, len(strings.TrimPrefix(key, "rule"))) }
	slices.SortStableFunc(keys, func(a, b string) int { return cmp.Compare(isNoRule(a), isNoRule(b)) })

	lines := []string{head + "\n"}
	for _, name := range keys {
		lines = append(lines, render(name, inner[name], indent+2, depth+1)...)
	}
	return lines
}
