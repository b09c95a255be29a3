// Package waves draws a run of rolling maintenance, for its dialog and for the Hosts page.
package waves

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/maintenance"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
)

// Board follows one run at a time. The zero value follows none.
type Board struct {
	maintenance.Progress
	byName map[string]*maintenance.HostProgress
	meter  meter
}

// Follow shows run from now on, and reports whether it is one of maintenance.
func (b *Board) Follow(run actions.RunRecord, s *screen.Snapshot) bool {
	p, ok := maintenance.ProgressOf(run)
	if !ok || p.Run != b.Run {
		*b = Board{}
	}
	if !ok {
		return false
	}
	b.Progress, b.byName = p, make(map[string]*maintenance.HostProgress, len(p.Hosts))
	for i, h := range p.Hosts {
		b.byName[h.Name] = &p.Hosts[i]
	}
	if p.Status == actions.Running {
		b.meter.take(run, s)
	}
	return true
}

// FollowOpen follows the newest run that is at work or can be resumed, or else none.
func (b *Board) FollowOpen(s *screen.Snapshot) {
	var open actions.RunRecord
	if i := slices.IndexFunc(s.Runs, func(r actions.RunRecord) bool { return r.Kind == maintenance.ID }); i >= 0 {
		if r := s.Runs[i]; !r.Status.Final() || r.Status == actions.Failed || r.Status == actions.Interrupted {
			open = r
		}
	}
	b.Follow(open, s)
}

// numerals has the signs of the waves to come. Later ones share the last.
const numerals = "123456789abcdefghijklmnopqrstuvwxyz+"

// Sign returns a host's cell in a map. ok is false if the host is not in the run.
func (b *Board) Sign(t *kit.Theme, host string) (sign kit.HeatSign, ok bool) {
	h := b.byName[host]
	if h == nil {
		return sign, false
	}
	return look(t, h.State, h.Wave), true
}

func look(t *kit.Theme, state maintenance.State, wave int) kit.HeatSign {
	switch state {
	case maintenance.Done:
		return kit.HeatSign{Glyph: t.Glyph.Done, Style: t.Good}
	case maintenance.Failed:
		return kit.HeatSign{Glyph: t.Glyph.Bad, Style: t.Bad}
	case maintenance.SetAside:
		return kit.HeatSign{Glyph: t.Glyph.Paused, Style: t.Warn}
	case maintenance.Pending, maintenance.RolledBack:
		if wave == 0 {
			return kit.HeatSign{Glyph: t.Glyph.Unknown, Style: t.Warn}
		}
		at := min(wave, len(numerals))
		return kit.HeatSign{Glyph: numerals[at-1 : at], Style: t.Text}
	}
	return kit.HeatSign{Glyph: t.Glyph.Busy, Style: t.Busy}
}

// Summary returns three lines: how far the run is, what it waits for, and what users have noticed.
func (b *Board) Summary(t *kit.Theme, w int) []string {
	dot, where := " "+t.Glyph.Bullet+" ", human.Count(len(b.Waves), "wave")
	if b.Wave > 0 {
		where = fmt.Sprintf("wave %d of %d", b.Wave, b.Waves[len(b.Waves)-1].Number)
	}
	where = t.Strong.Paint(where) + dot + fmt.Sprintf("%d of %s done", b.Done, human.Count(len(b.Hosts), "host"))
	waits := ""
	switch {
	case b.Waiting != "":
		waits = t.Busy.Paint("waiting for " + b.Waiting)
	case b.Status == actions.Failed, b.Status == actions.Interrupted:
		waits = t.Warn.Paint(t.Glyph.Warn + " paused: run " + b.Run + " waits for you to resume it or roll it back")
	}
	left, right := b.meter.line(t)
	cut := t.Glyph.Ellipsis
	return []string{kit.Cut(where, w, cut), kit.Cut(waits, w, cut), kit.Join(left, t.Dim.Paint(" "+right), w, cut)}
}

// Lines returns the summary, the racks with the run's hosts, each wave, and why hosts have failed.
func (b *Board) Lines(t *kit.Theme, f *fleet.Fleet, w int) []string {
	out := slices.Concat(b.Summary(t, w), []string{""})
	for _, h := range b.Hosts {
		if h.State != maintenance.Failed {
			continue
		}
		for _, l := range kit.Wrap(t.Glyph.Bad+" "+h.Name+": "+h.Error, w) {
			out = append(out, t.Bad.Paint(l))
		}
		for _, l := range h.Console {
			out = append(out, t.Dim.Paint(kit.Cut("  "+l, w, t.Glyph.Ellipsis)))
		}
		out = append(out, "")
	}
	out = slices.Concat(out, b.racks(t, f, w), []string{""})
	for _, wave := range b.Waves {
		sign := look(t, wave.State, wave.Number)
		left := fmt.Sprintf("%s wave %-2d %s", sign.Style.Paint(sign.Glyph), wave.Number, fleet.Fold(wave.Hosts))
		out = append(out, kit.Join(left, " "+b.states(wave), w, t.Glyph.Ellipsis))
	}
	return out
}

// racks draws the racks that have a host of the run.
func (b *Board) racks(t *kit.Theme, f *fleet.Fleet, w int) []string {
	involved := map[[2]string]bool{}
	for _, h := range f.Hosts {
		if b.byName[h.Name] != nil {
			involved[[2]string{h.Site, h.Rack}] = true
		}
	}
	var list []hosts.Host
	for i, h := range f.Hosts {
		if involved[[2]string{h.Site, h.Rack}] {
			list = append(list, hosts.Host{Spec: &f.Hosts[i]})
		}
	}
	m := kit.HeatMap{Theme: t, Cursor: -1, Sign: func(i int) kit.HeatSign {
		if sign, ok := b.Sign(t, list[i].Spec.Name); ok {
			return sign
		}
		return kit.HeatSign{Glyph: t.Glyph.Bullet, Style: t.Dim}
	}}
	m.SetGroups(hosts.Groups(list))
	const mostLines = 8
	if m.Lay(w, mostLines); m.Folded() { // the waves below say more than counts would
		return nil
	}
	return m.Lines()
}

// states counts a wave's hosts by what they are doing.
func (b *Board) states(wave maintenance.Wave) string {
	var order []maintenance.State
	count := map[maintenance.State]int{}
	for _, name := range wave.Hosts {
		state := b.byName[name].State
		if count[state]++; count[state] == 1 {
			order = append(order, state)
		}
	}
	var parts []string
	for _, state := range order {
		parts = append(parts, fmt.Sprintf("%d %s", count[state], state))
	}
	return strings.Join(parts, ", ")
}
