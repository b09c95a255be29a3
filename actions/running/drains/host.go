package drains

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// How long a host waits for its HAProxies.
const (
	checksLimit = 20 * time.Second // for its health checks, once it is put back
	pace        = 300 * time.Millisecond
)

// choosing is held from the look for a spare until the server is drained, or the hosts of a wave would
// each count on the others.
var choosing sync.Mutex

// Host drains one host. Its methods need the context of a step, whose lane keeps the notes.
type Host struct {
	Env     *actions.Env
	Target  fleet.Target
	Servers []Server

	staysUp     bool // its work is a change, so it is drained only while half of its pool stays in
	endsWithRun bool // its work is in later steps, so nothing needs the wait once the run has stopped
}

// balancers is a reading of a host's HAProxies, by their hosts. It lacks those that did not answer.
type balancers map[string]*webserver.Balancer

func (all balancers) stateOf(s Server) (_ webserver.BalancedServer, isListed bool) {
	if all[s.Front] == nil {
		return webserver.BalancedServer{}, false
	}
	now, isListed := all[s.Front].Servers[s.Name]
	return now, isListed
}

func (h Host) read(ctx context.Context) (all balancers, failure error) {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()

	all = balancers{}
	isAsked := map[string]bool{}
	for _, s := range h.Servers {
		if isAsked[s.Front] {
			continue
		}
		isAsked[s.Front] = true

		err := errNoSSH
		if shell := shellOf(h.Env, s.Front); shell != nil {
			all[s.Front], err = webserver.ReadBalancer(ctx, shell, s.Sockets)
			if err != nil && webserver.IsHAProxyStopped(ctx, shell) { // it has nothing drained
				all[s.Front], err = &webserver.Balancer{}, nil
			}
		}
		if err != nil && !s.FrontRestarts {
			failure = fmt.Errorf("cannot ask HAProxy on %s: %s", s.Front, fleet.Reason(err))
		}
	}
	return all, failure
}

// hasSpare reports whether HAProxy can send a server's visitors to another host. A backup is no spare for
// an ordinary server.
func (h Host) hasSpare(s Server, all balancers) bool {
	own, _ := all.stateOf(s)
	for name, other := range all[s.Front].Servers {
		isOwn := slices.ContainsFunc(h.Servers, Server{Front: s.Front, Name: name}.equals)
		canStandIn := other.Serves && (own.IsBackup || !other.IsBackup)
		if strings.HasPrefix(name, s.pool().name+"/") && !isOwn && canStandIn {
			return true
		}
	}
	return false
}

// findLonePools returns the servers of which no peer works, whatever HAProxy believes: it may check
// only a port, or nothing.
func (h Host) findLonePools(ctx context.Context) (lone []Server) {
	groups := livestate.Peers(ctx, h.Env, []string{h.Target.Name}, nil)
	for _, s := range h.Servers {
		isItsPool := func(g peers.Group) bool { return g.Front == s.Front && strings.HasPrefix(s.Name, g.Pool+"/") }
		hasWorkingPeer := func(g peers.Group) bool {
			return isItsPool(g) && slices.ContainsFunc(g.Working(), func(host string) bool { return host != h.Target.Name })
		}
		if slices.ContainsFunc(groups, isItsPool) && !slices.ContainsFunc(groups, hasWorkingPeer) {
			lone = append(lone, s)
		}
	}
	return lone
}

// IsDrained reports whether the run has one of the host's servers out.
func (h Host) IsDrained(ctx context.Context) bool {
	return actions.DrainNotes(ctx)[actions.NoteDrained] != nil
}

// TakeOut drains the servers that have a spare, and lets their requests finish. It may be repeated.
func (h Host) TakeOut(ctx context.Context, pr actions.Progress) error {
	return h.takeOut(ctx, pr, patient)
}

func (h Host) takeOut(ctx context.Context, pr actions.Progress, how haste) error {
	if len(h.Servers) == 0 {
		return nil
	}

	var lone []Server
	if actions.IsAccepted(ctx, "peers/last") { // otherwise the guard has just seen a peer work
		lone = h.findLonePools(ctx)
	}
	return h.takeOutExcept(ctx, pr, lone, how)
}

func (h Host) takeOutExcept(ctx context.Context, pr actions.Progress, lone []Server, how haste) error {
	if err := h.adopt(ctx); err != nil {
		return err
	}

	out, err := h.drain(ctx, pr, drainForWork, lone)
	if err != nil || out == nil {
		return err
	}
	return h.awaitSessions(ctx, pr, out, how)
}

// adopt makes the run answer for what earlier ones have left drained on the host.
func (h Host) adopt(ctx context.Context) error {
	notes := actions.DrainNotes(ctx)
	if notes[actions.NoteDrained] != nil {
		return nil
	}

	left, err := readLeft(ctx, h.Env)
	if err != nil {
		return fmt.Errorf("cannot read what earlier runs left drained: %w", err)
	}
	servers := left[h.Target.Name]
	if len(servers) == 0 {
		return nil
	}

	for i := range servers {
		servers[i].IsAdopted = true
	}
	return actions.SaveDrainNotes(ctx, notes.WithDrainedServers(servers).With(actions.NoteAdopted, "yes"))
}

func note(ctx context.Context, out []actions.DrainedServer) error {
	return actions.SaveDrainNotes(ctx, actions.DrainNotes(ctx).WithDrainedServers(out))
}

// purpose is why a host is drained.
type purpose int

const (
	drainForWork purpose = iota
	drainOfBroken
)

// drain returns the servers that the run has out.
func (h Host) drain(ctx context.Context, pr actions.Progress, why purpose, lone []Server) (out []actions.DrainedServer, _ error) {
	choosing.Lock()
	defer choosing.Unlock()
	all, err := h.read(ctx)
	if err != nil {
		return nil, err
	}

	var chosen []Server
	noted, held := actions.DrainNotes(ctx).DrainedServers(), actions.HeldServers(ctx)
	for _, s := range h.Servers {
		now, isListed := all.stateOf(s)
		at := slices.IndexFunc(noted, s.is)
		switch {
		case at >= 0 && (all[s.Front] == nil || isStillOut(noted[at], now)):
			out = append(out, noted[at])
		case !isListed:
			pr.Log("not drained: HAProxy does not report %s", s)
		case now.Setting != webserver.Ready:
			pr.Log("somebody else has taken %s out of service, so Ringside leaves it as it is", s)
		case slices.ContainsFunc(lone, s.equals), !h.hasSpare(s, all):
			pr.Log("not drained: %s is the last server of its pool that works", s)
		case h.wouldTakeOverHalf(s, all, held, why):
			pr.Log("not drained: without %s, its pool would have less than half of its working servers", s)
		default:
			chosen = append(chosen, s)
			out = append(out, actions.DrainedServer{Front: s.Front, Name: s.Name, WasIdle: why == drainForWork && !now.Serves})
		}
	}

	notes := h.withTakenOut(actions.DrainNotes(ctx), all).Without(actions.NotePool)
	if chosen != nil && why == drainForWork { // it has had new sessions since any earlier wait
		notes = notes.Without(actions.NoteCut)
	}
	if err := actions.SaveDrainNotes(ctx, notes.WithDrainedServers(out)); err != nil {
		return nil, err
	}

	for _, s := range chosen {
		if err := set(ctx, all, s, webserver.Draining); err != nil {
			return nil, err
		}
		pr.Detail("drained %s", s)
	}
	return out, nil
}

// withTakenOut adds the verdict's lines about the servers that are out of service, and not by the run's drain.
// Only a person can tell whether they may return.
func (h Host) withTakenOut(notes actions.Notes, all balancers) actions.Notes {
	const line = "%s gets no visitors from %s: a person or a script has taken %s out of service. Once it works, put it back: %s"

	var lines []string
	for _, s := range h.Servers {
		now, isListed := all.stateOf(s)
		isOwn := slices.ContainsFunc(notes.DrainedServers(), func(d actions.DrainedServer) bool { return s.is(d) && isStillOut(d, now) })
		if isListed && now.Setting != webserver.Ready && !isOwn {
			lines = append(lines, fmt.Sprintf(line, h.Target.Name, s.Front, s.Name, all[s.Front].Client.AdvisePutBack(s.Front, s.Name)))
		}
	}

	if lines == nil {
		return notes.Without(actions.NoteTakenOut)
	}
	return notes.With(actions.NoteTakenOut, lines...)
}

func set(ctx context.Context, all balancers, s Server, to webserver.Setting) error {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	if err := all[s.Front].Set(ctx, s.Name, to); err != nil {
		return fmt.Errorf("cannot set %s to %s: %s", s, to, fleet.Reason(err))
	}
	return nil
}

// disable notes the counts of the drained servers, disables the chosen ones, and then reads all again.
// Others are only drained, so that one which somebody disables meanwhile can be told from ours.
func (h Host) disable(ctx context.Context, all balancers, out []actions.DrainedServer, isChosen func(Server) bool) error {
	var chosen []Server
	for _, s := range h.Servers {
		now, _ := all.stateOf(s)
		if at := slices.IndexFunc(out, s.is); at >= 0 && now.Setting == webserver.Draining {
			out[at].Picks = &now.Picks
			out[at].Disabled = isChosen(s)
			if isChosen(s) {
				chosen = append(chosen, s)
			}
		}
	}
	if err := note(ctx, out); err != nil || chosen == nil {
		return err
	}

	for _, s := range chosen {
		if err := set(ctx, all, s, webserver.Disabled); err != nil {
			return err
		}
	}
	fresh, err := h.read(ctx) // a visitor may have come meanwhile
	maps.Copy(all, fresh)
	return err
}

// IsDownEverywhere reports whether the host fails the health check of each of its servers.
func (h Host) IsDownEverywhere(ctx context.Context) bool {
	all, err := h.read(ctx)
	return err == nil && !slices.ContainsFunc(h.Servers, func(s Server) bool {
		now, isListed := all.stateOf(s)
		return isListed && !(now.IsChecked && now.IsDown)
	})
}

// proof is what is known of a host that is put back.
type proof int

const (
	unproven proof = iota // HAProxy must check it first
	seenWorking
)

// PutBack returns the host in the middle of its lane, without a judgement. HAProxy checks it first.
func (h Host) PutBack(ctx context.Context, pr actions.Progress) error {
	return h.putBack(ctx, pr, unproven, h.Servers)
}

// putBack enables those of the servers that the run has out. One that fails does not hold up the others.
func (h Host) putBack(ctx context.Context, pr actions.Progress, known proof, servers []Server) error {
	notes := actions.DrainNotes(ctx)
	if !h.IsDrained(ctx) && notes[actions.NoteTakenOut] == nil {
		return nil
	}

	all, failure := h.read(ctx)
	unsaved := actions.SaveDrainNotes(ctx, h.withTakenOut(notes, all)) // a broken ledger keeps no host out
	if !h.IsDrained(ctx) {
		return unsaved
	}
	out := notes.DrainedServers()

	var enabled []Server
	for _, s := range servers {
		at := slices.IndexFunc(out, s.is)
		if at < 0 || all[s.Front] == nil {
			continue
		}

		switch now, isListed := all.stateOf(s); {
		case !isListed:
		case now.Setting == webserver.Ready:
			failure = errors.Join(failure, h.noteEarlyReturn(ctx, s))
		case !isStillOut(out[at], now):
			pr.Log("somebody else has taken %s out of service, so Ringside leaves it as it is", s)
		default:
			if err := h.enable(ctx, all, s, known); err != nil {
				failure = err
				continue
			}
			pr.Detail("put back %s", s)
			enabled = append(enabled, s)
		}
		out = slices.Delete(out, at, at+1)
	}

	if err := errors.Join(failure, note(ctx, out)); err != nil {
		return err
	}
	h.awaitChecks(ctx, pr, enabled)
	return nil
}

// noteEarlyReturn tells the verdict that a drain has not lasted.
func (h Host) noteEarlyReturn(ctx context.Context, s Server) error {
	line := fmt.Sprintf("%s may have had visitors during the work: %s was back in service already. A task of the work may have enabled it; a reload of HAProxy also ends a drain, and so does an agent check that answers \"ready\".", h.Target.Name, s)
	notes := actions.DrainNotes(ctx)
	return actions.SaveDrainNotes(ctx, notes.With(actions.NoteVerdict, append(slices.Clip(notes[actions.NoteVerdict]), line)...))
}

func (h Host) enable(ctx context.Context, all balancers, s Server, known proof) error {
	now, _ := all.stateOf(s)
	mayBeBroken := known == unproven || now.Setting == webserver.Disabled // a disabled server is not checked
	if !mayBeBroken || !now.IsChecked || !h.hasSpare(s, all) {
		return set(ctx, all, s, webserver.Ready)
	}

	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	if err := all[s.Front].SetReadyOnceChecked(ctx, s.Name); err != nil {
		return fmt.Errorf("cannot put %s back: %s", s, fleet.Reason(err))
	}
	return nil
}

// awaitChecks lets the servers come up, so that they can stand in for the next host. It judges nothing.
func (h Host) awaitChecks(ctx context.Context, pr actions.Progress, servers []Server) {
	for began := time.Now(); len(servers) > 0; {
		all, err := h.read(ctx)
		servers = slices.DeleteFunc(servers, func(s Server) bool { now, _ := all.stateOf(s); return !now.IsDown })
		switch {
		case err != nil, len(servers) == 0:
			return
		case time.Since(began) >= checksLimit:
			pr.Log("%s has not passed HAProxy's health check yet", servers[0])
			return
		}

		actions.ReportWait(ctx, servers[0].String()+" must pass its health check")
		if retry.Sleep(ctx, pace) != nil {
			return
		}
	}
}

// Return puts back a host that has passed, and has it judged by what its visitors get. If they get less
// than before, the runner takes it out again.
func (h Host) Return(ctx context.Context, pr actions.Progress) (actions.Comparison, error) {
	if err := h.putBack(ctx, pr, seenWorking, h.Servers); err != nil {
		return actions.Comparison{}, err
	}

	hasStickyVisitors := slices.ContainsFunc(h.Servers, func(s Server) bool { return s.IsSticky })
	return actions.AwaitHealth(ctx, actions.Awaiting{IsBackInPool: true, VisitorsHaveMoved: hasStickyVisitors})
}
