package power

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func TestFilterMeansTheSameInCommands(t *testing.T) {
	l := listOf(newWorld())
	f := &fleet.Fleet{}
	for _, it := range l.Shown() {
		f.Hosts = append(f.Hosts, *it.Spec)
	}

	terms := strings.Fields("rack:r01 rack=r0 rack:r0* rack:r01|r02 site:tokyo tag:proxy tag=sw* env:prod name:w01 host:sw002,sw004 host:sw[003-011]")
	random := rand.New(rand.NewPCG(7, 2))
	draw := func() string { return terms[random.IntN(len(terms))] }
	for range 300 {
		first, second, exclusion := draw(), draw(), "!"+draw()
		wider, err := f.Select(first + " " + second)
		if err != nil && strings.Contains(err.Error(), "more than once") {
			continue
		}

		query := first + " " + exclusion + " " + second
		l.SetQuery(query)
		together, _ := f.Select(query)
		apart, _ := f.Select(first+" "+second, exclusion)
		for _, h := range f.Hosts {
			shown := slices.ContainsFunc(l.Shown(), func(it *item) bool { return it.Spec.Name == h.Name })
			if together.Has(h) != shown || apart.Has(h) != shown || (shown && !wider.Has(h)) {
				t.Fatalf("%s, %s: in the console %t, as one argument %t, as two %t, without the exclusion %t", query, h.Name, shown, together.Has(h), apart.Has(h), wider.Has(h))
			}
		}
	}
}
