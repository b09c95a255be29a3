package swift

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// acts is the set of keys that plan an action. Each key ID is the name of an action on
// hosts.
var acts = map[keymap.ID]bool{keymap.ActOn: true, keymap.ActOff: true, keymap.ActForce: true, keymap.ActCycle: true,
	keymap.ActReset: true, keymap.ActIdentify: true}

// act plans an action on the hosts of the selected nodes. It reports nodes that match no
// host in the fleet instead of silently skipping them.
func (s *Screen) act(id keymap.ID) tea.Cmd {
	nodes := s.selected()
	if len(nodes) == 0 {
		return screen.Error("select a node first: actions work on hosts")
	}
	if lost := hostless(nodes); len(lost) > 0 {
		return screen.Error(few(lost, 3) + ": no host in the fleet has this address; add it to the host's \"ips\" in ringside.yaml")
	}
	targets := s.hosts(nodes)
	if id == keymap.Acts {
		return screen.Send(screen.Menu{Targets: targets})
	}
	return screen.Send(screen.Act{Action: string(id), Targets: targets})
}

// hostless returns the names of the nodes that match no host in the fleet.
func hostless(nodes []*swift.NodeView) (out []string) {
	for _, n := range nodes {
		if n.Host == "" {
			out = append(out, n.Name)
		}
	}
	return out
}

// hosts returns one target per distinct host of nodes. It returns nil if any node has no
// host, so that an action never runs on only part of the selection.
func (s *Screen) hosts(nodes []*swift.NodeView) (out []fleet.Target) {
	seen := map[string]bool{}
	for _, n := range nodes {
		i := slices.IndexFunc(s.snap.Fleet.Hosts, func(h fleet.Host) bool { return h.Name == n.Host })
		if i < 0 {
			return nil
		}
		if !seen[n.Host] {
			seen[n.Host] = true
			out = append(out, s.snap.Fleet.Hosts[i].Target())
		}
	}
	return out
}

// The fields of nodes and disks that can be copied.
var (
	nodeClips = []screen.ClipOf[*node]{
		{Key: "n", Title: "name", Text: func(n *node) string { return n.label }},
		{Key: "a", Title: "address", Text: func(n *node) string { return n.Name }},
		{Key: "w", Title: "reason", Text: func(n *node) string { return strings.TrimSpace(n.Why + " " + n.suspect) }},
	}
	diskClips = []screen.ClipOf[*disk]{
		{Key: "n", Title: "name", Text: func(d *disk) string { return d.label }},
		{Key: "r", Title: "ID in the rings", Text: func(d *disk) string { return d.ID() }},
		{Key: "w", Title: "reason", Text: func(d *disk) string { return d.suspect }},
	}
)

// copyMenu offers to copy a field of the selected nodes or disks, one per line.
func (s *Screen) copyMenu() tea.Cmd {
	if s.tab == nodesPage {
		items := s.nodes.Items()
		return screen.AskCopy(s.look.Theme, human.Count(len(items), "node"), screen.Clips(items, nodeClips))
	}
	items := s.disks.Items()
	return screen.AskCopy(s.look.Theme, human.Count(len(items), "disk"), screen.Clips(items, diskClips))
}

// clusterPicked is the result of the cluster menu.
type clusterPicked struct{ name string }

func (s *Screen) clusterMenu() tea.Cmd {
	if len(s.snap.Clusters) < 2 {
		return screen.Error("only one cluster is configured")
	}
	items := make([]kit.Item, len(s.snap.Clusters))
	for i, o := range s.snap.Clusters {
		n := o.NodeCount()
		items[i] = kit.Item{ID: o.Cluster.Name, Title: o.Cluster.Name, Note: upOf(n, " nodes")}
	}
	menu := kit.NewMenu("Cluster", items, kit.MenuOptions{Filter: true, Selected: s.o.Cluster.Name})
	return screen.Send(screen.Overlay{Dialog: menu, Answer: func(result any) tea.Msg {
		if it, ok := result.(kit.Item); ok {
			return clusterPicked{it.ID}
		}
		return nil
	}})
}

// pick switches to the named cluster.
func (s *Screen) pick(name string) tea.Cmd {
	for i, o := range s.snap.Clusters {
		if o.Cluster.Name == name && i != s.at {
			s.unmark()
			s.at, s.o, s.detail = i, o, nil
			s.load()
			return tea.Batch(s.rethink(), s.figures.work(o))
		}
	}
	return nil
}
