package impact

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// ClusterTarget names a Swift cluster as actions and screens do.
func ClusterTarget(c fleet.Cluster) fleet.Target {
	return fleet.Target{Kind: fleet.KindCluster, Name: c.Name, Site: c.Site, Environment: c.Environment}
}

// Limits of what is normal in a Swift cluster. Those of the passes and the clock
// are what operators of large clusters alert on in public charts.
const (
	PassLimit  = 3 * time.Hour      // since the oldest finished pass of a replicator
	FullWithin = 3 * 24 * time.Hour // until a disk is full at its pace
	FullLimit  = 0.95               // of a disk's size
	DriftLimit = 5 * time.Second    // of a node's clock; Swift orders writes by it
	asyncLimit = 100                // updates that wait on one node and do not get fewer
	asyncLeast = 10                 // that wait where there was next to none
)

// Swift finds what is wrong with a cluster, worst first. Hosts of quiet are on
// hold: that their nodes do not answer is not told.
func Swift(o *swift.Overview, quiet map[string]string) []Problem {
	l := &cluster{o: o, quiet: quiet}
	for _, look := range clusterLooks {
		look(l)
	}
	Sort(l.out)
	return l.out
}

// cluster is an overview while it is looked at.
type cluster struct {
	o     *swift.Overview
	quiet map[string]string
	out   []Problem
}

// clusterLooks look for one kind of trouble each.
var clusterLooks = []func(*cluster){
	unreadRings, lostPartitions, silentNodes, deadServers, badDisks, emptyDisks, fullDisks, driftingConf, staleRings, oldPasses, wrongClocks,
	waitingUpdates, failingDaemons, deafProxies, openLinks,
}

// add notes a problem of the whole cluster. ID tells it from the others.
func (l *cluster) add(id string, s Severity, since time.Time, text, why, do string) {
	l.out = append(l.out, Problem{ID: "swift/" + l.o.Cluster.Name + "/" + id, Severity: s, System: "swift",
		Subject: ClusterTarget(l.o.Cluster), Text: text, Why: why, Do: do, Since: since})
}

// on notes a problem of one node.
func (l *cluster) on(n *swift.NodeView, id string, s Severity, since time.Time, text, why, do string) {
	l.add(id+"/"+n.Name, s, since, text, why, do)
	l.out[len(l.out)-1].Subject = l.o.Target(n)
}

// each notes what several nodes have in common: as one problem of the cluster when
// there are more than a few, else node by node.
func (l *cluster) each(list []*swift.NodeView, id string, s Severity, since func(*swift.NodeView) time.Time,
	one func(*swift.NodeView) string, many string, why func(*swift.NodeView) string, do string) {
	const few = 2
	if len(list) <= few {
		for _, n := range list {
			l.on(n, id, s, since(n), one(n), why(n), do)
		}
		return
	}
	names := make([]string, len(list))
	first := since(list[0])
	for i, n := range list {
		names[i] = n.Label()
		if at := since(n); at.Before(first) {
			first = at
		}
	}
	l.add(id, s, first, fmt.Sprintf("%d of %d nodes %s", len(list), len(l.o.Nodes), many), fleet.Fold(names)+"; "+why(list[0]), do)
}

func unreadRings(l *cluster) {
	switch o := l.o; {
	case o.Rings == nil && o.RingsErr == nil: // not read yet
	case o.Rings == nil:
		l.add("rings", Critical, time.Time{}, "its rings cannot be read, so nothing is known of it", o.RingsErr.Error(), "see clusters: in the configuration; ringside check tests it")
	case o.RingsErr != nil:
		l.add("rings", Warning, time.Time{}, "its rings cannot be read any more; figures rest on the last ones", o.RingsErr.Error(), "ringside check tests it")
	default:
		for _, b := range o.Rings.Broken {
			severity, text := Warning, b.Name+" cannot be read here"
			switch {
			case unknownRing(o, b):
				severity, text = Critical, text+": nothing is known of its partitions"
			case strings.HasSuffix(b.Name, ".ring.gz"):
				text += "; figures rest on the last good one"
			case b.Name == "swift.conf" && o.Rings.Conf == nil:
				text += ": every policy counts as replicated"
			}
			l.add("rings/"+b.Name, severity, time.Time{}, text, o.Rings.From+": "+b.Why, "copy it from a node that has it whole")
		}
	}
}

// unknownRing reports a ring file that cannot be read and never could.
func unknownRing(o *swift.Overview, b swift.Broken) bool {
	name, isRing := strings.CutSuffix(b.Name, ".ring.gz")
	_, known := o.Rings.Ring(name)
	return isRing && !known
}

func lostPartitions(l *cluster) {
	var lost, weak, doubtful figures
	for _, p := range l.o.Policies {
		c := p.Figures.AtLeast
		doubtful.add(p, p.Figures.AtMost.Unreadable-c.Unreadable)
		lost.add(p, c.Unreadable)
		weak.add(p, c.BelowQuorum-c.Unreadable)
	}
	why := "off: " + some(offNow(l.o))
	if lost.total > 0 {
		l.add("unreadable", Critical, time.Time{}, "partitions are unreadable: "+lost.String(), "every primary that holds them is off; "+why, "bring a node or disk of them back first; 4 shows which are off")
	}
	if empty := lacking(l.o); doubtful.total > 0 && len(empty) > 0 && l.o.NodeCount().Unknown == 0 {
		l.add("perhaps-unreadable", Critical, time.Time{}, "partitions may be unreadable: up to "+doubtful.String(), "their last copies are on disks that have not got their data yet: "+some(diskNames(empty))+"; "+why,
			"bring a node or disk back that has them")
	}
	if weak.total > 0 {
		l.add("quorum", Critical, time.Time{}, "below primary quorum: "+weak.String()+"; "+weak.writes(), why, "take nothing else down; 4 shows which are off")
	}
}

// offNow names what is off: nodes, servers of nodes that answer, and disks.
func offNow(o *swift.Overview) (out []string) {
	for _, n := range o.Nodes {
		if n.State == swift.Down {
			out = append(out, n.Label())
		}
		for _, d := range n.Dead() {
			out = append(out, d.String()+" of "+n.Label())
		}
	}
	for _, d := range o.Devices {
		if d.Node.State == swift.Up && d.State != swift.DeviceOK && d.State != swift.NotKnown {
			out = append(out, d.Label())
		}
	}
	return out
}

// figures are numbers of partitions by ring.
type figures struct {
	total    int
	parts    []string
	erasure  []string // rings of erasure-coded policies among them
	replicas bool     // there are others
}

func (f *figures) add(p *swift.PolicyView, n int) {
	if n <= 0 {
		return
	}
	f.total += n
	f.parts = append(f.parts, fmt.Sprintf("%d of %s", n, p.Ring.Title()))
	if p.Ring.Quorum().Erasure() {
		f.erasure = append(f.erasure, p.Ring.Title())
	} else {
		f.replicas = true
	}
}

func (f *figures) String() string { return strings.Join(f.parts, ", ") }

// writes says what fewer primaries than a quorum mean for writes. Swift goes on
// through handoffs; only an erasure code may have too few nodes left.
func (f *figures) writes() string {
	var out []string
	if f.replicas {
		out = append(out, "writes rely on handoffs")
	}
	if len(f.erasure) > 0 {
		out = append(out, "writes to "+strings.Join(f.erasure, ", ")+" may be refused")
	}
	return strings.Join(out, ", ")
}

func silentNodes(l *cluster) {
	if l.o.NobodyAnswers {
		l.add("silent", Critical, time.Time{}, fmt.Sprintf("none of %d nodes answers", len(l.o.Nodes)),
			"it looks like the network between here and there; nothing is known of the nodes", "try one by hand: curl http://NODE:PORT/healthcheck")
		return
	}
	var list []*swift.NodeView
	for _, n := range l.o.Nodes {
		if _, held := l.quiet[n.Host]; n.State == swift.Down && !(held && n.Host != "") {
			list = append(list, n)
		}
	}
	l.each(list, "silent", Warning, func(n *swift.NodeView) time.Time { return n.Since },
		func(*swift.NodeView) string { return "storage node does not answer" }, "do not answer",
		func(n *swift.NodeView) string { return n.Why }, "see its power; what-if tells what else may go")
}

// deadServers tells of nodes that answer, and of which one server does not.
func deadServers(l *cluster) {
	found := map[string][]*swift.NodeView{} // by the kinds of server
	said := map[*swift.NodeView]map[string]swift.Dead{}
	for _, n := range l.o.Nodes {
		if _, held := l.quiet[n.Host]; held && n.Host != "" {
			continue
		}
		for _, d := range n.Dead() {
			k := fmt.Sprint(d.Kinds)
			if said[n] == nil {
				said[n] = map[string]swift.Dead{}
			}
			said[n][k], found[k] = d, append(found[k], n)
		}
	}
	for _, k := range slices.Sorted(maps.Keys(found)) {
		d := said[found[k][0]][k]
		name := swift.Dead{Kinds: d.Kinds}.String()
		l.each(found[k], "server/"+name, Warning, func(*swift.NodeView) time.Time { return time.Time{} },
			func(n *swift.NodeView) string { return said[n][k].Says() }, "have "+name+"s that do not answer",
			func(n *swift.NodeView) string { return fmt.Sprintf("port %d: %s", said[n][k].Ports[0], said[n][k].Why) },
			"see its service and log on the host; until it answers, what it keeps there counts as off")
	}
}

func badDisks(l *cluster) {
	if l.o.MountCheckOff {
		return
	}
	words := map[swift.DeviceState]string{swift.Unmounted: "is not mounted", swift.Faulty: "gives I/O errors", swift.Absent: "is in the rings and not on the node"}
	var list []*swift.DeviceView
	for _, d := range l.o.Devices {
		if words[d.State] != "" {
			list = append(list, d)
		}
	}
	const few = 4
	do := "replace it; until then weight 0 and a rebalance move its data away"
	if len(list) > few {
		l.add("disks", Warning, time.Time{}, fmt.Sprintf("%d of %d disks are out of order", len(list), len(l.o.Devices)), some(diskNames(list)), do)
		return
	}
	for _, d := range list {
		l.on(d.Node, "disk/"+d.Name, Warning, time.Time{}, "disk "+d.Name+" "+words[d.State], d.Why, do)
	}
}

// lacking are the disks that are still to get their data.
func lacking(o *swift.Overview) (out []*swift.DeviceView) {
	for _, d := range o.Devices {
		if d.Data == swift.Down {
			out = append(out, d)
		}
	}
	return out
}

func diskNames(list []*swift.DeviceView) []string {
	names := make([]string, len(list))
	for i, d := range list {
		names[i] = d.Label()
	}
	return names
}

// emptyDisks tells of disks that answer and lack their data.
func emptyDisks(l *cluster) {
	const few, do = 4, "keep the other copies up until every node has replicated"
	list := lacking(l.o)
	if len(list) > few {
		l.add("empty", Warning, time.Time{}, fmt.Sprintf("%d disks have not got their data yet", len(list)), some(diskNames(list))+"; "+list[0].Lacks(), do)
		return
	}
	for _, d := range list {
		l.on(d.Node, "empty/"+d.Name, Warning, d.Usage.Since, "disk "+d.Name+" has not got its data yet", d.Lacks(), do)
	}
}

func fullDisks(l *cluster) {
	var soon, full []*swift.DeviceView
	for _, d := range l.o.Devices {
		used, known := d.Fullness()
		in, fills := d.Full()
		switch {
		case known && used >= FullLimit:
			full = append(full, d)
		case fills && in <= FullWithin:
			soon = append(soon, d)
		}
	}
	slices.SortStableFunc(soon, func(a, b *swift.DeviceView) int {
		x, _ := a.Full()
		y, _ := b.Full()
		return int(x - y)
	})
	tell := func(list []*swift.DeviceView, id string, s Severity, one func(*swift.DeviceView) string, many string) {
		const do = "add weight elsewhere, or disks: a full disk answers 507 and its replicas go to handoffs"
		switch len(list) {
		case 0:
		case 1:
			d := list[0]
			l.on(d.Node, id+"/"+d.Name, s, time.Time{}, "disk "+d.Name+" is "+one(d), fmt.Sprintf("%.1f GB of %.1f GB left", float64(d.Usage.Avail)/(1<<30), float64(d.Usage.Size)/(1<<30)), do)
		default:
			l.add(id, s, time.Time{}, fmt.Sprintf("%d disks are %s", len(list), many), some(diskNames(list))+"; the first is "+one(list[0]), do)
		}
	}
	tell(full, "full", Critical, func(d *swift.DeviceView) string {
		used, _ := d.Fullness()
		return fmt.Sprintf("%.0f %% full", used*100)
	}, fmt.Sprintf("over %.0f %% full", FullLimit*100))
	tell(soon, "filling", Warning, func(d *swift.DeviceView) string {
		in, _ := d.Full()
		return "full in " + about(in) + " at its present pace"
	}, "full within "+about(FullWithin)+" at their present pace")
}

// driftingConf tells of the pair that cost whole clusters their data: where
// swift.conf has another hash suffix, the auditor takes every object for broken.
func driftingConf(l *cluster) {
	differ := map[*swift.NodeView]bool{}
	var list []*swift.NodeView
	for _, n := range l.o.Nodes {
		if n.ConfDiffers {
			list, differ[n] = append(list, n), true
		}
	}
	var both, rising []*swift.NodeView
	for _, n := range l.o.Quarantine.Rising {
		if differ[n] {
			both = append(both, n)
		} else {
			rising = append(rising, n)
		}
	}
	moved := func(n *swift.NodeView) time.Time { return n.Facts.Quarantined.Value.Rose }
	if len(both) > 0 {
		l.each(both, "conf-quarantine", Critical, moved,
			func(n *swift.NodeView) string {
				return "swift.conf differs AND its objects go to quarantine: stop its auditors"
			},
			"differ in swift.conf AND put objects in quarantine: stop the auditors",
			func(n *swift.NodeView) string {
				return fmt.Sprintf("%d in quarantine in the last %s; a changed hash suffix makes every object look broken", n.Facts.Quarantined.Value.New(), about(l.o.Now.Sub(n.Facts.Quarantined.Value.Since)))
			}, "stop swift-object-auditor there now, then compare swift_hash_path_suffix with a healthy node")
		list = slices.DeleteFunc(list, func(n *swift.NodeView) bool { return slices.Contains(both, n) })
	}
	l.each(list, "conf", Warning, func(*swift.NodeView) time.Time { return time.Time{} },
		func(*swift.NodeView) string { return "swift.conf differs from the majority's" }, "have another swift.conf than the majority",
		func(*swift.NodeView) string {
			return "its MD5 is another; a changed hash suffix would put all its objects in quarantine"
		},
		"compare it with a healthy node before the auditor's next pass")
	l.each(rising, "quarantine", Warning, moved,
		func(n *swift.NodeView) string {
			return fmt.Sprintf("%d more in quarantine", n.Facts.Quarantined.Value.New())
		}, "put objects in quarantine",
		func(n *swift.NodeView) string {
			q := n.Facts.Quarantined.Value
			return fmt.Sprintf("%s ago %d, now %d; the auditor found them broken", about(l.o.Now.Sub(q.Since)), q.Before.Total(), q.Total())
		}, "see the disk's SMART data and the node's memory; replication restores the copies")
}

func staleRings(l *cluster) {
	for i := range l.o.Files {
		a := &l.o.Files[i]
		if a.Name == "swift.conf" {
			continue
		}
		for _, x := range []struct {
			id, what, why string
			list          []string
		}{{"missing", "no " + a.Name + " ring file", "swift-recon calls that a match", a.Missing}, {"unreadable", "a " + a.Name + " ring file that cannot be read", "its servers fail at their next start", a.Unreadable}} {
			if len(x.list) > 0 {
				l.add(x.id+"/"+a.Name, Critical, time.Time{}, owners(l.names(x.list))+" "+x.what, some(l.names(x.list))+"; "+x.why, "copy the ring there")
			}
		}
		major := a.Majority()
		behind, who := 0, []string(nil)
		for g := range a.Groups {
			if group := &a.Groups[g]; group != major {
				behind = max(behind, group.Behind)
				who = append(who, group.Members...)
			}
		}
		if len(who) > 0 {
			text := owners(l.names(who)) + " another " + a.Name + " ring than most"
			if behind > 0 {
				text += ", " + map[bool]string{true: "up to "}[len(who) > 1] + many(behind, "version", "versions") + " behind"
			}
			l.add("stale/"+a.Name, Warning, time.Time{}, text, some(l.names(who))+most(major), "push the ring to all nodes and proxies, then compare again")
		}
		if a.OursDiffers() {
			l.add("ours/"+a.Name, Warning, time.Time{}, "our copy of the "+a.Name+" ring is not what most nodes have",
				"figures here rest on "+l.o.Rings.From, "bring it up to date: what-if answers from it")
		}
	}
}

// most says what the majority has.
func most(g *swift.Group) string {
	if g.Version == 0 {
		return "; most have the one with MD5 " + g.MD5
	}
	return fmt.Sprintf("; most have version %d", g.Version)
}

// owners says who has something: "sw001 has", "14 nodes have".
func owners(names []string) string {
	switch len(names) {
	case 1:
		return names[0] + " has"
	case 2:
		return names[0] + " and " + names[1] + " have"
	}
	return fmt.Sprintf("%d nodes have", len(names))
}

// names turns addresses into labels.
func (l *cluster) names(members []string) []string {
	out := make([]string, len(members))
	for i, m := range members {
		if out[i] = m; !strings.HasPrefix(m, "proxy ") {
			if n, ok := l.o.Node(m); ok {
				out[i] = n.Label()
			}
		}
	}
	return out
}

func oldPasses(l *cluster) {
	for _, r := range l.o.Replication {
		if r.Known == 0 || r.Oldest == nil || l.o.Now.Sub(r.OldestAt) < PassLimit {
			continue
		}
		what := string(r.Kind) + " replication"
		if r.Erasure {
			what = "reconstruction"
		}
		l.add("pass/"+what, Warning, r.OldestAt.Add(PassLimit), fmt.Sprintf("%s: %s finished its last pass %s ago", what, r.Oldest.Label(), about(l.o.Now.Sub(r.OldestAt))),
			fmt.Sprintf("%d of %d nodes told; the limit is %s", r.Known, r.Nodes, about(PassLimit)), "see whether the daemon runs there and what its log says")
	}
}

func wrongClocks(l *cluster) {
	var list []*swift.NodeView
	for _, n := range l.o.Nodes {
		if n.DriftKnown && n.Drift.Abs() > DriftLimit {
			list = append(list, n)
		}
	}
	l.each(list, "clock", Warning, func(*swift.NodeView) time.Time { return time.Time{} },
		func(n *swift.NodeView) string { return "its clock is off by " + about(n.Drift.Abs()) }, "have a wrong clock",
		func(n *swift.NodeView) string { return "against most nodes; the newest write wins, by the clock" }, "see its time service")
}

func waitingUpdates(l *cluster) {
	var list []*swift.NodeView
	for _, n := range l.o.Nodes {
		if n.Facts == nil || !n.Facts.Async.Known() {
			continue
		}
		a := n.Facts.Async.Value
		stuck := a.Pending > asyncLimit && a.Pending >= a.Before
		if !a.Earlier.IsZero() && (stuck || a.Pending >= asyncLeast && a.Pending >= 10*a.Before) {
			list = append(list, n)
		}
	}
	l.each(list, "async", Warning, func(*swift.NodeView) time.Time { return time.Time{} },
		func(n *swift.NodeView) string {
			return fmt.Sprintf("%d container updates wait and do not get fewer", n.Facts.Async.Value.Pending)
		}, "have container updates that wait and do not get fewer",
		func(n *swift.NodeView) string {
			a := n.Facts.Async.Value
			return fmt.Sprintf("%d %s earlier; counted %s ago by swift-recon-cron", a.Before, about(a.Counted.Sub(a.Earlier)), about(l.o.Now.Sub(a.Counted)))
		}, "see the container servers and the object updater")
}

func deafProxies(l *cluster) {
	for _, p := range l.o.Proxies {
		if p.State == swift.Down {
			l.add("proxy/"+p.Address, Critical, p.Since, "proxy "+p.Address+" does not answer", p.Why, "see its host")
		}
	}
	if l.o.APIErr != nil && (len(l.o.Proxies) == 0 || l.o.Proxies[0].State == swift.Up) {
		text, do := "its API does not work", "see the log of the proxy, and whether it reaches memcached"
		if t := swift.TroubleOf(l.o.APIErr); t == swift.BadLogin || t == swift.NoSecret {
			text, do = "the API does not let us in", "see auth: of the cluster; ringside check tests it"
		}
		l.add("api", Warning, l.o.APISince, text, l.o.APIErr.Error(), do)
	}
}

func openLinks(l *cluster) {
	if l.o.API != nil && l.o.API.Insecure != "" {
		l.add("insecure", Warning, time.Time{}, "the connection to its API is not safe", l.o.API.Insecure, "use https, and tls: {ca} where the authority is your own")
	}
}

// about is a time for people, in one unit.
func about(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%.0f s", d.Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%.0f min", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("%.0f h", d.Hours())
	}
	return fmt.Sprintf("%.0f days", d.Hours()/24)
}
