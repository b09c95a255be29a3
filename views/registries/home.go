package registries

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/registry"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
	"ringside/views/screen/syncs"
)

// atHome is the registries pane on the home screen: each sync's progress, then the tags
// missing from the targets.
var atHome = screen.HomePane{
	Pane: summary.Pane{Half: true, Good: 5,
		Columns: []kit.Column{{Min: 1, Want: 1}, {Min: 8, Want: 10}, {Min: 16, Want: 24, Flex: true}, {Min: 5, Want: 5, Right: true, Priority: 1}}},
	Read: func(s screen.Snapshot) summary.Content {
		list := syncs.Read(s.Fleet, s.State, s.Runs, s.Now)
		if len(list) == 0 {
			return summary.Content{None: true}
		}
		c := summary.Content{Census: summary.Census{Source: "sync", All: len(list)}}
		behind, tags := 0, 0
		for i := range list {
			y := &list[i]
			c.Rows = append(c.Rows, syncRow(y, s))
			c.Census.Add(y.Entry, s.Now)
			if y.Facts != nil {
				behind, tags = behind+y.Facts.Counts.Behind(), tags+y.Facts.Counts.Tags()
			}
		}
		c.Rows = append(c.Rows, lacking(list, s)...)
		c.Census.Counted = human.Count(tags, "tag")
		if behind > 0 {
			c.Notes = summary.Says(fmt.Sprintf("%s behind", human.Count(behind, "tag")), fmt.Sprintf("%d behind", behind))
		}
		return c
	},
}

// syncRow summarizes a sync in one row: status, progress, throughput and age.
func syncRow(y *syncs.Sync, s screen.Snapshot) summary.Row {
	r := summary.Row{Key: y.Target.Key(), Target: y.Target, Sign: syncSigns[y.Status.Kind], Dim: y.Facts != nil && y.Status.Kind == syncs.Stale}
	var parts []string
	if y.Status.Kind == syncs.Moving {
		if share, ok := y.Progress.Share(); ok {
			parts = append(parts, fmt.Sprintf("%.0f%%", math.Floor(100*share)))
		}
		if y.Progress.LeftKnown {
			parts = append(parts, kit.Age(y.Progress.Left)+" left")
		}
		if parts == nil {
			parts = append(parts, y.Status.Word)
		}
	} else {
		parts = append(parts, y.Status.Word)
	}
	if rate, ok := y.Rate(); ok {
		parts = append(parts, syncs.Speed(rate))
	}
	if y.Status.Kind == syncs.Moving {
		parts = append(parts, fmt.Sprintf("%d of %s", y.Progress.Ended, human.Count(y.Progress.Tags, "tag")))
	}
	if y.Status.Kind == syncs.Behind && !y.Facts.LastMatch.IsZero() {
		parts = append(parts, "matched "+screen.Since(y.Facts.LastMatch, s.Now)+" ago")
	}
	age := ""
	if !y.Entry.At.IsZero() {
		age = "<" + kit.Age(screen.Within(s.Now.Sub(y.Entry.At)))
	}
	r.Cells = []string{y.Spec.Name, strings.Join(parts, ", "), age}
	r.Drawn = summary.Drawn{At: 1, Text: func(t *kit.Theme, w int) string { return fits(t, parts, y, w-syncBeside) }}
	return r
}

// syncBeside is the width taken by the pane's frame and other columns.
const syncBeside = 23

// fits joins as many parts as fit in w columns, and adds a throughput sparkline if there is
// room left.
func fits(t *kit.Theme, parts []string, y *syncs.Sync, w int) string {
	n := len(parts)
	for n > 1 && kit.Width(strings.Join(parts[:n], ", ")) > w {
		n--
	}
	text := strings.Join(parts[:n], ", ")
	if !y.Flowing {
		return text
	}
	if room := min(20, len(y.Activity.History), w-kit.Width(text)-1); room >= 4 && n == len(parts) {
		text += " " + t.Busy.Paint(t.Sparkline(y.Activity.History, room, 0))
	}
	return text
}

var syncSigns = [...]summary.Sign{syncs.Unread: summary.Unknown, syncs.Unreadable: summary.Bad, syncs.Stale: summary.Warn, syncs.Unsure: summary.Unknown, syncs.Behind: summary.Warn, syncs.Moving: summary.Busy, syncs.Equal: summary.Good}

// lackingMost is the maximum number of tags listed below the syncs.
const lackingMost = 5

// lacking returns the tags missing from the targets, most recently changed first. There may
// be thousands, so it keeps only the top few as it scans.
func lacking(list []syncs.Sync, s screen.Snapshot) (out []summary.Row) {
	type lack struct {
		of   *registry.Facts
		repo *registry.Repository
		tag  *registry.Tag
	}
	var newest []lack
	for i := range list {
		f := list[i].Facts
		if f == nil {
			continue
		}
		for _, r := range f.Repositories {
			for j := range r.Tags {
				t := &r.Tags[j]
				if t.State != registry.Gone && t.State != registry.Moved {
					continue
				}
				at := len(newest)
				for at > 0 && t.Since.After(newest[at-1].tag.Since) {
					at--
				}
				if at < lackingMost {
					newest = slices.Insert(newest[:min(len(newest), lackingMost-1)], at, lack{f, r, t})
				}
			}
		}
	}
	for _, l := range newest {
		from, _ := s.Fleet.Registry(l.of.From.Registry)
		target := from.TagTarget(l.repo.Name, l.tag.Name)
		since := screen.Since(l.tag.Since, s.Now)
		if l.tag.Older {
			since = ">" + since
		}
		out = append(out, summary.Row{Key: l.of.Sync + " " + target.Key(), Target: target, Sign: summary.Warn,
			Cells: []string{string(l.tag.State), l.repo.Name + ":" + l.tag.Name, since}})
	}
	return out
}
