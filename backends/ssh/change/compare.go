package change

import (
	"path"
	"slices"
	"strings"

	"ringside/backends/fleet"
)

// Label names an effect in a sentence.
func (e Effect) Label() string {
	if e.Host != "" {
		return e.Name + " on " + e.Host
	}
	return e.Name
}

func labels(effects []Effect, pick func(Effect) bool) (out []string) {
	for _, e := range effects {
		if pick(e) && !slices.Contains(out, e.Label()) {
			out = append(out, e.Label())
		}
	}
	return out
}

// Lasting returns what a rollback leaves of some effects: the changes to files that it cannot
// restore, and everything that is neither a file nor one of the units, which a rollback checks.
func Lasting(effects []Effect, units []fleet.Unit) (files, others []string) {
	return labels(effects, func(e Effect) bool { return e.Lost }), labels(effects, func(e Effect) bool {
		isChecked := (e.Kind == Restart && e.Host == "") || slices.ContainsFunc(units, func(u fleet.Unit) bool { return e.On(u, Start, Stop) })
		return !e.Lost && (e.isNewDirectory() || e.Kind != File) && !isChecked && !e.MayAsk
	})
}

// Lasting returns what a rollback will leave of a finished run. unreadable has the labels of
// files that could not be backed up.
func (r Run) Lasting(previewed, made []Effect, unreadable []string) []Effect {
	out, exact := []Effect{}, r.Change.Playbook+r.Change.Ansible != "" && made != nil
	for _, e := range made {
		saved := slices.ContainsFunc(previewed, func(p Effect) bool { return p.Kind == File && p.Label() == e.Label() && !p.Lost }) ||
			e.Host == "" && slices.ContainsFunc(r.Patterns, func(pattern string) bool { ok, _ := path.Match(pattern, e.Name); return ok })
		isAdded := slices.ContainsFunc(previewed, func(p Effect) bool {
			return p.isNewDirectory() && p.Host == e.Host && strings.HasPrefix(e.Name+"/", strings.TrimSuffix(p.Name, "/")+"/")
		})
		if isAdded && e.Lost {
			e.markAsNewDirectory()
		}
		replacesFile := e.Kind == File && !e.isNewDirectory() && !isAdded
		if replacesFile && (!saved || slices.Contains(unreadable, e.Label())) {
			e.Lost = true
		}
		if exact || e.Kind == File { // outside a dry run, Puppet's report may know a file only by its title
			out = append(out, e)
		}
	}
	if !exact {
		out = append(out, previewed...)
	}
	for i := range out {
		out[i].Diff = nil
	}
	return slices.DeleteFunc(out, func(e Effect) bool { return !e.Lost && !e.Bare && e.Kind == File })
}

// Difference is how the files that a run changed differ from those in its preview.
type Difference struct {
	Missing, Extra []string
	Nothing        bool // the preview showed files, and the run changed nothing at all
	Surprise       bool // the run changed more, although the preview claimed to see everything
}

// Compare compares what a run did with what its preview showed.
func Compare(previewed, made []Effect) (d Difference) {
	same := func(p, m Effect) bool { // a preview may know only the directory that a file goes to
		return p.Kind == File && m.Kind == File && p.Host == m.Host && (p.Name == m.Name || strings.HasPrefix(m.Name, strings.TrimSuffix(p.Name, "/")+"/"))
	}
	d.Missing = labels(previewed, func(p Effect) bool {
		return p.Kind == File && p.isAhead() && !slices.ContainsFunc(made, func(m Effect) bool { return same(p, m) })
	})
	d.Extra = labels(made, func(m Effect) bool {
		return m.Kind == File && !slices.ContainsFunc(previewed, func(p Effect) bool { return same(p, m) })
	})
	d.Nothing = len(made) == 0 && slices.ContainsFunc(previewed, func(p Effect) bool { return p.Kind == File && p.Host == "" && p.isAhead() })
	d.Surprise = d.Extra != nil && d.Missing == nil && !slices.ContainsFunc(previewed, func(p Effect) bool { return p.Kind != File && p.Kind != Restart || p.Lost || p.Blind })
	return d
}

// isAhead reports whether a previewed effect is known to be still to come.
func (e Effect) isAhead() bool { return !e.Blind && e.RanAs == "" }

// TasksThatRan names the tasks that have really changed something in a dry run.
func TasksThatRan(effects []Effect) (tasks []string) {
	for _, e := range effects {
		if e.RanAs != "" && !slices.Contains(tasks, e.RanAs) {
			tasks = append(tasks, e.RanAs)
		}
	}
	return tasks
}

func (e Effect) isNewDirectory() bool { return e.Bare && !e.Existed }

func (e *Effect) markAsNewDirectory() {
	e.Bare = true
	e.Existed = false
	e.Lost = false
}
