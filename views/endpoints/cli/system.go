// Package cli has the commands for endpoints, and the entry that registers the system.
package cli

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/services"
	"ringside/backends/base/safe"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/endpoints"
	"ringside/views/screen"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	system := endpoints.System(a.Endpoints(a.Fleet))
	for i, check := range system.Checks {
		system.Checks[i].Do = func(ctx context.Context) (string, error) {
			if awaitsFirstDeploy(ctx, a, check.Name) {
				return "not tested: its service is not deployed yet", nil
			}
			return check.Do(ctx)
		}
	}

	return cli.System{
		System: system,
		Commands: func() []*cobra.Command {
			c := cli.Group("endpoints", "Endpoints: HTTP/2, HTTP/3, TLS 1.3 and IPv6 on every address")
			c.AddCommand(endpointsCheck(a), endpointsList(a))
			return []*cobra.Command{c}
		},
		Status: func(snap *screen.Snapshot) cli.Section {
			rows := endpointRows(endpoints.States(endpoint.Of(snap.Fleet), snap.State))
			return cli.SectionOf(a.Output, rows, endpointColumns(a), func(r endpointRow) bool { return r.Error != "" })
		},
	}
}

// awaitsFirstDeploy reports whether an endpoint is that of a service from init, of which no engine
// has a container or a record.
func awaitsFirstDeploy(ctx context.Context, a *cli.App, name string) bool {
	targets := endpoint.Of(a.Fleet)
	i := slices.IndexFunc(targets, func(t endpoint.Target) bool { return t.Name == name })
	if i < 0 {
		return false
	}

	s, _ := a.Fleet.Service(targets[i].Service)
	return s.FromCompose && !slices.ContainsFunc(s.Engines, func(engine string) bool {
		has, err := services.Holdings(ctx, a, engine, s.Name)
		return err != nil || len(has.Containers)+len(has.History.Releases) > 0
	})
}

// endpointRow is one address of an endpoint.
type endpointRow struct {
	Kind    string         `json:"kind"` // endpoint
	Name    string         `json:"name"`
	URL     string         `json:"url"`
	Address string         `json:"address"`
	HTTP1   endpoint.State `json:"http1"`
	HTTP2   endpoint.State `json:"http2"`
	HTTP3   endpoint.State `json:"http3"`
	TLS     string         `json:"tls"`
	Expires *time.Time     `json:"expires"`
	Error   string         `json:"error"`

	label, left  string
	failsAtTimes bool
}

func endpointRows(all []endpoints.Endpoint) (out []endpointRow) {
	for _, e := range all {
		r := endpointRow{Kind: fleet.KindEndpoint, Name: e.Name, URL: e.ShownURL()}
		switch {
		case e.Err != nil:
			r.Error = fleet.Reason(e.Err)
		case e.Report == nil:
			r.Error = "not read"
		case len(e.Report.Addresses) == 0:
			r.Error = "no address in DNS"
		}
		if r.Error != "" {
			out = append(out, r)
			continue
		}
		for _, at := range e.Report.Addresses {
			r := r
			r.Address, r.label, r.TLS = at.At.String(), at.String(), at.Main().TLS
			r.HTTP1, r.HTTP2, r.HTTP3 = at.Legs[0].State, at.Legs[1].State, at.Legs[2].State
			r.failsAtTimes = slices.ContainsFunc(e.Report.Findings, func(f endpoint.Finding) bool {
				return f.Kind == endpoint.Intermittent && slices.Contains(f.At, at.At)
			})
			if c := at.Main().Certificate; c != nil {
				r.Expires, r.left = new(c.Ends()), c.Left(e.Report.At)
			}
			out = append(out, r)
		}
	}
	return out
}

func endpointColumns(a *cli.App) []cli.Column[endpointRow] {
	g := a.Glyphs()
	legs := map[endpoint.State]cli.Cell{endpoint.Works: {Text: g.Good + " works", Style: cli.GoodStyle}, endpoint.Fails: {Text: g.Bad + " fails", Style: cli.BadStyle},
		endpoint.NotOffered: {Text: g.Off + " off", Style: cli.DimStyle}, endpoint.Unmeasured: {Text: g.Unknown + " unknown", Style: cli.WarnStyle}}
	cellOf := func(r endpointRow, leg endpoint.State) cli.Cell {
		if leg == endpoint.Works && r.failsAtTimes {
			return cli.Cell{Text: g.Bad + " flaky", Style: cli.BadStyle}
		}
		return legs[leg]
	}
	return []cli.Column[endpointRow]{
		{Title: "ENDPOINT", Flex: true, Cell: cli.TextCell(func(r endpointRow) string { return r.Name })},
		{Title: "ADDRESS", Flex: true, Cell: cli.TextCell(func(r endpointRow) string { return cmp.Or(r.Error, r.label) })},
		{Title: "HTTP/1.1", Cell: func(r endpointRow) cli.Cell { return cellOf(r, r.HTTP1) }},
		{Title: "HTTP/2", Cell: func(r endpointRow) cli.Cell { return cellOf(r, r.HTTP2) }},
		{Title: "HTTP/3", Cell: func(r endpointRow) cli.Cell { return cellOf(r, r.HTTP3) }},
		{Title: "TLS", Drop: 2, Cell: cli.TextCell(func(r endpointRow) string { return r.TLS })},
		{Title: "EXPIRES", Drop: 1, Cell: cli.TextCell(func(r endpointRow) string { return r.left })},
	}
}

func endpointsList(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "list [NAME|URL...]", Aliases: []string{"ls"}, Short: "List endpoint addresses, with a status symbol for each protocol", ValidArgsFunction: a.Completion(completeEndpoints),
		RunE: a.Handle(func(ctx context.Context, args []string) error {
			targets, err := endpointTargets(a, args)
			if err != nil {
				return err
			}
			rows := endpointRows(probe(ctx, a, targets))
			if err := cli.Emit(a.Output, rows, endpointColumns(a)); err != nil || !slices.ContainsFunc(rows, func(r endpointRow) bool { return r.Error != "" }) {
				return err
			}
			return cli.ExitQuietly(cli.ExitFailed)
		})}
}

// endpointTargets returns the endpoints named in args, or all configured endpoints.
func endpointTargets(a *cli.App, args []string) (out []endpoint.Target, err error) {
	f, err := a.Load()
	if err != nil {
		return nil, err
	}
	a.JoinTeam()
	known := a.Endpoints(f)
	if len(args) == 0 && len(known) == 0 {
		return nil, cli.Usagef("no endpoints are configured: name a URL, or add one under endpoints: in ringside.yaml")
	} else if len(args) == 0 {
		return known, nil
	}
	for _, arg := range args {
		t, err := endpoint.Parse(arg, known)
		if err != nil {
			return nil, cli.Usagef("%w", err)
		}
		out = append(out, t)
	}
	return out, nil
}

// probe probes targets once.
func probe(ctx context.Context, a *cli.App, targets []endpoint.Target) []endpoints.Endpoint {
	out := make([]endpoints.Endpoint, len(targets))
	for i := range targets {
		targets[i].Limit = a.Flags.ReadTimeout
	}
	var wg safe.Group
	for i, source := range endpoint.Sources(targets) { // one source each, since two targets may have the same name
		wg.Go("probe "+targets[i].Name, func() {
			out[i] = endpoints.States(targets[i:i+1], watch.Once(ctx, source))[0]
		})
	}
	wg.Wait()
	return out
}

func completeEndpoints(a *cli.App, _ *cobra.Command, _ []string, _ string) (out []cobra.Completion, _ cobra.ShellCompDirective) {
	a.Silence()
	f, _ := a.Load()
	for _, t := range endpoint.Of(f) {
		out = append(out, cobra.CompletionWithDesc(t.Name, t.ShownURL()))
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}
