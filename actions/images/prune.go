// Package images implements the plans that remove images and volumes. A plan lists every
// item when it is built, and each step rechecks that its item is unused. Nothing is forced,
// and the engine's own prune is never used, so only the items in the confirmed plan are
// removed.
package images

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/planning/impact/stock"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Engines looks up engines by name. It is implemented by docker.Set.
type Engines interface {
	Engine(name string) (*docker.Engine, bool)
}

var olderThan = actions.Arg{Name: "older-than", Help: "only items older than this, such as 30d or 12h",
	Check: func(text string) error { _, err := age(text); return err }}

// Images returns the actions on images.
func Images(engines Engines) []actions.Action {
	return []actions.Action{
		action(engines, fleet.KindImage, "remove", "Remove images that no container uses."),
		action(engines, fleet.KindImage, "prune", "Remove all unneeded images.",
			actions.Arg{Name: "dangling", Flag: true, Default: "false", Help: "only untagged images"}, olderThan),
	}
}

// Volumes returns the actions on volumes.
func Volumes(engines Engines) []actions.Action {
	return []actions.Action{
		action(engines, fleet.KindVolume, "remove", "Remove volumes that no container uses, with their data."),
		action(engines, fleet.KindVolume, "prune", "Remove all unneeded anonymous volumes.",
			actions.Arg{Name: "named", Flag: true, Default: "false", Help: "also remove named volumes"}, olderThan),
	}
}

// age parses a duration that is not negative.
func age(text string) (time.Duration, error) {
	d, err := human.ParseSpan(text)
	if err != nil || d < 0 {
		return 0, errors.New("must be a duration, such as 30d or 12h")
	}
	return d, nil
}

func action(engines Engines, kind, verb, help string, args ...actions.Arg) actions.Action {
	id := kind + "." + verb
	return actions.Action{ID: id, Verb: verb, Title: strings.ToUpper(verb[:1]) + verb[1:] + " " + kind + "s", Help: help, Takes: kind, Many: true, Args: args,
		Menu: actions.Menu{Group: actions.GroupRemove},
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			var held, spared stock.Held
			if env.Ledger != nil {
				holds, err := env.Ledger.Holds(ctx)
				if err != nil {
					return nil, fmt.Errorf("cannot read holds: %w", err)
				}
				held = Held(holds, env.Now())
			}
			if verb == "prune" { // for the remove action, a hold blocks the plan instead
				spared = held
			}
			items, findings := read(ctx, engines, targets, spared)
			var r stock.Removal
			var left []actions.Finding
			if verb == "prune" {
				r = Rule(args, env.Now()).Pruned(items)
				left = kept(kind, items, r)
			} else {
				r, left = named(items)
			}
			if findings = append(findings, left...); len(r.Items) == 0 {
				return nil, nothing(verb, findings)
			}
			elsewhere := copies(ctx, engines, r.Items)
			p, err := paramsOf(verb, r, elsewhere).plan(id, engines)
			if err == nil {
				frees := actions.Finding{Guard: "space", Level: actions.Note, Text: "frees " + r.Amount() + " in " + human.Count(len(r.Items), kind)}
				p.Findings = actions.Fold(slices.Concat([]actions.Finding{frees}, findings, aliases(r, held, verb == "remove"), lost(r, elsewhere), deploying(r)))
			}
			return p, err
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, _ *actions.Env, p params) (*actions.Plan, error) {
			return p.plan(id, engines)
		})}
}

// Rule returns the rule described by a prune's arguments.
func Rule(args actions.Args, now time.Time) stock.Rule {
	rule := stock.Rule{Dangling: args["dangling"] == "true", Named: args["named"] == "true"}
	if d, err := age(args[olderThan.Name]); err == nil {
		rule.Before = now.Add(-d)
	}
	return rule
}

// Held returns the targets that are on hold.
func Held(holds []actions.Hold, now time.Time) stock.Held {
	out := stock.Held{}
	for _, h := range holds {
		if h.Until.IsZero() || h.Until.After(now) {
			out[h.Target.Key()] = true
		}
	}
	return out
}

// read returns the current state of the targets, and a finding for those that it cannot find.
func read(ctx context.Context, engines Engines, targets []fleet.Target, held stock.Held) (items []*stock.Item, findings []actions.Finding) {
	ctx, cancel := context.WithTimeout(ctx, docker.StockLimit)
	defer cancel()
	var mu sync.Mutex
	var wg safe.Group
	found, failed, partial := map[string]*stock.Item{}, map[string]error{}, map[string]string{}
	for i, t := range targets {
		if slices.ContainsFunc(targets[:i], func(o fleet.Target) bool { return o.Scope == t.Scope }) {
			continue
		}
		wg.Go("read "+t.Kind+"s of "+t.Scope, func() {
			list, gap, err := readEngine(ctx, engines, t, held)
			mu.Lock()
			defer mu.Unlock()
			failed[t.Scope], partial[t.Scope] = err, gap
			for _, it := range list {
				found[it.Key()] = it
			}
		})
	}
	wg.Wait()
	seen := map[string]bool{}
	for _, t := range targets {
		switch err := failed[t.Scope]; {
		case seen[t.Key()] || seen[t.Scope]:
		case err != nil:
			seen[t.Scope] = true
			findings = append(findings, actions.Finding{Guard: "stale", Key: "unread", Level: actions.Block, Unchecked: true, Subject: t.Scope,
				Text: fmt.Sprintf("cannot be read: %s; skip it, or override to continue with the others", fleet.Short(err))})
		case found[t.Key()] == nil && partial[t.Scope] != "":
			findings = append(findings, actions.NotChecked("stale/partial", t.String(), "is not listed, but the engine's list is incomplete: "+partial[t.Scope]))
		case found[t.Key()] == nil:
			findings = append(findings, actions.Finding{Guard: "stale", Key: "gone", Level: actions.Note, Subject: t.String(), Text: "is already gone"})
		default:
			items = append(items, found[t.Key()])
		}
		seen[t.Key()] = true
	}
	return items, findings
}

// readEngine lists the items of t's kind on its engine. gap says why some may be missing.
func readEngine(ctx context.Context, engines Engines, t fleet.Target, held stock.Held) (items []*stock.Item, gap string, err error) {
	e, ok := engines.Engine(t.Scope)
	if !ok {
		return nil, "", errors.New("it is not in the fleet")
	}
	if t.Kind == fleet.KindVolume {
		f, err := e.Volumes(ctx)
		if err != nil {
			return nil, "", err
		}
		return stock.Volumes(f, held), f.Gap, nil
	}
	f, err := e.Images(ctx, true)
	if err != nil {
		return nil, "", err
	}
	return stock.Images(f, held), "", nil
}

// nothing returns the error for a plan without steps.
func nothing(verb string, findings []actions.Finding) error {
	err, why := actions.ErrNothingToDo, ""
	for _, f := range actions.Fold(findings) {
		if why += "; " + strings.TrimSpace(f.Subject+" "+f.Text); f.Level > actions.Note {
			err = errors.New("not possible, so nothing was changed")
		}
	}
	return fmt.Errorf("%s: %w%s", verb, err, why)
}
