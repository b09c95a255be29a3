package swift

import (
	"fmt"
	"strings"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/views/kit"
	"ringside/views/screen"
)

// ringLines adds a summary of each ring file, and which nodes have which
// version.
func (p *page) ringLines(o *swift.Overview, f *ringFigures) {
	from := ""
	if o.Rings != nil {
		from = "read from " + o.Rings.From
		if !o.RingsAt.IsZero() {
			from += ", checked " + screen.Since(o.RingsAt, o.Now) + " ago"
		}
		p.Dim(from)
		for _, b := range o.Rings.Broken {
			p.Fact(bad, b.Name, b.Why)
		}
		for _, n := range o.Rings.Notices {
			p.Fact(warn, "note", n)
		}
	}
	pushes := map[string]ringpush.Push{}
	for _, x := range ringpush.Pushes(o) {
		pushes[x.Policy.Ring.Name] = x
	}
	for i := range o.Files {
		a := &o.Files[i]
		if x, ok := pushes[a.Name]; ok {
			p.ringHead(o, x, f)
		} else {
			p.Head(a.Name)
		}
		p.groups(o, a)
	}
}

func (p *page) ringHead(o *swift.Overview, push ringpush.Push, f *ringFigures) {
	v := push.Policy
	r := v.Ring
	title := r.Name
	if r.Title() != r.Name {
		title += " (" + r.Title() + ")"
	}
	if r.Version() > 0 {
		title += fmt.Sprintf(" v%d", r.Version())
	}
	p.Head(title)
	parts := []string{fmt.Sprintf("%d partitions", r.Partitions()), scheme(r), human.Count(v.Devices.Total, "device")}
	if x, ok := f.known[r.Ring]; ok {
		parts = append(parts, "balance "+number(x.balance)+"%", "dispersion "+number(x.dispersion)+"%")
	} else {
		parts = append(parts, "calculating balance and dispersion")
	}
	if !v.Changed.IsZero() {
		parts = append(parts, "written "+screen.Since(v.Changed, o.Now)+" ago")
	}
	if push.Nodes > 0 && !push.Seen {
		parts = append(parts, fmt.Sprintf("%d of %d nodes have replicated since", push.Done, push.Nodes))
	}
	if !push.At.IsZero() {
		parts = append(parts, "data sampled "+screen.Since(push.At, o.Now)+" ago")
	}
	if n := r.NextPartPower(); n > 0 {
		parts = append(parts, fmt.Sprintf("partition power changing to %d", n))
	}
	p.Hang("   ", p.Dot(parts...), "")
	text, look := mayFollow(push)
	p.Fact(look, "next push", text)
}

// mayFollow describes whether it is safe to push the ring again.
func mayFollow(push ringpush.Push) (text string, look sign) {
	switch push.Safe {
	case ringpush.Yes:
		text, look = "safe: same ring everywhere, and every node has replicated (disks not read)", good
		if push.Seen {
			text = "safe: same ring everywhere, and the sampled data is in place"
		}
		if push.Left != "" {
			text += "; " + push.Left
		}
	case ringpush.No:
		text, look = "wait: "+strings.Join(push.Because, "; "), warn
	default:
		text, look = "unknown: "+strings.Join(push.Because, "; "), unsure
	}
	return text, look
}

// groups lists the nodes grouped by file checksum, majority first.
func (p *page) groups(o *swift.Overview, a *swift.Agreement) {
	if len(a.Groups) == 0 && len(a.Missing)+len(a.Unreadable) == 0 {
		p.Fact(unsure, "reports", "none yet")
		return
	}
	for i := range a.Groups {
		g := &a.Groups[i]
		look, note := good, "majority"
		switch {
		case i != a.Right:
			look, note = warn, behind(g)
		case i > 0:
			note = "looks right"
		case len(a.Groups) == 1:
			note = "all that reported"
		}
		parts := []string{short(g.MD5)}
		if g.Version > 0 {
			parts = append(parts, fmt.Sprintf("v%d", g.Version))
		}
		parts = append(parts, note)
		if g.MD5 == a.Ours {
			parts = append(parts, "ours")
		}
		text := p.Dot(parts...)
		if i > 0 || i != a.Right {
			text += ": " + few(memberLabels(o, g.Members), 12)
		}
		p.Fact(look, members(g.Members), text)
	}
	for _, x := range []struct {
		look  sign
		list  []string
		words string
	}{{bad, a.Missing, "missing"}, {bad, a.Unreadable, "unreadable"}, {unsure, a.Unknown, "not reporting"}, {unsure, a.Uncompared, "not compared"}} {
		if len(x.list) > 0 {
			p.Fact(x.look, members(x.list), x.words+": "+few(memberLabels(o, x.list), 12))
		}
	}
	if a.OursDiffers() && a.Right == 0 {
		p.Fact(warn, "our copy", short(a.Ours)+" differs from the majority; this screen uses our copy")
	}
}

// members counts nodes and proxies: "118 nodes", "1 node, 1 proxy".
func members(list []string) string {
	proxies := 0
	for _, m := range list {
		if strings.HasPrefix(m, swift.ProxyMember) {
			proxies++
		}
	}
	switch nodes := len(list) - proxies; {
	case proxies == 0:
		return human.Count(nodes, "node")
	case nodes == 0:
		return human.Count(proxies, "proxy")
	default:
		return fmt.Sprintf("%d + %s", nodes, human.Count(proxies, "proxy"))
	}
}

// short abbreviates a digest for display.
func short(md5 string) string { return kit.Cut(md5, 8, "") }
