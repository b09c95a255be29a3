package cloudsyaml

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"

	"ringside/backends/base/ownfile"
)

// settings is a mapping in a file. Its values are settings, []any or string. Numbers keep their
// spelling, since they may be passwords or IDs.
type settings map[string]any

func (s settings) text(key string) string { text, _ := s[key].(string); return text }

func (s settings) part(key string) settings { part, _ := s[key].(settings); return part }

// with returns s with the values of over on top, at every depth.
func (s settings) with(over settings) settings {
	out := settings{}
	maps.Copy(out, s)
	for key, value := range over {
		if part, ok := value.(settings); ok && s.part(key) != nil {
			value = s.part(key).with(part)
		}
		out[key] = value
	}
	return out
}

// normal returns a cloud's settings with underscores for the hyphens in their keys.
func (s settings) normal() settings {
	out := settings{}
	for _, key := range slices.Sorted(maps.Keys(s)) {
		out[strings.ReplaceAll(key, "-", "_")] = s[key]
	}
	if auth := out.part("auth"); auth != nil {
		out["auth"] = auth.normal()
	}
	return out
}

// places returns the paths at which openstacksdk looks for a file, in its order.
func places(name string, getenv func(string) string) (paths []string) {
	home, dirs := cmp.Or(getenv("HOME"), getenv("USERPROFILE")), []string{"."}
	under := func(dir, sub string) {
		if dir != "" {
			dirs = append(dirs, filepath.Join(dir, sub, "openstack"))
		}
	}
	switch runtime.GOOS {
	case "darwin":
		under(home, "Library/Application Support")
	case "windows":
		under(getenv("LOCALAPPDATA"), "OpenStack")
	}
	under(getenv("XDG_CONFIG_HOME"), "")
	under(home, ".config")
	under(cmp.Or(getenv("XDG_CONFIG_DIRS"), "/etc/xdg"), "")
	under("/etc", "")
	for _, dir := range dirs {
		for _, suffix := range []string{".yaml", ".yml", ".json"} {
			paths = append(paths, filepath.Join(dir, name+suffix))
		}
	}
	return paths
}

// first loads the first of the files that exists and that this user may open. If there is none,
// path is "".
func first(paths ...string) (path string, _ settings, _ error) {
	for _, path := range paths {
		if s, err := load(path); !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.EACCES) && !errors.Is(err, syscall.ENOTDIR) {
			return path, s, err
		}
	}
	return "", nil, nil
}

// load reads a file. It says where a login is sent, so it is refused if another account controls
// it. Errors never quote its content.
func load(path string) (settings, error) {
	text, err := ownfile.Read(path)
	if err != nil {
		return nil, err
	}
	file, err := parser.ParseBytes([]byte(ownfile.Text(text)), 0, parser.AllowDuplicateMapKey())
	if syntax, ok := errors.AsType[yaml.Error](err); ok && syntax.GetToken() != nil {
		return nil, fmt.Errorf("%s:%d: invalid YAML", path, syntax.GetToken().Position.Line)
	} else if err != nil {
		return nil, fmt.Errorf("%s: invalid YAML", path)
	}
	for _, doc := range file.Docs {
		d := decoder{anchors: map[string]any{}}
		s, _ := d.value(doc.Body).(settings)
		if d.unknownAlias > 0 {
			return nil, fmt.Errorf("%s:%d: an alias has no anchor; quote a value that starts with *", path, d.unknownAlias)
		} else if s != nil {
			return s, nil
		}
	}
	return nil, nil
}

type decoder struct {
	anchors      map[string]any
	unknownAlias int // its line
}

func (d *decoder) value(node ast.Node) any {
	switch n := node.(type) {
	case *ast.MappingNode:
		return d.mapping(n.Values)
	case *ast.MappingValueNode:
		return d.mapping([]*ast.MappingValueNode{n})
	case *ast.SequenceNode:
		list := []any{}
		for _, item := range n.Values {
			list = append(list, d.value(item))
		}
		return list
	case *ast.AnchorNode:
		value := d.value(n.Value)
		d.anchors[n.Name.GetToken().Value] = value
		return value
	case *ast.AliasNode:
		value, ok := d.anchors[n.Value.GetToken().Value]
		if !ok {
			d.unknownAlias = n.GetToken().Position.Line
		}
		return value
	case *ast.TagNode:
		return d.value(n.Value)
	case *ast.LiteralNode:
		return n.Value.Value
	case *ast.StringNode:
		return n.Value
	case *ast.NullNode:
		return nil
	case ast.ScalarNode:
		return n.GetToken().Value
	}
	return nil
}

func (d *decoder) mapping(entries []*ast.MappingValueNode) settings {
	merged, own := settings{}, settings{}
	for _, e := range entries {
		value := d.value(e.Value)
		if !e.Key.IsMergeKey() {
			if key, ok := d.value(e.Key).(string); ok && value != nil {
				own[key] = value
			}
			continue
		}
		for _, item := range slices.Backward(asList(value)) {
			part, _ := item.(settings)
			maps.Copy(merged, part)
		}
	}
	maps.Copy(merged, own)
	return merged
}

func asList(value any) []any {
	if list, ok := value.([]any); ok || value == nil {
		return list
	}
	return []any{value}
}
