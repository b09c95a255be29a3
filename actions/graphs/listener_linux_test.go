package graphs

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"ringside/actions/store/series"
	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
)

// startServe returns the listener of a serve that has recorded one minute of a host, and announced itself.
func startServe(t *testing.T, f *fleet.Fleet, sharedDir string, cpu float64) *httptest.Server {
	r := newRigSharing(t, f, sharedDir)
	r.record(t, minute(1), sample("host:web1", series.HostCPU, "", cpu))
	web := httptest.NewServer(Handler(func() *Sources { return r.sources }))
	t.Cleanup(web.Close)
	must(t, r.sources.Announce(web.Listener.Addr()))
	return web
}

func describe(a Answer) string {
	var peaks []series.Values
	for _, g := range a.Graphs {
		peaks = append(peaks, g.Parts[0].Peak)
	}
	return fmt.Sprint(peaks, " from ", a.From)
}

func TestAnotherAccountReadsTheServeOfItsOwnFleet(t *testing.T) {
	at := func(domain string) *fleet.Fleet {
		f := fleetOf("web[1-3]")
		for i := range f.Hosts {
			f.Hosts[i].SSH = &fleet.SSH{Address: f.Hosts[i].Name + domain}
		}
		return f
	}
	shared := t.TempDir()
	production := startServe(t, at(".production.invalid"), shared, 42)
	startServe(t, at(".staging.invalid"), shared, 7)

	grown := at(".production.invalid")
	grown.Hosts = append(grown.Hosts, fleet.Host{Name: "web4"})
	operator := newRigSharing(t, grown, shared)
	if got, want := describe(operator.read(t, afterNoon, "web1")), "[[NaN 42 NaN]] from serve"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	operator.record(t, minute(0), sample("host:web1", series.HostCPU, "", 5))
	operator.record(t, minute(1), sample("host:web1", series.HostCPU, "", 6))
	if got, want := describe(operator.read(t, afterNoon, "web1")), "[[5 42 NaN]] from serve"; got != want {
		t.Errorf("with what a console has recorded, got %s, want %s", got, want)
	}

	third := newRigSharing(t, at(".other.invalid"), shared).read(t, afterNoon, "web1")
	if len(third.Graphs) > 0 || third.IsPartial || !strings.Contains(third.Notes[0], "another fleet") {
		t.Errorf("a third fleet with the same names gets %s and %q, partial: %t; want only a note", describe(third), third.Notes, third.IsPartial)
	}

	production.Close()
	if a := operator.read(t, afterNoon, "web1"); !a.IsPartial || !strings.Contains(a.Notes[0], "cannot read what serve") {
		t.Errorf("after serve has died, the notes are %q, partial: %t; want one that says so", a.Notes, a.IsPartial)
	}
}

func TestALaptopReadsServeThroughSSH(t *testing.T) {
	farm := sshtest.Start(t, "web1")
	onServer := farm.Path("web1", "var/tmp")
	must(t, os.MkdirAll(onServer, 0o755))
	farm.Script("web1", "hostname", "true")
	f := &fleet.Fleet{Hosts: farm.Hosts, Engines: []fleet.Engine{{Name: "web1", Host: "web1", Address: "ssh://web1"}}}
	farm.Allow(startServe(t, f, onServer, 42).Listener.Addr().String())

	a := newRigSharing(t, f, t.TempDir()).read(t, afterNoon, "web1")
	if got, want := describe(a), "[[NaN 42 NaN]] from serve on web1"; got != want {
		t.Errorf("got %s with the notes %q, want %s", got, a.Notes, want)
	}
}

func TestANoteCannotSendAConsoleElsewhere(t *testing.T) {
	got := parseListeners("192.0.2.9:80 [::]:9793 example.invalid:1 192.0.2.1:9793 nonsense", []string{"192.0.2.1"})
	if want := []string{"127.0.0.1:9793", "192.0.2.1:9793"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheListenerRefusesBadQueries(t *testing.T) {
	handler := Handler(func() *Sources { return nil })
	for _, body := range []string{"", "{}", `{"since":"2026-01-01T00:00:00Z","step":60000000000,"columns":99999999999}`, `{"since":"2026-01-01T00:00:00Z","step":1,"columns":1}`} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodPost, Path, strings.NewReader(body)))
		if w.Code != http.StatusBadRequest {
			t.Errorf("%q gets %d, want 400", body, w.Code)
		}
	}
}

func TestAnAnswerOfServeIsChecked(t *testing.T) {
	c, q := &serveClient{name: "serve"}, series.Query{Range: afterNoon}
	if _, err := c.parse([]byte(`{"series":[{"mean":[1,2,3],"peak":[1]}]}`), q); err == nil {
		t.Error("a series with too few columns was accepted")
	}
	if a, err := c.parse([]byte(`{"notes":["\u001b[2Jhello"]}`), q); err != nil || strings.Contains(a.Notes[0], "\x1b") {
		t.Errorf("got %q and %v, want a note without the escape", a.Notes, err)
	}
}
