package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"ringside/actions/planning/impact/trace"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/synced"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
	"ringside/views/cli"
)

func traceCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "trace IMAGE|DIGEST|CONTAINER|INSTANCE|FILE", Short: "Find where an image runs and what it is built on", Args: cobra.MaximumNArgs(1),
		Long: `Follow an image from its build through the registries to the engines, containers,
services and hosts. Ringside finds images built on it by their layers, so they need
no labels. Naming a container or an instance traces its image. You can also name a base
image that is listed under flawed_bases: in ringside.yaml.
FILE is a machine image, which is found by its checksum, or the template of a build.
The exit code is 3 if a source did not answer.`,
		Example: "  ringside trace debian:12.5\n  ringside trace tokyo-1/shop-api-1\n  ringside trace --all --output json"}
	all := c.Flags().Bool("all", false, "list every container with its base, and every instance with its build")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if *all == (len(args) == 1) {
			return cli.Usagef("trace what? Name an image, a digest, a container or a file, or use --all")
		}
		f, err := a.Load()
		if err != nil {
			return err
		}
		if *all {
			return traceAll(ctx, a)
		}
		ref := args[0]
		for _, b := range fleet.FlawedBases.Of(f) {
			if b.Name == ref {
				ref = b.Image
			}
		}
		return traceOne(ctx, a, ref)
	})
	return c
}

// traceSources returns the sources needed for a trace: the images on all engines, the
// registry entries for ref and the flawed bases, and the named systems.
func traceSources(a *cli.App, ref string, systems ...string) ([]watch.Source, error) {
	sources, err := StockSources(a, fleet.KindImage, nil, false)
	for _, b := range append(slices.Clone(fleet.FlawedBases.Of(a.Fleet)), fleet.Base{Image: ref}) {
		if s := trace.Source(a.Registries.Registries(), b.Name, b.Image); s != nil {
			sources = append(sources, s)
		}
	}
	for _, y := range a.Systems() {
		if slices.Contains(systems, y.Name) {
			sources = append(sources, y.Sources...)
		}
	}
	return sources, err
}

func traceWorld(a *cli.App, state *watch.State) *trace.World {
	return trace.Of(a.Fleet, state, deployed.Services(a.Fleet, state), new(synced.ImagesMemo).Images(a.Fleet, state))
}

func traceAll(ctx context.Context, a *cli.App) error {
	sources, err := traceSources(a, "", "services", "builds")
	if err != nil && len(a.Clouds.All()) == 0 { // instances need no engine
		return err
	}
	state, partial := readSources(ctx, a, append(sources, ownProjects(a)...))
	w := traceWorld(a, state)
	var rows []trace.Row
	for _, c := range w.Containers() {
		rows = append(rows, w.Row(c))
	}

	location, name := "ENGINE", "CONTAINER"
	for _, in := range w.Instances {
		rows = append(rows, w.InstanceRow(in))
		location, name = "WHERE", "NAME"
	}
	return errors.Join(cli.Emit(a.Output, rows, []cli.Column[trace.Row]{
		{Title: location, Cell: cli.TextCell(func(r trace.Row) string { return r.Where })},
		{Title: name, Flex: true, Cell: cli.TextCell(func(r trace.Row) string { return r.Name })},
		{Title: "IMAGE", Flex: true, Cell: cli.TextCell(func(r trace.Row) string { return docker.ShortImage(r.Image) })},
		{Title: "BASE", Flex: true, Cell: cli.TextCell(func(r trace.Row) string { return docker.ShortImage(r.Base) })},
		{Title: "STATE", Drop: 1, Cell: cli.TextCell(func(r trace.Row) string { return r.Note })},
	}), partial)
}

func traceOne(ctx context.Context, a *cli.App, ref string) error {
	sources, err := traceSources(a, ref, "services", "registries", "builds")
	if err != nil && len(a.Builds.Builds)+len(a.Clouds.All()) == 0 { // machine images need no engine
		return err
	}
	state, partial := readSources(ctx, a, sources)
	t, err := findTrace(ctx, a, traceWorld(a, state), ref)
	// Listing the clouds is slow, and says nothing about a container image.
	if mayBeOfMachines := t == nil || t.IsOfMachines(); err == nil && mayBeOfMachines && len(a.Clouds.All()) > 0 {
		clouds, unread := readSources(ctx, a, ownProjects(a))
		partial = cmp.Or(partial, unread)
		t, err = findTrace(ctx, a, traceWorld(a, state.With(clouds)), ref)
	}
	switch {
	case err != nil:
		return err
	case t == nil && partial != nil:
		return cli.Exitf(cli.ExitFailed, "no image or container %q was found, but some sources did not answer", ref)
	case t == nil:
		return cli.Usagef("no image or container %q was found; to trace a base, pull it on one engine, or give its full name in a configured registry", ref)
	}

	if a.Flags.Output == "table" {
		a.Printf("%s\n", t.Summary())
		if gap := t.Gap(); gap != "" {
			a.Printf("%s\n", gap)
		}
		a.Printf("\n")
	}
	return errors.Join(cli.Emit(a.Output, t.Rows(), traceColumns), partial)
}

func ownProjects(a *cli.App) (sources []watch.Source) {
	for _, s := range a.Clouds.Sources() {
		sources = append(sources, s.OwnProject())
	}
	return sources
}

// findTrace takes ref for an image, a file, a container or an instance, in that order. It returns nil if it is none.
func findTrace(ctx context.Context, a *cli.App, w *trace.World, ref string) (*trace.Trace, error) {
	if t := w.Trace(ref); t.Found() {
		return t, nil
	}
	if info, err := os.Stat(ref); err == nil && info.Mode().IsRegular() {
		return traceFile(ctx, w, ref)
	}

	var containers []*docker.Container
	for _, c := range w.Containers() {
		containers = append(containers, c.Container)
	}
	if c, err := cli.FindContainer(a.Fleet, containers, ref); err != nil {
		return nil, err
	} else if c != nil {
		return w.Trace(c.ImageID), nil
	}

	switch named := w.FindInstances(ref); {
	case len(named) == 0:
		return nil, nil
	case len(named) > 1:
		return nil, cli.Usagef("several instances are called %s; use CLOUD/NAME", ref)
	case named[0].Image == "":
		return nil, cli.Exitf(cli.ExitFailed, "the cloud does not say which image %s has", named[0].Target)
	default:
		return w.Trace(named[0].Image), nil
	}
}

// traceFile traces the newest image built from a template, or a machine image.
func traceFile(ctx context.Context, w *trace.World, path string) (*trace.Trace, error) {
	path, _ = filepath.Abs(path)
	for _, b := range fleet.Builds.Of(w.Fleet) {
		if template, _ := b.Paths(w.Fleet); template != path {
			continue
		}
		for _, r := range w.Builds {
			if r.Build == b.Name && r.Digest != "" {
				return w.Trace(r.Digest), nil
			} else if r.Build == b.Name && len(r.Machines) > 0 {
				return w.Trace(cmp.Or(r.Machines[0].SHA256, r.Machines[0].ID)), nil
			}
		}
		return nil, cli.Usagef("the build %s has no image to trace yet; run %s", b.Name, advice.Action("build.run", b.Target()))
	}
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return nil, err
	}
	m, err := build.Measure(ctx, target)
	if err != nil {
		return nil, err
	}
	if t := w.Trace(m.SHA256); t.Found() {
		return t, nil
	}
	return nil, cli.Exitf(cli.ExitFailed, "no recorded build produced %s: its SHA-256 is %s; see %s", path, m.SHA256, advice.Command("build images"))
}

var traceColumns = []cli.Column[trace.Row]{
	{Title: "KIND", Cell: cli.TextCell(func(r trace.Row) string { return r.Kind })},
	{Title: "NAME", Flex: true, Cell: cli.TextCell(func(r trace.Row) string { return docker.ShortImage(r.Name) })},
	{Title: "WHERE", Cell: cli.TextCell(func(r trace.Row) string { return r.Where })},
	{Title: "HOST", Drop: 1, Cell: cli.TextCell(func(r trace.Row) string { return r.Host })},
	{Title: "SERVICE", Drop: 2, Cell: cli.TextCell(func(r trace.Row) string { return r.Service })},
	{Title: "STATE", Flex: true, Cell: cli.TextCell(func(r trace.Row) string { return r.Note })},
}

// checkBase checks that the layers of a flawed base can be found.
func checkBase(ctx context.Context, a *cli.App, b fleet.Base) (string, error) {
	sources, err := traceSources(a, "")
	if err != nil {
		return "", err
	}
	if t := trace.Of(a.Fleet, watch.Once(ctx, sources...), nil, nil).Trace(b.Image); len(t.Roots) > 0 {
		return "the layers of " + b.Image + " are known", nil
	}
	return "", errors.New("no engine or registry has reported " + b.Image + "; pull it on one engine")
}
