package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/monitoring/rules/swiftrules"
	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/views/cli"
)

// checkedRow is one cluster's result for a monitoring system.
type checkedRow struct {
	Cluster  string   `json:"cluster"`
	Status   string   `json:"status"` // OK, WARNING, CRITICAL, UNKNOWN
	Text     string   `json:"text"`
	Problems []string `json:"problems"`
	Perfdata string   `json:"perfdata"`
}

func swiftCheck(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "check [CLUSTER]", Short: "Monitoring check: one line per cluster, plugin exit codes",
		Long: `Read each cluster once and print one line in monitoring plugin format: the status, the
worst problem and performance data. Trends (quarantined items, async pendings, disk
fill rate) are measured against earlier checks by the same account. The exit code is the
plugin code of the worst cluster: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN (its rings
cannot be read, or nothing answers). Usage and configuration errors also exit with 3.`,
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: a.Completion(completeClusters)}
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		list, err := overviews(ctx, a, args)
		if err != nil {
			return cli.Exitf(cli.PluginUnknown, "%w", err)
		}
		var rows []checkedRow
		worst := cli.PluginOK
		for _, o := range list {
			r, code := checked(o, swiftrules.Problems(o, a.Stores.OnHold(ctx, a.Fleet)))
			rows = append(rows, r)
			worst = max(worst, code)
		}
		if a.Flags.Output != "table" {
			if err := cli.Emit(a.Output, rows, nil); err != nil {
				return err
			}
		} else {
			for _, r := range rows {
				a.Printf("SWIFT %s - %s: %s | %s\n", r.Status, r.Cluster, r.Text, r.Perfdata)
				for _, p := range r.Problems {
					a.Printf("%s\n", p)
				}
			}
		}
		return cli.ExitQuietly(worst)
	})
	return c
}

func checked(o *swift.Overview, problems []problem.Problem) (checkedRow, int) {
	n, d := o.NodeCount(), o.DeviceCount()
	r := checkedRow{Cluster: o.Cluster.Name, Text: fmt.Sprintf("%d of %d nodes, %d of %d devices up", n.Up, n.Total, d.Up, d.Total), Perfdata: perfdata(o)}
	if s := o.ServerCount(); s.Up < s.Total && n.Up == n.Total { // otherwise the line would say that everything is up
		r.Text = fmt.Sprintf("%d of %d servers, %s", s.Up, s.Total, r.Text)
	}
	r.Text += "; " + ringpush.DataEvidence(o)
	if o.Cluster.Auth == nil {
		r.Text += "; no login was tried, since the cluster has no auth:"
	}

	code := cli.PluginOK
	for _, p := range problems {
		if p.Severity == problem.Critical {
			code = cli.PluginCritical
		}
		code = max(code, cli.PluginWarning)
		r.Problems = append(r.Problems, fmt.Sprintf("%s: %s: %s (%s)", p.Severity, p.Subject, p.Text, p.Why))
	}
	if len(problems) > 0 {
		r.Text = problems[0].Text + "; " + r.Text
		if at := problems[0].Subject; at.Kind != fleet.KindCluster {
			r.Text = at.Name + ": " + r.Text
		}
	}
	if o.Rings == nil || o.NobodyAnswers {
		code = cli.PluginUnknown
	}
	r.Status = cli.PluginWords[code]
	return r, code
}

// perfdata formats a cluster's metrics as plugin performance data:
// name=value;warn;crit;min;max. Unknown values are U.
func perfdata(o *swift.Overview) string {
	var out []string
	add := func(name string, known bool, value any, limits string) {
		text := "U"
		if known {
			text = fmt.Sprint(value)
		}
		out = append(out, strings.TrimRight(name+"="+text+limits, ";"))
	}
	up := func(name string, c swift.Count) { add(name, true, c.Up, fmt.Sprintf(";;;0;%d", c.Total)) }
	up("nodes_up", o.NodeCount())
	up("devices_up", o.DeviceCount())
	up("servers_up", o.ServerCount())
	for _, p := range o.Policies {
		c := p.Figures.AtMost
		add(p.Ring.Name+"_degraded", true, c.Degraded, ";;;0")
		add(p.Ring.Name+"_below_quorum", true, c.BelowQuorum, ";;;0")
		add(p.Ring.Name+"_unreadable", true, c.Unreadable, ";;;0")
	}
	q, a, k := o.Quarantine, o.Async, o.Capacity
	add("quarantined", q.Known > 0, q.Total, ";;;0")
	add("quarantined_new", q.Known > 0, q.New, ";0;;0")
	add("async_pending", a.Known > 0, a.Pending, ";;;0")
	full, fills := 0.0, time.Duration(0)
	if k.Fullest != nil {
		full, _ = k.Fullest.Fullness()
	}
	for _, d := range o.Devices {
		if in, ok := d.Full(); ok && (fills == 0 || in < fills) {
			fills = in
		}
	}
	add("used", k.Size > 0, fmt.Sprintf("%.1f%%", 100*float64(k.Used)/float64(max(k.Size, 1))), ";;;0;100")
	add("fullest", k.Fullest != nil, fmt.Sprintf("%.1f%%", 100*full), fmt.Sprintf(";;%.0f;0;100", 100*ringpush.FullLimit))
	add("first_full", fills > 0, fmt.Sprintf("%.0fs", fills.Seconds()), fmt.Sprintf(";%.0f:;;0", ringpush.FullWithin.Seconds()))
	for _, r := range o.Replication {
		name := string(r.Kind) + "_replication_age"
		if r.Erasure {
			name = "reconstruction_age"
		}
		add(name, r.Known > 0, fmt.Sprintf("%.0fs", o.Now.Sub(r.OldestAt).Seconds()), fmt.Sprintf(";%.0f;;0", ringpush.PassLimit.Seconds()))
	}
	return strings.Join(out, " ")
}
