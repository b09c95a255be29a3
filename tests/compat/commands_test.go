package compat

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Commands, aliases and flags are recorded from the help. They are checked by using them
// together with --help, which parses a command line and runs nothing.

const (
	command = "ringside"      // begins the subject of a command
	global  = "every command" // the subject of the global flags
)

// samples has a value for each type of flag. A later type may accept more, but not less.
// A list counts as a string; the scenarios show what its commas mean.
var samples = map[string]string{"bool": "true", "int": "7", "float": "1.5", "duration": "1m30s", "string": "a,b", "pairs": "a=b,c=d"}

// help is a parsed help page.
type help struct {
	commands, aliases []string
	flags, inherited  map[string]flagHelp
}

type flagHelp struct {
	short, byDefault string
	takesValue       bool
}

var (
	flagLine    = regexp.MustCompile(`^ +(?:-(\w), )?(--[\w-]+)( \S)?`)
	flagDefault = regexp.MustCompile(` \(default ("(?:[^"\\]|\\.)*"|\S+)\)$`)
)

func parseHelp(text string) help {
	h := help{flags: map[string]flagHelp{}, inherited: map[string]flagHelp{}}
	for section := range strings.SplitSeq(text[max(0, strings.LastIndex(text, "Usage:\n")):], "\n\n") {
		title, body, _ := strings.Cut(section, "\n")
		for line := range strings.Lines(body) {
			line = strings.TrimSuffix(line, "\n")
			switch title {
			case "Usage:", "Examples:", "See also:", "Additional help topics:":
			case "Aliases:":
				h.aliases = strings.Split(strings.TrimSpace(line), ", ")[1:]
			case "Flags:", "Global Flags:":
				m := flagLine.FindStringSubmatch(line)
				if m == nil || m[2] == "--help" {
					continue
				}
				f := flagHelp{short: m[1], takesValue: m[3] != ""}
				if d := flagDefault.FindStringSubmatch(line); d != nil {
					f.byDefault = strings.Trim(d[1], `"`)
				}
				if title == "Flags:" {
					h.flags[m[2]] = f
				} else {
					h.inherited[m[2]] = f
				}
			default:
				h.commands = append(h.commands, strings.Fields(line)[0])
			}
		}
	}
	return h
}

func (p program) help(t *testing.T, home string, path []string, flags ...string) result {
	t.Helper()
	return p.run(t, home, slices.Concat(path, []string{"--help"}, flags)...)
}

// recordCommands adds the command at path, and all that the help lists below it.
func recordCommands(t *testing.T, p program, path []string, s *surface) {
	home, subject := t.TempDir(), strings.Join(append([]string{command}, path...), " ")
	page := p.help(t, home, path).out
	if !strings.Contains(page, "Usage:\n  "+subject) {
		t.Fatalf("%q is no command; parseHelp has misread its parent's help", subject)
	}

	h := parseHelp(page)
	s.add(subject, "exists")
	for _, alias := range h.aliases {
		s.add(subject, "alias %s", alias)
	}
	describe := func(subject string, flags map[string]flagHelp) {
		for name, f := range flags {
			kind := "bool"
			if f.takesValue {
				kinds := []string{"string", "duration", "float", "int", "pairs"} // each sample is refused by the types after it
				i := slices.IndexFunc(kinds, func(kind string) bool { return p.help(t, home, path, name+"="+samples[kind]).code == 0 })
				if i < 0 {
					t.Fatalf("%s %s accepts none of the samples", subject, name)
				}
				kind = kinds[i]
			}
			s.add(subject, "%s type %s", name, kind)
			s.add(subject, "%s default %q", name, f.byDefault)
			if f.short != "" {
				s.add(subject, "%s shorthand -%s", name, f.short)
			}
		}
	}
	describe(subject, h.flags)
	if subject == command { // the help of a command lists only the global flags that it uses
		maps.DeleteFunc(h.flags, func(name string, f flagHelp) bool {
			if f.takesValue {
				name += "=" + samples["duration"] // which is also a string
			}
			return p.help(t, home, []string{"status"}, name).code != 0
		})
		describe(global, h.flags)
	}
	for _, name := range h.commands {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			recordCommands(t, p, append(slices.Clip(path), name), s)
		})
	}
}

// checkCommands adds the facts about commands in want that are still true to got.
func checkCommands(t *testing.T, p program, want, got *surface) {
	t.Run("commands", func(t *testing.T) {
		t.Parallel()
		home := t.TempDir()
		pages := map[string]string{} // a parent comes before its commands
		for _, subject := range want.subjects() {
			path := strings.Fields(subject)
			if path[0] != command {
				continue
			}
			path = path[1:]
			r := p.help(t, home, path, sampleFlags(want, global, subject)...)
			allAccepted := r.code == 0
			if !allAccepted {
				got.note(subject, r)
				r = p.help(t, home, path)
			}
			pages[subject] = r.out
			parent := path[:max(0, len(path)-1)]
			if r.code != 0 || len(path) > 0 && r.out == pages[strings.Join(append([]string{command}, parent...), " ")] {
				continue // an unknown command gets its parent's help
			}
			got.add(subject, "exists")
			h := parseHelp(r.out)
			maps.Copy(h.inherited, h.flags)
			accepts := func(flags ...string) bool { return p.help(t, home, path, flags...).code == 0 }
			for _, text := range want.of(subject) {
				if alias, ok := strings.CutPrefix(text, "alias "); ok {
					if p.help(t, home, append(slices.Clip(parent), alias)).out == r.out {
						got.add(subject, "%s", text)
					}
				} else if flagHolds(text, h.inherited, allAccepted, accepts) {
					got.add(subject, "%s", text)
				}
			}
			for _, text := range want.of(global) {
				if subject == command+" status" && flagHolds(text, h.inherited, allAccepted, accepts) {
					got.add(global, "%s", text)
				}
			}
			if !allAccepted && accepts(sampleFlags(want, subject)...) {
				t.Errorf("%s no longer takes every global flag: %s", subject, got.notes[subject])
			}
		}
	})
}

// sampleFlags sets each flag of the subjects to a value of its recorded type. A later subject
// replaces a flag of an earlier one.
func sampleFlags(want *surface, subjects ...string) []string {
	flags := map[string]string{}
	for _, subject := range subjects {
		for _, text := range want.of(subject) {
			if name, kind, ok := strings.Cut(text, " type "); ok {
				flags[name] = name + "=" + samples[kind]
			}
		}
	}
	return slices.Sorted(maps.Values(flags))
}

// flagHolds checks a fact about a flag. The default of a hidden flag cannot be seen.
func flagHolds(text string, listed map[string]flagHelp, allAccepted bool, accepts func(...string) bool) bool {
	words := strings.SplitN(text, " ", 3)
	if len(words) < 3 {
		return false
	}
	name, value := words[0], words[2]
	f, visible := listed[name]
	switch words[1] {
	case "type":
		switch {
		case !allAccepted && !accepts(name+"="+samples[value]):
			return false
		case visible:
			return f.takesValue == (value != "bool")
		}
		return accepts(name) == (value == "bool")
	case "shorthand":
		return "-"+f.short == value || !visible && accepts(value+"=1")
	}
	return !visible || strings.Trim(value, `"`) == f.byDefault
}
