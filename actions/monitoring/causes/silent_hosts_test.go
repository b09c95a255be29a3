package causes

import (
	"io"
	"slices"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/hostrules"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

func TestHowSevereSilentHostsAre(t *testing.T) {
	now := time.Now()
	proxy := ssh.Way{Via: "ProxyCommand x", Unproven: true}
	for _, c := range []struct {
		name    string
		way     ssh.Way
		trouble fleet.Trouble
		witness time.Duration // the age of the fourth host's answer; negative if it is silent too
		want    string
	}{
		{"another host answers", ssh.Way{}, ssh.Unreachable, 0, "critical h[1-3]"},
		{"its answer is older than the silence", ssh.Way{}, ssh.Unreachable, time.Minute, "warning h[1-3]"},
		{"nothing answers", ssh.Way{}, ssh.Unreachable, -1, "warning h[1-4]"},
		{"only sshd is stopped", ssh.Way{}, ssh.Refused, 0, "warning h[1-3]"},
		{"their jump host answers", ssh.Way{Via: "gate"}, ssh.Unreachable, -1, "critical h[1-4]"},
		{"their jump host is dead", ssh.Way{Via: "gate", Broken: true}, ssh.Unreachable, -1, "warning gate"},
		{"nothing answers through a proxy", proxy, ssh.Unreachable, -1, "warning ProxyCommand x"},
		{"another host answers through it", proxy, ssh.Unreachable, 0, "critical h[1-3]"},
	} {
		f, store := &fleet.Fleet{}, watch.NewStore()
		for _, name := range []string{"h1", "h2", "h3", "h4"} {
			f.Hosts = append(f.Hosts, fleet.Host{Name: name, Environment: "production", SSH: &fleet.SSH{}})
			r := fleet.Reading{Source: "ssh/" + name, At: now, Err: &fleet.Error{Trouble: c.trouble, Why: "silent", Err: c.way.Wrap(io.EOF)}}
			if name == "h4" && c.witness >= 0 {
				r = fleet.Reading{Source: r.Source, At: now.Add(-c.witness), Facts: &survey.Facts{Way: c.way}}
			}
			store.Put(r)
		}

		reports := hostrules.Reports(survey.NewSource(f, ssh.NewPool(f.Hosts, "")).Hosts, store.State(), nil, now)
		var got []string
		for _, p := range ListRoots(GroupUnderJumpHosts(f, store.State(), hostrules.Problems(reports, nil))) {
			got = append(got, p.Severity.String()+" "+p.Subject.Name)
		}
		if !slices.Equal(got, []string{c.want}) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}

		if held := hostrules.HeldOutages(f, store.State(), map[string]string{"h1": "disks"}, now); len(held) != 1 || held[0].Text != "silent (on hold: disks)" {
			t.Errorf("%s: the history gets %+v, want the outage of h1", c.name, held)
		}
	}
}
