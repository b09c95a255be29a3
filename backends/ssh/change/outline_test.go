package change

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

func TestTiersKeepTheOrderOfTasks(t *testing.T) {
	// Each word is a task, with the hosts that it changes. A condition picks those after "?".
	for tasks, want := range map[string]string{
		"abc a":       "[[a b c]]",
		"?c ?ab":      "[[c] [a b]]",
		"?c abc":      "[[c] [a b]]",
		"abc abc ?ab": "[[c] [a b]]",
		"abc ?c abc":  "[]",
		"?a ?b ?a":    "[]",
	} {
		events := []event{{Outline: &PlayOutline{Batches: [][]string{{"a", "b", "c"}}}}}
		for step, task := range strings.Fields(tasks) {
			hosts, picked := strings.CutPrefix(task, "?")
			for _, host := range hosts {
				events = append(events, event{Host: string(host), Step: step, Picked: picked, Changed: true})
			}
		}
		if got := fmt.Sprint(outlinePlay(events).Tiers); got != want {
			t.Errorf("%s: got %s, want %s", tasks, got, want)
		}
	}
}

func TestDiffsFoldOverAddresses(t *testing.T) {
	b, f := &Store{}, &Facts{Records: map[string]Record{}}
	for i, address := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.33"} {
		h := fleet.Host{Name: fmt.Sprint("h", i+1), IPs: []string{fmt.Sprint("10.0.0.", i+1)}}
		b.Hosts = append(b.Hosts, h)
		f.Records[h.Name] = Record{Preview: &Preview{Key: f.Key(), Effects: []Effect{{Kind: File, Diff: []string{"+listen " + address + ":80"}}}}}
	}

	got := ""
	for _, g := range b.Judge(f, b.Hosts, Situation{}) {
		got += fmt.Sprint(g.Hosts, g.Effects[0].Diff)
	}
	if want := "[h1 h2] [+listen {address}:80][h3] [+listen 10.0.0.33:80]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestHoldOnAnUnlistedService(t *testing.T) {
	effects, _ := parseScript([]byte("service queue restart\n"), nil)
	if g := new(Store).foresee("h1", &Preview{Effects: effects}, Holds{"h1/queue": "on hold"}); g.State != Held {
		t.Errorf("got %+v, want the host to be skipped", g)
	}
}

func TestAReloadOfAStoppedServiceIsAStart(t *testing.T) {
	p := &Preview{Effects: []Effect{{Kind: Restart, Name: "queue", Reload: true}}, Units: map[string]survey.UnitState{"queue": survey.Stopped}}
	if g := new(Store).foresee("h1", p, nil); !strings.Contains(g.Says, "starts queue, which is stopped") {
		t.Errorf("got %q, want the start named", g.Says)
	}
}
