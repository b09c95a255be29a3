package watcher

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// stateVerb is for a start, a stop, a pause, new limits and other networks.
const stateVerb = "state"

// containerState is what somebody can change about a container without giving it a new image.
type containerState struct {
	ID       string       `json:"id"`
	State    docker.State `json:"state"`
	Started  int64        `json:"started"`
	Restarts int          `json:"restarts,omitzero"`
	NanoCPUs int64        `json:"cpus,omitzero"`
	Memory   int64        `json:"memory,omitzero"`
	Networks []string     `json:"networks,omitzero"`
}

func stateOf(c *docker.Container) containerState {
	return containerState{ID: fmt.Sprintf("%.12s", c.ID), State: c.State, Started: c.Started.Unix(), Restarts: c.Restarts,
		NanoCPUs: c.NanoCPUs, Memory: c.MemLimit, Networks: slices.Sorted(slices.Values(c.Networks))}
}

// compareState reports whether the store agrees with a container. A new image is a change of its own.
func (c *comparison) compareState(key string, container *docker.Container, at time.Time, hasNewImage bool) bool {
	value, _ := json.Marshal(stateOf(container)) // it has only numbers and texts
	e, stored := timeline.Event{Key: key, Value: string(value), At: at}, c.stored[key]
	if !container.Known || stored.Value == e.Value {
		return true
	}

	describe := func(stored timeline.Event) timeline.Event {
		var was containerState
		_ = json.Unmarshal([]byte(stored.Value), &was) // a new container has none
		text, when := describeState(container, was)
		when = timeBetween(when, stored.At, at)
		if text == "" || hasNewImage || c.wasEngineWorkedOn(container, when) {
			return e
		}
		e.At = when
		return asChange(e, stateVerb, container.Target(), text)
	}
	if isOld := stored.Value == "" && !container.Created.After(cmp.Or(c.memory.looked, c.began)); isOld {
		c.events = append(c.events, e)
	} else {
		c.compareWith(stored, e, describe)
	}
	return false
}

// wasEngineWorkedOn does not ask for the container itself, since a deploy or a reboot starts containers that it does not name.
func (c *comparison) wasEngineWorkedOn(container *docker.Container, at time.Time) bool {
	engine, _ := c.Fleet.Engine(container.Engine)
	host, _ := c.Fleet.Host(engine.Host)
	return slices.ContainsFunc([]fleet.Target{container.Target(), engine.Target(), host.Target()}, func(t fleet.Target) bool {
		return c.wasWorkedOn(t, at.Add(-skew), at.Add(skew))
	})
}

// describeState returns "" for what happens without anybody's doing, and a zero time if the engine does not report it.
func describeState(c *docker.Container, was containerState) (text string, at time.Time) {
	now := stateOf(c)
	isDeployed := c.Labels[fleet.LabelService] != "" // a run on another machine may start and stop it
	wasUp := was.State == docker.Running || was.State == docker.Paused
	isStartedByHand := c.IsKeptUp() && c.State == docker.Running && now.Started != was.Started && now.Restarts <= was.Restarts

	switch isNew := now.ID != was.ID; {
	case isNew && (isDeployed || c.State != docker.Running):
		return "", at
	case isNew && was.ID != "":
		return "recreated", c.Started
	case isNew:
		return "started", c.Started
	case c.State == docker.Paused && was.State != docker.Paused:
		return "paused", at
	case isStartedByHand && wasUp:
		return "restarted", c.Started
	case isStartedByHand && !isDeployed:
		return "started", c.Started
	case c.State == docker.Exited && wasUp && c.ExitCode == 0 && c.IsKeptUp() && !isDeployed: // see also compareExit
		return "stopped", c.Finished
	}
	return strings.Join(listEdits(was, now), ", "), at
}

func listEdits(was, now containerState) (edits []string) {
	if was.State == docker.Paused && now.State == docker.Running {
		edits = append(edits, "unpaused")
	}
	if now.Memory != was.Memory {
		edits = append(edits, describeLimit("memory", was.Memory, now.Memory, human.Size))
	}
	if now.NanoCPUs != was.NanoCPUs {
		edits = append(edits, describeLimit("CPU", was.NanoCPUs, now.NanoCPUs, func(n int64) string { return fmt.Sprintf("%g", float64(n)/1e9) }))
	}
	if was.State != docker.Running || now.State != docker.Running {
		return edits
	}

	for _, name := range was.Networks {
		if !slices.Contains(now.Networks, name) {
			edits = append(edits, "disconnected from "+name)
		}
	}
	for _, name := range now.Networks {
		if !slices.Contains(was.Networks, name) {
			edits = append(edits, "connected to "+name)
		}
	}
	return edits
}

func describeLimit(name string, was, now int64, format func(int64) string) string {
	switch {
	case was == 0:
		return name + " limited to " + format(now)
	case now == 0:
		return name + " no longer limited"
	}
	return name + " limited to " + format(now) + ", was " + format(was)
}
