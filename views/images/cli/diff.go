package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions/planning/impact/trace"
	"ringside/actions/planning/livestate"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/views/cli"
)

func diffCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "diff SERVICE ENVIRONMENT ENVIRONMENT", Short: "Show how a service differs between two environments", Args: cobra.ExactArgs(3),
		Long: `Compare the live containers of a service in two environments: image, digest and base,
configuration, variables, limits, and the kernels and markers of their hosts. SERVICE is
a blue-green service, a Compose service or a container name. Secrets are compared, but
not shown. The exit code is 3 if a source did not answer.`,
		Example: "  ringside diff web production verification", ValidArgsFunction: cobra.NoFileCompletions}
	all := c.Flags().Bool("identical", false, "also list identical values")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if _, err := a.Load(); err != nil {
			return err
		}
		sources, err := traceSources(a, "", "containers", "services")
		if err != nil {
			return err
		}
		state, partial := readSources(ctx, a, sources)
		w := traceWorld(a, state)
		var sides [2][]trace.Instance
		var names [2][]string
		for i, environment := range args[1:] {
			containers := trace.Instances(w.Services, containersIn(state), args[0], environment)
			markers, unread := markersOf(ctx, a, containers)
			if sides[i], err = instancesOf(ctx, a, w, state, containers, markers); err != nil {
				return err
			}
			partial = cmp.Or(partial, unread)
			if sides[i] == nil && partial != nil {
				return cli.Exitf(cli.ExitFailed, "no reachable engine has a container for %s in %s", args[0], environment)
			} else if sides[i] == nil {
				return cli.Usagef("%s has no container in %s; see %s", args[0], environment, advice.Command("containers list"))
			}
			for _, in := range sides[i] {
				names[i] = append(names[i], in.Engine.Engine+"/"+fleet.Spoken(in.Name))
			}
		}
		rows := trace.Diff(sides)
		compared := len(rows)
		differing := slices.DeleteFunc(slices.Clone(rows), func(d trace.Difference) bool { return d.Same })
		if !*all {
			rows = differing
		}
		if a.Flags.Output == "table" {
			a.Printf("%s in %s compared\n%s: %s\n%s: %s\n\n", human.Count(len(differing), "difference"), human.Count(compared, "property"), args[1], cli.SomeNames(names[0]), args[2], cli.SomeNames(names[1]))
		}
		return errors.Join(cli.Emit(a.Output, rows, differenceColumns(args[1:])), partial)
	})
	return c
}

func differenceColumns(environments []string) []cli.Column[trace.Difference] {
	out := []cli.Column[trace.Difference]{
		{Title: "KIND", Drop: 1, Cell: cli.TextCell(func(d trace.Difference) string { return d.Kind })},
		{Title: "PROPERTY", Flex: true, Cell: cli.TextCell(func(d trace.Difference) string { return d.Name })},
	}
	for i, name := range environments {
		out = append(out, cli.Column[trace.Difference]{Title: strings.ToUpper(sanitize.Line(name)), Cell: cli.TextCell(func(d trace.Difference) string {
			if d.Kind == "image" && d.Name == "digest" && len(d.Values[i]) == len("sha256:")+64 {
				return d.Values[i][:19]
			}
			return d.Values[i]
		})})
	}
	return out
}

func containersIn(state *watch.State) (all []*docker.Container) {
	for _, f := range watch.Latest[*docker.Facts](state) {
		all = append(all, f.Containers...)
	}
	return all
}

// instancesOf inspects containers.
func instancesOf(ctx context.Context, a *cli.App, w *trace.World, state *watch.State, containers []*docker.Container, markers map[string]string) (out []trace.Instance, err error) {
	ctx, cancel := a.Flags.WithReadLimit(ctx, 3*livestate.ReadLimit)
	defer cancel()
	engines, bases := map[string]*docker.Facts{}, map[string]string{}
	for _, f := range watch.Latest[*docker.Facts](state) {
		engines[f.Engine] = f
	}
	for _, c := range w.Containers() {
		bases[c.ID] = w.Base(c.From)
	}
	for _, c := range containers {
		e, _ := a.Docker.Engine(c.Engine)
		d, err := e.Inspect(ctx, c.ID)
		if err != nil {
			return nil, err
		}
		out = append(out, trace.Instance{Detail: d, Engine: engines[c.Engine], Base: bases[c.ID], Marker: markers[e.Spec().Host]})
	}
	return out, nil
}

// markersOf reads the markers of the containers' hosts, omitting the "host=" field. It
// reports any hosts that do not answer, and returns an error with the corresponding exit
// code.
func markersOf(ctx context.Context, a *cli.App, containers []*docker.Container) (_ map[string]string, partial error) {
	ctx, cancel := a.Flags.WithReadLimit(ctx, 3*livestate.ReadLimit)
	defer cancel()
	var hosts []*survey.Host
	names := map[string]string{} // by source
	for _, h := range a.Survey.Hosts {
		if slices.ContainsFunc(containers, func(c *docker.Container) bool { e, _ := a.Fleet.Engine(c.Engine); return e.Host == h.Spec().Name }) {
			hosts, names[h.Source] = append(hosts, h), h.Spec().Name
		}
	}
	store, out := watch.NewStore(), map[string]string{}
	survey.ReadAll(ctx, hosts, store.Put)
	for e := range store.State().All() {
		if f, ok := e.Facts.(*survey.Facts); !ok {
			a.Complain("%v", e.Err)
			partial = cli.ExitQuietly(cli.ExitFailed)
		} else if out[names[e.Source]] = "(none)"; f.Marker != "" {
			out[names[e.Source]] = strings.Join(slices.DeleteFunc(strings.Fields(string(f.Marker)), func(w string) bool { return strings.HasPrefix(w, "host=") }), " ")
		}
	}
	return out, partial
}
