package hosts

import (
	"fmt"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
	"ringside/views/kit"
)

// Tally counts hosts by power state and by fault.
type Tally struct {
	Kinds             [kinds]int
	Warning, Critical int
}

// words holds the label for each kind in a tally.
var words = [kinds]string{On: "on", Off: "off", Turning: "turning", Unknown: "unknown", Silent: "silent", Unreadable: "unreadable", Unread: "not read yet", NoBMC: "without BMC"}

// Count tallies the hosts in list at the given indices.
func Count(list []Host, which []int) (t Tally) {
	for _, i := range which {
		t.Add(list[i].Status)
	}
	return t
}

// CountAll tallies all hosts in list.
func CountAll(list []Host) (t Tally) {
	for i := range list {
		t.Add(list[i].Status)
	}
	return t
}

// Add counts one host.
func (t *Tally) Add(s Status) {
	t.Kinds[s.Kind]++
	switch s.Health {
	case bmcstate.Warning:
		t.Warning++
	case bmcstate.Critical:
		t.Critical++
	}
}

// Text formats the tally as "238 on · 1 off · 1 silent". The counts by kind add up to the
// total; hosts with a fault are also counted separately at the end.
func (t Tally) Text(theme *kit.Theme) string {
	return t.join(theme, " "+theme.Glyph.Bullet+" ", func(n int, _ kit.HeatSign, word string) string {
		return fmt.Sprintf("%d %s", n, word)
	})
}

// Notes returns unstyled versions of the tally, longest first: glyphs and words, words only,
// and just the hosts that are on.
func (t Tally) Notes(theme *kit.Theme) []string {
	all := 0
	for _, n := range t.Kinds {
		all += n
	}
	return []string{
		t.join(theme, " "+theme.Glyph.Bullet+" ", func(n int, sign kit.HeatSign, word string) string {
			return fmt.Sprintf("%s %d %s", sign.Glyph, n, word)
		}),
		t.Text(theme), fmt.Sprintf("%d of %d on", t.Kinds[On], all),
	}
}

// Legend is like Text, but adds each count's glyph to serve as the map's legend. It drops
// the words if they do not fit in w columns.
func (t Tally) Legend(theme *kit.Theme, w int) string {
	words := t.join(theme, " "+theme.Glyph.Bullet+" ", func(n int, sign kit.HeatSign, word string) string {
		return fmt.Sprintf("%s %d %s", sign.Style.Paint(sign.Glyph), n, word)
	})
	if kit.Width(words) <= w {
		return words
	}
	return t.join(theme, "  ", func(n int, sign kit.HeatSign, _ string) string {
		return fmt.Sprintf("%s %d", sign.Style.Paint(sign.Glyph), n)
	})
}

func (t Tally) join(theme *kit.Theme, between string, text func(int, kit.HeatSign, string) string) string {
	var parts []string
	if n := t.Kinds[NoBMC]; n > 0 && t.Kinds == [kinds]int{NoBMC: n} {
		parts = append(parts, human.Count(n, "host"))
		t.Kinds[NoBMC] = 0
	}

	add := func(n int, sign kit.HeatSign, word string) {
		if n > 0 {
			parts = append(parts, text(n, sign, word))
		}
	}
	for k, n := range t.Kinds {
		add(n, Kind(k).Look(theme), words[k])
	}
	add(t.Critical, Status{Health: bmcstate.Critical}.Look(theme), "critical")
	add(t.Warning, Status{Health: bmcstate.Warning}.Look(theme), "faulty")
	return strings.Join(parts, between)
}

// Word returns the label for a kind in a tally.
func Word(k Kind) string { return words[k] }
