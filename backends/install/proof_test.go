package install

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func must(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func TestIdentify(t *testing.T) {
	t.Parallel()
	const uuid, other = "00112233-4455-6677-8899-aabbccddeeff", "52:54:00:77:00:02"
	list := Machines{mac: "h1", uuid: "h1", other: "h2"}
	for _, c := range []struct {
		host, uuid, macs string
		proven, stranger bool
	}{
		{"h1", strings.ToUpper(uuid), "", true, false},
		{"h1", "33221100-5544-7766-8899-aabbccddeeff", "", true, false},
		{"h1", "ffeeddcc-bbaa-9988-7766-554433221100", "", true, false},
		{"h1", "", "52-54-00-77-00-01", true, false},
		{"h1", uuid, other, false, true},
		{"h2", "33221100-5544-7766-8899-aabbccddeeff", "", false, true},
		{"h1", "99112233-4455-6677-8899-aabbccddeeff", "", false, true},
		{"h2", "99112233-4455-6677-8899-aabbccddeeff", "52:54:00:77:00:09 none", false, false},
		{"h1", "00000000-0000-0000-0000-000000000000", "", false, false},
	} {
		if proven, stranger := list.Identify(c.host, c.uuid, strings.Fields(c.macs)); proven != c.proven || (stranger != "") != c.stranger {
			t.Errorf("%+v: %v, %q", c, proven, stranger)
		}
	}
}

// get returns the line for a request that h1 made some time ago.
func get(path string, ago time.Duration) string {
	return fmt.Sprintf("10.0.0.7 - - [%s] \"GET %s HTTP/1.1\" 200 1\n", time.Now().Add(-ago).Format("02/Jan/2006:15:04:05 -0700"), path)
}

var h1 = []fleet.Host{{Name: "h1", IPs: []string{"10.0.0.7"}}}

func TestALoopNeedsTwoRequestsAndThePresent(t *testing.T) {
	t.Parallel()
	const m = time.Minute
	kernel, answers := get("/vmlinuz", 3*m), get("/ks/a", 2*m)
	for name, c := range map[string]struct {
		before, after string // the first read
		loops         bool
	}{
		"a loop":                  {kernel + answers, get("/vmlinuz", 0), true},
		"a loop before a resume":  {kernel + answers + get("/report", m) + get("/vmlinuz", m/2), "", true},
		"a late line":             {answers, kernel, false},
		"a repeated line":         {kernel + answers, kernel, false},
		"a late second download":  {kernel + answers, get("/vmlinuz", 3*m-5*time.Second), false},
		"another time zone":       {answers + get("/vmlinuz", -9*time.Hour) + get("/vmlinuz", -9*time.Hour-m), "", false},
		"a loop that has ended":   {kernel + answers + get("/vmlinuz", m) + get("/report", m/2), "", false},
		"a loop that is long ago": {get("/vmlinuz", 90*m) + get("/ks/a", 89*m) + get("/vmlinuz", 60*m), "", false},
	} {
		p, log := logFile(t)
		p.Report = "/report"
		e := NewEvidence(p, Machines{mac: "h1"}, h1)
		log("%s", c.before)
		e.Of("h1", time.Time{})
		log("%s", c.after)
		events, err := e.Of("h1", time.Time{})
		if _, loops := p.Loops(events, time.Time{}, time.Now()); err != nil || loops != c.loops {
			t.Errorf("%s: %v, %v", name, loops, err)
		}
	}
}

func TestACopiedLogRepeatsNothing(t *testing.T) {
	t.Parallel()
	p, log := logFile(t)
	e, old := NewEvidence(p, Machines{mac: "h1"}, h1), get("/vmlinuz", time.Hour)+get("/ks/a", time.Hour)
	log("%s", old)
	e.Forget("h1")
	must(t, os.WriteFile(p.Logs[0]+".part", []byte(old+get("/new", 0)), 0o600))
	must(t, os.Rename(p.Logs[0]+".part", p.Logs[0]))
	if events, err := e.Of("h1", time.Time{}); err != nil || len(events) != 1 || events[0].Path != "/new" {
		t.Errorf("%v, %v", events, err)
	}
}

// store returns the Store of a configuration that lists h1 with a MAC address.
func store(t *testing.T, dir, name, mac string) *Store {
	f := &fleet.Fleet{File: filepath.Join(dir, name), Hosts: h1}
	fleet.Profiles.Set(f, fleet.Profile{Name: "p", Machines: name + ".machines", Logs: []string{"log"}, Report: "/report"})
	must(t, os.WriteFile(f.File+".machines", []byte("h1 "+mac), 0o600))
	return NewStore(f, dir)
}

func TestRecordsBelongToMachines(t *testing.T) {
	t.Parallel()
	const other = "52:54:00:77:00:02"
	dir := t.TempDir()
	want := func(name, mac, run string) {
		t.Helper()
		b := store(t, dir, name, mac)
		r, err := b.Record("h1")
		must(t, err)
		if f, err := b.Facts(); err != nil || r.Run != run || (f.Records["h1"] != nil) != (run != "") {
			t.Errorf("%s with %s sees the run %q, want %q (%v)", name, mac, r.Run, run, err)
		}
	}
	must(t, store(t, dir, "east", mac).Put(Record{Host: "h1", Run: "old"}))
	want("west", other, "old") // it names no machine
	must(t, store(t, dir, "east", mac).Put(Record{Host: "h1", Run: "e", Machine: []string{mac}}))
	want("west", other, "")
	must(t, store(t, dir, "west", other).Put(Record{Host: "h1", Run: "w", Machine: []string{other}}))
	want("east", mac, "e")
	want("west", other, "w")
	want("copy", other, "w")
	want("east", "52:54:00:77:00:03", "e") // a new network card, and the same disks
}

func TestALateReportOutlivesTheLogs(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stuck := Record{Host: "h1", Profile: "p", Run: "r", Began: time.Now().Add(-time.Hour), Stage: Installed, Missing: "the installer did not finish"}
	must(t, store(t, dir, "f", mac).Put(stuck))
	for _, log := range []string{get("/report", time.Minute), ""} {
		must(t, os.WriteFile(filepath.Join(dir, "log"), []byte(log), 0o600))
		if r, err := store(t, dir, "f", mac).Record("h1"); err != nil || !r.Used || r.Stage != SSH {
			t.Errorf("with the log %q: %+v, %v", log, r, err)
		}
	}
	stuck.Began = time.Now()
	must(t, store(t, dir, "f", mac).Put(stuck))
	if r, err := store(t, dir, "f", mac).Record("h1"); err != nil || r.Used {
		t.Errorf("a later install has the earlier one's report: %+v, %v", r, err)
	}
}
