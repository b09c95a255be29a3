package swift

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/views/screen"
)

// alarm warns of the combination that destroys data: a mismatched swift.conf and a growing
// quarantine. It goes at the top of the page.
func (p *page) alarm(o *swift.Overview) {
	var names []string
	for _, n := range o.Quarantine.Rising {
		if n.ConfDiffers {
			names = append(names, n.Label())
		}
	}
	if len(names) > 0 {
		p.Fact(bad, "STOP", few(names, 6)+": stop the auditors there now, then compare swift.conf. The file differs and quarantine is growing: a wrong hash suffix makes every object look corrupt")
	}
}

// factLines adds one line per health check.
func (p *page) factLines(o *swift.Overview) {
	p.nodeFacts(o)
	p.diskFacts(o)
	p.fileFacts(o)
	p.replicationFacts(o)
	q := o.Quarantine
	switch {
	case q.Known == 0:
		p.Fact(unsure, "quarantine", "unknown")
	case q.New > 0:
		p.Fact(warn, "quarantine", fmt.Sprintf("%d (%d in the last day): %s", q.Total, q.New, few(nodeLabels(q.Rising), 4)))
	default:
		p.Fact(good, "quarantine", fmt.Sprintf("%d, none new%s", q.Total, of(q.Known, len(o.Nodes))))
	}
	p.asyncFact(o)
	c := o.Clock
	switch {
	case c.Known == 0 || c.Worst == nil:
		p.Fact(unsure, "clocks", "unknown")
	case c.Worst.Drift.Abs() > ringpush.DriftLimit:
		p.Fact(warn, "clocks", fmt.Sprintf("%s is off by %s", c.Worst.Label(), drift(c.Worst.Drift)))
	default:
		p.Fact(good, "clocks", fmt.Sprintf("within %s of each other%s", strings.TrimLeft(drift(c.Worst.Drift.Abs()), "+"), of(c.Known, len(o.Nodes))))
	}
	if c.Ours.Abs() > ringpush.DriftLimit {
		p.Fact(warn, "our clock", "differs by "+drift(c.Ours)+" from most nodes")
	}
	p.versions(o)
}

// of describes how many nodes reported, or returns "" if all did.
func of(known, all int) string {
	if known == all {
		return ""
	}
	return fmt.Sprintf(", %d of %d reported", known, all)
}

func nodeLabels(list []*swift.NodeView) []string {
	out := make([]string, len(list))
	for i, n := range list {
		out[i] = n.Label()
	}
	return out
}

func (p *page) nodeFacts(o *swift.Overview) {
	c := o.NodeCount()
	look := good
	text := upOf(c, "")
	var named []string
	for _, n := range o.Nodes {
		if n.State == swift.Up {
			continue
		}
		named = append(named, strings.TrimSpace(n.Label()+" "+nodeWord(n)+" "+screen.Since(n.Since, o.Now)))
	}
	switch {
	case o.NobodyAnswers:
		look, text = unsure, "no node answers: check this machine's network"
	case c.Down > 0:
		look = warn
	case c.Unknown > 0:
		look = unsure
	}
	if len(named) > 0 && !o.NobodyAnswers {
		text += "; " + human.Few(named, 4)
	}
	p.Fact(look, "nodes", text)
	if dead := deadServers(o); len(dead) > 0 {
		p.Fact(warn, "servers", human.Few(dead, 4))
	}
	if o.Unmatched != nil {
		p.Fact(warn, "hosts", ringpush.DescribeUnmatched(o.Unmatched))
	}
	if len(o.Proxies) == 0 {
		return
	}
	c = o.ProxyCount()
	text = upOf(c, "")
	for _, x := range o.Proxies {
		if x.State != swift.Up {
			text += "; " + x.Address + ": " + x.Why
		}
	}
	p.Fact(proxySign(o), "proxies", text)
}

// proxySign returns the sign of the proxies' worst problem.
func proxySign(o *swift.Overview) sign {
	switch c := o.ProxyCount(); {
	case c.Down > 0 && c.Up == 0, slices.ContainsFunc(o.Proxies, func(x *swift.ProxyView) bool { return x.State == swift.Down && !x.Disabled }):
		return bad
	case c.Down > 0:
		return warn
	case c.Unknown > 0:
		return unsure
	}
	return good
}

// deadServers lists the unresponsive servers on nodes that are otherwise up.
func deadServers(o *swift.Overview) (out []string) {
	for _, n := range o.Nodes {
		for _, d := range n.Dead() {
			out = append(out, n.Label()+": "+d.Says())
		}
		if n.State == swift.Up && n.Facts != nil && len(n.Facts.Unserved) > 0 {
			out = append(out, n.Label()+": no server on its replication address")
		}
	}
	return out
}

func (p *page) diskFacts(o *swift.Overview) {
	c := o.DeviceCount()
	look, text := good, upOf(c, "")
	var named []string
	for _, d := range o.Devices {
		switch d.State {
		case swift.Unmounted, swift.Faulty, swift.Absent, swift.ReadOnly:
			look = warn
			named = append(named, d.Label()+" "+string(d.State))
		}
	}
	if len(named) > 0 {
		text += "; " + human.Few(named, 4)
	}
	if c.Down > len(named) {
		text += fmt.Sprintf(", %d on silent nodes", c.Down-len(named))
		look = max(look, warn)
	}
	if c.Unknown > 0 {
		text += fmt.Sprintf(", %d unknown", c.Unknown)
		if look == good {
			look = unsure
		}
	}
	p.Fact(look, "disks", text)
	var strays []string
	for _, s := range o.Strays {
		if !harmless(s) {
			strays = append(strays, s.Node.Label()+"/"+s.Name)
		}
	}
	if len(strays) > 0 {
		p.Fact(warn, "strays", few(strays, 4)+": not in any ring")
	}
}

// harmless reports whether the file system itself created s.
func harmless(s swift.Stray) bool { return s.Name == "lost+found" && !s.Mounted }

// fileFacts adds one line for the rings and one for swift.conf, showing whether the nodes
// agree.
func (p *page) fileFacts(o *swift.Overview) {
	var wrong []string
	unread, look := 0, warn
	for i := range o.Files {
		a := &o.Files[i]
		unread = max(unread, len(a.Unknown))
		if a.Name == confName {
			continue
		}
		if text := disagreement(o, a); text != "" {
			wrong = append(wrong, a.Name+": "+text)
		}
		if len(a.Missing)+len(a.Unreadable) > 0 {
			look = bad
		}
	}
	note := ""
	if unread > 0 {
		note = fmt.Sprintf(", %d not reporting", unread)
	}

	same, sameLook := "same everywhere", good
	if unread > 0 && unread == len(o.Nodes) {
		same, sameLook = "unknown", unsure
	}
	switch {
	case len(o.Files) == 0:
		return
	case len(wrong) > 0:
		p.Fact(look, "rings", strings.Join(wrong, "; ")+note)
	default:
		p.Fact(sameLook, "rings", same+note)
	}
	i := slices.IndexFunc(o.Files, func(a swift.Agreement) bool { return a.Name == confName })
	if i < 0 {
		return
	}
	if text := disagreement(o, &o.Files[i]); text != "" {
		p.Fact(warn, confName, text+note)
	} else {
		p.Fact(sameLook, confName, same+note)
	}
}

// disagreement describes the nodes that differ from the majority. It returns "" if all
// reporting nodes agree.
func disagreement(o *swift.Overview, a *swift.Agreement) string {
	var parts []string
	for i := range a.Groups {
		if i == a.Right {
			continue
		}
		g := &a.Groups[i]
		parts = append(parts, few(memberLabels(o, g.Members), 3)+" "+behind(g))
	}
	if n := len(a.Missing); n > 0 {
		parts = append(parts, few(memberLabels(o, a.Missing), 3)+" missing")
	}
	if n := len(a.Unreadable); n > 0 {
		parts = append(parts, few(memberLabels(o, a.Unreadable), 3)+" unreadable")
	}
	if a.OursDiffers() && a.Right == 0 {
		parts = append(parts, "our copy differs from the majority")
	}
	return strings.Join(parts, ", ")
}

// behind describes how a group's file compares with the majority's.
func behind(g *swift.Group) string {
	switch {
	case g.Behind > 0:
		return human.Count(g.Behind, "version") + " behind"
	case g.Behind < 0:
		return human.Count(-g.Behind, "version") + " ahead"
	}
	return "with a different file"
}

// memberLabels maps node addresses to host names.
func memberLabels(o *swift.Overview, members []string) []string {
	out := make([]string, len(members))
	for i, m := range members {
		out[i] = m
		if n, ok := o.Node(m); ok {
			out[i] = n.Label()
		}
	}
	return out
}

func (p *page) replicationFacts(o *swift.Overview) {
	for _, r := range o.Replication {
		name := "repl " + string(r.Kind)
		if r.Erasure {
			name = "reconstruct"
		}
		if r.Known == 0 {
			p.Fact(unsure, name, "unknown"+never(r))
			continue
		}
		look, text := good, fmt.Sprintf("oldest pass %s ago (%s)", screen.Since(r.OldestAt, o.Now), r.Oldest.Label())
		if o.Now.Sub(r.OldestAt) > ringpush.PassLimit || r.Never > 0 {
			look = warn
		}
		if r.Failing > 0 {
			text += fmt.Sprintf(", failures on %s", human.Count(r.Failing, "node"))
		}
		p.Fact(look, name, text+of(r.Known, r.Nodes)+never(r))
	}
	if list := accused(o); len(list) > 0 {
		v := list[0]
		name := v.Address
		if v.Node != nil {
			name = v.Node.Label()
		}
		text := fmt.Sprintf("%s/%s looks healthy, but replication to it fails from %s", name, v.Device, human.Count(v.Reporters, "node"))
		if n := len(list) - 1; n > 0 {
			text += "; same for " + human.Count(n, "other disk")
		}
		p.Fact(warn, "suspect", text)
	}
}

// accused returns the disks that look healthy even though replication to them fails.
func accused(o *swift.Overview) (out []swift.Victim) {
	for _, v := range o.Victims {
		well := true
		if v.Node != nil {
			well = v.Node.State == swift.Up
			for _, d := range v.Node.Devices {
				well = well && (d.Name != v.Device || d.State == swift.DeviceOK)
			}
		}
		if well {
			out = append(out, v)
		}
	}
	return out
}

func never(r swift.ReplicationView) string {
	if r.Never == 0 {
		return ""
	}
	return fmt.Sprintf(", never ran or bad cache on %s", human.Count(r.Never, "node"))
}

func (p *page) asyncFact(o *swift.Overview) {
	a := o.Async
	if a.Known == 0 {
		p.Fact(unsure, "async", "unknown: check swift-recon-cron")
		return
	}
	look, text := good, fmt.Sprintf("%d pending", a.Pending)
	if a.Most != nil {
		text += fmt.Sprintf(", most on %s (%d)", a.Most.Label(), a.Most.Facts.Async.Value.Pending)
	}
	if a.Rising > 0 {
		look, text = warn, text+fmt.Sprintf(", rising on %s", human.Count(a.Rising, "node"))
	}
	if !a.Oldest.IsZero() {
		text += ", oldest count " + screen.Since(a.Oldest, o.Now) + " old"
		if o.Now.Sub(a.Oldest) > ringpush.PassLimit {
			look = warn
		}
	}
	if slices.ContainsFunc(o.Nodes, func(n *swift.NodeView) bool { return n.Facts != nil && n.Facts.Async.Null }) {
		look, text = warn, text+", never counted on some nodes"
	}
	p.Fact(look, "async", text+of(a.Known, a.Known+a.Unknown))
}

func (p *page) versions(o *swift.Overview) {
	switch len(o.Versions) {
	case 0:
		p.Fact(unsure, "version", "unknown")
	case 1:
		p.Fact(good, "version", "Swift "+o.Versions[0].Version+" everywhere")
	default:
		var parts []string
		for _, v := range o.Versions {
			parts = append(parts, fmt.Sprintf("%s on %d", v.Version, len(v.Nodes)))
		}
		p.Fact(warn, "version", "Swift "+strings.Join(parts, ", "))
	}
}
