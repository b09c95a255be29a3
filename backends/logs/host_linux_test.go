package logs

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/base/logline"
	"ringside/backends/ssh"
	"ringside/backends/ssh/sshtest"
)

// testHost is a host whose logs are in a folder of the test.
type testHost struct {
	testing.TB
	farm  *sshtest.Farm
	shell *ssh.Host
	dir   string
}

func startHost(t testing.TB) testHost {
	farm := sshtest.Start(t, "web1")
	pool := ssh.NewPool(farm.Hosts, "")
	t.Cleanup(func() { pool.Close() })
	return testHost{t, farm, pool.All()[0], t.TempDir()}
}

func (h testHost) useBusyBox() {
	busybox, err := exec.LookPath("busybox")
	if err != nil {
		h.Skip("needs BusyBox")
	}
	h.farm.Write("web1", "bin/.keep", "")
	for _, applet := range strings.Fields("sh grep tr dd tail head stat date cat gzip timeout renice ionice") {
		if err := os.Symlink(busybox, h.farm.Path("web1", "bin/"+applet)); err != nil {
			h.Fatal(err)
		}
	}
}

func (h testHost) write(name, text string, modified time.Time) {
	data := []byte(text)
	if strings.HasSuffix(name, ".gz") {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		w.Write(data)
		w.Close()
		data = packed.Bytes()
	}
	path := filepath.Join(h.dir, name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		h.Fatal(err)
	}
	if err := os.Chtimes(path, modified, modified); err != nil {
		h.Fatal(err)
	}
}

func (h testHost) files() Host { return Host{Shell: h.shell, Files: []string{h.dir + "/*.log"}} }

func searchIn(t testing.TB, q Query, sources ...Source) Answer {
	t.Helper()
	f, err := q.Compile()
	if err != nil {
		t.Fatal(err)
	}
	found := NewResults(q, 100_000, nil)
	found.Search(t.Context(), f, sources, 4, time.Minute)
	return found.Answer()
}

func listTexts(a Answer) (texts []string) {
	for _, l := range a.Lines {
		texts = append(texts, l.Text)
	}
	return texts
}

func expectTexts(t testing.TB, a Answer, want ...string) {
	t.Helper()
	if got := listTexts(a); !slices.Equal(got, want) || a.Gaps != nil {
		t.Errorf("got %q with the gaps %v, want %q", got, a.Gaps, want)
	}
}

var newYear = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// seededLog has lines across a new year, in three files. Each has its number, by which the test knows its time.
func (h testHost) seededLog(random *rand.Rand, format func(time.Time) string) (times []time.Time) {
	words := strings.Fields(`timeout Timeout order=88 café a.c abc $(id) -e \d+ it's`)
	at := newYear.Add(-3 * time.Hour)
	for _, name := range []string{"app.log.2.gz", "app.log.1", "app.log"} {
		var text strings.Builder
		for range 9000 {
			at = at.Add(time.Duration(random.IntN(3)) * time.Second)
			switch random.IntN(600) {
			case 0:
				text.WriteString("\x00\x00\x00\x00")
			case 1:
				fmt.Fprintf(&text, "%s %s %s n%d\n", format(at), strings.Repeat("long ", 5000), words[random.IntN(len(words))], len(times))
				times = append(times, at)
			}
			fmt.Fprintf(&text, "%s %s %s n%d\n", format(at), strings.Repeat("pad ", 20), words[random.IntN(len(words))], len(times))
			times = append(times, at)
			if random.IntN(200) == 0 {
				fmt.Fprintf(&text, "Traceback:\n  File x\nValueError: %s n%d\n", words[random.IntN(len(words))], len(times))
				times = append(times, at)
			}
		}
		h.write(name, text.String(), at)
	}
	return times
}

func numberOf(line string) (n int) {
	fmt.Sscanf(line[strings.LastIndexByte(line, ' ')+1:], "n%d", &n)
	return n
}

func TestASearchFindsWhatZgrepFinds(t *testing.T) {
	if _, err := exec.LookPath("zgrep"); err != nil {
		t.Skip("needs zgrep")
	}
	tokyo := time.FixedZone("", 9*3600)
	for name, format := range map[string]func(time.Time) string{
		"syslog":  func(t time.Time) string { return t.In(tokyo).Format(time.Stamp) + " web1 app[7]:" },
		"access":  func(t time.Time) string { return "::1 - - [" + t.Format("02/Jan/2006:15:04:05 -0700") + "]" },
		"BusyBox": func(t time.Time) string { return t.In(tokyo).Format(time.RFC3339) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, random := startHost(t), rand.New(rand.NewPCG(1, uint64(len(name))))
			if name == "BusyBox" {
				h.useBusyBox()
			} else {
				h.farm.Script("web1", "date", `TZ=JST-9 exec /bin/date "$@"`)
				h.farm.Script("web1", "cat", "exit 1") // so that the zone is not this machine's
			}
			times := h.seededLog(random, format)

			for _, c := range []struct {
				Query
				grep []string
			}{
				{Query{Text: "timeout"}, []string{"-F", "timeout"}},
				{Query{Text: "TIMEOUT", IgnoresCase: true}, []string{"-Fi", "timeout"}},
				{Query{Text: "CAFÉ", IgnoresCase: true}, []string{"-F", "café"}},
				{Query{Text: "a.c"}, []string{"-F", "a.c"}},
				{Query{Text: "$(id)"}, []string{"-F", "$(id)"}},
				{Query{Text: "-e"}, []string{"-F", "-e", "-e"}},
				{Query{Text: `it's|order=\d+`, IsRegexp: true}, []string{"-E", "it's|order=[0-9]+"}},
				{Query{Text: `[a-b][.b][c-d] `, IsRegexp: true}, []string{"-E", "[a-b][.b][c-d] "}},
			} {
				c.Since = times[1+random.IntN(len(times)-1)]
				c.Until = c.Since.Add(time.Duration(random.IntN(3*3600)) * time.Second)

				files, _ := filepath.Glob(h.dir + "/*")
				out, err := exec.Command("zgrep", slices.Concat([]string{"-ah"}, c.grep, files)...).Output()
				if err != nil {
					t.Fatal(err)
				}
				var want, got []int
				for line := range strings.Lines(string(out)) {
					if n := numberOf(line); c.Covers(times[n]) {
						want = append(want, n)
					}
				}
				a := searchIn(t, c.Query, h.files())
				for _, l := range a.Lines {
					if got = append(got, numberOf(l.Text)); !l.At.Equal(times[numberOf(l.Text)]) {
						t.Fatalf("%.60s is at %v, want %v", l.Text, l.At, times[numberOf(l.Text)])
					}
				}
				slices.Sort(want)
				if slices.Sort(got); !slices.Equal(got, want) || len(want) == 0 || a.Gaps != nil {
					t.Errorf("%+v: got %d lines and the gaps %v, want %d", c.Query, len(got), a.Gaps, len(want))
				}
			}
		})
	}
}

func TestContextAndLevels(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	lines := []string{"2026-01-01T00:00:01Z a", "2026-01-01T00:00:02Z b", "2026-01-01T00:00:03Z ERROR c", "  at d", "2026-01-01T00:00:04Z e"}
	h.write("app.log", strings.Join(lines, "\r\n"), newYear.Add(time.Minute))

	q := Query{Since: newYear, Until: newYear.Add(time.Hour)}
	expectTexts(t, searchIn(t, q, h.files()), lines...)
	q.Level = logline.Error
	expectTexts(t, searchIn(t, q, h.files()), lines[2])
	q.Context = 1
	a := searchIn(t, q, h.files())
	if expectTexts(t, a, lines[1:4]...); a.Matches != 1 {
		t.Errorf("got %d matches, want the context left out of the count", a.Matches)
	}
}

func TestAMatchIsMaskedByTheLinesAboveIt(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	const tag = "<14>2026-01-01T00:00:01Z web1 app[7]: "
	h.write("app.log", tag+"- name: DB_PASSWORD\n"+tag+"  value: hunter\n", newYear.Add(time.Minute))

	a := searchIn(t, Query{Text: "value", Since: newYear, Until: newYear.Add(time.Hour)}, h.files())
	expectTexts(t, a, tag+"  value: ********")
	if got := a.Lines[0].Revealed().Body(); got != "app[7]:   value: hunter" {
		t.Errorf("got %q revealed, want the line as it was", got)
	}
}

func TestTheRestOfARotatedTraceHasTheTimeOfItsFile(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.write("app.log", "  at old\n2026-01-01T00:00:01Z a\n2026-01-01T00:01:30Z b\n  at new\n", newYear.Add(2*time.Minute))
	expectTexts(t, searchIn(t, Query{Text: " at ", Since: newYear.Add(time.Minute), Until: newYear.Add(time.Hour)}, h.files()), "  at new")
}

func TestTheCountingLogIsSearchedOnlyIfItIsNamed(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.write("status.log", "200 10.0.0.1:80\n", newYear.Add(time.Minute))
	q, source := Query{Since: newYear, Until: newYear.Add(time.Hour)}, h.files()
	source.Counting = []string{h.dir + "/status.log"}
	expectTexts(t, searchIn(t, q, source))

	source.Expected = source.Files
	expectTexts(t, searchIn(t, q, source), "200 10.0.0.1:80")
}

func TestWhatWasNotSearchedIsNamed(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.write("rotated.log.1", "2026-01-01T00:30:00Z x\n", newYear.Add(40*time.Minute))
	h.write("once.log.1", "2026-01-01T00:30:00Z y\n", newYear.Add(40*time.Minute))
	h.farm.Script("web1", "logrotate", "echo 'rotating pattern: x after 1 days (1 rotations)'; echo considering log "+h.dir+"/rotated.log")
	h.write("young.log", "2026-01-01T00:30:00Z x\n", newYear.Add(40*time.Minute))
	h.write("damaged.log.1", "no gzip", newYear.Add(time.Minute))
	os.Rename(h.dir+"/damaged.log.1", h.dir+"/damaged.log.1.gz")

	a := searchIn(t, Query{Text: "x", Since: newYear, Until: newYear.Add(time.Hour)}, h.files())
	got := strings.ReplaceAll(fmt.Sprint(a.Gaps), h.dir+"/", "")
	want := "[{web1 damaged.log.1.gz gzip cannot unpack it} {web1 rotated.log it was rotated, and has no line from before " + DescribeTime(newYear.Add(30*time.Minute)) + "}]"
	if got != want || a.Matches != 2 {
		t.Errorf("got %d matches and %s, want 2 and %s", a.Matches, got, want)
	}
	if !strings.Contains(fmt.Sprint(a.Remarks), "once.log") {
		t.Errorf("got the remarks %q, want one on the file that has had its first rotation", a.Remarks)
	}

	h.farm.Script("web1", "sh", "echo 'sudo: a password is required' >&2; exit 1")
	if a := searchIn(t, a.Query, h.files()); len(a.Gaps) != 1 || !strings.Contains(a.Gaps[0].Why, "password is required") || a.Searched != 0 {
		t.Errorf("got %v after %d logs, want the reason why the script has not run", a.Gaps, a.Searched)
	}
}

func TestRotationsInAnOldDirAreSearched(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	if err := os.Mkdir(h.dir+"/old", 0o700); err != nil {
		t.Fatal(err)
	}
	lines := []string{"2026-01-01T00:00:00Z a", "2026-01-01T00:10:00Z b", "2026-01-01T00:30:00Z c"}
	h.write("old/app.log.1.gz", lines[0]+"\n", newYear)
	h.write("old/idle.log.1", "2025-12-31T23:00:00Z early\n"+lines[1]+"\n", newYear.Add(10*time.Minute))
	h.write("app.log", lines[2]+"\n", newYear.Add(30*time.Minute))
	h.write("idle.log", "", newYear.Add(20*time.Minute))
	h.farm.Script("web1", "logrotate", `rule() {
	echo "rotating pattern: x after 1 days (3 rotations)"
	echo "olddir is $1, empty log files are rotated, old logs are removed"
	echo "considering log $2"
}
dir=`+h.dir+`
rule old $dir/app.log
rule $dir/old $dir/idle.log`)

	expectTexts(t, searchIn(t, Query{Since: newYear, Until: newYear.Add(time.Hour)}, h.files()), lines...)
}

func TestAUnitsFilesDoWithoutAJournal(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.farm.Script("web1", "journalctl", "true")
	h.farm.Script("web1", "systemctl", "true")
	h.write("nginx.log", "2026-01-01T00:00:00Z order\n", newYear)
	q := Query{Since: newYear, Until: newYear.Add(time.Hour)}

	source := h.files()
	source.Units = []string{"nginx"}
	source.UnitFiles = map[string][]string{"nginx": source.Files}
	expectTexts(t, searchIn(t, q, source), "2026-01-01T00:00:00Z order")

	source.Units = append(source.Units, "cron")
	if gaps := searchIn(t, q, source).Gaps; len(gaps) != 1 || gaps[0].Why != "the host has none" {
		t.Errorf("got the gaps %v, want one for the journal, since cron has no file", gaps)
	}
}

func TestAWrongClockIsCorrected(t *testing.T) {
	t.Parallel()
	h, now := startHost(t), time.Now().Truncate(time.Second)
	h.farm.Script("web1", "date", `echo $(($(/bin/date +%s) + 7200)) +0000`)
	h.write("app.log", now.Format(time.RFC3339)+" old\n"+now.Add(110*time.Minute).Format(time.RFC3339)+" new\n", now.Add(2*time.Hour))

	a := searchIn(t, Query{Since: now.Add(-time.Hour), Until: now}, h.files())
	if len(a.Lines) != 1 || a.Lines[0].Message() != "new" || len(a.Remarks) != 1 {
		t.Errorf("got %q with the remarks %q, want the new line and a remark on the clock", listTexts(a), a.Remarks)
	}
}

func TestACancelledSearchEndsItsGrep(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.write("app.log", "2026-01-01T00:00:00Z x\n", newYear.Add(time.Hour))
	h.farm.Script("web1", "grep", `[ "$1" != -aqF ] || exit 0; echo $$ >"$HOME/pid.new"; mv "$HOME/pid.new" "$HOME/pid"; exec sleep 600`)

	ctx, cancel := context.WithCancel(t.Context())
	f, _ := Query{Text: "x", Since: newYear, Until: newYear.Add(time.Hour)}.Compile()
	ended := make(chan error)
	go func() { ended <- h.files().Search(ctx, f, NewResults(f.Query, 1, nil)) }()

	exists := func(path string) bool { _, err := os.Stat(path); return err == nil }
	sshtest.Until(t, "grep runs", func() bool { return exists(h.farm.Path("web1", "pid")) })
	cancel()
	if err := <-ended; err == nil {
		t.Error("a cancelled search has no error")
	}
	sshtest.Until(t, "grep has ended", func() bool { return !exists("/proc/" + strings.TrimSpace(h.farm.Read("web1", "pid"))) })
}

// useJournald lets a real journald take some messages, and gives the host its journal.
func (h testHost) useJournald(settings, script string) (journalctl string) {
	const start = `mount -t tmpfs none /run; mount -t tmpfs none /var/log; mount -t tmpfs none /etc/systemd
mkdir /var/log/journal; printf '[Journal]\nReadKMsg=no\nAudit=no\n%s\n' "$2" >/etc/systemd/journald.conf
printf '%032d\n' 1 >/run/machine-id; mount --bind /run/machine-id /etc/machine-id
/lib/systemd/systemd-journald & trap "kill $!" EXIT
timeout 20 sh -c 'until [ -S /run/systemd/journal/dev-log ]; do sleep 0.05; done'
log() { logger -u /run/systemd/journal/dev-log "$@"; }
eval "$3"; log last
timeout 20 sh -c 'until journalctl -q -D /run/log/journal -o cat | grep -qx last; do sleep 0.05; done'
cp -r /run/log/journal "$1/journal"`
	if _, err := os.Stat("/lib/systemd/systemd-journald"); err != nil || exec.Command("unshare", "-rmn", "test", "-e", "/etc/machine-id").Run() != nil {
		h.Skip("needs journald, and namespaces")
	}
	if out, err := exec.Command("unshare", "-rmn", "sh", "-ec", start, "sh", h.dir, settings, script).CombinedOutput(); err != nil {
		h.Fatalf("%v: %s", err, out)
	}

	program, _ := exec.LookPath("journalctl")
	h.farm.Script("web1", "journalctl", fmt.Sprintf(`exec %s -D %s/journal "$@"`, program, h.dir))
	return h.farm.Path("web1", "bin/journalctl")
}

func TestARealJournalBesideItsCopyInAFile(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	journalctl := h.useJournald("", `log -t shop 'timeout 1'; log -t shop 'timeout 1'; log -t shop -p err 'disk gone'
printf 'first\nthen timeout 2' | log -t worker "$(cat)"; log -t shop "$(printf 'timeout \377 \033[2J3')"`)
	copied, err := exec.Command(journalctl, "-t", "shop", "-n", "4", "-a", "-o", "short-iso").Output()
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	h.write("syslog.log", string(copied)+now.Format(time.RFC3339)+" web1 other: timeout 4\n", now)

	source := h.files()
	source.onlyJournal = true
	messages := func(q Query) (all []string) {
		q.Since, q.Until = now.Add(-time.Hour), now.Add(time.Minute)
		for _, l := range searchIn(t, q, source).Lines {
			all = append(all, l.Log.Kind+" "+strings.TrimSpace(l.Message()[strings.Index(l.Message(), ":")+1:]))
		}
		return slices.Sorted(slices.Values(all))
	}
	want := []string{"file timeout 4", "journal then timeout 2", "journal timeout 1", "journal timeout 1", "journal timeout \uFFFD 3"}
	if got := messages(Query{Text: "timeout"}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := messages(Query{Level: logline.Error}); !slices.Contains(got, "journal disk gone") {
		t.Errorf("got %q, want the entry whose priority is err", got)
	}
}

func TestAJournalThatTheUserMayNotReadIsAGap(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.farm.Script("web1", "journalctl", `case $* in *--system*) echo 'No journal files were opened due to insufficient permissions.' >&2; exit 1; esac`)
	a := searchIn(t, Query{Since: newYear, Until: time.Now()}, Host{Shell: h.shell, onlyJournal: true})
	if len(a.Gaps) != 1 || !strings.Contains(a.Gaps[0].Why, "systemd-journal") || a.Searched != 0 {
		t.Errorf("got %v after %d logs, want the advice on the group", a.Gaps, a.Searched)
	}
}

func TestAUnitsOwnSecretsAreMasked(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.farm.Script("web1", "systemctl", "echo Environment=API_TOKEN=quince4711x")
	h.farm.Script("web1", "journalctl", `case $* in *export*) echo __REALTIME_TIMESTAMP=1 ;; *) echo 1767225700.000000 web1 'app[7]: bad quince4711x'; esac`)
	expectTexts(t, searchIn(t, Query{Since: newYear, Until: time.Now()}, Host{Shell: h.shell, Units: []string{"app.service"}}), "app[7]: bad ********")
}

func TestAMistypedUnitIsAGapButAQuietOneIsNot(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.farm.Script("web1", "systemctl", `case $* in *LoadState*quiet*) echo LoadState=loaded ;; *LoadState*) echo LoadState=not-found; esac`)
	h.farm.Script("web1", "journalctl", `case $* in *export*) echo __REALTIME_TIMESTAMP=1; esac`)
	a := searchIn(t, Query{Since: newYear, Until: time.Now()}, Host{Shell: h.shell, Units: []string{"quiet.service", "qiuet.service"}})
	if len(a.Gaps) != 1 || a.Gaps[0].Log != "web1/qiuet" || a.Searched != 1 {
		t.Errorf("got %v after %d logs, want one gap for web1/qiuet, and one log", a.Gaps, a.Searched)
	}
}
