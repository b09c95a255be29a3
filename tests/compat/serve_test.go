package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/amtest"
)

// A problem must last for 30 s before it becomes an alert.
const (
	recordServeFor = time.Minute
	serveLimit     = 3 * time.Minute
)

// observeServe adds the metrics and alerts of "ringside serve" to got. It stops as soon as it
// has seen those in want, which is nil for a recording.
func observeServe(t *testing.T, p program, want, got *surface) {
	for _, name := range []string{"hosts", "swift"} {
		t.Run("serve "+name, func(t *testing.T) {
			t.Parallel()
			subject := "serve, with " + name
			alertmanager := httptest.NewServer(alertRecorder{got, subject})
			defer alertmanager.Close()

			home, address := t.TempDir(), amtest.Address(t)
			startLab(t, home, name == "swift", func(f *fleet.Fleet) {
				fleet.Alertmanagers.Set(f, fleet.Alertmanager{Name: "lab", URLs: []string{alertmanager.URL}})
				if name == "hosts" {
					addJobAndProblems(t, home, f)
				}
			})

			limit := serveLimit
			if want == nil {
				limit = recordServeFor
			}
			ctx, stop := context.WithTimeout(t.Context(), limit)
			defer stop()
			var said bytes.Buffer
			serve := p.command(ctx, home, "serve", "--listen", address)
			serve.Stderr = &said
			if err := serve.Start(); err != nil {
				t.Fatal(err)
			}

			for ctx.Err() == nil && (want == nil || !got.hasAll(subject, want.of(subject))) {
				time.Sleep(time.Second)
				scrape(address, subject, got)
			}

			stop()
			_ = serve.Wait() // it was killed
			got.note(subject, result{code: serve.ProcessState.ExitCode(), err: said.String()})
		})
	}
}

// addJobAndProblems gives serve sandboxes to reap, a silent engine and a dead container.
func addJobAndProblems(t *testing.T, home string, f *fleet.Fleet) {
	compose := filepath.Join(home, "ci.yaml")
	write(t, compose, "services: {db: {image: 'team/web:1'}}\n")
	fleet.Templates.Set(f, fleet.Template{Name: "ci", Compose: compose, Keep: "2h"})

	silent := f.Engines[0]
	silent.Name, silent.Host, silent.Address = "gone", "h2", silent.Address+".none"

	shop, err := lab.Start(lab.Options{Seed: 1, Engines: []lab.EngineOptions{{Name: "shop", Site: "tokyo", Environment: "production",
		Containers: []lab.ContainerSpec{{Name: "cart", State: "exited", ExitCode: 137, OOM: true, Policy: "always", Age: time.Minute}}}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { shop.Close() })

	f.Engines = append(f.Engines, silent, shop.Fleet().Engines[0])
}

// hasAll reports whether a subject has the given facts. Others may be adding to s.
func (s *surface) hasAll(subject string, facts []string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(facts, func(text string) bool { return !s.facts[subject][text] })
}

var (
	metricType   = regexp.MustCompile(`(?m)^# TYPE (ringside_\w+) (\w+)$`)
	metricSample = regexp.MustCompile(`(?m)^(ringside_\w+)\{(.*)\} `)
	metricLabel  = regexp.MustCompile(`(\w+)="([^"]*)"`)
)

// scrape adds the names, types and labels of the metrics, if serve answers yet.
func scrape(address, subject string, s *surface) {
	res, err := http.Get("http://" + address + "/metrics")
	if err != nil {
		return
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		return
	}

	for _, m := range metricType.FindAllSubmatch(text, -1) {
		s.add(subject, "metric %s is a %s", m[1], m[2])
	}
	for _, sample := range metricSample.FindAllSubmatch(text, -1) {
		for _, label := range metricLabel.FindAllSubmatch(sample[2], -1) {
			varies := string(label[1]) == "version" || bytes.Contains(label[2], []byte("127."))
			if varies {
				s.add(subject, "metric %s has %s", sample[1], label[1])
			} else {
				s.add(subject, "metric %s has %s", sample[1], label[0])
			}
		}
	}
}

// alertRecorder stands in for Alertmanager, and turns the alerts that it gets into facts.
type alertRecorder struct {
	s       *surface
	subject string
}

func (a alertRecorder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/api/v2/alerts" {
		io.WriteString(w, "[]") // no silences
		return
	}

	var alerts []struct{ Labels, Annotations map[string]string }
	if err := json.NewDecoder(r.Body).Decode(&alerts); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	for _, alert := range alerts {
		name := strings.TrimSpace(alert.Labels["alertname"] + " " + alert.Labels["subject"])
		for label, value := range alert.Labels {
			a.s.add(a.subject, "alert %s has %s=%q", name, label, value)
		}
		for annotation := range alert.Annotations {
			a.s.add(a.subject, "alert %s has the annotation %s", name, annotation)
		}
	}
}
