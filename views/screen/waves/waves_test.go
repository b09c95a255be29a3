package waves

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/maintenance"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
)

func TestBoard(t *testing.T) {
	f := &fleet.Fleet{}
	for i, name := range strings.Fields("h1 h2 h3 h4 h5 h6 far") {
		f.Hosts = append(f.Hosts, fleet.Host{Name: name, Site: "tokyo", Rack: []string{"r1", "r2", "r3"}[i/3]})
	}
	step := func(host, key string, status actions.Status, notes actions.Notes) actions.StepRecord {
		return actions.StepRecord{Target: fleet.Target{Kind: fleet.KindHost, Name: host}, Key: key, Status: status, Acted: status != actions.Pending, Notes: notes}
	}
	run := actions.RunRecord{ID: "run1", Kind: maintenance.ID, Status: actions.Running, Alive: true,
		Params: []byte(`{"hosts": [{"name": "h1"}, {"name": "h2"}, {"name": "h4"}, {"name": "h5"}], "waves": [["h1"], ["h2", "h4"], ["h5"]]}`),
		Steps: []actions.StepRecord{
			{Target: actions.Turns, Key: "waves", Status: actions.Running, Notes: actions.Notes{"ahead": {"h2 h4", "h5"}}},
			step("h1", "hold", actions.Succeeded, actions.Notes{"wave": {"1"}}), step("h1", "return", actions.Succeeded, nil),
			step("h2", "hold", actions.Succeeded, actions.Notes{"wave": {"2"}}), step("h2", "reboot", actions.Running, actions.Notes{"waiting": {"its boot"}}),
			step("h4", "hold", actions.Running, nil), // it has not noted its wave yet
			step("h5", "hold", actions.Pending, nil),
		}}
	shows := func(parts ...string) {
		t.Helper()
		var b Board
		b.FollowOpen(&screen.Snapshot{Runs: []actions.RunRecord{run}})
		lines := b.Lines(kit.NewTheme(true, false), f, 76)
		for _, l := range lines {
			kittest.Within(t, l, 76, 1)
		}
		frame := strings.Join(lines, "\n")
		for _, want := range parts {
			if text := kittest.Plain(frame); !strings.Contains(text, want) || strings.Contains(text, "r3") {
				t.Errorf("want %q, and no rack r3:\n%s", want, text)
			}
		}
	}
	shows("wave 2 of 3 · 1 of 4 hosts done", "waiting for h2: its boot", "r1 ✓◐·  r2 ◐3·", "wave 2  h[2,4]", "1 rebooting, 1 draining")

	run.Status, run.Alive = actions.Failed, false
	run.Steps[4] = step("h2", "reboot", actions.Failed, actions.Notes{"console": {"grub rescue>"}})
	run.Steps[4].Error = "not back within 15 min; power: on"
	shows("paused: run run1 waits for you", "✗ h2: not back within 15 min; power: on", "grub rescue>", "r1 ✓✗·")

	var b Board
	run.Status = actions.Succeeded
	if b.FollowOpen(&screen.Snapshot{Runs: []actions.RunRecord{run}}); b.Run != "" {
		t.Error("the page still shows a run that is over")
	}
}
