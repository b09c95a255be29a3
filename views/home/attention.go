package home

import (
	"cmp"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/monitoring/causes"
	"ringside/actions/monitoring/notices"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// attentionPane shows the problems of all systems.
var attentionPane = screen.HomePane{
	Pane: summary.Pane{Name: "Attention", Why: true, Good: 3,
		Columns: []kit.Column{{Min: 1, Want: 1}, {Min: 14, Want: 26}, {Min: 20, Want: 30, Flex: true, Clauses: true}, {Min: 4, Want: 4, Right: true}}},
	Read: func(s screen.Snapshot) summary.Content {
		problems := attention(s)
		c := summary.Content{Rows: append(problems, listNotices(s)...)}
		counts := notices.Count(s.Notices)
		if len(problems) > 0 {
			counts = slices.Insert(counts, 0, human.Count(len(problems), "problem"))
		}
		if counts != nil {
			c.Notes = summary.Says(strings.Join(counts, ", "), counts[0])
		}
		return c
	},
}

// attention lists the root-cause problems with their subject, description and age. Their
// effects are nested under them.
func attention(s screen.Snapshot) (out []summary.Row) {
	follow := map[problem.ID][]problem.Problem{}
	for _, p := range s.Problems {
		follow[p.Cause] = append(follow[p.Cause], p)
	}
	for _, p := range follow[""] {
		if !p.IsListed() {
			continue
		}

		r := summary.Row{Key: string(p.ID), Problem: string(p.ID), Dim: p.Acked != "", Target: p.Subject, Sign: screen.SignOf(p),
			Cells: []string{p.Subject.String(), p.Line(), screen.Since(p.Since, s.Now)},
			Why:   strings.Join(strings.Fields(p.Why), " ")}
		if p.Subject.Kind == fleet.KindRun {
			r.Run, r.Target, r.Remedy = p.Subject.ID, fleet.Target{}, summary.Remedy{Key: keymap.Open, Does: "review"}
			r.Cells[0] = nameRun(p.Subject, s.Runs)
			if p.Advice != nil { // the run's page has its ID, and keys instead of the command
				p.Do = strings.TrimSuffix(p.Do, ": "+p.Advice.String())
			}
		}
		isSite := p.Subject.Kind == fleet.KindEndpoint || p.ID.Has(problem.UsersGetErrors)
		namesSuspect := p.Before != "" && isSite
		errorIsSecond := p.LastError != "" && p.Suspect == nil
		if p.LastError != "" && !errorIsSecond {
			r.Why = p.DescribeLastError() + "; " + r.Why
		}
		if p.Before != "" && !namesSuspect {
			r.Why = strings.TrimPrefix(r.Why+"; "+p.Before, "; ")
		}
		if p.Do != "" {
			r.Why += "; " + p.Do
		}
		if p.Acked != "" {
			r.Why = p.Acked + "; " + r.Why
		}
		if r.Targets = screen.HostsNamed(s.Fleet, p.DarkHosts); r.Targets == nil {
			r.Targets = screen.Concerned(s.Fleet, p)
		}
		if next := (screen.Systems{}).NextStep(s.Fleet, p); next.Does != screen.Looks && r.Run == "" {
			r.Remedy = summary.Remedy{Key: keymap.FollowAdvice, Does: next.Does}
		}
		if remedy, has := remedies[p.ID.Parse().Symptom]; has {
			r.Remedy = remedy
		}
		r.Effects = effects(p, slices.Concat(follow[p.ID], causes.ListFolded(p, s.Problems)))
		if namesSuspect {
			r.Effects = slices.Insert(r.Effects, 0, p.Before)
		}
		if errorIsSecond {
			r.Effects = slices.Insert(r.Effects, 0, p.DescribeLastError())
		}
		if hold := s.HoldOn(p.Subject); hold != "" && p.System != "bmc" { // those name their hold
			r.Cells[1] += "; " + hold
		}
		out = append(out, r)
	}
	return out
}

// nameRun returns a run's service in place of its ID, or just "run".
func nameRun(run fleet.Target, runs []actions.RunRecord) string {
	if run.Name != run.ID {
		return run.Name
	}
	for _, r := range runs {
		if r.ID == run.ID && len(r.Targets) > 0 && r.Targets[0].Kind == fleet.KindService {
			return r.Targets[0].Name
		}
	}
	return "run"
}

// listNotices returns the quiet lines.
func listNotices(s screen.Snapshot) (rows []summary.Row) {
	for _, n := range s.Notices {
		r := summary.Row{
			Key:     string(n.Kind) + "/" + n.Subject + "/" + n.Text,
			Sign:    screen.SignOfNotice(n),
			Dim:     true,
			Target:  n.Targets[0],
			Targets: n.Targets,
			Cells:   []string{n.Subject, n.Text, ""},
			Why:     cmp.Or(n.Why, n.Do),
			Advice:  n.Advice,
		}
		if r.Target.Kind == fleet.KindUnit { // it has no page of its own
			r.Target = fleet.Target{Kind: problem.KindHosts, Name: r.Target.Scope}
		}
		if !n.Since.IsZero() {
			r.Cells[2] = screen.Since(n.Since, s.Now)
		}
		if n.Advice != nil {
			_, verb, _ := strings.Cut(n.Advice.Action, ".")
			r.Remedy = summary.Remedy{Key: keymap.FollowAdvice, Does: verb}
		}
		rows = append(rows, r)
	}
	return rows
}

// remedies has a key that is worth learning for some symptoms.
var remedies = map[problem.Symptom]summary.Remedy{
	problem.UnexpectedlyOff:     powerOn,
	problem.OffAfterPowerOn:     powerOn,
	problem.HostOff:             powerOn,
	problem.RebootDue:           {Key: keymap.ActMaintain, Does: "reboot in waves"},
	problem.ContainerRestarting: readLogs,
	problem.ContainerRestarted:  readLogs,
	problem.FlawedBase:          {Key: keymap.Open, Does: "trace"},
	problem.SyncLag:             {Key: keymap.ActSync, Does: "sync"},
}

var powerOn = summary.Remedy{Key: keymap.ActOn, Does: "power on"}

var readLogs = summary.Remedy{Key: keymap.ShowLogs, Does: "logs"}

// effects describes the consequences of a cause. Services come first, because they affect
// users.
func effects(cause problem.Problem, follow []problem.Problem) (out []string) {
	for _, p := range follow {
		text, _, _ := strings.Cut(p.Text, "; ")
		switch {
		case p.Subject.Kind == fleet.KindService:
			out = slices.Insert(out, 0, p.Subject.Name+" "+text)
		case p.Subject.Name == cause.Subject.Name, p.Subject.Kind == fleet.KindCluster:
			out = append(out, text)
		default:
			out = append(out, p.Subject.Name+" "+text)
		}
	}
	return out
}

// agree gives a row the sign of its target's worst problem, unless it shows work in progress or a missing
// answer. Rows that share a target, such as those of a cluster, are about its parts.
func agree(rows []summary.Row, states screen.States) {
	count := map[string]int{}
	for _, r := range rows {
		count[r.Target.Key()]++
	}

	for i, r := range rows {
		sign := states.SignOf(r.Target)
		isAboutTarget := count[r.Target.Key()] == 1 && r.Problem == "" && r.Run == ""
		if sign == summary.Good || !isAboutTarget {
			continue
		}

		switch r.Sign {
		case summary.Good:
			rows[i].Sign = sign
		case summary.Warn, summary.Bad:
			if r.Target.Kind != fleet.KindEngine { // an engine's row also stands for its containers
				rows[i].Sign = sign
			}
		}
	}
}

// nameParts calls the containers of services by part and colour, wherever rows mention them.
func nameParts(rows []summary.Row, f *fleet.Fleet) {
	for i := range rows {
		r := &rows[i]
		r.Line = f.NameParts(r.Line)
		r.Why = f.NameParts(r.Why)
		r.Remedy.Does = f.NameParts(r.Remedy.Does)
		for _, texts := range [][]string{r.Cells, r.Effects} {
			for j, text := range texts {
				texts[j] = f.NameParts(text)
			}
		}
	}
}

// markHolds shows the holds of the targets that are otherwise well.
func markHolds(rows []summary.Row, s *screen.Snapshot) {
	for i, r := range rows {
		if r.Sign == summary.Good && r.Run == "" && s.HoldOn(r.Target) != "" {
			rows[i].Sign = summary.Held
		}
	}
}
