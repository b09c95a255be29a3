package containers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// limits changes the CPU and memory limits of running containers.
var limits = act{
	verb: "limits", title: "Change limits", help: "Change CPU and memory limits. What is running keeps running.",
	menu: actions.Menu{Spoken: "set the limits of"},
	args: []actions.Arg{
		{Name: "memory", Check: checked(ParseMemory), Help: "such as 512m or 2GiB; 0: no limit; empty: unchanged", Suggest: suggestMemory},
		{Name: "cpus", Check: checked(ParseCPUs), Help: "cores, such as 1.5; 0: no limit; empty: unchanged"},
		{Name: "start", Flag: true, Default: "false", Suggest: suggestStart, Help: "then start those that are stopped"},
	},
	parse: func(a actions.Args, p *params) (err error) {
		if p.NanoCPUs, err = given(a["cpus"], ParseCPUs); err != nil {
			return err
		}
		if p.Memory, err = given(a["memory"], ParseMemory); err != nil {
			return err
		}
		p.Start = a["start"] == "true"
		if p.NanoCPUs == nil && p.Memory == nil {
			return errors.New("specify cpus, memory, or both")
		}
		return nil
	},
	phrase: func(targets string, p params) string {
		switch {
		case p.NanoCPUs == nil:
			return "set the memory limit of " + targets + " to " + FormatMemory(*p.Memory)
		case p.Memory == nil:
			return "set the CPU limit of " + targets + " to " + FormatCPUs(*p.NanoCPUs)
		}
		return "set the CPU and memory limits of " + targets + " to " + FormatCPUs(*p.NanoCPUs) + " and " + FormatMemory(*p.Memory)
	},
	notes: func(c *docker.Container, _ params) []actions.Finding {
		if c.Project == "" {
			return nil
		}
		return []actions.Finding{leadingNote("compose/outdated", "", "change the Compose file of "+c.Project+" too, or Compose will bring the old limits back")}
	},
	there: never, cannot: not(removing),
	same: func(c *docker.Container, p params) string {
		if limitIs(c.NanoCPUs, p.NanoCPUs, c.NanoCPUs, 0) && limitIs(c.MemLimit, p.Memory, c.MemLimit, 0) && !p.startsAfter(c.State) {
			return "already has these limits"
		}
		return ""
	},
	done: func(c *docker.Container, s seen, p params) bool {
		return c != nil && limitIs(c.NanoCPUs, p.NanoCPUs, s.NanoCPUs, s.AllCPUs) && limitIs(c.MemLimit, p.Memory, s.MemLimit, s.AllMemory)
	},
	do: func(ctx context.Context, c call) error {
		return c.update(ctx, docker.LimitChange{NanoCPUs: c.params.NanoCPUs, Memory: c.Memory})
	},
	undo: func(ctx context.Context, c call) error {
		var back docker.LimitChange
		if c.params.NanoCPUs != nil {
			back.NanoCPUs = &c.seen.NanoCPUs
		}
		if c.Memory != nil {
			back.Memory = &c.MemLimit
		}
		return c.update(ctx, back)
	},
}

// suggestMemory proposes twice the limit at which a container was killed.
func suggestMemory(env *actions.Env, targets []fleet.Target) string {
	for _, c := range watched(env, targets) {
		if len(targets) == 1 && c.OOM && c.MemLimit > 0 {
			return fmt.Sprint(2*c.MemLimit>>20, "m")
		}
	}
	return ""
}

// suggestStart proposes to start containers that have all stopped for lack of memory.
func suggestStart(env *actions.Env, targets []fleet.Target) string {
	shown := watched(env, targets)
	return strconv.FormatBool(!slices.ContainsFunc(targets, func(t fleet.Target) bool {
		c := shown[t.ID]
		return c == nil || !c.OOM || c.State != docker.Exited
	}))
}

// startsAfter reports whether a container in this state is started once it has its limits.
func (p params) startsAfter(state docker.State) bool {
	return p.Start && (state == docker.Exited || state == docker.Created)
}

func (c call) update(ctx context.Context, change docker.LimitChange) error {
	warnings, err := c.Update(ctx, c.ID, change)
	for _, w := range warnings {
		c.Log("engine warning: %s", w)
	}
	return err
}

// limitIs reports whether a limit has the desired value. An engine cannot remove a limit,
// so the host's full capacity counts as unlimited. If the capacity is unknown, any value
// above the previous one counts as unlimited.
func limitIs(now int64, want *int64, was, all int64) bool {
	switch {
	case want == nil || now == *want:
		return true
	case *want != 0:
		return false
	case all > 0:
		return now >= all
	}
	return now > was
}
