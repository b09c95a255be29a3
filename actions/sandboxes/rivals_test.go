package sandboxes_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions"
	plans "ringside/actions/sandboxes"
)

func (w *world) useService(settings string) {
	w.must(os.WriteFile(filepath.Join(w.dir, "eval.yaml"), []byte("{services: {db: {image: 'team/app:1', "+settings+"}}}"), 0o600))
}

func (w *world) startStranger(name, settings string) {
	w.call("POST /containers/create?name="+name, `{"Image": "team/app:1", `+settings+`}`)
	w.call("POST /containers/"+name+"/start", "")
}

func TestASecondWriterIsStopped(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	b := w.bastion()
	w.useService("volumes: [{type: bind, source: /srv/db, target: /data, bind: {create_host_path: false}}]")
	b.do(plans.UpID, "name", "one", "engine", "a")
	b.do(plans.SleepID)

	w.startStranger("monitor", `"HostConfig": {"Mounts": [{"Type": "bind", "Source": "/", "Target": "/host"}]}`)
	if p := b.planned(plans.WakeID); p.Blocked() {
		t.Errorf("a monitor blocks it: %s", said(p.Findings))
	}

	w.startStranger("live", `"HostConfig": {"Mounts": [{"Type": "bind", "Source": "/srv/db/16", "Target": "/data"}]}`)
	for _, p := range []*actions.Plan{b.planned(plans.WakeID), b.planned(plans.UpID, "job", "7", "engine", "a")} {
		if got := said(p.Findings); !p.Blocked() || !strings.Contains(got, "the data of live") {
			t.Errorf("%s: got %s, want it blocked for live", p.Title, got)
		}
	}
}

func TestAStoppedServiceKeepsItsData(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.useService("volumes: [{type: bind, source: /srv/db, target: /data, bind: {create_host_path: false}}]")
	w.startStranger("live", `"Labels": {"ringside.service": "shop"}, "HostConfig": {"Mounts": [{"Type": "bind", "Source": "/srv/db", "Target": "/data"}]}`)
	w.call("POST /containers/live/stop", "")

	p := w.bastion().planned(plans.UpID, "job", "7", "engine", "a")
	if got := said(p.Findings); !p.Blocked() || !strings.Contains(got, "the data of the stopped live") {
		t.Errorf("got %s, want it blocked for live", got)
	}
}

func TestATakenRouteIsRenamedOrStopped(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	b := w.bastion()
	w.useService("environment: [VIRTUAL_HOST=shop.test], labels: {traefik.http.routers.w.rule: 'Host(`wiki.test`) || Path(`/x`)'}")
	b.do(plans.UpID, "name", "one", "engine", "a")

	for _, c := range []struct {
		settings, want string
		blocked        bool
	}{
		{"labels: {traefik.http.routers.w.rule: 'Host(`wiki.test`)'}", "router w becomes two-w, host wiki.test becomes two.wiki.test", false},
		{"environment: [VIRTUAL_HOST=down.test]", "it gets the requests for down.test; if a live site", false},
		{"environment: [VIRTUAL_HOST=shop.test]", "host shop.test becomes two.shop.test", false},
		{"labels: {traefik.http.routers.x.rule: 'Path(`/x`)'}", "both claim the Traefik rule", true},
		{"labels: {traefik.http.routers.x.rule: 'Path(`/x`)', traefik.enable: 'false'}", "", false},
		{"labels: {caddy: wiki.test}", "both claim the host wiki.test", true},
	} {
		w.useService(c.settings)
		p := b.planned(plans.UpID, "name", "two", "engine", "a")
		if got := said(p.Findings); p.Blocked() != c.blocked || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q and blocked %v", c.settings, got, c.want, c.blocked)
		}
	}
}

func TestANameOnAnExternalNetworkIsStopped(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	b := w.bastion()
	w.call("POST /networks/create", `{"Name": "back"}`)
	w.startStranger("queue", `"HostConfig": {"NetworkMode": "back"}`)

	for settings, blocked := range map[string]bool{"environment: {URL: 'redis://queue:6379'}": true, "command: work -h queue": true, "environment: {ROLE: queue}": false} {
		file := "{services: {db: {image: 'team/app:1', networks: [back], " + settings + "}}, networks: {back: {external: true}}}"
		w.must(os.WriteFile(filepath.Join(w.dir, "eval.yaml"), []byte(file), 0o600))
		if p := b.planned(plans.UpID, "job", "7", "engine", "a"); p.Blocked() != blocked {
			t.Errorf("%s: got %s, want blocked %v", settings, said(p.Findings), blocked)
		}
	}
}
