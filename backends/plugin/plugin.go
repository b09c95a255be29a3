// Package plugin runs Nagios-style monitoring plugins: programs that report a status in
// their exit code and the reason on their first line of output. Plugins let Ringside show
// systems for which it has no backend.
package plugin

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os/exec"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/poll"
	"ringside/backends/base/proc"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Spec is a plugin in the configuration file.
type Spec struct {
	Name        string        `key:"name" doc:"Name of the check."`
	Site        string        `key:"site"`
	Environment string        `key:"environment"`
	Command     []string      `key:"command" need:"yes" doc:"Command to run: a list of arguments, or a string for sh -c."`
	Every       time.Duration `key:"every" doc:"How often it runs. Default: 1m."`
}

var section = fleet.NewSection[Spec]("plugins", "Monitoring plugins: programs that report a status in their exit code.", `plugins:
  - {name: backup, command: [/usr/lib/nagios/plugins/check_file_age, -f, /backup/last], every: 5m}`)

// Kind is the target kind of plugins.
const Kind = "plugin"

// State is the status given by a plugin's exit code.
type State int

const (
	OK State = iota
	Warning
	Critical
	Unknown
)

// Facts is the result of one plugin run.
type Facts struct {
	State State
	Says  string   // first line of output
	More  []string // remaining lines
}

// Limits on one run.
const (
	runLimit  = 30 * time.Second
	mostBytes = 64 << 10
)

// Sources returns a source for each of f's plugins.
func Sources(f *fleet.Fleet) (out []*poll.Source) {
	for _, s := range section.Of(f) {
		out = append(out, poll.New(s.Source(), cmp.Or(s.Every, time.Minute), runLimit, s.run))
	}
	return out
}

// Source returns the plugin's source name.
func (s Spec) Source() string { return Kind + "/" + s.Name }

// Of returns the plugins of a fleet.
func Of(f *fleet.Fleet) []Spec { return section.Of(f) }

func (s Spec) fails(why string, err error) error {
	return &fleet.Error{Where: "plugin " + s.Name, Op: "run", Why: why, Hint: "run its command by hand for details", Err: err}
}

// run runs the plugin once. Any exit status is a valid result.
func (s Spec) run(ctx context.Context) (any, error) {
	out := bound.NewOutput(mostBytes)
	cmd := proc.Command(ctx, s.Command[0], s.Command[1:]...)
	cmd.Stdout, cmd.Stderr = out, out
	err := proc.Run(cmd)
	var ended *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return nil, s.fails("timed out", ctx.Err())
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, exec.ErrNotFound):
		return nil, s.fails("command not found: "+sanitize.Line(s.Command[0]), err)
	case err != nil && !errors.As(err, &ended):
		return nil, s.fails(sanitize.Line(err.Error()), err)
	}
	lines := strings.Split(strings.TrimSpace(redact.Free(sanitize.Lines(out.String()))), "\n")
	f := &Facts{State: Unknown, Says: lines[0], More: lines[1:]}
	if code := cmd.ProcessState.ExitCode(); code >= 0 && code < int(Unknown) {
		f.State = State(code)
	}
	if says, _, ok := strings.Cut(f.Says, "|"); ok { // performance data follows the "|"
		f.Says = strings.TrimSpace(says)
	}
	return f, nil
}

// Latest returns a plugin's last result, or nil, and how its reading went.
func Latest(s *watch.State, plugin Spec) (*Facts, watch.Entry) {
	return watch.Get[*Facts](s, plugin.Source())
}
