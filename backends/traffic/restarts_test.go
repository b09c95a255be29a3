package traffic

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func TestARestartsMarkInTraefiksFile(t *testing.T) {
	spec := fleet.Traefik{Service: "shop", Blue: []string{"http://a:1", "http://b:1"}, Green: []string{"http://a:2", "http://b:2"}}
	drv := newTraefik(spec, here{})
	whole := TraefikRoutes(spec, "shop.example", fleet.Gate{})
	mark := Restart{Started: time.UnixMilli(1799503123456), Grace: 10 * time.Second}

	marked := withRestarts(whole, map[string]Restart{"http://b:1": mark})
	if at := named(marked, "http://b:1"); at != nil {
		t.Fatalf("got\n%swant http://b:1 only in a comment", marked)
	}
	r, err := drv.parseRoutes(marked)
	if err != nil || r.text != whole || r.restarts["http://b:1"] != mark {
		t.Fatalf("got %v, the marks %v and\n%swant the mark, and the file as it was", err, r.restarts, r.text)
	}

	switched, err := drv.switchRoutes(r)
	if want := strings.ReplaceAll(whole, ":1\n", ":2\n"); err != nil || switched != want {
		t.Errorf("a switch gives %v and\n%swant\n%s", err, switched, want)
	}
}

func TestARestartsMarkInHAProxy(t *testing.T) {
	const showMap = "0x1 shop.example blue\n0x2 ringside-restart:blue/ours started=1,grace=10,picks=7\n"
	for name, tt := range map[string]struct {
		server Server
		want   bool
	}{
		"drained by the restart":    {Server{Name: "ours", State: Off, picks: 7}, true},
		"drained, and now failing":  {Server{Name: "ours", State: Down, picks: 7}, true},
		"put back by hand":          {Server{Name: "ours", State: Up, picks: 7}, false},
		"back, and drained by hand": {Server{Name: "ours", State: Off, picks: 8}, false},
		"drained by a colleague":    {Server{Name: "theirs", State: Off}, false},
	} {
		v := &View{Blue: Side{Servers: []Server{tt.server}}}
		(&haproxy{HAProxy: fleet.HAProxy{Blue: "blue", Green: "green"}}).markRestarts(v, showMap)
		if got := v.Blue.OutForRestart() != nil; got != tt.want {
			t.Errorf("%s: out for a restart is %v, want %v", name, got, tt.want)
		}
	}
}

func TestConnectionsAreCountedForOneHost(t *testing.T) {
	if got, want := fmt.Sprint(patternOfHost("10.59.0.12"), patternOfHost("web1")), "(0A3B000C|0C003B0A)"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
