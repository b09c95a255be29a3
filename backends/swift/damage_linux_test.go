package swift

import (
	"os"
	"strings"
	"testing"
)

func TestADamagedDirectoryIsOneMissingCopy(t *testing.T) {
	w := newDiskWorld(t, "object")
	damage := func(path string) {
		w.remove(path)
		if err := os.Symlink(path, path); err != nil {
			t.Fatal(err)
		}
	}
	listDamage := func() (all []string) {
		for _, d := range w.overview().Devices {
			all = addNames(all, d.Damage...)
		}
		return all
	}

	damage(w.path(w.primary(1, 0), 1, "fbb/hash"))
	damage(w.path(w.primary(2, 1), 2, ""))
	w.fill(w.handoff(3), 3, 0)
	damage(w.path(w.handoff(3), 3, "0aa"))
	if s := w.expect(0, "1/0 2/1"); !s.Seen || s.Incomplete {
		t.Errorf("got %+v, want a whole reading", s)
	}
	if got := listDamage(); len(got) != 3 || !strings.HasPrefix(got[0], "objects/1/fbb/hash (") {
		t.Errorf("got %q, want the three directories", got)
	}

	w.remove(w.path(w.primary(1, 0), 1, "fbb")) // as a repair does
	w.remove(w.path(w.primary(3, 2), 3, "fbb")) // what can be read must still arrive
	if w.expect(2, "1/0 2/1 3/2"); len(listDamage()) != 2 {
		t.Errorf("got %q, want the repaired directory gone", listDamage())
	}
}
