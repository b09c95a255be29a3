package rings

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// checkLayout checks that what remains has enough disks, zones and room. The builder accepts too few zones.
func (g goal) checkLayout(o *swift.Overview) (findings []actions.Finding) {
	for _, v := range g.listRings(o) {
		for _, f := range g.checkSpread(v.Ring) {
			if i := slices.IndexFunc(findings, func(other actions.Finding) bool { return other.Text == f.Text }); i >= 0 {
				findings[i].Subject += "," + f.Subject
			} else {
				findings = append(findings, f)
			}
		}
	}

	if f := g.forecast(o); f.fullness >= impact.FullLimit && g.Action != Add && g.holdsReplicas(o) {
		findings = append(findings, block("room", "%s would be about %.0f%% full: add disks first", f.fullest, 100*f.fullness))
	}
	return findings
}

func (g goal) holdsReplicas(o *swift.Overview) bool {
	return slices.ContainsFunc(g.listDisks(o), func(d *swift.DeviceView) bool { return d.Parts > 0 })
}

var tiers = []struct {
	noun string
	of   func(*ring.Device) string
}{
	{"disk", func(d *ring.Device) string { return fmt.Sprint(d.ID) }},
	{"zone", func(d *ring.Device) string { return fmt.Sprint(d.Region, d.Zone) }},
	{"node", func(d *ring.Device) string { return d.IP }},
	{"region", func(d *ring.Device) string { return fmt.Sprint(d.Region) }},
}

// checkSpread fails if more replicas of a partition would have to share a tier than now.
func (g goal) checkSpread(r ring.Named) []actions.Finding {
	weights := g.finalWeights(r)
	for _, tier := range tiers {
		before, after := map[string]bool{}, map[string]bool{}
		for _, d := range r.Devices() {
			if r.Parts(d.ID) > 0 {
				before[tier.of(d)] = true
			}
			if weights[d.ID] > 0 {
				after[tier.of(d)] = true
			}
		}

		if math.Ceil(r.Replicas()/float64(len(after))) > math.Ceil(r.Replicas()/float64(len(before))) {
			f := block(tier.noun+"s", "too few %ss left: %g replicas would share %s; add others first", tier.noun, r.Replicas(), human.Count(len(after), tier.noun))
			f.Subject = r.Name
			f.Firm = tier.noun == "disk"
			return []actions.Finding{f}
		}
	}
	return nil
}

type forecast struct {
	moved    float64 // bytes
	fullest  string  // "" if no size is known
	fullness float64
}

// forecast assumes that each ring's data ends up spread by weight.
func (g goal) forecast(o *swift.Overview) (f forecast) {
	gained := map[*swift.DeviceView]float64{}
	for _, v := range g.listRings(o) {
		weights, total := g.finalWeights(v.Ring), 0.0
		for _, w := range weights {
			total += w
		}

		bytes := estimateBytes(v)
		for id, w := range weights {
			change := bytes * (w/total - float64(v.Ring.Parts(id))/float64(v.Ring.Slots()))
			gained[v.At[id]] += change
			f.moved += max(0, change)
		}
	}

	for _, d := range o.Devices {
		change, concerned := gained[d]
		if now, known := d.Fullness(); known && concerned {
			if then := now + change/float64(d.Usage.Size); then >= f.fullness {
				f.fullest, f.fullness = d.Label(), then
			}
		}
	}
	return f
}

// estimateBytes returns a ring's raw size. Recon only knows disks, so their rings share them by replicas,
// and databases count as nothing beside objects.
func estimateBytes(v *swift.PolicyView) float64 {
	bytes, replicas := 0.0, 0
	for _, device := range v.Ring.Devices() {
		d, own := v.At[device.ID], v.Ring.Parts(device.ID)
		if _, known := d.Fullness(); !known || own == 0 {
			continue
		}

		objects := 0
		for _, m := range d.In {
			if m.Kind == swift.Object {
				objects += m.Parts
			}
		}
		if v.Ring.Kind == swift.Object || objects == 0 {
			bytes += float64(d.Usage.Used) * float64(own) / float64(cmp.Or(objects, d.Parts))
		}
		replicas += own
	}
	return bytes * float64(v.Ring.Slots()) / float64(max(1, replicas))
}

// listWeights returns those of the disk with the most steps, round by round.
func (g goal) listWeights(r ring.Named) (longest []string) {
	for _, wanted := range g.Disks[r.Name] {
		weight := 0.0
		if d := r.FindDisk(wanted.IP, wanted.Name); d != nil {
			weight = d.Weight
		}

		var steps []string
		for g.stepWeight(weight, wanted.Weight) != weight {
			weight = g.stepWeight(weight, wanted.Weight)
			steps = append(steps, formatWeight(weight))
		}
		if len(steps) > len(longest) {
			longest = steps
		}
	}
	return longest
}

// describe returns the notes on rounds, time and data, and sets p.Rounds.
func (p *params) describe(l *swift.Outlook) []actions.Finding {
	var names, weights []string
	var least time.Duration
	for _, v := range p.listRings(l.Now) {
		names = append(names, v.Ring.Name)
		if !p.needsRebalance(v) {
			continue
		}

		own := p.listWeights(v.Ring)
		if len(own) > len(weights) {
			weights = own
		}
		rounds := max(1, len(own), (p.countOwed(v.Ring)+v.Ring.Partitions()-1)/v.Ring.Partitions()) // each moves one replica of a partition
		p.Rounds = max(p.Rounds, rounds)
		least = max(least, v.Builder.Wait(l.Now.Now)+time.Duration((rounds-1)*v.Builder.MinPartHours)*time.Hour)
	}

	var course []string
	if weights != nil {
		course = append(course, "weight "+strings.Join(weights, ", "))
	} else if p.Rounds > 0 {
		course = append(course, "rebalance")
	}
	if p.Action != Add {
		p.Rounds++
		course = append(course, "removal")
	} else if p.Replaced != nil {
		course[0] += " at once, in place of the dead disks"
	}

	duration := "takes as long as replication needs; min_part_hours adds no wait"
	if least > 0 {
		duration = "takes at least " + human.Rounded(least) + " because of min_part_hours, and longer if replication is slow"
	}
	data := "the amount of data is unknown: no disk reports its size"
	if f := p.forecast(l.After); f.fullest != "" {
		data = fmt.Sprintf("moves about %s; the fullest disk afterwards is %s, at about %.0f%%", human.Size(int64(f.moved)), f.fullest, 100*f.fullness)
	}

	return []actions.Finding{
		note("changed", "changes %s in %s", labelDisks(p.listDisks(l.After)), strings.Join(names, ", ")),
		note("rounds", "at least %s: %s", human.Count(p.Rounds, "round"), strings.Join(course, ", then ")),
		note("data", "%s", data), note("time", "%s", duration)}
}
