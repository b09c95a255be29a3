package traffic

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"ringside/backends/fleet"
)

// promotion is a proxy whose green canary has all users. After a given number of requests,
// green is live and the canary has ended.
type promotion struct {
	answers      map[string][2]string // by request: before and after the switch
	requestsLeft atomic.Int32
}

func (p *promotion) answer(request string) string {
	if p.requestsLeft.Add(-1) >= 0 {
		return p.answers[request][0]
	}
	return p.answers[request][1]
}

func (p *promotion) serveHTTP(t *testing.T) (url string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, p.answer(r.URL.Path)) }))
	t.Cleanup(server.Close)
	return server.URL
}

func (p *promotion) startHAProxy(t *testing.T) fleet.Traffic {
	const stat = "# pxname,svname,scur,status\nblue,BACKEND,0,UP\ngreen,BACKEND,0,UP\n"
	p.answers = map[string][2]string{
		"show map live.map":    {"0x1 web blue", "0x1 web green"},
		"show map canary.map":  {"0x2 web green/100", "0x2 web none/0"},
		"show stat blue 6 -1":  {stat, stat},
		"show stat green 6 -1": {stat, stat},
	}

	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	go func() {
		for {
			conn, err := socket.Accept()
			if err != nil {
				return
			}
			command, _ := bufio.NewReader(conn).ReadString('\n')
			io.WriteString(conn, p.answer(strings.TrimSpace(command)))
			conn.Close()
		}
	}()

	return fleet.Traffic{HAProxy: &fleet.HAProxy{Socket: socket.Addr().String(), Map: "live.map", Key: "web", Blue: "blue", Green: "green"}}
}

func (p *promotion) startCaddy(t *testing.T) fleet.Traffic {
	p.answers = map[string][2]string{
		"/id/web":                  {`{"dial": "a:1"}`, `{"dial": "a:2"}`},
		"/id/canary":               {`{"handler": "map", "mappings": [{"input_regexp": "` + buckets(100) + `", "outputs": ["green"]}]}`, `{"handler": "map"}`},
		"/config/apps/http":        {"{}", "{}"},
		"/reverse_proxy/upstreams": {"[]", "[]"},
	}
	return fleet.Traffic{Caddy: &fleet.Caddy{Admin: p.serveHTTP(t), ID: "web", Canary: "canary", Blue: []string{"a:1"}, Green: []string{"a:2"}}}
}

func (p *promotion) startTraefik(t *testing.T) fleet.Traffic {
	const promoted = `{"weighted": {"services": [{"name": "web", "weight": 0}, {"name": "blue", "weight": 0}, {"name": "green", "weight": 100}]}}`
	const ended = `{"weighted": {"services": [{"name": "web", "weight": 100}, {"name": "blue", "weight": 0}, {"name": "green", "weight": 0}]}}`
	p.answers = map[string][2]string{
		"/api/http/services/web@file":   {`{"loadBalancer": {"servers": [{"url": "http://a:1"}]}}`, `{"loadBalancer": {"servers": [{"url": "http://a:2"}]}}`},
		"/api/http/services/split@file": {promoted, ended},
	}

	live, split := filepath.Join(t.TempDir(), "web.yaml"), filepath.Join(t.TempDir(), "split.yaml")
	for file, text := range map[string]string{live: "url: http://a:2\n", split: ended} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	return fleet.Traffic{Traefik: &fleet.Traefik{File: live, API: p.serveHTTP(t), Service: "web", Blue: []string{"http://a:1"}, Green: []string{"http://a:2"},
		Canary: &fleet.Weighted{File: split, Service: "split", Blue: "blue", Green: "green"}}}
}

// A reading takes several requests, and another process can switch between any two. nginx is
// left out, because one response shows both its colour and its share.
func TestReadingStraddlesTheSwitchOfACanary(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*promotion, *testing.T) fleet.Traffic{
		"haproxy": (*promotion).startHAProxy, "caddy": (*promotion).startCaddy, "traefik": (*promotion).startTraefik,
	} {
		t.Run(name, func(t *testing.T) {
			p := &promotion{}
			proxy := New(fleet.Service{Name: "web"}, start(p, t))

			for before := int32(0); p.requestsLeft.Load() <= 0; before++ {
				p.requestsLeft.Store(before)
				v, err := proxy.Look(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if got := v.Percent(fleet.Green); got != 100 {
					t.Errorf("switch after request %d: green has %d %% of users (live %s, canary %v), want 100", before, got, v.Live, v.Canary)
				}
			}
		})
	}
}
