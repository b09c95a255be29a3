package drains

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// A change drains at most half of a pool's working servers at a time. More would overload the rest, and
// harm visitors who would not have noticed the change. A host that reboots is gone in any case.

// pool identifies a backend of one HAProxy.
type pool struct{ front, name string }

func (s Server) pool() pool {
	name, _, _ := strings.Cut(s.Name, "/")
	return pool{s.Front, name}
}

func isOverHalf(out, working int) bool { return 2*out > working }

// listWorking returns the servers that get a pool's visitors. Backups get them only if no other works.
func listWorking(b *webserver.Balancer, pool string) []string {
	var ordinary, backups []string
	for name, s := range b.Servers {
		switch {
		case !s.Serves || !strings.HasPrefix(name, pool+"/"):
		case s.IsBackup:
			backups = append(backups, name)
		default:
			ordinary = append(ordinary, name)
		}
	}

	if ordinary == nil {
		return backups
	}
	return ordinary
}

func takesHostDown(s actions.Step) bool {
	return slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return e.Is(actions.TakesDown, fleet.KindHost) })
}

// ChooseWaves returns the servers of a new change with the waves that drain them, and a note for each
// pool of which a wave has too many. Each step is one host's part in a wave.
func (all Servers) ChooseWaves(steps []actions.Step, needsDrain func(actions.Step) bool) (chosen Servers, notes []actions.Finding) {
	waves := map[string][]int{} // by Server.String
	mended := map[string]pool{} // the servers that may work once an earlier wave is done

	for _, wave := range fleet.GroupBy(steps, func(s actions.Step) string { return fmt.Sprint(s.Stage) }) {
		tooMany := all.findOverdrawnPools(slices.DeleteFunc(slices.Clone(wave), func(s actions.Step) bool { return !needsDrain(s) }), mended)
		for _, step := range wave {
			for _, s := range all[step.Target.Name] {
				isOutAlready := s.IsLeft || s.isTakenOut // the steps put it back, or report it
				switch {
				case isOutAlready, takesHostDown(step), needsDrain(step) && !tooMany[s.pool()]:
					waves[s.String()] = append(waves[s.String()], step.Stage)
				case needsDrain(step):
					notes = append(notes, noteLargeWave(step.Target.Name, s.pool()))
				}

				if !s.isWorking && !s.isTakenOut {
					mended[s.String()] = s.pool()
				}
			}
		}
	}

	chosen = Servers{}
	for host, servers := range all {
		for _, s := range servers {
			if s.Waves = waves[s.String()]; s.Waves != nil {
				chosen[host] = append(chosen[host], s)
			}
		}
	}
	return chosen, actions.Fold(notes)
}

// findOverdrawnPools leaves a pool with one working server to the run, which never drains the last.
func (all Servers) findOverdrawnPools(wave []actions.Step, mended map[string]pool) map[pool]bool {
	out, working := map[pool]int{}, map[pool]int{}
	for _, step := range wave {
		for _, s := range all[step.Target.Name] {
			working[s.pool()] = s.workingInPool
			if _, isMended := mended[s.String()]; s.isWorking || isMended {
				out[s.pool()]++
			}
		}
	}
	for p := range maps.Values(mended) {
		working[p]++
	}

	overdrawn := map[pool]bool{}
	for p, count := range out {
		overdrawn[p] = working[p] > 1 && isOverHalf(count, working[p])
	}
	return overdrawn
}

func noteLargeWave(host string, p pool) actions.Finding {
	text := "not drained: one wave has more than half of the working servers of " + p.name + " on " + p.front + ", and the rest could be overloaded"
	note := actions.NewFinding("drain/large-wave", actions.Note, host, text)
	note.Leads = true
	return note
}

// InRecordedWaves gives the servers of a run that has stored no waves those of its recorded steps.
func (all Servers) InRecordedWaves(recorded []actions.StepRecord) Servers {
	dated := Servers{}
	for host, servers := range all {
		var waves []int
		for _, step := range recorded {
			if step.Key == actions.StepDrain && step.Target.Name == host {
				waves = append(waves, step.Stage)
			}
		}

		for _, s := range servers {
			if s.Waves == nil {
				s.Waves = waves
			}
			dated[host] = append(dated[host], s)
		}
	}
	return dated
}

// inWave returns the servers that a wave drains.
func inWave(servers []Server, stage int) []Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s Server) bool { return s.Waves != nil && !slices.Contains(s.Waves, stage) })
}

// wouldTakeOverHalf reports whether the host must stay in a pool, so that half of its working servers do. Those
// that the run holds out are among them, unless they had no visitors before. So are those of a broken host.
func (h Host) wouldTakeOverHalf(s Server, all balancers, held []actions.DrainedServer, why purpose) bool {
	working := listWorking(all[s.Front], s.pool().name)
	self, _ := all.stateOf(s)
	if why == drainForWork && (!h.staysUp || !slices.Contains(working, s.Name)) {
		return false
	}

	out, total := 0, len(working)
	for _, own := range h.Servers {
		now, _ := all.stateOf(own)
		switch {
		case own.pool() != s.pool(), now.IsBackup != self.IsBackup:
		case slices.Contains(working, own.Name):
			out++
		case why == drainOfBroken && now.Setting == webserver.Ready:
			out++
			total++
		}
	}

	isCounted := map[string]bool{}
	for _, d := range held {
		other := Server{Front: d.Front, Name: d.Name}
		now, isListed := all.stateOf(other)
		isAlike := other.pool() == s.pool() && now.IsBackup == self.IsBackup
		if isListed && isAlike && now.Setting != webserver.Ready && !d.WasIdle && !isCounted[d.Name] {
			isCounted[d.Name] = true
			out++
			total++
		}
	}
	return isOverHalf(out, total)
}
