//go:build linux

package stored

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
)

type alert struct {
	Labels           map[string]string
	StartsAt, EndsAt time.Time
}

type silence struct {
	Matchers []struct {
		Name, Value string
		IsRegex     bool
	}
}

func (s silence) covers(a alert) bool {
	for _, m := range s.Matchers {
		pattern := m.Value
		if !m.IsRegex {
			pattern = regexp.QuoteMeta(pattern)
		}
		if !regexp.MustCompile("^(" + pattern + ")$").MatchString(a.Labels[m.Name]) {
			return false
		}
	}
	return true
}

// posts is all that an Alertmanager was sent, oldest first.
type posts struct {
	Alerts   []alert
	Silences []silence
}

func (p posts) findAlerts(subject string) []alert {
	return slices.DeleteFunc(slices.Clone(p.Alerts), func(a alert) bool { return a.Labels["subject"] != subject })
}

func (p posts) isSilenced(a alert) bool {
	return slices.ContainsFunc(p.Silences, func(s silence) bool { return s.covers(a) })
}

// inbox stands in for an Alertmanager.
type inbox struct {
	mu    sync.Mutex
	posts posts
}

func (in *inbox) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	in.mu.Lock()
	defer in.mu.Unlock()

	var alerts []alert
	var s silence
	switch body := json.NewDecoder(r.Body); {
	case strings.HasSuffix(r.URL.Path, "/alerts") && body.Decode(&alerts) == nil:
		in.posts.Alerts = append(in.posts.Alerts, alerts...)
	case strings.HasSuffix(r.URL.Path, "/silences") && body.Decode(&s) == nil:
		in.posts.Silences = append(in.posts.Silences, s)
	}
	io.WriteString(out, "[]")
}

func (in *inbox) read() posts {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.posts
}

// serveUntilAlerts runs "ringside serve" until it has posted an alert about each subject.
func (w *world) serveUntilAlerts(binary string, subjects ...string) posts {
	return w.serveUntil(binary, "alerts about "+strings.Join(subjects, ", "), func(p posts) bool {
		return !slices.ContainsFunc(subjects, func(subject string) bool { return len(p.findAlerts(subject)) == 0 })
	})
}

func (w *world) serveUntil(binary, wanted string, hasWanted func(posts) bool) posts {
	var in inbox
	alertmanager := httptest.NewServer(&in)
	defer alertmanager.Close()
	fleet.Alertmanagers.Set(w.fleet, fleet.Alertmanager{Name: "lab", URLs: []string{alertmanager.URL}})
	w.configure()

	serve := w.command(binary, "serve --listen 127.0.0.1:0")
	w.must(serve.Start())
	defer serve.Wait()
	defer serve.Process.Kill()

	deadline := time.Now().Add(3 * time.Minute)
	for !hasWanted(in.read()) {
		if time.Now().After(deadline) {
			w.t.Fatalf("got %+v, want %s", in.read(), wanted)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return in.read()
}

func raiseAlert(w *world) { w.serveUntilAlerts(*binary, "gone") }

// keepsAlert checks that an upgrade neither resolves an alert nor raises it anew.
func keepsAlert(w *world) {
	upgrade := time.Now()
	if a := w.serveUntilAlerts("", "gone").findAlerts("gone")[0]; !a.StartsAt.Before(upgrade) || a.EndsAt.Before(time.Now()) {
		w.t.Errorf("got %+v, want an alert that began before %s and still fires", a, upgrade)
	}
}

const postsFile = "state/ringside/posts.json"

// isAcknowledged has the subjects of the alerts in troubledFleet.
var isAcknowledged = map[string]bool{"gone": true, "e/cart": true, "f/queue": false, "sw001": false, "sw002": true}

// troubledFleet has a silent engine, two dead containers in production, and two failed power supplies.
func troubledFleet(w *world) {
	o := lab.Options{Hosts: bmc.Many(2)}
	for i := range o.Hosts {
		o.Hosts[i].Protocol = bmc.Both
	}
	for _, name := range []string{"e", "f", "g"} {
		o.Engines = append(o.Engines, lab.EngineOptions{Name: name, Environment: "production"})
	}
	w.start(o)
	w.nameBMCFiles()

	silentEngine(w)
	w.addDeadContainer("e", "cart")
	w.addDeadContainer("f", "queue")
	w.setFault(bmc.SupplyFault, true)
}

func (w *world) addDeadContainer(engine, name string) {
	spec := lab.ContainerSpec{Name: name, Image: "team/" + name + ":1", State: "exited", ExitCode: 137, OOM: true, Policy: "always", Age: time.Minute}
	w.names["container "+name] = w.lab.Engine(engine).Add(spec)
}

func raiseIncidents(w *world) {
	for subject, acknowledged := range isAcknowledged {
		if acknowledged {
			w.succeed(*binary, "ack add "+subject+" --for 2d")
		}
	}

	w.saveAlerts(slices.Collect(maps.Keys(isAcknowledged))...)
}

// saveAlerts adds the release's alerts about the subjects to the state directory.
func (w *world) saveAlerts(subjects ...string) {
	text, err := json.Marshal(w.serveUntilAlerts(*binary, subjects...).Alerts)
	w.must(err)
	w.write(postsFile, string(text))
}

// keepsIncidents checks that an upgrade pages nobody.
func keepsIncidents(w *world) {
	// By the time that a new problem fires, the old ones have been read again.
	upgrade := time.Now()
	w.addDeadContainer("g", "mail")
	after := w.serveUntilAlerts("", append(slices.Collect(maps.Keys(isAcknowledged)), "g/mail")...)
	w.checkStillFiring(after, upgrade, isAcknowledged)
}

// checkStillFiring checks that each saved alert goes on with its labels, which identify it to
// Alertmanager, and is silenced only if it was before.
func (w *world) checkStillFiring(after posts, upgrade time.Time, isSilenced map[string]bool) {
	var before posts
	text, err := os.ReadFile(w.path(postsFile))
	w.must(err)
	w.must(json.Unmarshal(text, &before.Alerts))

	for subject, silenced := range isSilenced {
		released := before.findAlerts(subject)
		want := released[len(released)-1].Labels
		alerts := after.findAlerts(subject)
		for _, a := range alerts {
			if !maps.Equal(a.Labels, want) || !a.StartsAt.Before(upgrade) {
				w.t.Fatalf("got %+v, want an alert from before %s with the labels %v", a, upgrade, want)
			}
		}

		latest := alerts[len(alerts)-1]
		if latest.EndsAt.Before(time.Now()) {
			w.t.Errorf("got %+v, want it to fire still", latest)
		}
		if got := after.isSilenced(latest); got != silenced {
			w.t.Errorf("%s is silenced: %t, want %t", subject, got, silenced)
		}
	}
}

// failingSite has a production site that answers 503, and two dead containers that are unrelated to it.
func failingSite(w *world) {
	w.start(lab.Options{Engines: []lab.EngineOptions{{Name: "e", Environment: "production"}, {Name: "f", Environment: "production"}}})
	w.addDeadContainer("e", "cart")
	w.addDeadContainer("f", "queue")

	site := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) {
		out.WriteHeader(http.StatusServiceUnavailable)
	}))
	w.t.Cleanup(site.Close)
	w.names["site"] = site.Listener.Addr().String()
	fleet.Endpoints.Set(w.fleet, fleet.Endpoint{Name: "shop", Environment: "production", URL: site.URL})
}

func raiseOutage(w *world) {
	w.succeed(*binary, "ack add f/queue")
	w.succeed(*binary, "hold add e/cart")
	w.saveAlerts("shop", "e/cart", "f/queue")
}

// keepsOutage checks that an alert of the release resolves, while the others go on. An acknowledgement
// of 0.7 without --for still outlasts the recovery: the store's listings show that.
func keepsOutage(w *world) {
	upgrade := time.Now()
	w.lab.Engine("f").Remove("queue")
	w.lab.Engine("f").Add(lab.ContainerSpec{Name: "queue", Image: "team/queue:1", Policy: "always", Age: time.Hour})

	after := w.serveUntil("", "a resolved alert about f/queue", func(p posts) bool {
		return slices.ContainsFunc(p.findAlerts("f/queue"), func(a alert) bool { return a.EndsAt.Before(time.Now()) })
	})
	w.checkStillFiring(after, upgrade, map[string]bool{"shop": false, "e/cart": true})
}

// endsAckWithOutage is keepsOutage for a release whose acknowledgements end with their problem.
func endsAckWithOutage(w *world) {
	if !lists("ack list", "subject=f/queue", "until_recovery=true")(w) {
		w.t.Errorf("got %v, want an acknowledgement until the recovery of f/queue", w.rows("", "ack list"))
	}

	keepsOutage(w)
	w.rows("", "status") // serve may have been killed before it ended the acknowledgement
	if got := w.rows("", "ack list"); len(got) != 0 {
		w.t.Errorf("after the recovery: %v, want no acknowledgement", got)
	}
}
