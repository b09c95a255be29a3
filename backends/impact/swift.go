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

// ClusterTarget returns the target that identifies c in actions and screens.
func ClusterTarget(c fleet.Cluster) fleet.Target {
	return fleet.Target{Kind: fleet.KindCluster, Name: c.Name, Site: c.Site, Environment: c.Environment}
}

// Alert thresholds for a Swift cluster. The replication and clock limits match the alert
// rules published for large clusters.
const (
	PassLimit  = 3 * time.Hour      // age of the oldest completed replication pass
	FullWithin = 3 * 24 * time.Hour // projected time until a disk is full
	FullLimit  = 0.95               // fraction of a disk's size
	DriftLimit = 5 * time.Second    // clock drift on a node; Swift orders writes by timestamp
	asyncLimit = 100                // threshold for async pendings that are not draining
	asyncLeast = 10                 // likewise, on a node that had almost none
)

// Swift returns a cluster's problems, worst first. Hosts in the quiet map are on hold and
// are not reported as unreachable.
func Swift(o *swift.Overview, quiet map[string]string) []Problem {
	l := &cluster{o: o, quiet: quiet}
	for _, look := range clusterLooks {
		look(l)
	}
	Sort(l.out)
	return l.out
}

// cluster collects the problems found in an overview.
type cluster struct {
	o     *swift.Overview
	quiet map[string]string
	out   []Problem
}

// clusterLooks lists the checks, one for each kind of problem.
var clusterLooks = []func(*cluster){
	unreadRings, lostPartitions, silentNodes, deadServers, badDisks, emptyDisks, fullDisks, driftingConf, staleRings, oldPasses, wrongClocks,
	waitingUpdates, staleCounts, failingDaemons, idleReplicators, failingReplication, driveErrors, oddProxies, deafProxies, openLinks,
}

// add records a cluster-wide problem. id must be unique within the cluster.
func (l *cluster) add(id string, s Severity, since time.Time, text, why, do string) {
	l.out = append(l.out, Problem{ID: "swift/" + l.o.Cluster.Name + "/" + id, Severity: s, System: "swift",
		Subject: ClusterTarget(l.o.Cluster), Text: text, Why: why, Do: do, Since: since})
}

// on records a problem on one node.
func (l *cluster) on(n *swift.NodeView, id string, s Severity, since time.Time, text, why, do string) {
	l.add(id+"/"+n.Name, s, since, text, why, do)
	l.out[len(l.out)-1].Subject = l.o.Target(n)
}

// each records a problem shared by several nodes: once per node if there are only a few,
// and otherwise once for the cluster.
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
		l.add("rings", Critical, time.Time{}, "cluster state unknown: cannot read its rings", o.RingsErr.Error(), "check clusters: in the configuration, then run ringside check")
	case o.RingsErr != nil:
		l.add("rings", Warning, time.Time{}, "cannot reload its rings; using the last good ones", o.RingsErr.Error(), "run ringside check")
	default:
		for _, b := range o.Rings.Broken {
			severity, text := Warning, b.Name+" cannot be read here"
			switch {
			case unknownRing(o, b):
				severity, text = Critical, text+": its partitions are unknown"
			case strings.HasSuffix(b.Name, ".ring.gz"):
				text += "; using the last good one"
			case b.Name == "swift.conf" && o.Rings.Conf == nil:
				text += ": assuming all policies are replicated"
			}
			l.add("rings/"+b.Name, severity, time.Time{}, text, o.Rings.From+": "+b.Why, "restore it from a node with an intact copy")
		}
	}
}

// unknownRing reports whether b is a ring file that has never been read successfully.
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
	why := "down: " + some(offNow(l.o))
	if lost.total > 0 {
		l.add("unreadable", Critical, time.Time{}, "partitions are unreadable: "+lost.String(), "all their primaries are down; "+why, "bring back one of their nodes or disks; press 4 to see which are down")
	}
	if empty := lacking(l.o); doubtful.total > 0 && len(empty) > 0 && l.o.NodeCount().Unknown == 0 {
		l.add("perhaps-unreadable", Critical, time.Time{}, "partitions may be unreadable: up to "+doubtful.String(), "their last copies are on disks that are still backfilling: "+some(diskNames(empty))+"; "+why,
			"bring back a node or disk that has them")
	}
	if weak.total > 0 {
		l.add("quorum", Critical, time.Time{}, "below primary quorum: "+weak.String()+"; "+weak.writes(), why, "take nothing else down; press 4 to see what is down")
	}
}

// offNow lists everything that is down: nodes, servers on reachable nodes, and disks.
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

// figures holds partition counts by ring.
type figures struct {
	total    int
	parts    []string
	erasure  []string // the erasure-coded rings
	replicas bool     // whether any ring is replicated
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

// writes describes how losing primary quorum affects writes. Swift falls back to handoffs;
// only an erasure-coded policy can run out of nodes.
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
		l.add("silent", Critical, time.Time{}, fmt.Sprintf("none of the %d nodes answers", len(l.o.Nodes)),
			"probably a network problem between here and the cluster", "try one by hand: curl http://NODE:PORT/healthcheck")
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
		func(n *swift.NodeView) string { return n.Why }, "check its power; use what-if to see what else is safe to take down")
}

// deadServers reports unreachable servers on nodes that are otherwise up.
func deadServers(l *cluster) {
	found := map[string][]*swift.NodeView{} // keyed by server kinds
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
			"check the service and its log; until it answers, its data counts as unavailable")
	}
}

func badDisks(l *cluster) {
	if l.o.MountCheckOff {
		return
	}
	words := map[swift.DeviceState]string{swift.Unmounted: "is not mounted", swift.Faulty: "has I/O errors", swift.Absent: "is in the rings but not on the node"}
	var list []*swift.DeviceView
	for _, d := range l.o.Devices {
		if words[d.State] != "" {
			list = append(list, d)
		}
	}
	const few = 4
	do := "replace it; until then, set its weight to 0 and rebalance"
	if len(list) > few {
		l.add("disks", Warning, time.Time{}, fmt.Sprintf("%d of %d disks have failed", len(list), len(l.o.Devices)), some(diskNames(list)), do)
		return
	}
	for _, d := range list {
		l.on(d.Node, "disk/"+d.Name, Warning, time.Time{}, "disk "+d.Name+" "+words[d.State], d.Why, do)
	}
}

// lacking returns the disks that have not received their data yet.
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

// emptyDisks reports disks that are up but still missing their data.
func emptyDisks(l *cluster) {
	const few, do = 4, "keep the other copies up until every node has replicated"
	list := lacking(l.o)
	if len(list) > few {
		l.add("empty", Warning, time.Time{}, fmt.Sprintf("%d disks are still backfilling", len(list)), some(diskNames(list))+"; "+list[0].Lacks(), do)
		return
	}
	for _, d := range list {
		l.on(d.Node, "empty/"+d.Name, Warning, d.Usage.Since, "disk "+d.Name+" is still backfilling", d.Lacks(), do)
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
		const do = "add disks or move weight elsewhere: a full disk returns 507 and writes go to handoffs"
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
		return fmt.Sprintf("%.0f%% full", used*100)
	}, fmt.Sprintf("over %.0f%% full", FullLimit*100))
	tell(soon, "filling", Warning, func(d *swift.DeviceView) string {
		in, _ := d.Full()
		return "full in " + about(in) + " at this rate"
	}, "full within "+about(FullWithin)+" at this rate")
}

// driftingConf reports swift.conf drift and growing quarantine counts. This combination has
// wiped out whole clusters: with the wrong hash suffix, the auditor treats every object as
// corrupt.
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
				return "stop its auditors: swift.conf differs and objects are being quarantined"
			},
			"have a different swift.conf and are quarantining objects: stop the auditors",
			func(n *swift.NodeView) string {
				return fmt.Sprintf("%d quarantined in the last %s; a changed hash suffix makes every object look corrupt", n.Facts.Quarantined.Value.New(), about(l.o.Now.Sub(n.Facts.Quarantined.Value.Since)))
			}, "stop swift-object-auditor there now, then compare swift_hash_path_suffix with a healthy node")
		list = slices.DeleteFunc(list, func(n *swift.NodeView) bool { return slices.Contains(both, n) })
	}
	conf := l.o.Conf()
	right := "the majority"
	switch {
	case conf.Right < 0 || conf.Right > 0 && conf.Groups[conf.Right].MD5 == conf.Ours:
		right = "ours"
	case conf.Right > 0:
		right = "that of " + some(l.names(conf.Groups[conf.Right].Members))
	}
	if conf.Ours != "" && conf.Right >= 0 && len(conf.Groups) > 0 && conf.Groups[conf.Right].MD5 != conf.Ours {
		l.add("ours/swift.conf", Warning, time.Time{}, "our swift.conf differs from "+right, "the policies and locations shown are based on "+l.o.Rings.From,
			"compare the two: either copy may be the wrong one")
	}
	l.each(list, "conf", Warning, func(*swift.NodeView) time.Time { return time.Time{} },
		func(*swift.NodeView) string { return "swift.conf differs from " + right }, "have a swift.conf that differs from "+right,
		func(*swift.NodeView) string {
			return "its MD5 differs; a changed hash suffix would quarantine all its objects"
		},
		"compare it with a healthy node before the auditor's next pass")
	l.each(rising, "quarantine", Warning, moved,
		func(n *swift.NodeView) string {
			return fmt.Sprintf("%d more in quarantine", n.Facts.Quarantined.Value.New())
		}, "are quarantining objects",
		func(n *swift.NodeView) string {
			q := n.Facts.Quarantined.Value
			return fmt.Sprintf("%s ago: %d, now: %d; the auditor found them corrupt", about(l.o.Now.Sub(q.Since)), q.Before.Total(), q.Total())
		}, "check the disk's SMART data and the node's memory; replication restores the copies")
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
		}{{"missing", "no " + a.Name + " ring file", "swift-recon reports this as a match", a.Missing}, {"unreadable", "an unreadable " + a.Name + " ring file", "its servers will fail to restart", a.Unreadable}} {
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
			text := owners(l.names(who)) + " a different " + a.Name + " ring"
			if behind > 0 {
				text += ", " + map[bool]string{true: "up to "}[len(who) > 1] + many(behind, "version", "versions") + " behind"
			}
			l.add("stale/"+a.Name, Warning, time.Time{}, text, some(l.names(who))+most(major), "push the ring to all nodes and proxies, then compare again")
		}
		if a.OursDiffers() {
			l.add("ours/"+a.Name, Warning, time.Time{}, "our "+a.Name+" ring file differs from the majority",
				"the numbers shown are based on "+l.o.Rings.From, "update it: what-if depends on it")
		}
	}
}

// most describes the ring file that most nodes have.
func most(g *swift.Group) string {
	if g.Version == 0 {
		return "; most have MD5 " + g.MD5
	}
	return fmt.Sprintf("; most have version %d", g.Version)
}

// owners returns a subject and verb: "sw001 has", "14 nodes have".
func owners(names []string) string {
	switch len(names) {
	case 1:
		return names[0] + " has"
	case 2:
		return names[0] + " and " + names[1] + " have"
	}
	return fmt.Sprintf("%d nodes have", len(names))
}

// names maps addresses to node labels.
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
			fmt.Sprintf("%d of %d nodes reported; the limit is %s", r.Known, r.Nodes, about(PassLimit)), "check that the daemon is running, and read its log")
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
		func(n *swift.NodeView) string { return "its clock is off by " + about(n.Drift.Abs()) }, "have clock drift",
		func(n *swift.NodeView) string {
			return "relative to most nodes; with clock drift, old data can overwrite new"
		}, "check its time sync (NTP)")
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
			return fmt.Sprintf("%d container updates pending and not draining", n.Facts.Async.Value.Pending)
		}, "have a container update backlog that is not draining",
		func(n *swift.NodeView) string {
			a := n.Facts.Async.Value
			return fmt.Sprintf("%d were pending %s earlier; counted %s ago by swift-recon-cron", a.Before, about(a.Counted.Sub(a.Earlier)), about(l.o.Now.Sub(a.Counted)))
		}, "check the container servers and the object updater")
}

// oddProxies judges proxies like storage nodes: they compute every location and timestamp.
func oddProxies(l *cluster) {
	for _, p := range l.o.Proxies {
		if p.ConfDiffers {
			l.add("conf/proxy/"+p.Address, Warning, time.Time{}, "proxy "+p.Address+" has a different swift.conf",
				"with a changed hash suffix, it finds no objects and stores new ones in the wrong place", "compare it with a healthy node")
		}
		if p.Drift.Abs() > DriftLimit {
			l.add("clock/proxy/"+p.Address, Warning, time.Time{}, "the clock of proxy "+p.Address+" is off by "+about(p.Drift.Abs()),
				"relative to most nodes; with clock drift, a write can be accepted and then lost", "check its time sync (NTP)")
		}
	}
}

func deafProxies(l *cluster) {
	for _, p := range l.o.Proxies {
		switch {
		case p.Disabled:
			severity := Warning
			if l.o.ProxyCount().Up == 0 {
				severity = Critical
			}
			l.add("proxy/"+p.Address, severity, p.Since, "proxy "+p.Address+" is out of service", p.Why, "if its maintenance is over, remove the health check's disable_path file")
		case p.State == swift.Down:
			l.add("proxy/"+p.Address, Critical, p.Since, "proxy "+p.Address+" does not answer", p.Why, "check its host")
		}
	}
	if l.o.APIErr != nil && (len(l.o.Proxies) == 0 || l.o.Proxies[0].State == swift.Up) {
		text, do := "API requests fail", "check the proxy's log, and that it can reach memcached"
		if t := swift.TroubleOf(l.o.APIErr); t == swift.BadLogin || t == swift.NoSecret {
			text, do = "API login refused", "check the cluster's auth: settings, then run ringside check"
		}
		l.add("api", Warning, l.o.APISince, text, l.o.APIErr.Error(), do)
	}
}

func openLinks(l *cluster) {
	if l.o.API != nil && l.o.API.Insecure != "" {
		l.add("insecure", Warning, time.Time{}, "the API connection is not secure", l.o.API.Insecure, "use https; for a private CA, set tls: {ca}")
	}
}

// about formats d rounded to a single unit.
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
