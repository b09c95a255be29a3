// Package demo is the command that runs Ringside on a simulated fleet, and its tour.
package demo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/cli"
	"ringside/views/console"
)

// World is a running simulation. Package main supplies it, since only main may import the lab.
type World struct {
	cli.Embedded
	Held   map[fleet.Target]string // targets that start out on hold, with the reason
	Extra  []console.Command       // faults that a presenter can inject
	Faults *Faults                 // faults that the tour injects; nil means no tour
	Close  func() error
}

// Holds returns the holds that a World starts with.
func Holds(held map[fleet.Target]string) (out []actions.Hold) {
	for t, why := range held {
		out = append(out, actions.Hold{Target: t, By: "mika", Why: why, Since: time.Now().Add(-40 * time.Minute), Until: time.Now().Add(5 * time.Hour).Truncate(time.Hour)})
	}
	return out
}

// Choice says which fleet the demo simulates.
type Choice struct {
	Healthy bool // it starts without its problems
	Small   bool // three servers, in place of 240
}

// Start starts a World.
type Start func(Choice) (*World, error)

// RecordBackup returns the volume by which an engine knows that another machine has backed a service up.
func RecordBackup(service string, began time.Time) (volume string, labels map[string]string) {
	var h record.History
	h.SetBackup(record.Backup{Began: began, Machine: "tools1", Verification: record.Verified})
	return "ringside-record-" + service + "-" + actions.NewID(began), map[string]string{fleet.LabelService: service, docker.LabelRecord: h.Label()}
}

// Command runs any command, or the console, against a new World. It is a cli.Options.Extra.
func (start Start) Command(a *cli.App, root func(*cli.App) *cobra.Command) *cobra.Command {
	d := demo{outer: a, start: start, root: root}
	command := &cobra.Command{Use: "demo [COMMAND...]", Annotations: cli.UsesOnly(), Short: "Try everything on a simulated fleet: no setup, no network",
		Long: `Start a simulated two-site fleet that serves the Docker API, IPMI and Redfish.
Open the console on it, or run a command against it, such as
ringside demo containers list. With --small, the fleet is three servers and
the services shop and wiki, as in the guides.

The console starts on a healthy fleet, and offers scenes that each break one
thing. Space advances a scene. --tour plays them all by itself, in a loop.
A command gets a fleet with many problems. The mouse is on; --mouse=false
turns it off.

Its runs are stored in a temporary directory that is removed on exit.`,
		DisableFlagParsing: true, // flags belong to the command that follows
		RunE:               func(c *cobra.Command, args []string) error { return d.run(c, args) },
		ValidArgsFunction:  a.Completion(d.complete),
		Example:            "  ringside demo\n  ringside demo --small\n  ringside demo --tour\n  ringside demo status --output json\n  ringside demo containers logs -f api",
	}
	command.Flags().Bool("small", false, "simulate three servers and two services, in place of 240 hosts") // for the help: run parses it
	return command
}

type demo struct {
	outer *cli.App
	start Start
	root  func(*cli.App) *cobra.Command

	Choice
	restarted bool // the user has asked for this fleet
}

// errOtherFleet ends a console whose user wants the troubled fleet in place of the healthy one, or the reverse.
var errOtherFleet = errors.New("the demo starts again")

// smallFlag belongs to the demo, and not to the command that it runs.
const smallFlag = "--small"

// takeSmallFlag returns the arguments without that flag, and notes it.
func (d *demo) takeSmallFlag(args []string) []string {
	end := slices.Index(append(slices.Clip(args), "--"), "--")
	at := slices.Index(args[:end], smallFlag)
	if d.Small = at >= 0; !d.Small {
		return args
	}
	return slices.Delete(slices.Clone(args), at, at+1)
}

func (d demo) run(c *cobra.Command, args []string) error {
	args = d.takeSmallFlag(args)
	for _, arg := range args {
		if arg == "--" {
			break
		}
		if arg == "demo" {
			return cli.Usagef("\"demo\" is given twice; remove one")
		}
		if !strings.HasPrefix(arg, "-") {
			break
		}
		if arg == "-h" || arg == "--help" {
			return c.Help()
		}
	}

	command, _, unknown := c.Root().Find(args)
	opensConsole := unknown == nil && command == c.Root()
	for d.Healthy = opensConsole; ; d.Healthy = !d.Healthy {
		if err := d.execute(c.Context(), args, d.outer.Out, d.outer.Err); err != errOtherFleet {
			return err
		}
		d.restarted = true
	}
}

// execute runs a command line against a new World.
func (d demo) execute(ctx context.Context, args []string, out, errOut io.Writer) error {
	dir, err := os.MkdirTemp("", "ringside-demo-")
	if err != nil {
		return cli.WithCode(err)
	}
	defer os.RemoveAll(dir)
	w, err := d.start(d.Choice)
	if err != nil {
		return cli.WithCode(err)
	}
	w.Dir, w.Command = dir, "ringside demo"
	if d.Small {
		w.Command += " " + smallFlag
	}
	if d.Healthy {
		allowForLoad(w.Fleet)
		w.History = append(w.History, watchedUntil(time.Now()))
	} else {
		w.Holds = Holds(w.Held)
		w.History = lastNight(w.Fleet, time.Now())
	}
	inner := d.outer.Nested(args, &w.Embedded)
	inner.Out, inner.Err, inner.Shutdown.Closers = out, errOut, append(inner.Shutdown.Closers, w.Close)
	w.Past = newPast(inner, w.History, time.Now())
	mika := &colleague{app: inner}
	if !d.Small {
		w.Team = mika
	}
	root := d.root(inner)
	unattended := root.Flags().Bool("tour", false, "play the tour unattended; press any key to take over")
	var wantsOther atomic.Bool
	w.Console = func(o *console.Options) error {
		if o.ReadOnly && *unattended {
			return cli.Usagef("--tour changes the demo fleet, so it cannot be used with --read-only")
		}
		mika.console, mika.absent = o.Env, d.Healthy
		if !o.ReadOnly {
			if err := recordPastCopies(ctx, o.Env); err != nil {
				return err
			}
		}
		if o.Banner, o.Extra = "demo", w.Extra; w.Faults != nil && !o.ReadOnly {
			o.Tour = newScript(o, *w.Faults, d.Choice, func() { wantsOther.Store(true) })
			o.Tour.Unattended = *unattended && !d.restarted
			o.Tour.WithoutCard = d.restarted && !d.Healthy
		}
		return nil
	}
	if err := cmp.Or(root.ExecuteContext(ctx), inner.Close()); err != nil || !wantsOther.Load() {
		return err
	}
	return errOtherFleet
}

// complete delegates completion to the command that follows "demo".
func (d demo) complete(_ *cli.App, c *cobra.Command, args []string, toComplete string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var out bytes.Buffer
	args = d.takeSmallFlag(args)
	err := d.execute(context.WithoutCancel(c.Context()), append(append([]string{cobra.ShellCompRequestCmd}, args...), toComplete), &out, io.Discard)
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	directive, bad := strconv.Atoi(strings.TrimPrefix(lines[len(lines)-1], ":"))
	if err != nil || bad != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	return lines[:len(lines)-1], cobra.ShellCompDirective(directive)
}

// allowForLoad gives the storage nodes time to answer, since they share the presenter's processor.
// It is also how long a scene waits for the alarm of a dead node.
func allowForLoad(f *fleet.Fleet) {
	for i := range f.Clusters {
		f.Clusters[i].Recon.Timeout = 8 * time.Second
	}
}
