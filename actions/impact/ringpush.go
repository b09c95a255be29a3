package impact

import (
	"fmt"
	"time"

	"ringside/backends/swift"
)

// Answer is yes, no or unknown.
type Answer string

// Possible answers.
const (
	Yes       Answer = "yes"
	No        Answer = "no"
	Uncertain Answer = "unknown"
)

// Push describes whether a ring is safe to push again. Swift moves one replica of a
// partition at a time. If a new ring is pushed before the previous one has reached every
// node and replication has finished, the copies that replication needs as its source are
// removed.
type Push struct {
	Policy  *swift.PolicyView
	Pushed  time.Time // when our ring file was written; zero if unknown
	Safe    Answer
	Because []string // reasons for No or Uncertain, most important first
	Left    string   // what was not checked, or ""
	Notes   []string // what the answer rests on, and the dead disks

	swift.Settling
}

// Pushes evaluates every ring in a cluster. A ring is safe to push if all nodes and proxies
// have the same file as we do, its data is in place, the relinker has finished any partition
// power change, and min_part_hours has elapsed (if the builder file is available). If a node
// or proxy does not report, the answer is Uncertain, never Yes.
func Pushes(o *swift.Overview) (out []Push) {
	for _, v := range o.Policies {
		p := Push{Policy: v, Pushed: v.Changed, Safe: Yes, Settling: o.Settling(v)}
		if o.RingsErr != nil {
			p.say(Uncertain, "cannot reload our ring files")
		}
		for _, look := range []func(*swift.Overview, *Push){sameEverywhere, checkData, checkPasses, reachable, nameDeadDisks, relinked, hoursOver} {
			look(o, &p)
		}
		out = append(out, p)
	}
	return out
}

// Settled returns the answer for a whole cluster, which is that of its worst ring.
func Settled(pushes []Push) Answer {
	worst := Yes
	if len(pushes) == 0 {
		worst = Uncertain
	}
	for _, p := range pushes {
		if p.Safe == No || p.Safe == Uncertain && worst == Yes {
			worst = p.Safe
		}
	}
	return worst
}

// say adds a reason. Reasons for No go before reasons for Uncertain.
func (p *Push) say(a Answer, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if a == No && p.Safe == Uncertain {
		p.Because = append([]string{text}, p.Because...)
	} else {
		p.Because = append(p.Because, text)
	}
	if p.Safe != No {
		p.Safe = a
	}
}

// sameEverywhere compares the ring file across all nodes and proxies.
func sameEverywhere(o *swift.Overview, p *Push) {
	names := (&cluster{o: o}).names
	silent := []string{}
	for i := range o.Files {
		a := &o.Files[i]
		if a.Name != p.Policy.Ring.Name {
			continue
		}
		right, what := a.Ours, "a ring that differs from ours"
		if major := a.Majority(); major != nil && !a.OursDiffers() {
			right, what = major.MD5, "a different ring"
		}
		var others []string
		for g := range a.Groups {
			if a.Groups[g].MD5 != right {
				others = append(others, a.Groups[g].Members...)
			}
		}
		if len(others) > 0 {
			p.say(No, "%s %s: %s", have(len(others)), what, some(names(others)))
		}
		if gone := append(append([]string(nil), a.Missing...), a.Unreadable...); len(gone) > 0 {
			p.say(No, "%s no readable ring: %s", have(len(gone)), some(names(gone)))
		}
		silent = append(silent, names(a.Unknown)...)
	}
	remedy := ""
	for _, x := range o.Proxies { // o.Files covers only proxies that reported
		if x.Facts == nil || !x.Facts.RingMD5.Known() || x.State == swift.Down {
			silent = append(silent, "proxy "+x.Address)
			if x.State == swift.Up {
				remedy = "; add recon to the proxy's pipeline, or give its host ssh: and this address as ip:"
			}
		}
	}
	if len(silent) > 0 {
		p.say(Uncertain, "%s: %s%s", many(len(silent), "does not report its ring", "do not report their rings"), some(silent), remedy)
	}
}

const letRead = "give each node ssh: with a login that can read its disks"

// checkData reports what was seen on the disks, or that they were not read.
func checkData(_ *swift.Overview, p *Push) {
	if p.Waiting > 0 {
		p.say(No, "%s", p.Progress())
	}

	if !p.Seen {
		p.Notes = append(p.Notes, "judged by replication passes, not by the data")
	}
	if p.Unread != "" {
		p.Notes = append(p.Notes, "disks not read over SSH on "+p.Unread)
	}
	if p.ByDate {
		p.Notes = append(p.Notes, "the ring's date is trusted as its arrival, being over "+about(swift.Delivery)+" ago")
	}
}

// checkPasses reports the nodes without a clean pass since the ring reached them.
func checkPasses(_ *swift.Overview, p *Push) {
	if p.Seen {
		return
	}
	if p.Pushed.IsZero() {
		p.say(Uncertain, "the ring's write time is unknown")
		return
	}

	what := "replicated"
	if p.Policy.Ring.Quorum().Erasure() {
		what = "reconstructed"
	}
	report := func(pass swift.Pass, a Answer, one, several, rest string) {
		if nodes := p.Passes[pass]; nodes != nil {
			p.say(a, "%s %s: %s", many(len(nodes), one, several), rest, some(nodes))
		}
	}
	report(swift.PassDue, No, "has", "have", "not "+what+" since")
	report(swift.PassFailed, No, "has", "have", "failed transfers in the last pass")
	report(swift.PassMoving, No, "is", "are", "still moving data")
	report(swift.PassSkipped, Uncertain, "has", "have", "looked at no data in the last pass")
	report(swift.PassUnreported, Uncertain, "does not report its", "do not report their", "last pass")
	report(swift.PassUndated, Uncertain, "has", "have", "made no pass since first seen with this ring")

	if nodes := p.Passes[swift.PassMasked]; nodes != nil {
		p.say(Uncertain, "a dead disk's handoffs may hide failed transfers on %s: %s", some(nodes), letRead)
	}
	if p.Unprovable {
		p.say(Uncertain, "fragments may not have arrived, and the reconstructor reports no failures: %s", letRead)
	} else if p.Backfilling != nil && p.Safe == Yes {
		p.say(No, "%s still backfilling: %s", many(len(p.Backfilling), "disk is", "disks are"), some(diskNames(p.Backfilling)))
	}
}

// reachable looks for other signs that transfers fail, if the data was not seen. They matter most
// for an erasure-coded ring, since the reconstructor reports none itself.
func reachable(o *swift.Overview, p *Push) {
	if p.Seen || p.Safe != Yes {
		return
	}

	var unserved, failing []string
	for _, n := range o.Nodes {
		if n.Facts != nil && n.InRing(p.Policy.Ring.Name) && len(n.Facts.Unserved) > 0 {
			unserved = append(unserved, n.Label())
		}
	}
	for _, v := range o.Policies {
		if p.Policy.Ring.Quorum().Erasure() && v.Ring.Kind == swift.Object && failing == nil {
			failing = o.Settling(v).Passes[swift.PassFailed]
		}
	}

	switch {
	case unserved != nil:
		p.say(Uncertain, "%s no server on the replication address: %s", have(len(unserved)), some(unserved))
	case failing != nil:
		p.say(Uncertain, "%s failed transfers of replicas, and the reconstructor does not report failures: %s", have(len(failing)), some(failing))
	}
}

// nameDeadDisks does not bar the push that removes a dead disk. Several new disks that do not work are
// another matter: each push would give them one more replica of the same partitions.
func nameDeadDisks(_ *swift.Overview, p *Push) {
	if len(p.DeadOnArrival) > 1 {
		p.say(No, "%d new disks cannot take their data: %s; mount them, or push only a ring that removes them", len(p.DeadOnArrival), some(diskNames(p.DeadOnArrival)))
	} else if p.Dead != nil {
		p.Notes = append(p.Notes, "dead: "+some(diskNames(p.Dead))+"; the partitions there lack a replica until you replace or remove it")
	}
}

// relinked checks the current step of a partition power change. Replicators skip such a ring,
// so their passes say nothing about it.
func relinked(o *swift.Overview, p *Push) {
	r := p.Policy.Ring
	if r.NextPartPower() == 0 {
		return
	}
	var not []string
	for _, n := range o.Nodes {
		if n.InRing(r.Name) && !n.Relinked(r) {
			not = append(not, n.Label())
		}
	}
	step := "relink"
	if r.NextPartPower() == r.PartPower() {
		step = "cleanup"
	}
	if len(not) > 0 {
		p.say(No, "%s not finished swift-object-relinker %s: %s", have(len(not)), step, some(not))
	}
}

// hoursOver checks the builder's min_part_hours.
func hoursOver(o *swift.Overview, p *Push) {
	b := p.Policy.Builder
	if b == nil {
		p.Left = "no builder file next to the rings: min_part_hours not checked"
		if p.Policy.Composite {
			p.Left = "a composite ring: min_part_hours of its components not checked"
		}
		return
	}
	if wait := b.Wait(o.Now); wait > 0 {
		p.say(No, "min_part_hours (%d h) expires in %s", b.MinPartHours, about(wait))
	}
}

func have(n int) string { return many(n, "has", "have") }
