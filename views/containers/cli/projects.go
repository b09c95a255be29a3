package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/cli/logs"
)

// kindProject selects the chooser for projects. The targets of a plan are their containers.
const kindProject = "project"

// projectVerbs has the help for each container action that also takes projects.
var projectVerbs = map[string]string{
	"start":    "Start projects, each container after its dependencies",
	"stop":     "Stop projects, each container before its dependencies",
	"restart":  "Restart the running containers of projects, in dependency order",
	"pull":     "Pull the images of projects; their containers stay as they are",
	"recreate": "Update the containers that have a newer image",
	"rollback": "Roll back the latest update, only for these projects",
}

func projectsCommand(a *cli.App) *cobra.Command {
	c := cli.Group("projects", "Compose projects: list, logs, start, stop, update", "project")
	c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
	c.AddCommand(cli.Grouped("look", projectListCommand(a), projectLogsCommand(a))...)

	for _, x := range a.Actions.All(fleet.KindContainer) {
		if help, ok := projectVerbs[x.Verb]; ok {
			x.Takes, x.Help = kindProject, help
			c.AddCommand(a.ActionCommand(x))
		}
	}
	return c
}

// project is a Compose project on one engine, and a row of `projects list`.
type project struct {
	Engine     string   `json:"engine"`
	Name       string   `json:"project"`
	Services   []string `json:"services"`
	Containers int      `json:"containers"`
	Running    int      `json:"running"`
	Unhealthy  int      `json:"unhealthy"`

	exitedWell int // finished jobs, among others
	members    []*docker.Container
}

func (p project) String() string { return p.Engine + "/" + p.Name }

func projectsOf(containers []*docker.Container) (all []project) {
	byName := map[string]project{}
	for _, c := range containers {
		if !c.IsProjectMember() {
			continue
		}

		p := byName[c.Engine+"/"+c.Project]
		p.Engine, p.Name, p.members = c.Engine, c.Project, append(p.members, c)
		p.Containers++
		if c.Known && c.State == docker.Exited && c.ExitCode == 0 {
			p.exitedWell++
		}
		if c.State == docker.Running {
			p.Running++
		}
		if c.Health == docker.Unhealthy {
			p.Unhealthy++
		}
		if !slices.Contains(p.Services, c.Service) {
			p.Services = append(p.Services, c.Service)
		}
		byName[p.String()] = p
	}

	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all = append(all, byName[name])
	}
	return all
}

var projectColumns = []cli.Column[project]{
	{Title: "ENGINE", Cell: cli.TextCell(func(p project) string { return p.Engine })},
	{Title: "PROJECT", Cell: cli.TextCell(func(p project) string { return p.Name })},
	{Title: "UP", Right: true, Cell: cli.TextCell(func(p project) string { return fmt.Sprintf("%d/%d", p.Running, p.Containers) })},
	{Title: "EXITED 0", Right: true, Cell: cli.NumberCell(func(p project) int { return p.exitedWell })},
	{Title: "UNHEALTHY", Right: true, Cell: cli.NumberCell(func(p project) int { return p.Unhealthy })},
	{Title: "SERVICES", Flex: true, Cell: cli.TextCell(func(p project) string { return strings.Join(p.Services, ", ") })},
}

func projectListCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List Compose projects on all engines", Args: cobra.NoArgs}
	choice := &projectChoice{}
	choice.Flags(a, c)

	c.RunE = a.Handle(func(ctx context.Context, _ []string) error {
		w, err := a.ReadEngines(ctx, choice.Reach(nil))
		if err != nil {
			return err
		}
		return cmp.Or(cli.Emit(a.Output, projectsOf(w.Containers()), projectColumns), w.Partial())
	})
	return c
}

func projectLogsCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "logs PROJECT...", Short: "Print the logs of projects, merged in time order"}
	choice, o := &projectChoice{}, &logs.Options{}
	choice.Flags(a, c)
	o.Flags(c)

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if err := cmp.Or(choice.Check(args), o.Check(a)); err != nil {
			return err
		}
		w, err := a.ReadEngines(ctx, choice.Reach(args))
		if err != nil {
			return err
		}
		members, err := choice.findMembers(w, args)
		if err != nil {
			return err
		}
		return cmp.Or(o.Print(ctx, a, members), w.Partial())
	})
	return c
}

// projectChoice selects the containers of projects.
type projectChoice struct {
	Picking
	verb string
}

func (c *projectChoice) Flags(a *cli.App, cmd *cobra.Command) {
	c.flags(a, cmd, false)
	cmd.ValidArgsFunction = cobra.NoFileCompletions
	cmd.PreRun = func(*cobra.Command, []string) { markAsSweep(cmd) }
}

func (c *projectChoice) Check(args []string) error {
	if len(args) == 0 {
		return cli.Usagef("which project? Give NAME or ENGINE/NAME")
	}
	return nil
}

func (c *projectChoice) Targets(ctx context.Context, a *cli.App, args []string) ([]fleet.Target, *watch.State, error) {
	w, err := LookForAct(ctx, a, c.Reach(args))
	if err != nil {
		return nil, nil, err
	}
	members, err := c.findMembers(w, args)
	if err == nil && c.verb == "restart" {
		members, err = dropStoppedProjects(a, members)
	}
	if c.verb == "start" {
		members = dropFinishedTasks(a, w.State, members)
	}
	return ContainerTargets(members), w.State, err
}

// dropFinishedTasks keeps a project's start from repeating a task, such as one that resets its data.
func dropFinishedTasks(a *cli.App, state *watch.State, members []*docker.Container) []*docker.Container {
	var tasks []*docker.Container
	for _, p := range projectsOf(members) {
		engineTime := time.Now()
		if facts, _ := docker.Latest(state, p.Engine); facts != nil {
			engineTime = engineTime.Add(facts.ClockAhead)
		}

		for _, c := range p.members {
			if sharing.IsFinishedTask(c, p.members, engineTime) {
				a.Complain("%s is not started, since it had finished by itself; to run it again: %s", c.Name, advice.Command("containers start", c.Target().String()))
				tasks = append(tasks, c)
			}
		}
	}
	return slices.DeleteFunc(members, func(c *docker.Container) bool { return slices.Contains(tasks, c) })
}

// dropStoppedProjects leaves out those of which nothing runs.
func dropStoppedProjects(a *cli.App, members []*docker.Container) ([]*docker.Container, error) {
	for _, p := range projectsOf(members) {
		if !slices.ContainsFunc(p.members, func(c *docker.Container) bool { return c.State != docker.Exited && c.State != docker.Created }) {
			a.Complain("%s is not running; to start it, run %s", p, advice.Command("projects start", p.String()))
			members = slices.DeleteFunc(members, func(c *docker.Container) bool { return slices.Contains(p.members, c) })
		}
	}
	if len(members) == 0 {
		return nil, fmt.Errorf("restart: %w", actions.ErrNothingToDo)
	}
	return members, nil
}

// findMembers takes a name for the projects on several engines only if --engine has named those.
func (c *projectChoice) findMembers(w *cli.Engines, args []string) (members []*docker.Container, err error) {
	all := projectsOf(w.Containers())
	for _, arg := range args {
		var found []string
		for _, p := range all {
			if arg != p.Name && arg != p.String() {
				continue
			}
			found = append(found, p.String())
			if !slices.Contains(members, p.members[0]) {
				members = append(members, p.members...)
			}
		}

		switch {
		case found == nil && w.Failed > 0:
			return nil, cli.Exitf(cli.ExitFailed, "no reachable engine has a project %q", arg)
		case found == nil:
			return nil, cli.Usagef("there is no project %q; see %s", arg, advice.Command("projects list"))
		case len(found) > 1 && c.engines == nil:
			return nil, cli.Usagef("%q is ambiguous: %s; use ENGINE/NAME, or select engines with --engine", arg, cli.SomeNames(found))
		}
	}
	return members, nil
}
