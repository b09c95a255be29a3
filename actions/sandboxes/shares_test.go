package sandboxes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	plans "ringside/actions/sandboxes"
)

func TestSandboxesSayWhatTheyShare(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	use := func(service, rest string) {
		w.must(os.WriteFile(filepath.Join(w.dir, "eval.yaml"), []byte("{services: {db: {image: 'team/app:1', "+service+"}}, "+rest+"}"), 0o600))
	}
	use("network_mode: host, volumes: [{type: bind, source: /srv/db, target: /data, bind: {create_host_path: false}}]", "")
	b := w.bastion()
	contains(t, b.do(plans.UpID, "name", "one", "engine", "a"), "uses /srv/db, which is outside")
	if got := fmt.Sprint(b.only().Shares); got != "[/srv/db the host's network]" {
		t.Errorf("it shares %s", got)
	}
	contains(t, said(b.planned(plans.DropID).Findings), "its data in /srv/db stays")
	for _, c := range []struct{ engine, service, rest, want string }{
		{"a", "volumes: ['/srv/db/:/data']", "", "both write to /srv/db;"},
		{"a", "volumes: ['/srv:/data']", "", "both write to /srv;"},
		{"a", "volumes: ['rows:/data']", "volumes: {rows: {driver_opts: {type: none, o: bind, device: /srv/db}}}", "both write to /srv/db;"},
		{"a", "network_mode: host", "", "one also uses the host's network"},
		{"a", "volumes: ['/srv/db:/data:ro', '/srv/db2:/more']", "", ""},
		{"b", "volumes: ['/srv/db:/data']", "", ""},
	} {
		use(c.service, c.rest)
		p := b.planned(plans.UpID, "name", "two", "engine", c.engine)
		if got := said(p.Findings); !strings.Contains(got, c.want) || (p.Blocked() || strings.Contains(p.Confirm.Why, "warning")) != (c.want != "") {
			t.Errorf("%s on %s: %s\n%s", c.service, c.engine, p.Confirm.Why, got)
		}
	}
}
