package swift

import (
	"context"
	"os"
	"testing"

	"ringside/backends/ssh"
)

// The real daemons refill a replaced disk, with replicas and with the right fragments.
func TestRealDataIsSeenToArrive(t *testing.T) {
	r := realRig(t)
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("several replication passes: set RINGSIDE_TEST_ALL=1")
	}
	w := r.world(t)
	w.shell = func(ctx context.Context, host string, s ssh.Script) ([]byte, error) {
		return runLocally(ctx, s, s.Input, r.script, "in", r.dir, host)
	}
	w.putObjects(t, "placed-gold", "gold", 40, 100)
	w.putObjects(t, "placed-ec42", "ec42", 40, 100)

	r.rig("replace", "n2", "d1")
	for _, mode := range []string{"ro", "rw"} {
		r.in("n2", "mount", "-o", "remount,"+mode, "/srv/node/d1")
		r.rig("once", "all", "object-replicator", "object-reconstructor", "container-replicator", "account-replicator")
		if err := w.Inspect(t.Context(), Everything, w.put); err != nil {
			t.Error(err)
			continue
		}

		o := w.overview()
		for _, name := range []string{"gold", "ec42"} {
			v, _ := o.Policy(name)
			s := o.Settling(v)
			if lacks := s.Backlogs[r.ip("n2")+"/d1"].Missing > 0; !s.Seen || lacks != (mode == "ro") {
				t.Errorf("%s, mounted %s: backlogs %v, unread %q; want a backlog only while it is read-only", name, mode, s.Backlogs, s.Unread)
			}
		}
	}
}
