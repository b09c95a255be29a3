//go:build unix

package installs

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// findInGuide returns the groups of a pattern.
func findInGuide(t *testing.T, pattern string) []string {
	t.Helper()
	guide, err := os.ReadFile("../../docs/guides/installs.md")
	match := regexp.MustCompile(pattern).FindStringSubmatch(string(guide))
	if match == nil {
		t.Fatalf("the guide lacks %s: %v", pattern, err)
	}
	return match[1:]
}

func TestTheGuidesSettingsFollowCobblerAndForeman(t *testing.T) {
	bubble(t, func(t *testing.T) {
		for _, product := range []string{"Cobbler", "Foreman"} {
			r := newRig(t, product)
			settings := findInGuide(t, `\| `+product+"[^|]*\\| `(.+?)` \\| `(.+?)` \\| `?([^`|]*)")
			p := r.set.Store.Profiles[0]
			p.Answers, p.Report, p.Failed = settings[0], settings[1], settings[2]

			r.wait(r.start(RunID, "h1", actions.Args{}))
			if got := r.record("h1"); got.State(false) != install.Tested || got.Lease.Text != "10.0.0.1" || len(got.Events) > 8 {
				t.Errorf("%s: got %s, %q, %v; want it tested, with a short list of events", product, got.State(false), got.Cause, got.Events)
			}
		}
	})
}

func TestTheGuidesKickstartWritesTheMarkerAndReports(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	requested := make(chan string, 8)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requested <- r.URL.Path
		http.NotFound(w, r)
	}))
	defer server.Close()

	root := t.TempDir()
	for section, key := range map[string]string{"%post": "report", "%onerror": "failed"} {
		script := findInGuide(t, `(?s)\n`+section+`[^\n]*\n(.*?)%end`)[0]
		cmd := exec.Command("sh", "-c", strings.NewReplacer("/etc/", root+"/etc/", "http://10.30.9.5", server.URL).Replace(script))
		cmd.Env = append(os.Environ(), "no_proxy=*")
		if out, err := cmd.CombinedOutput(); err != nil || len(requested) != 1 {
			t.Fatalf("%s: got %d requests, %v: %s", section, len(requested), err, out)
		}
		if got, want := <-requested, findInGuide(t, `\n    `+key+`: (.*)`)[0]; got != want {
			t.Errorf("%s: got a request for %s, want %s", section, got, want)
		}
	}

	marker, err := os.ReadFile(root + fleet.MarkerFile)
	if conflict := fleet.Marker(marker).Conflict(fleet.Host{Name: "sw241", Environment: "production"}); len(marker) == 0 || conflict != "" {
		t.Errorf("got the marker %q, %v: %s", marker, err, conflict)
	}
}
