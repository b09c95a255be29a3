package power

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/liveness"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// inquiry is how long a diagnosis waits for an answer, and how many neighbours it asks.
type inquiry struct {
	limit     time.Duration
	witnesses int
}

// Somebody is waiting for the plan, so it is patient only if slowness could explain the first result.
var (
	briefInquiry   = inquiry{1500 * time.Millisecond, 3}
	patientInquiry = inquiry{6 * time.Second, 8}
)

// diagnose tells a hung host from one that works, and from a broken path to it. It asks the host and
// its neighbours again, so that the console's older readings cannot change the result.
func (j *job) diagnose(ctx context.Context) {
	h := j.spec()
	before := picture{livestate.PictureOf(j.env, j.env.State())}

	state, heard := j.inquire(ctx, before.State, briefInquiry)
	now := picture{livestate.ReadPicture(ctx, j.env, []fleet.Target{j.seen.Target}, state)}
	j.seen.findings = now.judge(h, heard)

	life := now.lifeOf(h.Name)
	mayGreetLate := life.IsStuck() && !before.lifeOf(h.Name).IsStuck()
	isHung := actions.HasFinding(j.seen.findings, "hung/hung") && !mayGreetLate
	if !isHung && !slices.Contains(life.Answers, "SSH") {
		now.State, heard = j.inquire(ctx, now.State, patientInquiry)
		j.seen.findings = now.judge(h, heard)
	}
	j.diagnosed = &now
}

// hearing is what an inquiry has learnt from the neighbours.
type hearing struct {
	neighbours  []string // those whose readings count
	reachedFrom string   // one that the host greets, or ""
}

// inquire logs in to the host and some neighbours, and returns the state with those readings.
func (j *job) inquire(ctx context.Context, state *watch.State, how inquiry) (*watch.State, hearing) {
	ctx, cancel := context.WithTimeout(ctx, how.limit)
	defer cancel()

	var asked, withoutSSH []string
	for _, name := range liveness.Neighbours(j.env.Fleet, j.spec()) {
		if _, hasSSH := j.clients.Shell(name); !hasSSH {
			withoutSSH = append(withoutSSH, name)
		} else if len(asked) < how.witnesses && shown(j.env, name) != bmcstate.Off {
			asked = append(asked, name)
		}
	}

	reachedFrom := make([]string, len(asked))
	var wg safe.Group
	for i, name := range asked {
		wg.Go("ask "+name, func() {
			if j.answersTo(ctx, name) {
				reachedFrom[i] = name
			}
		})
	}
	state = state.With(livestate.ReadWithNewLogins(ctx, j.clients.Shell, state, append(asked, j.seen.Name)...))
	wg.Wait()

	return state, hearing{slices.Concat(asked, withoutSSH), cmp.Or(reachedFrom...)}
}

// answersTo reports whether the host's sshd greets a neighbour.
func (j *job) answersTo(ctx context.Context, neighbour string) bool {
	if j.shell == nil {
		return false
	}
	endpoint := j.shell.Endpoint(ctx)
	address, _, _ := net.SplitHostPort(endpoint)
	if slices.Contains([]string{"", "localhost", "127.0.0.1", "::1"}, address) { // the neighbour would greet itself
		return false
	}

	shell, _ := j.clients.Shell(neighbour)
	conn, err := shell.Dial(ctx, "tcp", endpoint)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	greeting := make([]byte, len("SSH-"))
	_, err = io.ReadFull(conn, greeting)
	return err == nil && string(greeting) == "SSH-"
}

// judge returns the diagnosis.
func (p picture) judge(h fleet.Host, heard hearing) []actions.Finding {
	const unsaved = "a power cycle loses data not yet written to disk"
	only := func(f actions.Finding) []actions.Finding { return []actions.Finding{f} }
	cutOff := func(why string) []actions.Finding {
		return only(actions.NewFinding("hung/path", actions.Block, "", "may still serve users: "+why))
	}

	life := p.lifeOf(h.Name)
	served := slices.DeleteFunc(slices.Clone(life.Answers), func(name string) bool { return name == liveness.RefusesSSH })
	switch {
	case slices.Contains(life.Answers, "SSH"):
		f := actions.NewFinding("hung/alive", actions.Block, "", "is not hung: it answers over SSH")
		return only(f.Advise("; to restart it: ", advice.Action(RebootID, h.Target())))
	case life.Way.Broken:
		return cutOff("its jump host " + life.Way.Via + " fails, so its state is unknown; check the jump host")
	case len(served) > 0:
		return only(actions.NewFinding("hung/partly", actions.Warn, "", "still serves "+strings.Join(served, ", ")+"; "+unsaved))
	case life.Answers != nil:
		return only(actions.NewFinding("hung/partly", actions.Warn, "", "may still serve users: it refuses SSH connections, so it is up; "+unsaved))
	case life.Stalled:
		return only(actions.NewFinding("hung/partly", actions.Warn, "", "may still serve users: its sshd sends a banner, so it may only be slow; "+unsaved))
	case life.Silent == nil:
		return only(actions.NotChecked("hung/unknown", "", "whether it is hung: Ringside knows no SSH login, engine or Swift node there; "+unsaved))
	}

	var path actions.Finding
	switch others := liveness.Witnesses(p.Fleet, p.State, p.Clusters, h.Name, heard.neighbours); {
	case heard.reachedFrom != "":
		return cutOff("it answers " + heard.reachedFrom + ", so the path from here is broken; check the network")
	case life.IsStuck() && others.Stuck+1 < liveness.ManySilent:
		path = actions.NewFinding("hung/hung", actions.Note, "", "hung, not disconnected: it accepts connections, but does not serve them")
	case others.Answers != "":
		path = actions.NewFinding("hung/hung", actions.Note, "", "hung, unless its own link is down: its BMC reports power on, and the nearby host "+others.Answers+" answers")
	case others.Silent != nil:
		return cutOff("no nearby host answers either (" + human.Few(others.Silent, 3) + "), so the path may be broken; check the network and this machine's load")
	case life.Way.Unproven:
		return cutOff("Ringside cannot confirm that its jump host or proxy works; check that first")
	default:
		path = actions.NotChecked("hung/unknown", "", "whether it is hung or disconnected: there is no nearby host to compare with")
	}

	down := strings.Join(append(life.Silent, p.describeServices(h.Name)...), ", ")
	return []actions.Finding{actions.NewFinding("hung/down", actions.Warn, "", "already down: "+down+"; "+unsaved), path}
}

// describeServices names the services of a silent host, and who serves their users now.
func (p picture) describeServices(host string) (texts []string) {
	for _, s := range p.Services {
		if here, _ := p.splitEngines(s.Engines, host); here == nil {
			continue
		}

		rest := "live colour unknown"
		if s.Live != "" {
			_, serving := p.splitEngines(s.Colour(s.Live).Serving(), host)
			rest = "served by " + cmp.Or(human.Few(serving, 2), "no other engine")
		}
		texts = append(texts, fmt.Sprintf("its copy of %s (%s)", s.Name, rest))
	}
	return texts
}
