package cli

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/planning/livestate"
	syncs "ringside/actions/registries"
	"ringside/backends/base/human"
	"ringside/backends/base/match"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/watch"
	"ringside/views/cli"
)

// registryCommand returns the `registry` command.
func registryCommand(a *cli.App) *cobra.Command {
	c := cli.Group("registry", "Container registries: tags and digests, copy, remove", "registries")
	c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
	c.AddCommand(cli.Grouped("look", registryList(a), registryTags(a), registryDigest(a))...)
	c.AddCommand(a.ActionCommands(fleet.KindTag)...)
	return c
}

// registryRow is one registry in list output.
type registryRow struct {
	Registry    string  `json:"registry"`
	Address     string  `json:"address"`
	Site        string  `json:"site"`
	Environment string  `json:"environment"`
	Reachable   bool    `json:"reachable"`
	Unverified  string  `json:"unverified"`
	Answer      float64 `json:"answer_seconds"`
	Trouble     string  `json:"trouble"`
	Error       string  `json:"error"`
}

func registryList(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List registries and whether they are reachable", Args: cobra.NoArgs,
		RunE: a.Handle(func(ctx context.Context, _ []string) error {
			f, err := a.Load()
			if err != nil {
				return err
			}
			rows := make([]registryRow, len(f.Registries))
			var wg safe.Group
			for i, r := range a.Registries.Registries() {
				wg.Go("ping "+r.Spec().Name, func() {
					ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
					defer cancel()
					began := time.Now()
					err := r.Ping(ctx)
					s := r.Spec()
					rows[i] = registryRow{Registry: s.Name, Address: s.Address, Site: s.Site, Environment: s.Environment, Reachable: err == nil,
						Unverified: r.Insecure(), Answer: time.Since(began).Seconds(), Trouble: string(fleet.TroubleOf(err))}
					if err != nil {
						rows[i].Error = sanitize.Line(err.Error())
					}
				})
			}
			wg.Wait()
			if err := cli.Emit(a.Output, rows, registryColumns(a)); err != nil {
				return err
			}
			for _, r := range rows {
				if !r.Reachable {
					a.Complain("%s", r.Error)
				}
			}
			if slices.ContainsFunc(rows, func(r registryRow) bool { return !r.Reachable }) {
				return cli.ExitQuietly(cli.ExitFailed)
			}
			return nil
		})}
}

func registryColumns(a *cli.App) []cli.Column[registryRow] {
	g := a.Glyphs()
	return []cli.Column[registryRow]{
		{Title: "REGISTRY", Cell: cli.TextCell(func(r registryRow) string { return r.Registry })},
		{Title: "SITE", Drop: 1, Cell: cli.TextCell(func(r registryRow) string { return r.Site })},
		{Title: "ADDRESS", Flex: true, Cell: cli.TextCell(func(r registryRow) string { return r.Address })},
		{Title: "STATUS", Cell: func(r registryRow) cli.Cell {
			if !r.Reachable {
				return cli.Cell{Text: g.Bad + " " + r.Trouble, Style: cli.BadStyle}
			}
			return cli.Cell{Text: g.Good + " OK", Style: cli.GoodStyle}
		}},
		{Title: "UNVERIFIED", Flex: true, Drop: 2, Cell: func(r registryRow) cli.Cell { return cli.Cell{Text: r.Unverified, Style: cli.WarnStyle} }},
	}
}

// tagRow is one tag in list output.
type tagRow struct {
	Registry   string   `json:"registry"`
	Repository string   `json:"repository"`
	Tag        string   `json:"tag"`
	Digest     string   `json:"digest"`
	Platforms  []string `json:"platforms"`
	Bytes      *int64   `json:"bytes"`
}

var tagColumns = []cli.Column[tagRow]{
	{Title: "TAG", Flex: true, Cell: cli.TextCell(func(r tagRow) string { return r.Repository + ":" + r.Tag })},
	{Title: "DIGEST", Cell: cli.TextCell(func(r tagRow) string { return r.Digest })},
	{Title: "PLATFORMS", Drop: 1, Flex: true, Cell: cli.TextCell(func(r tagRow) string { return strings.Join(r.Platforms, " ") })},
	{Title: "SIZE", Drop: 1, Right: true, Cell: cli.TextCell(func(r tagRow) string {
		if r.Bytes == nil {
			return ""
		}
		return human.Size(*r.Bytes)
	})},
}

// place splits "REGISTRY/REPOSITORY…" into the registry and the rest.
func place(a *cli.App, text string) (*registry.Registry, string, error) {
	f, err := a.Load()
	if err != nil {
		return nil, "", err
	}
	if len(f.Registries) == 0 {
		return nil, "", cli.Usagef("no registries configured; add one under registries: in ringside.yaml")
	}
	name, rest, ok := strings.Cut(text, "/")
	r, known := a.Registries.Registry(name)
	if !ok || !known {
		var names []string
		for _, r := range f.Registries {
			names = append(names, r.Name)
		}
		return nil, "", cli.Usagef("%q does not start with a registry name; use REGISTRY/REPOSITORY; the fleet has %s", text, cli.SomeNames(names))
	}
	return r, rest, nil
}

func registryTags(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "tags [REGISTRY/]REPOSITORY", Short: "List the tags of a repository, in one registry or in all", Args: cobra.ExactArgs(1),
		ValidArgsFunction: a.Completion(completeRegistries)}
	digests := c.Flags().Bool("digests", false, "show digests too (one HEAD request per tag)")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		ctx, cancel := a.Flags.WithReadLimit(ctx, compareLimit)
		defer cancel()
		r, repository, err := place(a, args[0])
		if err != nil && a.Fleet != nil {
			return tagsEverywhere(ctx, a, args[0], *digests, err)
		} else if err != nil {
			return err
		}
		rows, err := tagsOf(a.TellWaits(ctx), r, repository, *digests)
		if err != nil {
			return err
		}
		return cli.Emit(a.Output, rows, listedColumns(*digests))
	})
	return c
}

// tagsEverywhere prints a repository's tags in all registries. It returns notFound if none shows any.
func tagsEverywhere(ctx context.Context, a *cli.App, repository string, digests bool, notFound error) error {
	all := a.Registries.Registries()
	found, errs := make([][]tagRow, len(all)), make([]error, len(all))
	var wg safe.Group
	for i, r := range all {
		wg.Go("list "+r.Spec().Name, func() { found[i], errs[i] = tagsOf(ctx, r, repository, digests) })
	}
	wg.Wait()
	rows, code := slices.Concat(found...), cli.ExitDone
	for _, err := range errs {
		if err != nil && !registry.IsMissing(err) {
			a.Complain("%v", err)
			code = cli.ExitFailed
		}
	}
	if len(rows) == 0 {
		return notFound
	}
	first := cli.Column[tagRow]{Title: "REGISTRY", Cell: cli.TextCell(func(r tagRow) string { return r.Registry })}
	return cmp.Or(cli.Emit(a.Output, rows, slices.Insert(listedColumns(digests), 0, first)), cli.ExitQuietly(code))
}

// listedColumns returns the columns that a list of tags fills.
func listedColumns(digests bool) []cli.Column[tagRow] {
	if digests {
		return slices.Clone(tagColumns[:2])
	}
	return slices.Clone(tagColumns[:1])
}

func tagsOf(ctx context.Context, r *registry.Registry, repository string, digests bool) (rows []tagRow, err error) {
	tags, err := r.Tags(ctx, repository)
	var found map[string]string
	if err == nil && digests {
		found, err = r.Digests(ctx, repository, tags)
	}
	if err != nil {
		return nil, err
	}
	slices.SortFunc(tags, match.Tags)
	for _, t := range tags {
		rows = append(rows, tagRow{Registry: r.Spec().Name, Repository: repository, Tag: t, Digest: found[t]})
	}
	return rows, nil
}

func registryDigest(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "digest REGISTRY/REPOSITORY:TAG...", Short: "Print the digests of tags", Args: cobra.MinimumNArgs(1), ValidArgsFunction: a.Completion(completeRegistries)}
	long := c.Flags().Bool("details", false, "show platforms and size too (reads the manifests)")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		var rows []tagRow
		failed := false
		for _, arg := range args {
			row, err := describe(ctx, a, arg, *long)
			if err != nil && cli.CodeOf(err) == cli.ExitUsage {
				return err
			}
			if err != nil {
				a.Complain("%v", err)
				failed = true
				continue
			}
			rows = append(rows, row)
		}
		if err := cli.Emit(a.Output, rows, tagColumns); err != nil {
			return err
		}
		if failed {
			return cli.ExitQuietly(cli.ExitFailed)
		}
		return nil
	})
	return c
}

func describe(ctx context.Context, a *cli.App, arg string, long bool) (tagRow, error) {
	r, rest, err := place(a, arg)
	if err != nil {
		return tagRow{}, err
	}
	repository, tag, err := syncs.SplitTag(rest)
	if err != nil {
		return tagRow{}, cli.Usagef("%w", err)
	}
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	row := tagRow{Registry: r.Spec().Name, Repository: repository, Tag: tag}
	if !long {
		if row.Digest, err = r.Digest(ctx, repository, tag); !registry.IsMissing(err) {
			return row, err
		} // only a GET returns the registry's error message
	}
	d, err := r.Describe(ctx, repository, tag)
	row.Digest, row.Platforms, row.Bytes = d.Digest, d.Platforms, &d.Size
	return row, err
}

// tagChoice selects tags given as REGISTRY/REPOSITORY:TAG.
type tagChoice struct{}

func (tagChoice) Flags(a *cli.App, cmd *cobra.Command) {
	cmd.ValidArgsFunction = a.Completion(completeRegistries)
}

func (tagChoice) Check(args []string) error {
	if len(args) == 0 {
		return cli.Usagef("which tag? Give REGISTRY/REPOSITORY:TAG")
	}
	return nil
}

func (tagChoice) Targets(ctx context.Context, a *cli.App, args []string) ([]fleet.Target, *watch.State, error) {
	var out []fleet.Target
	for _, arg := range args {
		r, rest, err := place(a, arg)
		if err != nil {
			return nil, nil, err
		}
		repository, tag, err := syncs.SplitTag(rest)
		if err != nil {
			return nil, nil, cli.Usagef("%w", err)
		}
		t := r.Spec().TagTarget(repository, tag)
		if registry.IsDigest(tag) {
			t.Name = repository + "@" + tag
		}
		out = append(out, t)
	}
	state, err := a.ReadAround(ctx, out)
	return out, state, err
}

// completeRegistries completes registry names so that a path can be typed next.
func completeRegistries(a *cli.App, _ *cobra.Command, _ []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
	a.Silence()
	f, err := a.Load()
	if err != nil || strings.Contains(begun, "/") {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var out []cobra.Completion
	for _, r := range f.Registries {
		out = append(out, r.Name+"/")
	}
	return out, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}
