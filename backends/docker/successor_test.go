package docker

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/network"
)

func original(t *testing.T, container, image string) *Original {
	t.Helper()
	o := &Original{api: "1.51", hostname: "tokyo-1"}
	for text, into := range map[string]any{container: &o.in, image: &o.image} {
		if err := json.Unmarshal([]byte(text), into); err != nil {
			t.Fatal(err)
		}
	}
	return o
}

func TestChanges(t *testing.T) {
	t.Parallel()
	const db = `{"Config": {"Env": ["DIR=/db/data", "MAJOR=17", "API_TOKEN=first-secret", "OWN=1"], "Cmd": ["db"], "Volumes": {"/db/data": {}}},
		"HostConfig": {}, "Mounts": [{"Type": "volume", "Name": "rows", "Destination": "/db/data", "RW": true}]}`
	const v17 = `{"Env": ["DIR=/db/data", "MAJOR=17", "API_TOKEN=first-secret"], "Cmd": ["db"], "Volumes": {"/db/data": {}}}`
	v18 := &Defaults{Env: []string{"DIR=/db/18", "MAJOR=18", "API_TOKEN=second-secret", "OWN=2"}, Cmd: []string{"db", "-x"}, Volumes: map[string]struct{}{"/db/": {}}}
	for _, c := range []struct {
		image string
		keep  []string
		want  string
	}{
		{v17, nil, "API_TOKEN DIR! MAJOR /db! /db/data the command"},
		{v17, []string{"DIR"}, "API_TOKEN MAJOR /db! /db/data the command"},
		{"null", nil, "/db!"}, // the image is gone
	} {
		o := original(t, db, c.image)
		changes := o.Changes(v18, c.keep)
		var names []string
		for _, d := range changes {
			names = append(names, d.Name+map[bool]string{true: "!"}[d.MovesData])
		}
		if got := strings.Join(names, " "); got != c.want || strings.Contains(fmt.Sprint(changes), "-secret") {
			t.Errorf("%s, want %s: %v", got, c.want, changes)
		}
		if env := o.Successor("db:18", c.keep).Config.Env; slices.Contains(env, "DIR=/db/data") == slices.Contains(names, "DIR!") {
			t.Errorf("%s, but the successor gets %v", c.want, env)
		}
	}
}

func TestSuccessorKeepsWhatWasGiven(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"mail": "mail", "tokyo-1": ""} {
		o := original(t, `{"Config": {"Hostname": "`+name+`"}, "HostConfig": {"NetworkMode": "host"}}`, "{}")
		if got := o.Successor("app", nil).Config.Hostname; got != want {
			t.Errorf("the host name %s becomes %q", name, got)
		}
	}
	for api, want := range map[string]string{"1.41": "02:00:00:00:00:01 - -", "1.51": "02:00:00:00:00:01 02:00:00:00:00:02 -", "1.52": "02:00:00:00:00:01 02:00:00:00:00:02 -"} {
		o := original(t, `{"Config": {}, "HostConfig": {"NetworkMode": "a"}, "NetworkSettings": {"Networks": {"a": {"MacAddress": "02:00:00:00:00:01"},
			"b": {"MacAddress": "02:00:00:00:00:02"}, "derived": {"MacAddress": "02:42:ac:11:00:02", "IPAddress": "172.17.0.2"}}}}`, "{}")
		if o.api = api; api != "1.52" {
			o.mac = network.HardwareAddr{2, 0, 0, 0, 0, 1}
		}
		s := o.Successor("app", nil)
		var got []string
		for _, n := range s.NetworkNames() {
			got = append(got, max("-", s.Networks[n].MacAddress.String()))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("API %s: %v", api, got)
		}
	}
}

func TestSuccessorGetsTheNewHealthCheck(t *testing.T) {
	t.Parallel()
	o := original(t, `{"Config": {"Healthcheck": {"Test": ["CMD", "v1"], "Interval": 2, "Timeout": 5, "Retries": 3}}, "HostConfig": {}}`,
		`{"Healthcheck": {"Test": ["CMD", "v1"], "Interval": 1, "Timeout": 5, "Retries": 3}}`)
	if got, _ := json.Marshal(o.Successor("app", nil).Config.Healthcheck); string(got) != `{"Interval":2}` {
		t.Errorf("it keeps %s", got)
	}
}

func TestSuccessorKeepsBorrowedMounts(t *testing.T) {
	t.Parallel()
	o := original(t, `{"Config": {}, "HostConfig": {"VolumesFrom": ["store"], "Binds": ["/srv/own:/own/:ro"]}, "Mounts": [
		{"Type": "bind", "Source": "/srv/own", "Destination": "/own"}, {"Type": "bind", "Source": "/srv/conf", "Destination": "/conf"},
		{"Type": "volume", "Name": "rows", "Destination": "/data", "RW": true}]}`, "{}")
	o.lenderGone = true
	h := o.Successor("app", nil).Host
	var got []string
	for _, m := range h.Mounts {
		got = append(got, fmt.Sprint(m.Source, ":", m.Target, ":", m.ReadOnly))
	}
	if h.VolumesFrom != nil || !slices.Equal(got, []string{"rows:/data:false", "/srv/conf:/conf:true"}) {
		t.Errorf("from %v, mounts %v", h.VolumesFrom, got)
	}
}

func TestLinksAreReadAgainAfterARename(t *testing.T) {
	t.Parallel()
	tb := newTable()
	tb.set(&Container{ID: "1", Name: "db"})
	tb.knowns["2"] = known{links: []string{"db"}}
	if tb.set(&Container{ID: "1", Name: "db-old"}); !tb.check["2"] {
		t.Error("the link keeps the old name")
	}
}

func TestLegacyMAC(t *testing.T) {
	t.Parallel()
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) }))
	defer echo.Close()
	r, _ := http.NewRequestWithContext(withMAC(t.Context(), "02:00:00:00:00:01"), http.MethodPost, echo.URL, strings.NewReader(`{"Memory":9007199254740993}`))
	res, err := legacyMAC{echo.Client().Transport}.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if got, _ := io.ReadAll(res.Body); string(got) != `{"MacAddress":"02:00:00:00:00:01","Memory":9007199254740993}` {
		t.Errorf("the engine gets %s", got)
	}
}

func TestAContainerWithTheSocketFindsItself(t *testing.T) {
	t.Parallel()
	const socket = `{"Type": "bind", "Source": "/var/run/docker.sock", "Destination": "/tmp/docker.sock"}`
	for _, c := range []struct{ hostname, mounts, want string }{
		{"0123456789ab", socket, ""},
		{"aaaaaaaaaaaa", socket, ""}, // of its predecessor
		{"agent", socket, "agent"},
		{"0123456789ab", "", "0123456789ab"},
	} {
		o := original(t, `{"Id": "0123456789abcdef", "Config": {"Hostname": "`+c.hostname+`", "Labels": {"ringside.replaces": "aaaaaaaaaaaa"}},
			"HostConfig": {}, "Mounts": [`+c.mounts+`]}`, "{}")
		if got := o.Successor("app", nil).Config.Hostname; got != c.want {
			t.Errorf("%s with the mounts %q: got %q, want %q", c.hostname, c.mounts, got, c.want)
		}
	}
}
