package change

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"

	"ringside/backends/base/bound"
	"ringside/backends/base/records"
)

// ThisMachine stands for localhost among the hosts of a play. No host can have this name.
const ThisMachine = "(localhost)"

// Outline is what one dry run showed of a playbook across its hosts.
type Outline struct {
	Hosts []string      `json:"hosts"` // those that were asked for
	Plays []PlayOutline `json:"plays"`
}

// PlayOutline describes a play. Hosts have their names in the fleet.
type PlayOutline struct {
	Name     string     `json:"name"`
	Listed   []string   `json:"listed"`  // its hosts without --limit
	Batches  [][]string `json:"batches"` // Ansible's own
	Serial   bool       `json:"serial"`
	NewGroup bool       `json:"new_group"` // it names a group that the inventory lacks
	Open     bool       `json:"open"`      // its hosts are known only when it runs

	Ties  []string   `json:"ties"`  // what would mean something else in smaller batches: "run_once"
	Tiers [][]string `json:"tiers"` // without ties: its hosts, in sets that must follow each other
}

// Aborts reports whether Ansible may end the playbook when that many of the play's hosts fail.
func (p PlayOutline) Aborts(failures int) bool {
	losesBatch := p.Serial && slices.ContainsFunc(p.Batches, func(batch []string) bool { return len(batch) <= failures })
	return losesBatch || slices.Contains(p.Ties, "any_errors_fatal") || slices.Contains(p.Ties, "max_fail_percentage")
}

// MakesGroups reports whether the play changes the inventory for those after it.
func (p PlayOutline) MakesGroups() bool {
	return slices.Contains(p.Ties, "group_by") || slices.Contains(p.Ties, "add_host")
}

func (b *Store) outlinePath(preview string) string {
	return filepath.Join(b.state, "runs", preview+".outline")
}

// Outline returns the outline that a Preview names.
func (b *Store) Outline(preview string) (o Outline, _ error) {
	text, err := bound.File(b.outlinePath(preview), maxReport)
	if err != nil {
		return o, err
	}
	return o, json.Unmarshal(text, &o)
}

// SaveOutline keeps the outline of a finished dry run, under the ID of its run.
func (p Play) SaveOutline(hosts []string) error {
	events, _ := p.events() // Results reports a damaged report
	named := p.store.named()
	for i, e := range events {
		events[i].Host = cmp.Or(named[e.Host].Name, e.Host)
		events[i].On = cmp.Or(named[e.On].Name, e.On)
	}
	return records.Save(p.store.outlinePath(p.run), Outline{hosts, outlinePlays(events)})
}

func outlinePlays(events []event) (plays []PlayOutline) {
	byPlay := map[int][]event{}
	for _, e := range events {
		byPlay[e.Play] = append(byPlay[e.Play], e)
	}

	unseen, groupsUnsure := false, false
	for number := 1; byPlay[number] != nil; number++ {
		play := outlinePlay(byPlay[number])
		play.Open = play.Open || (play.NewGroup && groupsUnsure)
		plays = append(plays, play)

		unseen = unseen || slices.ContainsFunc(byPlay[number], func(e event) bool { return e.Unchecked || e.Failed })
		groupsUnsure = groupsUnsure || (unseen && play.MakesGroups())
	}
	return plays
}

func outlinePlay(events []event) (play PlayOutline) {
	var hosts []string
	tie := func(what string) {
		if !slices.Contains(play.Ties, what) {
			play.Ties = append(play.Ties, what)
		}
	}
	for _, e := range events {
		switch {
		case e.Outline != nil:
			play, hosts = *e.Outline, slices.Concat(e.Outline.Batches...)
			play.Name = clip(play.Name)
		case e.Tie != "":
			tie(clip(e.Tie))
		case e.On != "" && e.On != e.Host && slices.Contains(hosts, e.On):
			tie("delegate_to among its hosts")
		}
	}

	if slices.Contains(hosts, ThisMachine) {
		tie("localhost")
	}
	if play.Ties == nil && !play.Serial && hosts != nil {
		if play.Tiers = orderTracks(findTracks(hosts, events)); play.Tiers == nil {
			tie("tasks that alternate between its hosts")
		}
	}
	return play
}

// track is a set of hosts for which a play's conditions pick the same tasks. Tasks go by their numbers.
type track struct {
	hosts   []string
	picked  []int
	changes map[int]bool
}

func findTracks(hosts []string, events []event) (tracks []*track) {
	changes, changesAny := map[string][]int{}, map[int]bool{}
	for _, e := range events {
		if _, changed := e.effect(); changed {
			changes[e.Host] = append(changes[e.Host], e.Step)
			changesAny[e.Step] = true
		}
	}
	picked := map[string][]int{}
	for _, e := range events {
		if e.Picked && changesAny[e.Step] && !slices.Contains(picked[e.Host], e.Step) {
			picked[e.Host] = append(picked[e.Host], e.Step)
		}
	}

	byTasks := map[string]*track{}
	for _, host := range hosts {
		key := fmt.Sprint(picked[host])
		if byTasks[key] == nil {
			byTasks[key] = &track{picked: picked[host], changes: map[int]bool{}}
			tracks = append(tracks, byTasks[key])
		}

		t := byTasks[key]
		t.hosts = append(t.hosts, host)
		for _, task := range changes[host] {
			t.changes[task] = true
		}
	}
	return tracks
}

// precedes reports whether t changes something before the other does, in tasks that they do not both share.
func (t *track) precedes(other *track) bool {
	differs := func(task int) bool { return slices.Contains(t.picked, task) != slices.Contains(other.picked, task) }
	for earlier := range t.changes {
		for later := range other.changes {
			if earlier < later && (differs(earlier) || differs(later)) {
				return true
			}
		}
	}
	return false
}

// orderTracks returns the hosts of each track in an order that keeps that of their tasks, or nil if
// there is none.
func orderTracks(tracks []*track) (tiers [][]string) {
	for len(tracks) > 0 {
		first := slices.IndexFunc(tracks, func(t *track) bool {
			return !slices.ContainsFunc(tracks, func(other *track) bool { return other != t && other.precedes(t) })
		})
		if first < 0 {
			return nil
		}
		tiers = append(tiers, tracks[first].hosts)
		tracks = slices.Delete(tracks, first, first+1)
	}
	return tiers
}
