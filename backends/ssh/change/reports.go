package change

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Effect is one thing that a change would do. Its text is safe to display.
type Effect struct {
	Kind Kind     `json:"kind"`
	Name string   `json:"name"`           // a path, a service, or a description
	Diff []string `json:"diff,omitempty"` // lines that start with + or -, or other details

	Host   string `json:"on,omitempty"`             // where a delegated task acts
	Lost   bool   `json:"not_restorable,omitempty"` // it changes files that a rollback cannot restore
	Bare   bool   `json:"directory,omitempty"`      // the file is a directory, which a rollback leaves
	Once   bool   `json:"run_once,omitempty"`       // Ansible does it once in each batch, for all its hosts
	Become bool   `json:"become,omitempty"`
	Blind  bool   `json:"not_previewed,omitempty"` // the dry run cannot tell whether it changes anything
	Reload bool   `json:"reload,omitempty"`        // the Restart is only a reload
	New    bool   `json:"new,omitempty"`           // the change itself installs the service
	Play   int    `json:"play,omitempty"`          // counted from 1; 0 if it may be any
}

// Verb returns the effect's kind, for people.
func (e Effect) Verb() string {
	if e.Reload {
		return "reload"
	}
	return string(e.Kind)
}

// Kind is the kind of an effect.
type Kind string

// Kinds of effects.
const (
	File    Kind = "file"
	Start   Kind = "start"
	Restart Kind = "restart"
	Stop    Kind = "stop"
	Command Kind = "command" // its effect cannot be previewed
	Other   Kind = "other"
)

// Limits on how much of a report is kept.
const (
	maxEffects = 2000
	maxDiff    = 200 // lines per effect
	maxLine    = 400 // bytes
)

// tool is one way to apply a change.
type tool struct {
	command func(Run) string
	// parse returns the effects in a report, or a failure if the report contains one.
	parse   func(report []byte, units []fleet.Unit) ([]Effect, error)
	success []int // exit codes
}

// failure is an error that the tool itself reported.
type failure string

func (f failure) Error() string { return string(f) }

func toolOf(c fleet.Change) tool {
	switch {
	case c.Puppet != "":
		return tool{puppetCommand, parsePuppet, []int{0, 2}}
	case c.Ansible != "":
		return tool{ansibleCommand, parseAnsible, []int{0}}
	}
	return tool{scriptCommand, parseScript, []int{0}}
}

var (
	errorLine = lazyregexp.New(`(?m)^(?:Error:|ERROR!|\[ERROR\]:) (.*)`)
	stagedDir = lazyregexp.New(`[^\s'"(]*/\.ringside/changes/[^/]+/[^/]+/(manifests/|environments/\w+/)?`)
)

// read evaluates a finished job. Its errors omit host-specific details, so that identical
// failures can be grouped.
func (t tool) read(report []byte, job ssh.JobState, units []fleet.Unit, host string) ([]Effect, error) {
	effects, err := t.parse(report, units)
	if !slices.Contains(t.success, job.Code) && !reported(err) {
		err = complaint(job)
	}
	return tidy(effects, err, host)
}

// reported says whether the tool's report explains an error.
func reported(err error) bool {
	return errors.As(err, new(failure)) || errors.As(err, new(Stopped)) || errors.As(err, new(Declined))
}

// complaint returns the error in the output of a tool that failed.
func complaint(job ssh.JobState) error {
	output := strings.TrimSpace(sanitize.Lines(string(job.Output))) // a tool may insist on colour
	why := output[strings.LastIndexByte(output, '\n')+1:]
	for _, m := range errorLine.FindAllStringSubmatch(output, -1) {
		if !strings.HasPrefix(m[1], "Facter:") { // Facter errors do not stop a run
			why = m[1]
			break
		}
	}
	return errors.New(cmp.Or(why, fmt.Sprint("exit code ", job.Code)))
}

// tidy makes a tool's effects and error safe to keep and to show.
func tidy(effects []Effect, err error, host string) ([]Effect, error) {
	if len(effects) > maxEffects {
		effects, err = effects[:maxEffects], fmt.Errorf("it would make more than %d changes; split it up", maxEffects)
	}
	if err != nil {
		why, _, _ := strings.Cut(err.Error(), " on node "+host)
		switch why = cmp.Or(strings.TrimSpace(clip(why)), "it failed and did not say why"); { // a record takes "" for success
		case errors.As(err, new(Stopped)):
			err = Stopped(why)
		case errors.As(err, new(Declined)):
			err = Declined(why)
		default:
			err = errors.New(why)
		}
	}
	for i := range effects {
		e := &effects[i]
		if e.Name, e.Host = clip(e.Name), clip(e.Host); len(e.Diff) > maxDiff {
			e.Diff = append(e.Diff[:maxDiff], fmt.Sprintf("(%d more lines)", len(e.Diff)-maxDiff))
		}
		for j, line := range e.Diff {
			e.Diff[j] = clip(line)
		}
	}
	return effects, err
}

func clip(text string) string {
	text = sanitize.Line(stagedDir.ReplaceAllString(text, ""))
	if len(text) > maxLine {
		return strings.ToValidUTF8(text[:maxLine], "") + "..."
	}
	return text
}

// changedLines returns the added and removed lines of a unified diff.
func changedLines(diff string) (out []string) {
	inHunk := false
	for line := range strings.SplitSeq(diff, "\n") {
		switch {
		case strings.HasPrefix(line, "@@"):
			inHunk = true
		case strings.HasPrefix(line, "--- before"): // start of Ansible's next diff
			inHunk = false
		case inHunk && line != "" && (line[0] == '+' || line[0] == '-'):
			out = append(out, line)
		}
	}
	return out
}

// serviceNames returns the names that Puppet and Ansible may use for a unit.
func serviceNames(u fleet.Unit) []string {
	name := strings.TrimSuffix(cmp.Or(u.Systemd, u.Name), ".service")
	return slices.Compact([]string{u.Name, name, name + ".service"})
}

// definition returns the patterns of the files that define a unit for systemd.
func definition(u fleet.Unit) []string {
	if u.Systemd == "" {
		return nil
	}
	file := "/etc/systemd/system/" + strings.TrimSuffix(u.Systemd, ".service") + ".service"
	return []string{file, file + ".d/*.conf"}
}

// On reports whether the effect is one of the given kinds and concerns the unit.
func (e Effect) On(u fleet.Unit, kinds ...Kind) bool {
	switch {
	case !slices.Contains(kinds, e.Kind), e.Host != "":
		return false
	case e.Kind == File:
		return slices.ContainsFunc(append(definition(u), u.Files...), func(pattern string) bool { ok, _ := path.Match(pattern, e.Name); return ok })
	}
	return slices.Contains(serviceNames(u), e.Name)
}

var (
	scriptWords = lazyregexp.New(`[^\s'"<>;|&()]+`)
	scriptVerbs = map[string]Kind{"start": Start, "restart": Restart, "reload": Restart, "stop": Stop}
)

// parseScript parses the output of a dry run: each line is one effect. It recognises lines
// that name a unit and a verb, or one of a unit's files.
func parseScript(report []byte, units []fleet.Unit) (out []Effect, _ error) {
	for line := range strings.Lines(string(report)) {
		line = strings.TrimSpace(line)
		words, n := scriptWords.FindAllString(line, -1), len(out)
		var verb Kind
		for _, w := range words {
			verb = cmp.Or(verb, scriptVerbs[w])
		}
		for _, w := range words {
			for _, e := range []Effect{{Kind: File, Name: w, Diff: []string{line}}, {Kind: verb, Name: path.Base(w), Reload: verb == Restart && !slices.Contains(words, "restart")}} {
				if slices.ContainsFunc(units, func(u fleet.Unit) bool { return e.On(u, File, Start, Restart, Stop) }) {
					out = append(out, e)
				}
			}
		}
		// Ignore word order: "restart swiftd to load /etc/swiftd.conf" means that the file is
		// written first.
		slices.SortStableFunc(out[n:], func(a, b Effect) int { return len(b.Diff) - len(a.Diff) })
		if len(out) == n && line != "" {
			out = append(out, parseOtherLine(line))
		}
	}
	return out, nil
}

var (
	verbThenService = lazyregexp.New(`^(?:would )?(?:sudo )?(?:systemctl )?(start|restart|reload|stop) (\w[\w@.-]*)$`)
	serviceThenVerb = lazyregexp.New(`^(?:sudo )?(?:service |/etc/init\.d/)(\w[\w@.-]*) (start|restart|reload|stop)$`)
)

// parseOtherLine reads a line that names none of the listed units. It may still control a service.
func parseOtherLine(line string) Effect {
	if m := verbThenService.FindStringSubmatch(serviceThenVerb.ReplaceAllString(line, "$2 $1")); m != nil {
		return Effect{Kind: scriptVerbs[m[1]], Name: m[2], Reload: m[1] == "reload"}
	}
	return Effect{Kind: Other, Name: line}
}
