package images

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/impact/stock"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// named returns a Removal for the items that the user chose, and a finding for each one
// that it skips.
func named(items []*stock.Item) (r stock.Removal, findings []actions.Finding) {
	tell := func(it *stock.Item, key string, level actions.Level, text string) {
		findings = append(findings, actions.Finding{Guard: "needed", Key: key, Level: level, Subject: it.Target.String(), Text: text})
	}
	var free []*stock.Item
	for _, it := range items {
		var users []string
		for _, c := range it.Users {
			users = append(users, fmt.Sprintf("%s (%s)", c.Name, c.State))
		}
		switch {
		case len(users) > 0:
			tell(it, "containers", actions.Warn, "is still needed by "+human.Few(users, 3)+"; skipped")
		case it.Bound:
			tell(it, "other", actions.Warn, "is still needed by "+it.Why+"; skipped")
		default:
			if free = append(free, it); it.Use == stock.Kept {
				tell(it, "kept", actions.Note, "a prune would keep it: "+it.Why)
			}
		}
	}
	r = stock.Remove(free)
	for _, it := range r.Parents {
		tell(it, "child", actions.Warn, "is still needed by an image that this engine built on it; skipped")
	}
	return r, findings
}

// kept summarizes what a prune keeps, and why.
func kept(kind string, items []*stock.Item, r stock.Removal) []actions.Finding {
	n := map[stock.Use]int{stock.Unused: -len(r.Items)}
	for _, it := range items {
		n[it.Use]++
	}
	why := map[stock.Use]string{stock.Running: "in use", stock.Stopped: "for stopped containers"}
	if why[stock.Kept], why[stock.Unused] = "base images, releases or on hold", "not in this prune"; kind == fleet.KindVolume {
		why[stock.Kept], why[stock.Unused] = "for sandboxes, holds, records or external storage", "named or too recent"
	}
	var parts []string
	for _, u := range slices.Backward(stock.Uses) {
		if n[u] > 0 {
			parts = append(parts, fmt.Sprint(n[u], " ", why[u]))
		}
	}
	if parts == nil {
		return nil
	}
	return []actions.Finding{{Guard: "needed", Key: "count", Level: actions.Note, Text: "keeps " + human.Count(len(items)-len(r.Items), kind) + ": " + strings.Join(parts, ", ")}}
}

// aliases lists the tags that are removed along with an image. A user who chose one tag may
// expect the others to stay, as with docker rmi, so the plan shows a warning.
func aliases(r stock.Removal, held stock.Held, chosen bool) (out []actions.Finding) {
	for _, it := range r.Items {
		if it.Image == nil {
			continue
		}
		f := actions.Finding{Guard: "tags", Level: actions.Note, Subject: it.Target.String()}
		if chosen {
			f.Level = actions.Warn
		}
		if tags := it.Image.Tags; len(tags) > 1 {
			f.Text = "is removed with all its tags: " + strings.Join(tags, ", ")
			out = append(out, f)
		}
		if name := held.Alias(it); name != "" {
			f.Guard, f.Key, f.Level, f.Text = "hold", "held", actions.Block, "is on hold as "+name+"; skip it or remove the hold"
			out = append(out, f)
		}
	}
	return out
}

// lost warns about items that may exist nowhere else.
func lost(r stock.Removal, copies map[*stock.Item]string) []actions.Finding {
	var only []*stock.Item
	var names []string
	for _, it := range r.Items {
		if it.Image != nil && copies[it] == "" && mayBeMissed(it) || it.Volume != nil && it.Size != 0 {
			only, names = append(only, it), append(names, it.Target.Scope+"/"+it.Short())
		}
	}
	if only == nil {
		return nil
	}
	text := "cannot be pulled again, because no registry is known to have "
	if only[0].Volume != nil {
		text = "the data is lost permanently: " + stock.Remove(only).Amount() + " in "
	}
	return []actions.Finding{{Guard: "data", Key: "volumes", Level: actions.Warn, Text: text + human.Few(names, 3)}}
}

// deploying warns about a deploy on the same engine. A deploy pulls its image before it
// creates the container, so for a moment the image looks unused.
func deploying(r stock.Removal) (out []actions.Finding) {
	seen := map[*docker.Images]bool{nil: true}
	for _, it := range r.Items {
		if seen[it.Among] {
			continue
		}
		seen[it.Among] = true
		for _, img := range it.Among.List {
			for _, c := range img.Users {
				if service := c.Labels[fleet.LabelLock]; service != "" {
					out = append(out, actions.Finding{Guard: "lock", Key: "deploy", Level: actions.Warn, Subject: c.Engine,
						Text: "a run on " + service + " is in progress and may need an image that it has just pulled; wait until it ends"})
				}
			}
		}
	}
	return out
}
