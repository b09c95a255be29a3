package traffic

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// counting returns a function that appends text to a proxy's log and then counts it, with
// green live.
func counting(t *testing.T, spec fleet.Traffic, log string) func(text string) string {
	c := New(fleet.Service{Name: "web", Gate: fleet.Gate{Headers: []fleet.Header{{Name: "User-Agent", Value: "monitor"}}}}, spec).drv.(counter)
	return func(text string) string {
		f, err := os.OpenFile(log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			t.Fatal(err)
		}
		f.WriteString(text)
		f.Close()
		v := &View{Live: fleet.Green, Blue: nothing(""), Green: nothing("")}
		c.count(t.Context(), v)
		return fmt.Sprintf("blue %d/%d, green %d/%d, %d gaps, sampled %v", v.Blue.Errors, v.Blue.Requests, v.Green.Errors, v.Green.Requests, len(v.Gaps), v.Sampled)
	}
}

func TestNginxLog(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "log")
	add := counting(t, fleet.Traffic{Nginx: &fleet.Nginx{Upstream: "web", Log: log, Blue: []string{"10.0.0.1:1"}, Green: []string{"10.0.0.1:2", "10.0.0.2:2"}}}, log)
	const good = "200 10.0.0.1:2 \"curl\"\n"
	for _, c := range []struct {
		name, text, want string
		rotate           bool
	}{
		{"from before", "500 10.0.0.1:2 \"curl\"\n", "blue 0/0, green 0/0, 0 gaps, sampled false", false},
		{"both colours", good + "500 10.0.0.1:1 \"curl\"\n404 10.0.0.1:2, 10.0.0.2:2 \"-\"\n", "blue 1/1, green 0/2, 0 gaps, sampled false", false},
		{"not users'", "500 10.0.0.1:2 \"ringside\"\n301 - \"curl\"\n500 10.9.9.9:2 \"curl\"\n", "blue 1/1, green 0/2, 0 gaps, sampled false", false},
		{"more fields, or abandoned", "500 10.0.0.1:2 \"ringside\" \"GET /\" 0.1\n500 10.0.0.1:2 \"monitor\"\n499 10.0.0.1:2 \"curl\"\n", "blue 1/1, green 0/2, 0 gaps, sampled false", false},
		{"half a line", "502 we", "blue 1/1, green 0/2, 0 gaps, sampled false", false},
		{"no server left", "b \"curl\"\n", "blue 1/1, green 1/3, 0 gaps, sampled false", false},
		{"rotated", good, "blue 1/1, green 1/4, 0 gaps, sampled false", true},
		{"another format", "10.1.1.1 - - [1/Jan/2026] \"GET / HTTP/1.1\" 500 0\n", "blue -1/-1, green -1/-1, 1 gaps, sampled false", false},
		{"a flood", strings.Repeat(good, 2*logRead/len(good)), fmt.Sprintf("blue 1/1, green 1/%d, 0 gaps, sampled true", 4+logRead/len(good)), false},
	} {
		if c.rotate {
			os.Rename(log, log+".1")
		}
		if got := add(c.text); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestCaddyLog(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "log")
	add := counting(t, fleet.Traffic{Host: "web.example", Caddy: &fleet.Caddy{Log: log, Blue: []string{"a:1"}, Green: []string{"a:2"}}}, log)
	line := func(status int, host, agent, by string) string {
		return fmt.Sprintf(`{"status":%d,"request":{"host":%q,"headers":{"User-Agent":[%q]}},"resp_headers":{"X-Ringside-Colour":[%q]}}`+"\n", status, host, agent, by)
	}
	add("")
	got := add(line(502, "WEB.example:443", "curl", "") + line(200, "www.example", "curl", "a:2") + line(500, "web.example", "curl", "a:1") +
		line(500, "other.example", "curl", "b:2") + line(500, "web.example", sitecheck.UserAgent, "a:2") + `{"msg":"reloading"}` + "\n")
	if want := "blue 1/1, green 1/2, 0 gaps, sampled false"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// Traefik counts both colours as one service. Its responses go to the colour that was live.
func TestTraefikCounts(t *testing.T) {
	t.Parallel()
	var sum tally
	var v *View
	for i, c := range []struct {
		live      fleet.Colour
		good, bad string
	}{{fleet.Blue, "1e+06", "7"}, {fleet.Blue, "1.00001e+06", "8"}, {fleet.Green, "1.00002e+06", "20"}, {fleet.Green, "1.00003e+06", "25"}, {fleet.Green, "1", "0"}, {fleet.Green, "2", "1"}} {
		v = &View{Live: c.live}
		sum.add(time.Unix(int64(i), 0), serviceResponses(fmt.Appendf(nil, `# TYPE traefik_service_requests_total counter
traefik_service_requests_total{code="200",method="GET",protocol="http",service="web@file"} %s
traefik_service_requests_total{code="502",method="GET",protocol="http",service="web@file"} %s
traefik_service_requests_total{code="500",method="GET",protocol="http",service="old-web@file"} %d
`, c.good, c.bad, i), "web@file"), v)
	}
	if got := fmt.Sprint(v.Blue.Errors, v.Blue.Requests, v.Green.Errors, v.Green.Requests); got != "1 11 6 17" {
		t.Error(got)
	}
}
