package bmc

import (
	"context"
	"encoding/json"
	"strings"
	"time"
)

// expansion returns the query that makes the BMC put resources in place of their links, or "".
func (r *serviceRoot) expansion() (query string) {
	offer := r.Features.Expand
	switch {
	case offer.NoLinks:
		query = "?$expand=."
	case offer.ExpandAll:
		query = "?$expand=*"
	default:
		return ""
	}

	if offer.Levels {
		query += "($levels=1)"
	}
	return query
}

// isCollection reports whether a single link in the branch leads to a collection.
func (b branch) isCollection() bool { return b.kind != "" || b.property == "SimpleStorage" }

func (c component) isLink() bool { return c.hasOwnPath() && c.needsFetching("") }

func (w *walk) canExpand() bool {
	return w.expansion != "" && !w.piece.plain && w.failed == nil
}

// stopExpanding reads the rest one by one. Later readings do so too if the attempt has cost time.
func (w *walk) stopExpanding(attemptTook time.Duration) {
	w.piece.plain = true
	if attemptTook > slowReading {
		w.piece.expandFailed = true
		w.expansion = ""
	}
}

// fetchCollection is like fetch, but gets the members too if the BMC can do that.
func (w *walk) fetchCollection(ctx context.Context, path string) (text json.RawMessage) {
	if _, isRead := w.read[trimPath(path)]; isRead || !w.canExpand() || len(w.read) >= maxResources {
		return w.fetch(ctx, path)
	}

	began := time.Now()
	_, err := w.d.get(ctx, path+w.expansion, &text)
	if err == nil && hasAllMembers(text) {
		w.read[trimPath(path)] = text
		return text
	}

	took := time.Since(began)
	text = w.fetch(ctx, path)
	onlyExpandFails := err != nil && text != nil
	if onlyExpandFails || err != nil && took >= redfishAnswer {
		w.stopExpanding(took)
	}
	return text
}

// hasAllMembers reports whether an expanded collection can stand for the plain one.
func hasAllMembers(text json.RawMessage) bool {
	var list struct {
		collection
		Count *int `json:"Members@odata.count"`
	}
	switch {
	case decode(text, &list) != nil, len(list.links()) < len(list.Members):
		return false
	case list.Count == nil, list.Next != "":
		return len(list.Members) > 0
	}
	return len(list.Members) >= *list.Count
}

// expandLinks gets a list of links, such as a controller's drives, through the resource that has it.
// Whatever that leaves out is fetched on its own later.
func (w *walk) expandLinks(ctx context.Context, owner string, b branch, items []json.RawMessage) {
	if !w.canExpand() || strings.Contains(owner, "#") {
		return
	}
	wanted := 0
	for _, item := range items {
		var c component
		if decode(item, &c) == nil && c.isLink() && w.read[trimPath(c.Path)] == nil {
			wanted++
		}
	}
	if wanted < 2 {
		return
	}

	began := time.Now()
	var properties map[string]json.RawMessage
	if _, err := w.d.get(ctx, owner+w.expansion, &properties); err != nil {
		if took := time.Since(began); ctx.Err() == nil || took >= redfishAnswer {
			w.stopExpanding(took)
		}
		return
	}

	var expanded []json.RawMessage
	if json.Unmarshal(properties[b.property], &expanded) == nil {
		w.keepExpanded(expanded, b.kind)
	}
}

// keepExpanded saves fetch the requests for the items that are whole resources.
func (w *walk) keepExpanded(items []json.RawMessage, kind string) {
	for _, item := range items {
		var c component
		if decode(item, &c) == nil && c.hasOwnPath() && !c.needsFetching(kind) {
			w.read[trimPath(c.Path)] = item
		}
	}
}
