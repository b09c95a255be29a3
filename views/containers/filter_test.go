package containers

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"ringside/backends/docker"
)

// Promise (data): A filter selects the same containers in the console and in a command, except that the console also finds a bare word in what a row shows. An exclusion never adds one.
func TestFilterMeansTheSameInCommands(t *testing.T) {
	l := listOf(newWorld())
	l.SetColumns(nil) // TestEveryWordOfARowFindsIt covers what they add
	var all []*docker.Container
	for _, it := range l.Shown() {
		all = append(all, it.c)
	}

	random := rand.New(rand.NewPCG(7, 2))
	drawTerm := func() string {
		field := fields[1+random.IntN(len(fields)-1)] // two flags with name: mean either, unlike two terms
		drawValue := func() string {
			values := append(field.Values(all[random.IntN(len(all))]), "web")
			value := values[random.IntN(len(values))]
			return []string{value, value, value[:len(value)/2], value[:len(value)/2] + "*"}[random.IntN(4)]
		}
		return []string{field.Name + ":", field.Name + "=", field.Name + ":" + drawValue() + "|", ""}[random.IntN(4)] + drawValue()
	}

	narrowed := 0
	for range 500 {
		terms := []string{drawTerm(), drawTerm(), "!" + drawTerm()}[random.IntN(2):]
		chosen := Language.Parse(terms...).Select(all)
		l.SetQuery(strings.Join(terms, " "))
		if !slices.EqualFunc(l.Shown(), chosen, func(it *item, c *docker.Container) bool { return it.c == c }) {
			t.Fatalf("%q: the console shows %q, and a command takes %d containers", terms, shownNames(l), len(chosen))
		}

		wider := Language.Parse(terms[:len(terms)-1]...).Select(all)
		if slices.ContainsFunc(chosen, func(c *docker.Container) bool { return !slices.Contains(wider, c) }) {
			t.Fatalf("%q: the exclusion adds a container", terms)
		}
		if len(chosen) < len(wider) {
			narrowed++
		}
	}
	if narrowed < 50 {
		t.Errorf("only %d exclusions had an effect, want at least 50", narrowed)
	}
}

func TestARowIsFoundByTheNamesThatPlansAndCommandsPrint(t *testing.T) {
	c := &docker.Container{Name: "shop-worker-green-1mbgkcq0v67g4", Image: "shop", Tag: "3.0"}
	text := newItem(c, &source{}, state{shownName: "shop worker (green, live)"}).text
	for _, name := range []string{"shop worker (green)", "shop worker (green, 3.0)"} {
		if !strings.Contains(text, name) {
			t.Errorf("%q is not among what the filter searches: %q", name, text)
		}
	}
}
