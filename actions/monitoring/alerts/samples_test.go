package alerts

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/alertmanager"
	"ringside/backends/fleet"
	"ringside/backends/lab/amtest"
)

func expectDelays(t *testing.T, config string, want ...string) *alertmanager.Client {
	f := &fleet.Fleet{}
	fleet.Alertmanagers.Set(f, fleet.Alertmanager{Name: "lab", URLs: []string{amtest.StartWith(t, config).URL}})
	c := alertmanager.Clients(f)[0]

	status, err := c.Check(t.Context())
	if got := ListDelays(f, c.Spec, status); err != nil || !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("%s: got %q (%v), want %q", config, got, err, want)
	}
	return c
}

func TestRealAlertmanagerDelays(t *testing.T) {
	t.Parallel()
	const inhibit = "\ninhibit_rules: [{source_match: {severity: critical}, target_matchers: ['severity =~ warn.*'], equal: "
	for rest, want := range map[string][]string{
		"group_by: [alertname, cluster, service]}" + inhibit + "[alertname, service]}]":           {"5 min late", "inhibit_rules"},
		"group_by: [subject]}" + inhibit + "[alertname, subject]}]":                               nil,
		"group_by: ['...'], routes: [{match_re: {alertname: Ring.*}, group_wait: 3m}]}":           {"group_wait"},
		"routes: [{matchers: [severity!=critical]}, {match: {fleet: lab}, group_interval: 30s}]}": nil,
	} {
		expectDelays(t, "receivers: [{name: none}]\nroute: {receiver: none, "+rest, want...)
	}
}

func TestRealAlertmanagerOfTheGuide(t *testing.T) {
	t.Parallel()
	posts := make(chan string, 100)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		posts <- r.URL.Path + " " + regexp.MustCompile(`Ringside(Problem|Heartbeat)`).FindString(string(body))
	}))
	defer hook.Close()

	guide, err := os.ReadFile("../../../docs/guides/serve.md")
	if err != nil {
		t.Fatal(err)
	}
	config := regexp.MustCompile("(?s)```yml\n(.*?)```").FindStringSubmatch(string(guide))[1]
	c := expectDelays(t, regexp.MustCompile(`https://[^/]+`).ReplaceAllString(config, hook.URL))

	now := time.Now()
	list := append((&Tracker{began: now}).Alerts(nil, now), NewTestAlert(&fleet.Fleet{}, c.Spec, "test", now.Add(-time.Minute)))
	if err := c.Post(t.Context(), list); err != nil {
		t.Fatal(err)
	}
	for missing := map[string]bool{"/alerts RingsideProblem": true, "/YOUR-CHECK RingsideHeartbeat": true}; len(missing) > 0; {
		select {
		case post := <-posts:
			delete(missing, post)
		case <-time.After(time.Until(now.Add(time.Minute))):
			t.Fatalf("not delivered: %v", missing)
		}
	}
}
