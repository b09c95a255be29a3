package health

import (
	"context"
	"slices"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh"
	"ringside/backends/webserver"
)

// scriptedHost has the output of each script, by name.
type scriptedHost map[string]string

func (scriptedHost) Spec() fleet.Host { return fleet.Host{Name: "server", SSH: &fleet.SSH{}} }

func (h scriptedHost) Output(_ context.Context, s ssh.Script) ([]byte, error) {
	return []byte("ringside:answers\n" + h[s.Name]), nil
}

func TestAPortBehindTheHostsProxyIsASite(t *testing.T) {
	host := scriptedHost{"web-servers": "nginx nginx\n", "web-files": "\x00 proxy_pass http://127.0.0.1:8090; proxy_pass http://127.0.0.1:8091;"}

	var m machine
	m.addProxiedPorts(t.Context(), host, []webserver.Server{
		{Container: "wiki", Published: []webserver.Published{{Public: 8090, Private: 80}}},
		{Container: "db", Published: []webserver.Published{{Public: 5432, Private: 5432}}},
	})
	if want := []sitecheck.Site{{Port: 8090, Container: "wiki"}}; !slices.Equal(m.sites, want) || m.unknown != nil {
		t.Errorf("got %v and %v, want %v", m.sites, m.unknown, want)
	}
}
