package sandbox

import (
	"fmt"
	"maps"
	"reflect"
	"testing"
	"time"

	"ringside/backends/fleet"
)

var noon = time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)

var full = Lease{ID: "0123456789ab", Name: "eval-wang", Owner: "王", By: "mika", Purpose: "tax report", Template: "eval", Job: "7", Set: "A=1 B=2",
	Created: noon, Ends: noon.Add(time.Hour), Warn: time.Minute, Grace: time.Hour, Memory: 1 << 30, Price: 0.5, Built: true, Listed: []string{"volume:a", "network:b"},
	Awake: noon, Used: Hours{"2026-10": 1.5}, Warned: noon, Stopped: noon, Done: true, Deleting: true, Shared: true, Spared: noon}

func TestLeaseSurvivesItsLabels(t *testing.T) {
	if got, err := ParseLease(full.Labels()); err != nil || !reflect.DeepEqual(got, full) || len(full.fields()) != reflect.TypeFor[Lease]().NumField() {
		t.Errorf("%+v, %v", got, err)
	}
	for key, value := range map[string]string{".ends": "tomorrow", ".grace": "", ".done": "maybe", ".price": "NaN", ".used": "2026-10=x", ".id": "", "": "../x"} {
		labels := full.Labels()
		labels[Label+key] = value
		if _, err := ParseLease(labels); err == nil {
			t.Errorf("%s=%s is accepted", key, value)
		}
	}
}

func FuzzParseLease(f *testing.F) {
	f.Add(".used", "2026-10=1 x")
	f.Add(".awake", "0001-01-01T00:00:01Z")
	f.Fuzz(func(t *testing.T, key, value string) {
		labels := full.Labels()
		labels[Label+key] = value
		if l, err := ParseLease(labels); err == nil {
			(&Sandbox{Lease: l}).Due(noon)
			l.Sleep(noon)
		}
	})
}

func TestHoursAreSplitByMonth(t *testing.T) {
	if got := full.Hours(noon.Add(15 * time.Hour)); !maps.Equal(got, Hours{"2026-10": 1.5, "2026-11": 12, "2026-12": 3}) {
		t.Error(got)
	}
	if got := full.Hours(noon.Add(-time.Hour)); !maps.Equal(got, full.Used) {
		t.Errorf("after the clock went back: %v", got)
	}
}

func TestNameFrom(t *testing.T) {
	seen := map[string]bool{}
	for _, word := range []string{"48213", "4.0", "jenkins-Shop-7", "jenkins-shop-7", "jenkins-shop/7", "田中", "佐藤", fmt.Sprintf("%080d", 1), fmt.Sprintf("%080d", 2)} {
		name := NameFrom("ci", word)
		if CheckName(name) != nil || seen[name] {
			t.Errorf("%s: %s", word, name)
		}
		seen[name] = true
	}
	if !seen["ci-48213"] || !seen["ci-4-0"] {
		t.Error(seen)
	}
}

func TestCheckSet(t *testing.T) {
	for set, valid := range map[string]bool{"": true, "VERSION=4.0 A=": true, "VERSION": false, "DB_PASSWORD=hunter2222": false, "URL=postgres://a:hunter2222@db/": false} {
		if err := CheckSet(set); (err == nil) != valid {
			t.Errorf("%s: %v", set, err)
		}
	}
}

func TestConfiguration(t *testing.T) {
	const engines = "engines:\n  - {name: a, address: \"unix:///a\"}\n"
	f, err := fleet.Parse("f", []byte(engines+`sandboxes:
  - {name: eval, compose: e.yaml, engines: [a], keep: 1d12h, grace: 0s, price: 5}
owners:
  - {name: default, sandboxes: 4, memory: 8GB, longest: 90d}
  - {name: ci, sandboxes: 50}
`))
	if err != nil {
		t.Fatal(err)
	}
	if l := NewLease(fleet.Templates.Of(f)[0], noon); l.Ends.Sub(noon) != 36*time.Hour || l.Grace != 0 || l.Warn != 24*time.Hour || l.Price != 5 {
		t.Errorf("%+v", l)
	}
	if got := LimitsOf(f, "ci"); got != (Limits{50, 8e9, 90 * 24 * time.Hour, ""}) {
		t.Errorf("%+v", got)
	}
	for _, entry := range []string{"", ", compose: e, keep: soon", ", compose: e, engines: [b]", ", compose: e, price: free", ", compose: e, size: big"} {
		if _, err := fleet.Parse("f", []byte(engines+"sandboxes:\n  - {name: eval"+entry+"}\n")); err == nil {
			t.Errorf("%q is accepted", entry)
		}
	}
}
