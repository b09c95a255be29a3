package change

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Effect is one thing that a change would do. Its text is safe to display.
type Effect struct {
	Kind Kind     `json:"kind"`
	Name string   `json:"name"`           // a path, a service, or a description
	Diff []string `json:"diff,omitempty"` // lines that start with + or -, or other details

	// These are for Conceal.
	Quoted int  `json:"-"` // how many lines at the start of Diff are from inside a file
	Closed bool `json:"-"` // the tool gives the file a mode that keeps others out

	Host    string `json:"on,omitempty"`             // where a delegated task acts
	Lost    bool   `json:"not_restorable,omitempty"` // it changes files that a rollback cannot restore
	Bare    bool   `json:"directory,omitempty"`      // the file is a directory, which a rollback leaves
	Existed bool   `json:"existed,omitempty"`        // that directory was there before, so a rollback restores its owner and mode
	Once    bool   `json:"run_once,omitempty"`       // Ansible does it once in each batch, for all its hosts
	Become  bool   `json:"become,omitempty"`
	Blind   bool   `json:"not_previewed,omitempty"` // the dry run cannot tell whether it changes anything
	Reload  bool   `json:"reload,omitempty"`        // the Restart is only a reload
	New     bool   `json:"new,omitempty"`           // the change itself installs the service
	Play    int    `json:"play,omitempty"`          // counted from 1; 0 if it may be any

	RanAs    string   `json:"ran_in_preview,omitempty"` // the task by which the dry run has really made this change
	Readings []string `json:"other_readings,omitempty"` // what else a script's line may name, if the path has spaces

	Removes   []string `json:"removes,omitempty"` // packages, or whatever else it names as going away
	Reboot    bool     `json:"reboot,omitempty"`
	MayReboot bool     `json:"may_reboot,omitempty"` // a reboot follows, under a condition that the dry run did not meet
	MayAsk    bool     `json:"may_ask,omitempty"`    // it is a pause for a person, under a condition that the dry run cannot judge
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

// systemctlHint is the line that systemctl prints after its error.
var systemctlHint = lazyregexp.New(`\nSee "systemctl .* for details\.$`)

// complaint returns the error in the output of a tool that failed.
func complaint(job ssh.JobState) error {
	output := strings.TrimSpace(sanitize.Lines(string(job.Output))) // a tool may insist on colour
	output = systemctlHint.ReplaceAllString(output, "")
	why := output[strings.LastIndexByte(output, '\n')+1:]
	for _, m := range errorLine.FindAllStringSubmatch(output, -1) {
		if strings.HasPrefix(m[1], "Traceback") {
			why = cmp.Or(lastException(output), why)
			break
		}
		if !strings.HasPrefix(m[1], "Facter:") { // Facter errors do not stop a run
			why = m[1]
			break
		}
	}
	return errors.New(cmp.Or(why, fmt.Sprint("exit code ", job.Code)))
}

var exceptionLine = lazyregexp.New(`(?m)^[\w.]+(?:Error|Exception)\b.*`)

// lastException returns the last line of a Python traceback, which has its cause.
func lastException(output string) (line string) {
	if lines := exceptionLine.FindAllString(output, -1); lines != nil {
		line = lines[len(lines)-1]
	}
	return line
}

// tidy makes a tool's effects and error safe to keep and to show.
func tidy(effects []Effect, err error, host string) ([]Effect, error) {
	if len(effects) > maxEffects {
		effects, err = effects[:maxEffects], fmt.Errorf("it would make more than %d changes; split it up", maxEffects)
	}
	if err != nil {
		why, _, _ := strings.Cut(err.Error(), " on node "+host)
		switch why = cmp.Or(strings.TrimSpace(clip(why)), "it failed and gave no reason"); { // a record takes "" for success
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
		if e.Kind == Other || e.Kind == Command { // a task's name, or a line of a script
			e.Name = redact.Free(e.Name)
		}
		if e.Kind == File && secrets.Mask(e.Name) != e.Name { // its real path cannot be stored
			e.Lost = true
		}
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

// changedLines returns the added and removed lines of a unified diff. Other text, such as apt's list of
// packages, stays whole.
func changedLines(diff string) (out []string) {
	inHunk, isUnified := false, false
	for line := range strings.SplitSeq(diff, "\n") {
		switch {
		case strings.TrimSpace(line) == "":
		case strings.HasPrefix(line, "@@"):
			inHunk, isUnified = true, true
		case strings.HasPrefix(line, "--- before"), !inHunk && strings.HasPrefix(line, "--- "): // the next diff
			inHunk, isUnified = false, true
		case !isUnified, inHunk && (line[0] == '+' || line[0] == '-'):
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
