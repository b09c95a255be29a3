package swift

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// DescribeCluster says whether a cluster's data can be read and written.
func DescribeCluster(o *swift.Overview) (summary.Sign, string) {
	var f figures
	for _, p := range o.Policies {
		f.add(p.Figures)
	}

	proxies := o.ProxyCount()
	switch {
	case len(o.Policies) == 0:
		return unsure, "The rings have not been read."
	case o.NobodyAnswers:
		return unsure, "No node answers: check this machine's network."
	case f.below[0] == 0 && isBeingRead(o):
		return unsure, "Some nodes have not reported yet."
	case proxies.Total > 0 && proxies.Down == proxies.Total:
		return bad, "No proxy serves users. Partitions: " + f.text() + "."
	case errors.Is(o.APIErr, swift.ErrServerError):
		return bad, "The API answers with errors. Partitions: " + f.text() + "."
	}

	look, text := f.describe()
	if proxy := o.FindOddProxy(); proxy != "" && look != bad {
		return unsure, "The " + proxy + " has another ring or swift.conf. On the nodes: " + f.text() + "."
	}
	if len(o.Rings.Broken) > 0 && look != bad {
		return unsure, "A ring file cannot be read. In the other rings: " + f.text() + "."
	}
	return look, text
}

// describe counts an unknown disk as down, but says that it does.
func (f figures) describe() (sign, string) {
	partitions := func(n [2]int) string {
		if n[0] == n[1] {
			return human.Count(n[0], "partition")
		}
		return fmt.Sprintf("%d to %d partitions", n[0], n[1])
	}

	switch {
	case f.unreadable[0] > 0:
		return bad, "Some data cannot be read: " + partitions(f.unreadable) + "."
	case f.unreadable[1] > 0:
		return bad, "Some data may be unreadable: " + partitions(f.unreadable) + "."
	case f.below[0] > 0:
		return bad, "Everything can be read, but writes lack a quorum in " + partitions(f.below) + "."
	case f.below[1] > 0:
		return unsure, "Everything can be read, but writes may lack a quorum in " + partitions(f.below) + "."
	case f.degraded[1] == 1:
		return warn, "Everything can be read and written. A copy is missing in " + partitions(f.degraded) + "."
	case f.degraded[1] > 0:
		return warn, "Everything can be read and written. " + partitions(f.degraded) + " lack a copy."
	}
	return good, "Everything can be read and written, and every primary disk is up."
}

// describe words the cluster as it would be.
func (v verdict) describe() (sign, string) {
	var f figures
	for _, ring := range v.figures {
		f.add(ring.Then)
	}
	return f.describe()
}

// describeMargin says which further node may go down, or returns "" while that is unknown.
func (s *Screen) describeMargin() string {
	var costs []loss
	safe, unsafe := map[string]int{}, map[string]int{}
	for _, n := range s.nodes.All() {
		switch {
		case !n.judged, n.loss.replicas == 0:
		case n.loss.safe():
			safe[zone(n.NodeView)]++
		default:
			unsafe[zone(n.NodeView)]++
			costs = append(costs, n.loss)
		}
	}

	isDown := func(n *node) bool { return n.State != swift.Up || s.nodes.IsMarked(n) }
	isWhole := !slices.ContainsFunc(s.nodes.All(), isDown)
	switch {
	case !s.ask.current(), isBeingRead(s.o), len(safe)+len(unsafe) == 0:
		return ""
	case costs == nil && isWhole:
		return "Any one node can go down."
	case costs == nil:
		return "Any one more node can go down."
	}

	cost := describeWorst(costs)
	zones, nodes := slices.Sorted(maps.Keys(safe)), 0
	for _, n := range safe {
		nodes += n
	}
	switch {
	case nodes == 0 && isWhole:
		return "Losing any node " + cost
	case nodes == 0:
		return "Any further node " + cost
	case slices.ContainsFunc(zones, func(z string) bool { return unsafe[z] > 0 }):
		return fmt.Sprintf("One of %s can go down. Any other %s", human.Count(nodes, "node"), cost)
	}

	for i, name := range zones {
		at := slices.IndexFunc(s.nodes.All(), func(n *node) bool { return zone(n.NodeView) == name })
		zones[i] = shortZone(s.o, s.nodes.All()[at])
	}
	return "A node of " + human.Few(zones, 3) + " can go down. Any other " + cost
}

// describeWorst names the worst harm that the loss of one of several nodes does.
func describeWorst(losses []loss) string {
	var unreadable, belowQuorum []int
	for _, l := range losses {
		unreadable = append(unreadable, l.unreadable)
		belowQuorum = append(belowQuorum, l.belowQuorum)
	}

	switch least, most := slices.Min(unreadable), slices.Max(unreadable); {
	case most == 0:
		return "costs " + span(slices.Min(belowQuorum), slices.Max(belowQuorum)) + " partitions their quorum."
	case least == 0:
		return "breaks a quorum, or makes up to " + human.Count(most, "partition") + " unreadable."
	case least == most:
		return "makes " + human.Count(most, "partition") + " unreadable."
	default:
		return "makes " + span(least, most) + " partitions unreadable."
	}
}

// answerFor says how a node is.
func (s *Screen) answerFor(n *node) screen.Answer {
	subject := s.o.Target(n.NodeView)
	if n.Host != "" { // the problems of a host include those of its node
		subject = fleet.Target{Kind: fleet.KindHost, Name: n.Host}
	}

	a := s.snap.AnswerFor(subject)
	hasProblem := slices.ContainsFunc(a.Points, func(p screen.Point) bool { return p.Sign == bad || p.Sign == warn })
	switch {
	case n.State != swift.Up:
		a.Say(nodeSign(n), cmp.Or(n.Why, n.word))
	case hasProblem:
	case n.suspect != "":
		a.Say(nodeSign(n), n.suspect)
	default:
		a.Say(good, "It answers, and its disks are healthy.")
	}

	var disks []string
	for _, d := range n.Devices {
		if part, isKnown := d.Fullness(); d.State != swift.DeviceOK {
			disks = append(disks, d.Name+" "+string(d.State))
		} else if isKnown {
			disks = append(disks, d.Name+" "+percent(part))
		}
	}
	if n.State == swift.Up {
		a.AddVitals(s.look.Theme, disks...)
	}
	if n.judged && n.loss.replicas > 0 && s.ask.current() {
		a.AddFact("If it fails", n.loss.describe())
	}
	return a
}

func (l loss) describe() string {
	switch {
	case l.unreadable > 0:
		return human.Count(l.unreadable, "more partition") + " cannot be read"
	case l.belowQuorum > 0:
		return human.Count(l.belowQuorum, "more partition") + " without a quorum"
	}
	return "no partition loses its quorum"
}

func previewNode(s *Screen, n *node, w, h int) lists.Preview {
	return lists.Preview{Title: n.label, Note: n.Name + " " + zone(n.NodeView), Lines: s.answerFor(n).Lines(s.look, s.snap.Now, w, h)}
}

// takeNextStep is for the open node, or the one under the cursor.
func (s *Screen) takeNextStep() tea.Cmd {
	n, ok := s.nodes.Current()
	if s.detail != nil {
		n, ok = s.nodes.Find(s.detail.name)
	}
	if !ok {
		return nil
	}
	return s.answerFor(n).TakeNextStep()
}
