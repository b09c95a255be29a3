package webserver

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// thisMachine is a Shell that keeps what its scripts have printed.
type thisMachine struct{ printed string }

func (*thisMachine) Spec() fleet.Host { return fleet.Host{SSH: &fleet.SSH{}} }

func (m *thisMachine) Output(ctx context.Context, s ssh.Script) ([]byte, error) {
	out, err := exec.CommandContext(ctx, "sh", append([]string{"-c", s.Text, s.Name}, s.Args...)...).Output()
	m.printed += string(out)
	return out, err
}

var logFormats = map[string]string{
	"combined": `192.0.2.7 - - [10/Mar/2026:10:00:01 +0000] "GET %s HTTP/1.1" %d 500 "-" "%s"`,
	"HAProxy":  `Mar 10 10:00:01 lb haproxy[7]: 192.0.2.7:5000 [10/Mar/2026:10:00:01.123] in app/a 0/0/1/2/3 %[2]d 500 - - ---- 1/1/0/0/0 0/0 {%[3]s} "GET %[1]s HTTP/1.1"`,
	"Caddy":    `{"ts":1773136801.5,"request":{"remote_ip":"192.0.2.7","uri":"%[1]s","headers":{"User-Agent":["%[3]s"]}},"size":500,"status":%[2]d}`,
}

func TestOnlyPagesThatWorkedAreCounted(t *testing.T) {
	for name, format := range logFormats {
		for _, rotate := range []string{":", `mv "$1" "$1.1"`, `cp "$1" "$1.1"; : >"$1"`} {
			host, file := &thisMachine{}, filepath.Join(t.TempDir(), "access log")
			run := func(script, text string) {
				if _, err := host.Output(t.Context(), ssh.Script{Text: script, Args: []string{file, text}}); err != nil {
					t.Fatal(err)
				}
			}
			visit := func(times int, page string, status int, agent string) {
				run(`printf %s "$2" >>"$1"`, strings.Repeat(fmt.Sprintf(format+"\n", page, status, agent), times))
			}
			read := func(mark Mark) LogReading {
				readings, err := ReadLogs(t.Context(), host, []LogQuery{{file, mark, mark}})
				if err != nil {
					t.Fatal(err)
				}
				return readings[0]
			}

			visit(40, "/item/1?token=secret", 200, "curl")
			visit(1, "/item/2", 500, "curl")
			visit(3, "/export", 500, "curl")
			mark := read(Mark{}).End
			visit(4, "/item/37?token=other", 502, "curl")
			run(rotate, "")
			visit(3, "/export", 500, "curl")
			visit(3, "/item/4", 503, "curl")
			visit(3, "/item/4", 500, "ringside")
			visit(2, "/item/5", 200, "curl")

			want := Requests{Earlier: 41, EarlierErrors: 1, Total: 6, Errors: 4, SinceError: 2, Refused: 3, SinceRefusal: 2}
			if got := read(mark).Requests; got != want {
				t.Errorf("%s after %s: got %+v, want %+v", name, rotate, got, want)
			}
			if rest := strings.Trim(strings.ReplaceAll(host.printed, "ringside:answers", ""), "0123456789 \n"); rest != "" {
				t.Errorf("%s: more than counts has left the host: %s", name, rest)
			}
		}
	}
}

func TestAnOutageThatHasEndedIsNoBaseline(t *testing.T) {
	visits := func(times, status int) string {
		return strings.Repeat(fmt.Sprintf(logFormats["combined"]+"\n", "/", status, "curl"), times)
	}
	for log, want := range map[string]Requests{
		visits(100, 200) + visits(40, 500) + visits(200, 200): {Earlier: 200, UnseenPages: 1},
		strings.Repeat(visits(1, 500)+visits(9, 200), 30):     {Earlier: 300, EarlierErrors: 30, UnseenPages: 1},
	} {
		file := filepath.Join(t.TempDir(), "access.log")
		if err := os.WriteFile(file, []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}

		ends, _ := ReadLogs(t.Context(), &thisMachine{}, []LogQuery{{File: file}})
		got, err := ReadLogs(t.Context(), &thisMachine{}, []LogQuery{{file, ends[0].End, ends[0].End}})
		if err != nil || got[0].Requests != want {
			t.Errorf("got %+v (%v), want %+v", got[0].Requests, err, want)
		}
	}
}

func TestVisitorsWhoAreTurnedAway(t *testing.T) {
	visits := func(times int, page string, status int) string {
		return strings.Repeat(fmt.Sprintf(logFormats["combined"]+"\n", page, status, "curl"), times)
	}
	round := func(cart, api, scan int) string {
		return visits(4, "/", 200) + visits(4, "/cart", cart) + visits(1, "/api", api) + visits(1, "/.env", scan)
	}
	well := round(200, 200, 200)

	for name, c := range map[string]struct {
		earlier, after string
		lost           bool
	}{
		"a lost fallback":          {well, round(404, 200, 404), true},
		"a limit for everybody":    {well, visits(1, "/", 200) + visits(1, "/", 429), true},
		"a dead API":               {well, round(200, 400, 200), true},
		"again, after a rollback":  {round(200, 400, 200), round(200, 400, 200), true},
		"scanners are denied":      {well, round(200, 200, 403), false},
		"a dead page in a lull":    {well, visits(20, "/", 200) + round(200, 500, 200), true},
		"a closed page in a lull":  {well, visits(20, "/", 200) + round(200, 404, 200), true},
		"a stray error":            {well, well + well + round(200, 500, 200), false},
		"a page that often failed": {round(200, 500, 200) + well, visits(20, "/", 200) + round(200, 500, 200), false},
		"a crawler":                {well, well + visits(30, "/old", 404), false},
		"a mild limit":             {well, well + visits(1, "/", 429), false},
	} {
		file := filepath.Join(t.TempDir(), "access.log")
		read := func(log string, mark Mark) LogReading {
			if err := os.WriteFile(file, []byte(log), 0o600); err != nil {
				t.Fatal(err)
			}
			readings, _ := ReadLogs(t.Context(), &thisMachine{}, []LogQuery{{file, mark, mark}})
			return readings[0]
		}

		before := strings.Repeat(c.earlier, 30) + strings.Repeat(well, 15)
		got := read(before+strings.Repeat(c.after, 10), read(before, Mark{}).End)
		if got.AreWorse() != c.lost || got.AreSuspect() != c.lost {
			t.Errorf("%s: got %+v, want a loss: %v", name, got.Requests, c.lost)
		}
	}
}

func TestAnEarlyAnswerDoesNotVouchForADeadPage(t *testing.T) {
	round := func(script int) string {
		line := logFormats["combined"] + "\n"
		return strings.Repeat(fmt.Sprintf(line, "/", 200, "curl"), 9) + fmt.Sprintf(line, "/app.js", script, "curl")
	}
	file := filepath.Join(t.TempDir(), "access.log")
	read := func(log string, mark Mark) LogReading {
		if err := os.WriteFile(file, []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
		readings, _ := ReadLogs(t.Context(), &thisMachine{}, []LogQuery{{file, mark, mark}})
		return readings[0]
	}

	before := strings.Repeat(round(200), 10)
	got := read(before+round(200)+strings.Repeat(round(404), 3), read(before, Mark{}).End)
	if got.OnDeadPage != 3 {
		t.Errorf("got %+v, want 3 failures on a dead page", got.Requests)
	}
}

func TestTheOfferedCommandListsFailingPaths(t *testing.T) {
	for name, format := range logFormats {
		file := filepath.Join(t.TempDir(), "access log")
		log := fmt.Sprintf(format+"\n", "/good", 200, "curl") + fmt.Sprintf(format+"\n", "/cart?token=secret", 404, "curl")
		if err := os.WriteFile(file, []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}

		out, err := new(thisMachine).Output(t.Context(), ssh.Script{Text: ListFailingPaths(file)})
		if got := string(out); !strings.HasSuffix(got, "/cart\n") || strings.Contains(got, "good") {
			t.Errorf("%s: got %q (%v), want only /cart", name, got, err)
		}
	}
}

func TestLatestRequestsAreComparedByPage(t *testing.T) {
	for name, format := range logFormats {
		visits := func(times int, page string, status int) string {
			return strings.Repeat(fmt.Sprintf(format+"\n", page, status, "curl"), times)
		}
		read := func(log string) LatestRequests {
			file := filepath.Join(t.TempDir(), "access.log")
			log = visits(10, "/", 200) + log + fmt.Sprintf(format+"\n", "/", 200, "ringside")
			if err := os.WriteFile(file, []byte(log), 0o600); err != nil {
				t.Fatal(err)
			}
			return ReadLatestRequests(t.Context(), &thisMachine{}, []string{file})
		}

		peer := read(visits(20, "/item/1", 200))
		for _, c := range []struct {
			what, log string
			fails     bool
		}{
			{"errors", visits(5, "/item/2", 200) + visits(20, "/item/2", 500), true},
			{"maintenance", visits(20, "/item/2", 503), true},
			{"lost routes", visits(20, "/item/2", 404), true},
			{"a repair", visits(20, "/item/2", 500) + visits(3, "/item/2", 200), false},
			{"a rate limit", visits(1, "/item/2", 200) + visits(200, "/item/2", 503), false},
			{"a crawler that finds a bug", visits(24, "/bug", 500), false},
			{"a scanner", visits(40, "/.env", 404), false},
		} {
			if got := read(c.log); got.FailBeside(peer) != c.fails {
				t.Errorf("%s, %s: got %v beside %v, want failing: %t", name, c.what, got, peer, c.fails)
			}
		}
	}
}

func TestNoticeablePagesAreCounted(t *testing.T) {
	visits := func(times int, page string, status int) string {
		return strings.Repeat(fmt.Sprintf(logFormats["combined"]+"\n", page, status, "curl"), times)
	}
	before := visits(190, "/", 200) + visits(6, "/checkout", 200) + visits(3, "/imprint", 200) + visits(9, "/wp-login.php", 200)

	for after, want := range map[string][2]int{
		visits(90, "/", 200): {1, 0},
		visits(90, "/", 200) + visits(1, "/checkout", 200): {0, 0},
		visits(90, "/", 200) + visits(2, "/checkout", 500): {0, 2},
	} {
		r := countAfter(t, before, after)
		if got := [2]int{r.UnseenPages, r.OnDeadNoticeablePage}; got != want {
			t.Errorf("got %v unseen pages and failures of a dead one, want %v", got, want)
		}
	}
}

func TestBusyPagesThatBeginToRedirectAreCounted(t *testing.T) {
	for formatName, format := range logFormats {
		visits := func(times int, page string, status int) string {
			return strings.Repeat(fmt.Sprintf(format+"\n", page, status, "curl"), times)
		}
		before := visits(170, "/", 200) + visits(9, "/checkout", 200) + visits(9, "/account", 200) + visits(1, "/account", 302) +
			visits(9, "/old", 301) + visits(2, "/imprint", 200)

		for name, c := range map[string]struct {
			after string
			want  int
		}{
			"a busy page":                {visits(2, "/checkout", 301), 1},
			"a page that is also served": {visits(2, "/checkout", 302) + visits(1, "/checkout", 200), 0},
			"a cached page":              {visits(2, "/checkout", 304), 0},
			"a page behind a login":      {visits(2, "/account", 302), 0},
			"an old redirect":            {visits(2, "/old", 301), 0},
			"a rare page":                {visits(2, "/imprint", 301), 0},
			"the front page":             {visits(2, "/", 302), 0},
		} {
			if got := countAfter(t, before, c.after).MovedPages; got != c.want {
				t.Errorf("%s, %s: got %d moved pages, want %d", formatName, name, got, c.want)
			}
		}
	}
}

// countAfter returns the reading of a log that was marked between two texts.
func countAfter(t *testing.T, before, after string) LogReading {
	t.Helper()
	file := filepath.Join(t.TempDir(), "access.log")
	read := func(log string, mark Mark) LogReading {
		if err := os.WriteFile(file, []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
		readings, err := ReadLogs(t.Context(), &thisMachine{}, []LogQuery{{file, mark, mark}})
		if err != nil {
			t.Fatal(err)
		}
		return readings[0]
	}
	return read(before+after, read(before, Mark{}).End)
}
