package registries

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/registry"
	"ringside/views/kit"
)

// transferLines adds a sync's progress, the tags that it is copying, and their blobs.
func (s *Screen) transferLines(g *page, p *pair) {
	if len(p.Progress.Runs) > 0 {
		share, known := p.Progress.Share()
		g.Line("   " + s.bar(share, known) + "  " + s.howFar(p.Progress))
	}
	for _, r := range p.Progress.Runs {
		s.tagLines(g, p, r)
	}
	if p.Flowing {
		s.blobLines(g, p.Activity)
	} else {
		g.Dim("no blob transfers in this console; for other processes, only tags are shown")
	}
}

// barWidth returns the width of a progress bar, excluding its percentage.
func (s *Screen) barWidth() int {
	if s.w >= 120 {
		return 30
	}
	return 12
}

// figure is the width of the percentage after a bar.
const figure = 5

// bar renders a progress bar and percentage, or placeholders if progress is unknown.
func (s *Screen) bar(share float64, known bool) string {
	t, w := s.look.Theme, s.barWidth()
	if !known {
		return t.Unknown.Paint(t.Bar(math.NaN(), w)) + kit.Fit(t.Glyph.Unknown, figure, true, "")
	}
	return t.Busy.Paint(t.Bar(share, w)) + fmt.Sprintf(" %3.0f%%", math.Floor(share*100))
}

// tagLines adds the steps of the run that are running or have failed.
func (s *Screen) tagLines(g *page, p *pair, r *actions.RunRecord) {
	for _, x := range r.Steps {
		if x.Target.Scope != p.Spec.To {
			continue
		}
		name := kit.Fit(x.Target.Name, max(10, min(40, g.Width-s.barWidth()-figure-30)), false, g.Theme.Glyph.Ellipsis)
		switch {
		case x.Status == actions.Failed:
			g.Line("   " + g.Theme.Bad.Paint(g.Theme.Glyph.Bad+" "+name+" "+x.Error))
		case x.Status == actions.Running && x.Total > 0:
			g.Line("   " + s.bar(float64(x.Done)/float64(x.Total), true) + "  " + name + " " + human.Size(x.Done) + " of " + human.Size(x.Total))
		case x.Status == actions.Running:
			g.Line("   " + s.bar(0, false) + "  " + name + " reading manifests")
		}
	}
}

// blobRank sorts active transfers first.
var blobRank = map[registry.TransferState]int{registry.Sending: 0, registry.Retrying: 1, registry.Waiting: 2, registry.Checking: 3}

// blobLines adds the blob transfers, active ones first and then oldest first. Active
// transfers get a progress bar; the rest show their state.
func (s *Screen) blobLines(g *page, a *registry.Activity) {
	t := s.look.Theme
	list := slices.Clone(a.Transfers)
	slices.SortStableFunc(list, func(a, b registry.Transfer) int { return cmp.Compare(blobRank[a.State], blobRank[b.State]) })
	sending := 0
	for _, x := range list {
		if x.State == registry.Sending {
			sending++
		}
	}
	for i, x := range list {
		if i == 0 {
			g.Line("   " + t.Dim.Paint(kit.Fit("BLOBS", s.barWidth()+figure+2, false, "")+kit.Fit("", 9, false, "")+kit.Fit("SIZE", 9, true, "")+"  BLOB AND TAG"))
		}
		bar, style, left := strings.Repeat(" ", s.barWidth()+figure), t.Dim, ""
		switch x.State {
		case registry.Sending:
			bar, style = s.bar(share(x), true), t.Busy
			if a.Rate > 0 { // the transfers share the bandwidth
				left = "  " + kit.Age(time.Duration(float64(x.Size-x.Done)*float64(sending)/a.Rate*float64(time.Second))) + " left"
			}
		case registry.Retrying:
			style = t.Warn
		}
		g.Line("   " + bar + "  " + style.Paint(kit.Fit(string(x.State), 9, false, "")) + kit.Fit(human.Size(x.Size), 9, true, "") + "  " +
			short(x.Digest) + " " + x.Repository + ":" + x.Tag + t.Dim.Paint(left))
	}
}

func share(x registry.Transfer) float64 {
	if x.Size <= 0 {
		return 0
	}
	return float64(x.Done) / float64(x.Size)
}
