package hostrules

import (
	"maps"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/liveness"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// rateSilentHosts makes the loss of a host critical, as that of one of its daemons is, if the way to
// it is known to work: its jump host answers, or another host of its site has done so since.
func rateSilentHosts(hosts []*survey.Host, reports []*Report) {
	type route struct{ site, via string }
	answered := map[route]time.Time{}
	for _, r := range reports {
		if r.Entry.Err != nil || r.Facts == nil {
			continue
		}
		if k := (route{r.Site, r.Facts.Way.Via}); r.Entry.At.After(answered[k]) {
			answered[k] = r.Entry.At
		}
	}

	for i, r := range reports {
		isLost := fleet.TroubleOf(r.Entry.Err) == ssh.Unreachable || fleet.TroubleOf(r.Entry.Err) == ssh.Mute
		if !isLost || ssh.IsStalled(r.Entry.Err) || r.Level() != survey.Warning {
			continue
		}

		way := ssh.WayOf(r.Entry.Err)
		jumpAnswers := way.Via != "" && !way.Unproven
		hasWitness := r.Entry.Since.Sub(answered[route{r.Site, way.Via}]) < liveness.SameMoment
		wayWorks := !way.Broken && (jumpAnswers || hasWitness)
		matters := hosts[i].HasUnits() || fleet.IsProduction(r.Environment)
		if wayWorks && matters {
			r.Findings[0].Level = survey.Critical
		}
	}
}

// HeldOutages returns the problems that the silent hosts on hold would have. They raise no alert, but
// belong in the history.
func HeldOutages(f *fleet.Fleet, state *watch.State, quiet map[string]string, now time.Time) (out []problem.Problem) {
	for _, name := range slices.Sorted(maps.Keys(quiet)) {
		_, entry := survey.Latest(state, name)
		if !liveness.IsSSHSilent(entry.Err) {
			continue
		}

		host, _ := f.Host(name)
		r := &Report{Host: host, Entry: entry}
		p := ProblemOf(r, describeSilence(r, state, now))
		p.Text += problem.HoldSuffix(quiet[name])
		out = append(out, p)
	}
	return out
}
