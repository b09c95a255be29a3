package change

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proc"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// above returns the nearest of dir and its parents that has an entry with the given name, or "".
func above(dir, name string) string {
	dir, _ = filepath.Abs(dir)
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, name)); err == nil {
			return at
		}
	}
	return ""
}

func output(ctx context.Context, dir string, limit int, args ...string) (string, error) {
	out, complaint, cmd := bound.NewOutput(limit), bound.NewOutput(500), proc.Command(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, complaint
	if err := proc.Run(cmd); err != nil {
		why, _, _ := strings.Cut(strings.TrimSpace(complaint.String()), "\n")
		return "", fmt.Errorf("%w %s", err, why)
	}
	return out.String(), nil
}

// vcs asks Git or Subversion which revision is checked out in dir.
func vcs(ctx context.Context, dir string) string {
	name, args := "git", []string{"git", "describe", "--always", "--dirty"}
	if git, svn := above(dir, ".git"), above(dir, ".svn"); len(svn) > len(git) {
		name, args = "svn", []string{"svnversion"}
	} else if git == "" {
		return ""
	}
	out, err := output(ctx, dir, 100, args...)
	if err != nil {
		return ""
	}
	return name + " " + strings.TrimSpace(sanitize.Line(out))
}

// ignored returns the files and directories beneath dir that Git ignores. If it ignores the entry
// itself, the directory is no part of the repository, and there are none.
func ignored(ctx context.Context, dir, entry string) (out []string, _ error) {
	if above(dir, ".git") == "" {
		return nil, nil
	}
	list, err := output(ctx, dir, bound.Small, "git", "ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory")
	if err != nil && above(dir, ".gitignore") != "" {
		return nil, fmt.Errorf("cannot ask git which files it ignores: %w", err)
	}
	for name := range strings.SplitSeq(list, "\x00") {
		if name != "" {
			out = append(out, path.Clean(name))
		}
	}
	if slices.Contains(out, ".") || within(out, path.Clean(filepath.ToSlash(entry))) {
		return nil, nil
	}
	return out, nil
}

// within reports whether name, or a directory above it, is among the names.
func within(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return name == n || strings.HasPrefix(name, n+"/") })
}

// matches reports whether a pattern matches name or a directory above it. As in .gitignore, a
// pattern without a slash matches at any depth.
func matches(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		pattern = strings.TrimSuffix(pattern, "/")
		for at := name; at != "."; at = path.Dir(at) {
			subject := at
			if !strings.Contains(pattern, "/") {
				subject = path.Base(at)
			}
			if ok, _ := path.Match(path.Clean(strings.TrimPrefix(pattern, "/")), subject); ok {
				return true
			}
		}
		return false
	})
}

var moduleDir = lazyregexp.New(`(?m)^\s*moduledir\s*\(?['"]([^'"]+)`)

// installed returns the directories that r10k or ansible-galaxy fill for the repository. Git
// usually ignores them, but the repository asks for them.
func installed(dir string) (out []string) {
	if text, err := bound.File(filepath.Join(dir, "Puppetfile"), bound.Small); err == nil {
		out = append(out, "/modules")
		if m := moduleDir.FindSubmatch(text); m != nil {
			out = append(out, "/"+string(m[1]))
		}
	}
	for _, list := range []string{"requirements.yml", "roles/requirements.yml", "collections/requirements.yml"} {
		if _, err := os.Stat(filepath.Join(dir, list)); err == nil {
			return append(out, "/roles", "/collections")
		}
	}
	return out
}

// isData reports whether a tool is likely to read a file by itself, and to go on silently without it.
func isData(name string) bool {
	return slices.Contains([]string{".yml", ".yaml", ".eyaml", ".json", ".pp", ".j2"}, path.Ext(name)) || matches([]string{"group_vars", "host_vars"}, name)
}

// uses names the first file of an Ansible repository that has each of these.
type uses struct {
	variables string // variables that only its inventory supplies
	groups    string // a look at other hosts
	facts     string // hostvars
}

var (
	ownHost      = lazyregexp.New(`inventory_hostname\s+(not\s+)?in\s+\(?groups|hostvars\[\s*inventory_hostname\s*\]|(?m)^\s*#.*`)
	otherHosts   = lazyregexp.New(`(\{\{|\{%|when:|loop:|with_\w+:).*[^\w.](groups(\[|\.\w)|hostvars\b)`)
	inventoryVar = lazyregexp.New(`(?m)^[^#;\n]*(=|:vars\]|vars:|plugin:)`)
)

// note looks at one file. inventories are the paths that ansible.cfg names.
func (u *uses) note(c fleet.Change, inventories []string, name string, text []byte) {
	first := func(into *string, found bool) {
		if found && *into == "" {
			*into = name
		}
	}
	entry := path.Clean(filepath.ToSlash(c.Entry()))
	vars := matches([]string{"group_vars", "host_vars"}, name) && !matches([]string{"roles", "collections"}, name)
	beside := within([]string{path.Join(path.Dir(entry), "group_vars"), path.Join(path.Dir(entry), "host_vars")}, name)
	first(&u.variables, vars && (!beside || inventories != nil && !strings.Contains(name, "group_vars/all")) || !vars && within(inventories, name) && inventoryVar.Match(text))
	if !isData(name) && !matches([]string{"templates"}, name) || matches([]string{"molecule", "tests"}, name) {
		return
	}
	text = ownHost.ReplaceAll(text, nil)
	otherPlaybook := name != entry && path.Dir(name) == path.Dir(entry) && bytes.Contains(text, []byte("hosts:"))
	first(&u.groups, !otherPlaybook && otherHosts.Match(text))
	first(&u.facts, bytes.Contains(text, []byte("hostvars")))
}
