package command

import (
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/views/cli"
)

func TestEndpoints(t *testing.T) {
	t.Parallel()
	live := func(service string) lab.ContainerSpec {
		return lab.ContainerSpec{Name: service, Labels: map[string]string{fleet.LabelService: service, fleet.LabelColour: "blue"}}
	}
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{{Name: "a", Containers: []lab.ContainerSpec{live("web"), live("search")}}},
		Services: []lab.ServiceOptions{{Name: "web", Engines: []string{"a"}}, {Name: "search", Engines: []string{"a"}, Passthrough: true}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	served := l.Fleet()
	if err := l.AddEndpoints(served); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	b := &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}, change: func(f *fleet.Fleet) { fleet.Endpoints.Set(f, fleet.Endpoints.Of(served)...) }}
	for _, c := range []struct {
		line string
		code int
		says string
	}{
		{"check web.example@127.0.0.1 --details", cli.PluginOK, "3 of 3 legs work | legs=3 failed=0 cert_hours=1465"},
		{"check search.example@127.0.0.1 --details", cli.PluginOK, "quic reuseport"},
		{"check web.example@127.0.0.1 search.example@127.0.0.1:9 -o json", cli.PluginCritical, `[{"name":"search.example@127.0.0.1:9"`},
		{"check --compare web.example@127.0.0.1 search.example@127.0.0.1", cli.PluginCritical, "HTTP/3 on IPv4: lost"},
		{"check --compare search.example@127.0.0.1 web.example@127.0.0.1", cli.PluginOK, "now answers"},
		{"check --compare web.example@127.0.0.1:9 search.example@127.0.0.1:9", cli.PluginUnknown, "cannot compare"},
		{"check web.example --ca /nowhere", cli.PluginUnknown, "ENDPOINT UNKNOWN"},
		{"check --compare web.example", cli.PluginUnknown, "needs two"},
		{"check ftp://web.example", cli.PluginUnknown, "https://"},
	} {
		// The lab's proxy answers 503 if the machine stalls during its first health check.
		var r result
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			if r = b.line(t, "endpoints "+c.line+" --read-timeout 1m"); r.code == c.code && strings.Contains(r.out+r.err, c.says) {
				break
			}
		}
		if r.code != c.code || !strings.Contains(r.out+r.err, c.says) {
			t.Errorf("%s: want %q: %+v", c.line, c.says, r)
		}
	}
	documented(t, "status", decode(t, b.line(t, "endpoints list -o json --read-timeout 1m").out))
}
