package logs

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// The period has the midnight between a Saturday and a Sunday.
var night = Period{
	From:  time.Date(2027, 1, 9, 22, 50, 0, 0, time.UTC),
	Start: time.Date(2027, 1, 9, 23, 50, 0, 0, time.UTC),
	Until: time.Date(2027, 1, 10, 0, 5, 0, 0, time.UTC),
}

// diary gathers lines in any order.
type diary struct {
	random *rand.Rand
	logs   map[string]*Log
	lines  []Line
}

func newDiary(seed uint64) *diary {
	return &diary{random: rand.New(rand.NewPCG(seed, 0)), logs: map[string]*Log{}}
}

// write adds lines at random times, about so many an hour.
func (d *diary) write(log string, from time.Time, perHour float64, text func(at time.Time) string) {
	if d.logs[log] == nil {
		d.logs[log] = &Log{Name: log}
	}
	for at := from; ; {
		if at = at.Add(time.Duration(d.random.ExpFloat64() / perHour * float64(time.Hour))); at.After(night.Until) {
			return
		}
		d.lines = append(d.lines, Line{At: at, Log: d.logs[log], Text: text(at)})
	}
}

func always(text string) func(time.Time) string { return func(time.Time) string { return text } }

func (d *diary) word() string {
	letters := make([]byte, 4+d.random.IntN(5))
	for i := range letters {
		letters[i] = byte('a' + d.random.IntN(26))
	}
	return string(letters)
}

func (d *diary) writeHealthySite() {
	request := func(status int) func(time.Time) string {
		return func(at time.Time) string {
			return fmt.Sprintf(`10.0.0.%d - - [%s] "GET /%s HTTP/1.1" %d 612 "-" "%s"`, d.random.IntN(250), at.Format("02/Jan/2006:15:04:05"), d.word(), status, d.word())
		}
	}
	d.write("nginx", night.From, 3000, request(200))
	d.write("nginx", night.From, 200, request(404))
	d.write("nginx", night.From, 2, request(502))
	d.write("nginx", night.Start.Add(10*time.Minute), 600, request(403)) // a scanner
	d.write("web", night.From, 300, func(time.Time) string { return "INFO user " + d.word() + " has logged in" })
	d.write("web", night.From, 30, func(time.Time) string { return "ERROR no coupon " + d.word() + " for " + d.word() })
	d.write("web", night.From, 0.5, always("ERROR client has gone away"))
	d.write("apache", night.From, 60, func(at time.Time) string { return at.Format("[Mon Jan 02 15:04:05 2006]") + " [warn] slow client" })
	d.write("db", night.From, 12, always("LOG:  checkpoint starting: time"))
	d.lines = append(d.lines, slices.Repeat([]Line{{At: night.Until, Log: d.logs["nginx"], Text: "ERROR of any age", IsUndated: true}}, 50)...)
	d.write("journal", night.Start, 200, always("sshd[81]: Accepted publickey for ops from 10.0.0.1 port 4001 ssh2"))
}

func (d *diary) tally() *Tally {
	slices.SortStableFunc(d.lines, func(a, b Line) int { return a.At.Compare(b.At) })
	tally := NewTally(night)
	for _, l := range d.lines {
		tally.Add(l)
	}
	return tally
}

func quoteAll(all []News) (texts []string) {
	for _, n := range all {
		texts = append(texts, n.Text)
	}
	return texts
}

func TestNoisyHealthyLogsHaveNoNews(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		d := newDiary(seed)
		d.writeHealthySite()
		if got := quoteAll(d.tally().ListNews(false)); got != nil {
			t.Errorf("seed %d: got %q, want nothing", seed, got)
		}
	}
}

func TestTheTellingLineComesFirstAmongTheNoise(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		log, text, want string
		from            time.Time
		perHour         float64
		isFrequent      bool
	}{
		"a new error":            {log: "web", text: "ERROR timeout after 5s calling payments", from: night.Start, perHour: 400},
		"a quiet log speaks":     {log: "redis", text: "# Can't save in background: fork: Cannot allocate memory", from: night.Start, perHour: 60},
		"it was noticed late":    {log: "web", text: "ERROR disk is full", from: night.Start.Add(-30 * time.Minute), perHour: 200},
		"nginx names each path":  {log: "nginx", text: `[error] 45#45: *19 connect() failed, client: 10.0.0.1, request: "GET /a HTTP/1.1", upstream: "http://10.0.0.2:80/a"`, want: "[error] connect() failed 10.0.0.2:80", from: night.Start, perHour: 400},
		"a secret":               {log: "db", text: "FATAL: cannot use postgres://shop:hunter22@db/shop", want: "FATAL: cannot use postgres://shop:", from: night.Start, perHour: 100},
		"requests fail far more": {log: "nginx", text: `10.0.0.1 - - "POST /orders?id=7 HTTP/1.1" 502 0`, want: "502 POST /orders", from: night.Start, perHour: 900, isFrequent: true},
	} {
		d := newDiary(1)
		d.writeHealthySite()
		d.lines = append(d.lines, Line{At: night.From.Add(time.Minute), Log: d.logs["nginx"], Text: `10.0.0.1 - - "GET / HTTP/1.1" 502 0`})
		d.write(c.log, c.from, c.perHour, always(c.text))

		news := d.tally().ListNews(false)
		if c.want == "" {
			c.want = c.text
		}
		if len(news) != 1 || !strings.HasPrefix(news[0].Text, c.want) || (news[0].Factor > 0) != c.isFrequent {
			t.Errorf("%s: got %+v, want only %q", name, news, c.want)
		} else if n := news[0]; !strings.Contains(c.text, n.Literal) || n.Literal == "" || strings.Contains(n.Text+n.Literal, "hunter22") {
			t.Errorf("%s: got the text %q and the literal %q, want a part of the line, and no secret", name, n.Text, n.Literal)
		}
	}
}

func TestAnEarlierOutageHidesNothing(t *testing.T) {
	t.Parallel()
	d := newDiary(1)
	d.writeHealthySite()
	burst := func(at time.Time, texts ...string) {
		for range 200 {
			for _, text := range texts {
				d.lines = append(d.lines, Line{At: at, Log: d.logs["web"], Text: text})
			}
		}
	}
	burst(night.From.Add(time.Minute), "ERROR no database")
	burst(night.Start.Add(time.Minute), "ERROR in app", "Traceback (most recent call last):", `  File "app.py", line 1`, "KeyError: 'price'")
	d.write("web", night.Until.Add(-2*time.Minute), 600, always("ERROR no database"))

	if got, want := quoteAll(d.tally().ListNews(false)), []string{"ERROR no database", "KeyError: 'price'"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q: what goes on before what is over, and no headline", got, want)
	}
}

func TestANewContainersStartIsNoNews(t *testing.T) {
	t.Parallel()
	d := newDiary(1)
	created := night.Start.Add(time.Minute)
	d.logs["green"] = &Log{Name: "green", Source: Container{Container: &docker.Container{Created: created}}}
	d.write("green", created, 300, always("cache is warm"))
	if got := quoteAll(d.tally().ListNews(false)); got != nil {
		t.Errorf("got %q, want nothing", got)
	}

	d.write("green", created, 30, always("KeyError: 'price'"))
	if got, want := quoteAll(d.tally().ListNews(true)), []string{"KeyError: 'price'", "cache is warm"}; !slices.Equal(got, want) {
		t.Errorf("with trouble: got %q, want %q", got, want)
	}
}

func TestAProxysErrorNamesADisk(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"ERROR with Object server 127.0.2.5:6200/d1 re: Expect: 100-continue on /AUTH_shop/live/s4: ResponseTimeout (10.0s)": "127.0.2.5 d1",
		"ERROR with Container server [fd00::5]:6201/sdb re: Trying to HEAD /v1/AUTH_shop/live: Connection refused":           "fd00::5 sdb",
		"ERROR Insufficient Storage 10.0.0.5:6200/d2 (txn: tx42)":                                                            "10.0.0.5 d2",
		"ERROR container update failed with 10.0.0.5:6201/d2 (saving for async update later)":                                " ",
	} {
		if address, disk, _ := BlamedSwiftDisk(line); address+" "+disk != want {
			t.Errorf("%q: got %s %s, want %s", line, address, disk, want)
		}
	}
}

func BenchmarkTally(b *testing.B) {
	d := newDiary(1)
	d.writeHealthySite()
	d.tally()
	for b.Loop() {
		d.tally().ListNews(true)
	}
	b.ReportMetric(float64(b.N*len(d.lines))/b.Elapsed().Seconds(), "lines/s")
}

// writeYoungSite has only what is routine, from some time on.
func (d *diary) writeYoungSite(opened time.Time) {
	d.logs["web"] = &Log{Name: "web", Source: Container{Container: &docker.Container{Created: opened.Add(-20 * time.Second)}}}
	d.write("access", opened, 7000, always(`10.0.0.1 - - "GET / HTTP/1.1" 200 0`))
	d.write("access", opened, 30, always(`10.0.0.1 - - "GET /checkout HTTP/1.1" 500 0`))
	d.write("errors", opened, 40, always("[error] upstream sent too big header"))
	d.write("web", opened, 400, always("INFO cache miss"))
	d.write("web", opened, 150, always("WARNING slow template"))
	d.write("web", opened, 40, always("ERROR coupon is invalid"))
	d.write("web", opened, 25, always("ValueError: cart is empty"))

	scans := len(d.lines)
	d.write("errors", opened, 20, always(`[error] open() "/srv/.env" failed (2: No such file or directory)`))
	d.lines = append(d.lines, slices.Repeat(d.lines[scans:], 5)...)
}

func TestYoungHealthyLogsSeldomHaveNews(t *testing.T) {
	t.Parallel()
	const tries = 50
	for _, minutes := range []time.Duration{2, 8, 14, 17, 24, 40, 75} {
		var wrong []string
		for seed := range uint64(tries) {
			d := newDiary(seed)
			d.writeYoungSite(night.Until.Add(-minutes * time.Minute))
			tally := d.tally()
			if news := tally.ListNews(false); news != nil {
				wrong = append(wrong, news[0].Text)
			}
			if young := tally.ListYoung(); slices.Contains(young, "access") != (minutes < 25) {
				t.Fatalf("after %d minutes, the young logs are %q", minutes, young)
			}
		}
		if len(wrong) > tries/10 {
			t.Errorf("after %d minutes, %d of %d tries have news: %q", minutes, len(wrong), tries, wrong)
		}
	}
}

func TestAnOutageShowsInAYoungLog(t *testing.T) {
	t.Parallel()
	d := newDiary(1)
	d.writeYoungSite(night.Until.Add(-8 * time.Minute))
	failed := night.Until.Add(-20 * time.Second)
	d.write("web", failed, 5000, always("ERROR no database"))
	d.write("access", failed, 9000, func(at time.Time) string { return fmt.Sprintf(`- "GET /product/%d HTTP/1.1" 503 0`, at.Second()) })
	d.write("access", failed, 2000, always(`- "POST /cart?id=7 HTTP/1.1" 503 0`))

	tally := d.tally()
	if got, want := quoteAll(tally.ListNews(false)), []string{"ERROR no database", "503 GET /product/*, POST /cart"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := tally.CountTraffic(); got.Log != "access" || got.Failed < 30 || got.Failed >= got.Requests {
		t.Errorf("got %+v, want the failures among the last minute's requests", got)
	}
}

func TestAReleaseIsComparedWithTheOneBefore(t *testing.T) {
	t.Parallel()
	d := newDiary(1)
	deployed := night.Until.Add(-time.Minute)
	for name, created := range map[string]time.Time{"blue": night.From, "green": deployed} {
		d.logs[name] = &Log{Name: name, Source: Container{Container: &docker.Container{ID: name, Created: created, Labels: map[string]string{fleet.LabelService: "shop"}}}}
		d.write(name, created, 300, always("cache is warm"))
	}
	d.write("green", deployed, 600, always("KeyError: 'price'"))

	tally := d.tally()
	if got := quoteAll(tally.ListNews(false)); !slices.Equal(got, []string{"KeyError: 'price'"}) || tally.ListYoung() != nil {
		t.Errorf("got %q and the young logs %q, want the new error and none", got, tally.ListYoung())
	}
}

func TestReloadsAndUndatedFilesAreNoted(t *testing.T) {
	t.Parallel()
	const setting = `[1] LOG:  parameter "work_mem" changed to "64kB"`
	tally := NewTally(night)
	tally.Add(Line{At: night.From, Log: &Log{Name: "db"}, Text: "2027-01-09 22:50:00.000 UTC " + setting})
	tally.Add(Line{At: night.From, Log: &Log{Name: "old.log"}, IsUndated: true})
	tally.Add(Line{At: night.Until, Log: &Log{Name: "app.log"}, IsUndated: true})

	if got := tally.ListReloads(); len(got) != 1 || got[0].Text != setting {
		t.Errorf("got the reloads %+v, want %q", got, setting)
	}
	if got := tally.ListUndated(); len(got) != 1 || got[0].Name != "app.log" {
		t.Errorf("got the undated files %+v, want only the one that has changed", got)
	}
}
