package labtest

import (
	"flag"
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestSample(t *testing.T) {
	table := map[string]int{"a": 1, "b": 2, "c": 3, "d": 4, "e": 5}
	run := flag.Lookup("test.run").Value
	defer run.Set(run.String())

	for _, c := range []struct{ sweeps, all, run, want string }{
		{want: "ad"},
		{run: "TestKilled", want: "ad"},
		{run: "TestKilled/b", want: "abcde"},
		{sweeps: "1", want: "abcde"},
		{all: "1", want: "abcde"},
	} {
		t.Setenv("RINGSIDE_TEST_SWEEPS", c.sweeps)
		t.Setenv("RINGSIDE_TEST_ALL", c.all)
		run.Set(c.run)

		if got := strings.Join(slices.Sorted(maps.Keys(SampleOf(3, table))), ""); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
