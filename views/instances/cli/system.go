// Package cli has the commands for instances, and the entry that registers the system.
package cli

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"ringside/actions"
	plans "ringside/actions/instances"
	"ringside/actions/reading/vms"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/views/cli"
	"ringside/views/instances"
	"ringside/views/screen"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	s := instances.System(a.Clouds)
	s.Actions, s.Guards = plans.Actions(func() *cloud.Set { return a.Clouds }), plans.Guards()
	s.Words = []screen.Word{{Say: "terminate", Action: plans.DeleteID}}
	return cli.System{
		System:   s,
		Choosers: cli.Choosers{fleet.KindInstance: func(actions.Action) cli.Chooser { return InstanceChoice{} }},
		Commands: func() []*cobra.Command {
			c := cli.Group("instances", "Instances: OpenStack, EC2 and KVM, with owners and end dates")
			c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
			c.AddCommand(cli.Grouped("look", instanceList(a),
				oneInstance(a, "show", "Show an instance's facts, volumes, addresses and tags", func(ctx context.Context, c *cloud.Client, m *instances.Machine) error {
					return showInstance(ctx, a, c, m)
				}),
				oneInstance(a, "log", "Print the end of an instance's console log", func(ctx context.Context, c *cloud.Client, m *instances.Machine) error {
					return instanceLog(ctx, a, c, m)
				}),
				oneInstance(a, "history", "List the cloud's own actions on an instance alongside Ringside's runs", func(ctx context.Context, c *cloud.Client, m *instances.Machine) error {
					return instanceHistory(ctx, a, c, m)
				}))...)
			c.AddCommand(a.ActionCommands(fleet.KindInstance)...)
			cost, own := costCommand(a), costCommand(a) // "cost" alone is short for "cost instances"
			cost.Short, own.Use = "Monthly costs of instances or sandboxes", "instances"
			cost.Example += "\n  ringside cost sandboxes"
			cost.AddCommand(own)
			return []*cobra.Command{c, cost}
		},
		Status: func(snap *screen.Snapshot) cli.Section {
			return cli.SectionOf(a.Output, cloudRows(a, snap), cloudColumns, func(r cloudRow) bool { return r.Error != "" })
		},
	}
}

// cloudRow is one cloud in the output of status.
type cloudRow struct {
	Kind      string `json:"kind"` // cloud
	Name      string `json:"name"`
	Type      string `json:"type"`
	Instances *int   `json:"instances"` // this field and the next two are null without a whole list
	Running   *int   `json:"running"`
	Unowned   *int   `json:"unowned"`
	PerDay    string `json:"cost_per_day"`
	Error     string `json:"error"`
	Missing   string `json:"missing,omitempty"` // what a partial list lacks
}

func cloudRows(a *cli.App, snap *screen.Snapshot) (rows []cloudRow) {
	all := instances.Machines(a.Clouds, snap, false)
	for _, c := range a.Clouds.All() {
		r := cloudRow{Kind: fleet.KindCloud, Name: c.Spec.Name, Type: c.Kind}
		if list, e := vms.Instances(snap.State, c.Spec.Name); e.Err != nil {
			r.Error = fleet.Reason(e.Err)
		} else if _, err := list.Whole(); err != nil {
			r.Error, r.Missing = err.Error(), list.Missing
		} else {
			own := slices.DeleteFunc(slices.Clone(all), func(m *instances.Machine) bool { return m.Cloud != r.Name })
			r.Instances, r.Running, r.Unowned, r.PerDay = new(len(own)), new(0), new(0), instances.Total(own)
			for _, m := range own {
				if m.State == cloud.Running {
					*r.Running++
				}
				if m.Unowned() {
					*r.Unowned++
				}
			}
		}
		rows = append(rows, r)
	}
	return rows
}

func cloudCount(title string, of func(cloudRow) *int) cli.Column[cloudRow] {
	return cli.Column[cloudRow]{Title: title, Right: true, Cell: func(r cloudRow) cli.Cell {
		if of(r) == nil {
			return cli.Cell{Text: "?", Style: cli.WarnStyle}
		}
		return cli.Cell{Text: strconv.Itoa(*of(r))}
	}}
}

var cloudColumns = []cli.Column[cloudRow]{
	{Title: "CLOUD", Cell: cli.TextCell(func(r cloudRow) string { return r.Name })},
	{Title: "TYPE", Drop: 1, Cell: cli.TextCell(func(r cloudRow) string { return r.Type })},
	cloudCount("INSTANCES", func(r cloudRow) *int { return r.Instances }),
	cloudCount("RUNNING", func(r cloudRow) *int { return r.Running }),
	cloudCount("NO OWNER", func(r cloudRow) *int { return r.Unowned }),
	{Title: "A DAY", Flex: true, Cell: cli.TextCell(func(r cloudRow) string { return cmp.Or(r.Error, r.PerDay) })},
}
