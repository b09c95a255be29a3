package swift

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	plans "ringside/actions/swift"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/swift/ring"
	"ringside/views/kit"
	"ringside/views/screen"
)

// policyPicked is the result of the policy menu.
type policyPicked struct{ policy string }

// probeMenu asks which policy to use for the test object.
func (s *Screen) probeMenu() tea.Cmd {
	if s.o == nil {
		return nil
	}
	var items []kit.Item
	for _, p := range s.o.Policies {
		if p.Ring.Kind != ring.Object {
			continue
		}
		it := kit.Item{ID: p.Ring.Policy.Name, Title: p.Ring.Title(), Note: p.Ring.Quorum().String()}
		if p.Ring.Policy.Default {
			it.Note += ", default"
		}
		if p.Ring.Policy.Deprecated {
			it.Why = "deprecated: no new containers"
		}
		items = append(items, it)
	}
	if len(items) == 0 {
		items = []kit.Item{{Title: "default policy"}}
	}
	menu := kit.NewMenu("Policy for the test object", items, kit.MenuOptions{})
	return screen.Send(screen.Overlay{Dialog: menu, Answer: func(result any) tea.Msg {
		if it, ok := result.(kit.Item); ok {
			return policyPicked{it.ID}
		}
		return nil
	}})
}

// probe plans writing a test object.
func (s *Screen) probe(policy string) tea.Cmd {
	if s.o == nil {
		return nil
	}
	return screen.Send(screen.Act{Action: plans.Probe, Targets: []fleet.Target{s.o.Cluster.Target()}, Args: actions.Args{"storage-policy": policy}})
}

// lastProbe returns the result of the cluster's latest probe, or "" if there is no recent
// one.
func (s *Screen) lastProbe() (text string, look sign) {
	key := s.o.Cluster.Target().Key()
	i := slices.IndexFunc(s.snap.Runs, func(r actions.RunRecord) bool {
		return r.Kind == plans.Probe && slices.ContainsFunc(r.Targets, func(t fleet.Target) bool { return t.Key() == key })
	})
	if i < 0 {
		return "", good
	}
	r := s.snap.Runs[i]
	switch {
	case r.Unfinished():
		return "unfinished: resume it or roll it back in Runs", warn
	case !r.Status.Final():
		return "writing, reading back and deleting an object", busy
	}
	look = good
	if r.Status != actions.Succeeded {
		look = bad
	}
	return screen.Since(r.Ended, s.snap.Now) + " ago, " + sanitize.Line(plans.Result(r)), look
}
