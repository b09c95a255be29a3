package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/backends/docker"
	"ringside/views/cli"
	"ringside/views/containers"
)

// Picking holds the flags that select containers.
type Picking struct {
	filters []string
	engines []string
	all     bool
}

func (p *Picking) flags(a *cli.App, c *cobra.Command, many bool) {
	f := c.Flags()
	f.Var((*cli.NarrowingFlag)(&p.engines), "engine", "only containers on this `ENGINE` (repeatable)")
	_ = c.RegisterFlagCompletionFunc("engine", a.Complete.Engines)
	f.Var((*cli.NarrowingFlag)(&p.engines), "host", "") // as in docker
	_ = f.MarkHidden("host")
	if !many {
		return
	}
	f.StringArrayVar(&p.filters, "filter", nil, "`QUERY` as in the console: word, field:value, a|b, web*, !not (repeatable)")
	f.BoolVar(&p.all, "all", false, "all containers")
	_ = c.RegisterFlagCompletionFunc("filter", cobra.NoFileCompletions)
}

// Reach returns the engines to read for args. It returns nil, meaning all engines, unless
// --engine was given or every argument names an engine.
func (p *Picking) Reach(args []string) []string {
	if len(p.engines) > 0 {
		return p.engines
	}
	var names []string
	for _, arg := range args {
		engine, _, ok := strings.Cut(arg, "/")
		if !ok {
			return nil
		}
		if !slices.Contains(names, engine) {
			names = append(names, engine)
		}
	}
	return names
}

// check rejects an invalid selection before anything is read. Commands that change something
// require an explicit selection.
func (p *Picking) check(args []string, act bool) error {
	isFiltered := strings.Join(p.filters, "") != ""
	selectsAll := p.all && (act || !isFiltered) // a list takes both, as "docker ps" does

	ways := 0
	for _, given := range []bool{len(args) > 0, isFiltered, selectsAll} {
		if given {
			ways++
		}
	}
	switch {
	case ways > 1:
		return cli.Usagef("give either container names or --filter/--all, not both")
	case ways == 0 && act:
		return cli.Usagef("which containers? Give NAME, ENGINE/NAME or an ID prefix, or use --filter QUERY or --all")
	}

	if err := containers.Language.Parse(p.filters...).Check(); err != nil {
		return cli.Usagef("--filter: %w", err)
	}
	return nil
}

// explain prints what the filter left out or did not find, if that could surprise.
func (p *Picking) explain(a *cli.App, w *cli.Engines) {
	for _, note := range containers.Language.Parse(p.filters...).Explain(w.Containers()) {
		a.Complain("%s", note)
	}
}

// lookAndPick reads the relevant engines and returns the selected containers.
func lookAndPick(ctx context.Context, a *cli.App, p *Picking, args []string) (*cli.Engines, []*docker.Container, error) {
	w, err := a.ReadEngines(ctx, p.Reach(args))
	if err != nil {
		return nil, nil, err
	}
	p.explain(a, w)
	picked, err := p.Pick(w, args)
	return w, picked, err
}

// Pick returns the selected containers without duplicates.
func (p *Picking) Pick(w *cli.Engines, args []string) ([]*docker.Container, error) {
	all := w.Containers()
	if len(args) == 0 {
		return containers.Language.Parse(p.filters...).Select(all), nil
	}
	var out []*docker.Container
	for _, arg := range args {
		c, err := w.FindContainer(arg)
		if c == nil && err == nil && w.Failed > 0 {
			err = cli.Exitf(cli.ExitFailed, "no reachable engine has a container %q", arg)
		} else if c == nil && err == nil {
			err = cli.Usagef("there is no container %q%s", arg, cli.Alike(all, arg[strings.IndexByte(arg, '/')+1:]))
		}
		if err != nil {
			return nil, err
		}
		if !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	return out, nil
}
