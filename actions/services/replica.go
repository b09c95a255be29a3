package services

import (
	"cmp"
	"context"
	"strings"

	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/evidence"
	"ringside/backends/fleet"
)

// This file has all that the gate, the swap and the watch need to know about the kinds of replicas.

// ReadReplicas returns a colour's web containers on an engine, of all releases, or its machines in a cloud.
// It is for callers that poll: a cloud's answer may be a few seconds old. shortage says that machines are missing.
func ReadReplicas(ctx context.Context, w World, s fleet.Service, location string, c fleet.Colour) (all []deployed.Replica, shortage string, _ error) {
	if s.Machines == nil {
		list, err := WebContainers(ctx, w, location, s.Name, c)
		for _, web := range list {
			all = append(all, deployed.ContainerReplica(location, web))
		}
		return all, "", err
	}

	client, err := FindCloud(w, s)
	if err != nil {
		return nil, "", err
	}
	list, err := client.Recent(ctx)
	has := record.GatherMachines(s, list)
	group := cmp.Or(has.GroupsIn(c)...)
	return deployed.GroupReplicas(location, group), deployed.DescribeShortage(group), err
}

// NameReplicas returns what a service's are called: "container" or "machine".
func NameReplicas(s fleet.Service) string {
	if s.Machines != nil {
		return "machine"
	}
	return "container"
}

// KeepLog keeps the end of a replica's log as evidence.
func KeepLog(ctx context.Context, w World, r deployed.Replica, source string) {
	if r.Target.Kind == fleet.KindInstance {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), livestate.AnswerLimit) // the failure may be a timeout
		defer cancel()
		KeepConsole(ctx, w, r, source)
	} else if e, ok := w.Engine(r.Target.Scope); ok {
		e.KeepLog(ctx, r.Target.ID, source)
	}
}

// KeepConsole is KeepLog for a machine, within the caller's time.
func KeepConsole(ctx context.Context, w World, r deployed.Replica, source string) {
	c, ok := w.Cloud(r.Target.Scope)
	if !ok {
		return
	}
	if text, _ := c.ConsoleLog(ctx, r.Target.ID); strings.TrimSpace(text) != "" { // the caller's error matters more
		evidence.Keep(ctx, evidence.Output{Source: source, Lines: strings.Split(strings.TrimSpace(text), "\n")})
	}
}

// LastWordsOf is LastWords for a replica. The end of a machine's console is kept too, but rarely explains an error.
func LastWordsOf(ctx context.Context, w World, r deployed.Replica) string {
	if e, ok := w.Engine(r.Target.Scope); ok && r.Target.Kind == fleet.KindContainer {
		return LastWords(ctx, e, r.Target.ID)
	}
	KeepLog(ctx, w, r, "the machine")
	return ""
}

// AmendIn changes a service's record in one of its locations. It does nothing in one that the world leaves out.
func AmendIn(ctx context.Context, w World, s fleet.Service, location string, change func(*record.History)) error {
	if s.Machines == nil {
		if e, ok := w.Engine(location); ok {
			return Amend(ctx, e, s.Name, change)
		}
	} else if c, ok := w.Cloud(location); ok {
		return amendTags(ctx, c, s, change)
	}
	return nil
}
