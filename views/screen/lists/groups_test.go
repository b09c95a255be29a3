package lists

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/kit/kittest"
)

// grouped returns a list of things that can be grouped by their first letter.
func grouped(t testing.TB, things ...*thing) *List[*place, *thing] {
	k := kinds()
	letter := func(it *thing) string { return it.name[:min(1, len(it.name))] }
	k.Groupings = []Grouping[*place, *thing]{{ID: "letter", None: "no letter", Of: letter},
		{ID: "loaded", None: "no letter", Of: letter, AsLoaded: true, Aside: func(_ *place, it *thing) string { return " with " + it.name }}}
	k.GroupCounts = func(_ *place, of []*thing) []string {
		return []string{strings.Repeat("!", 60), strings.Repeat("|", len(of))}
	}
	l := New(&place{}, k)
	l.Restyle(kit.NewTheme(true, false), false)
	l.Resize(60, 12)
	l.Load(things)
	return l
}

func see(t *testing.T, l *List[*place, *thing], want ...string) {
	t.Helper()
	kittest.Check(t, l.View(), 60, 12)
	rest := kittest.Plain(l.View())
	for _, w := range want {
		_, after, ok := strings.Cut(rest, w)
		if !ok {
			t.Fatalf("no %q, or not in this order, in\n%s", w, l.View())
		}
		rest = after
	}
}

func TestGroups(t *testing.T) {
	l := grouped(t, &thing{"b1", 1}, &thing{"a2", 2}, &thing{"a1", 3}, &thing{"", 4}, &thing{"b2", 5})
	on := func(want string) {
		t.Helper()
		if it, ok := l.Current(); ok != (want != "") || ok && it.name != want {
			t.Errorf("the cursor is on %v, want %q", it, want)
		}
	}
	l.Show("a2")
	l.Do(keymap.Group)
	see(t, l, "by letter", "▾ a", "||", "a2", "a1", "▾ b", "b1", "b2", "▾ no letter", "|")
	on("a2")
	if l.Do(keymap.Open) {
		t.Error("the list opens a thing")
	}
	l.Do(keymap.Fold)
	see(t, l, "▸ a", "▾ b")
	on("")
	if names(l.Items()) != "a2 a1" {
		t.Errorf("a heading stands for %s", names(l.Items()))
	}
	if l.Show("a1"); names(l.Items()) != "a1" {
		t.Errorf("what is folded is not shown, but %s", names(l.Items()))
	}
	l.Do(keymap.First)
	if !l.Do(keymap.Open) {
		t.Error("a heading is not opened")
	}
	see(t, l, "▸ a", "▾ b")

	l.Do(keymap.Filter)
	l.Type(kittest.Key("b"))
	see(t, l, "2/5 shown", "▾ b", "b1", "b2")
	on("b1") // the first match, not its heading
	l.Type(kittest.Key("esc"))
	on("b1")

	l.Do(keymap.Group)
	see(t, l, "by loaded", "▾ b with b1", "▾ a with a2", "▾ no letter with")
	l.SortBy("name")
	l.Do(keymap.Reverse) // headings keep their order
	see(t, l, "name reversed", "▾ b with b2", "▾ a with a2", "▾ no letter with")
	l.Do(keymap.Group)
	see(t, l, "5 in all", "b2", "b1", "a2", "a1")
	on("b1")
}

// If the marked items have disappeared, an action must not fall back to the item under the
// cursor.
func TestMarksOnWhatIsGone(t *testing.T) {
	a, b := &thing{"a", 1}, &thing{"b", 2}
	l := grouped(t, a, b)
	l.Do(keymap.Mark)
	l.Load([]*thing{b})
	if got := l.Items(); len(got) != 0 {
		t.Errorf("%s would be acted on", names(got))
	}
	if l.Back(); names(l.Items()) != "b" {
		t.Error("esc does not take them away")
	}
}

// Merging one part at a time gives the same result as loading everything together, and only
// new items are processed.
func TestMerge(t *testing.T) {
	rnd := rand.New(rand.NewPCG(5, 6))
	l, looked := grouped(t), 0
	l.kind.Orders[1].Text = func(it *thing) string { looked++; return it.name }
	l.SortBy("name")
	parts, things := make([]*Part[*thing], 6), make([][]*thing, 6)
	for i := range parts {
		parts[i] = &Part[*thing]{}
	}
	for step := range 400 {
		by := []string{"", "letter", "loaded"}[step/50%3]
		if step%50 == 0 {
			l.GroupBy(by)
		}
		fresh, there := 0, 6
		if step%10 == 0 { // some items disappear and come back
			there = rnd.IntN(6)
		}
		for i := range parts {
			if rnd.IntN(4) == 0 {
				things[i] = nil
				for range rnd.IntN(8) {
					things[i] = append(things[i], &thing{name: string([]byte{'a' + byte(rnd.IntN(6)), 'a' + byte(rnd.IntN(3))})})
				}
				parts[i].Set(things[i])
				fresh += len(things[i])
			}
		}
		looked = 0
		l.Merge(parts[:there]...)
		if step%10 > 1 && by != "loaded" && looked != fresh {
			t.Fatalf("step %d: %d things were looked at, %d are new", step, looked, fresh)
		}
		whole := grouped(t, slices.Concat(things[:there]...)...)
		whole.GroupBy(by)
		whole.SortBy("name")
		l.Do(keymap.First)
		whole.Do(keymap.First)
		if !slices.Equal(l.Shown(), whole.Shown()) || l.View() != whole.View() {
			t.Fatalf("step %d, by %q:\n%s\nwant\n%s", step, by, l.View(), whole.View())
		}
	}
}
