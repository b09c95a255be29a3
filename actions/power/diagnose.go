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
	"ringside/actions/impact"
	"ringside/actions/present"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
)

// Somebody is waiting for the plan, so it asks few hosts, and briefly.
const (
	diagnoseLimit = 1500 * time.Millisecond
	mostWitnesses = 3
)

// busyLimit is how much longer SSH gets on a host where something else answers. The run will not
// spare such a host, so the plan must not take a slow login for none.
const busyLimit = 6 * time.Second

// diagnose tells a hung host from one that works, and from a broken path to it.
func (j *job) diagnose(ctx context.Context) {
	h := j.spec()
	asked := slices.DeleteFunc(impact.Neighbours(j.env.Fleet, h), func(name string) bool {
		_, hasSSH := j.clients.Shell(name)
		return !hasSSH || shown(j.env, name) == bmc.Off
	})
	asked = asked[:min(len(asked), mostWitnesses)]

	brief, cancel := context.WithTimeout(ctx, diagnoseLimit)
	defer cancel()

	reachedFrom := make([]string, len(asked))
	var wg safe.Group
	for i, name := range asked {
		wg.Go("ask "+name, func() {
			if j.answersTo(brief, name) {
				reachedFrom[i] = name
			}
		})
	}

	// What a patient reading has said of a neighbour is better than a hasty one.
	state := j.env.State()
	unread := slices.DeleteFunc(slices.Clone(asked), func(name string) bool { return state.Heard(survey.Name + "/" + name) })
	state = state.With(present.ReadWithNewLogins(brief, j.clients.Shell, state, append(unread, h.Name)...))
	wg.Wait()

	j.diagnosed = new(picture{present.ReadPicture(ctx, j.env, []fleet.Target{j.seen.Target}, state)})
	if life := j.diagnosed.lifeOf(h.Name); life.Answers != nil && !slices.Contains(life.Answers, "SSH") {
		known := j.diagnosed.State
		patient, cancel := context.WithTimeout(ctx, busyLimit)
		defer cancel()
		j.diagnosed.State = known.With(present.ReadWithNewLogins(patient, j.clients.Shell, known, h.Name))
	}

	j.seen.findings = j.diagnosed.judge(h, cmp.Or(reachedFrom...))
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

// judge returns the diagnosis. reachedFrom is a neighbour that the host answers, or "".
func (p picture) judge(h fleet.Host, reachedFrom string) []actions.Finding {
	const unsaved = "a power cycle loses data not yet written to disk"
	only := func(f actions.Finding) []actions.Finding { return []actions.Finding{f} }

	life := p.lifeOf(h.Name)
	switch {
	case slices.Contains(life.Answers, "SSH"):
		f := actions.NewFinding("hung/alive", actions.Block, "", "is not hung: it answers over SSH")
		return only(f.Advise("; to restart it: ", advice.Action(RebootID, impact.HostTarget(h))))
	case life.Answers != nil:
		return only(actions.NewFinding("hung/partly", actions.Warn, "", "still serves "+strings.Join(life.Answers, ", ")+"; "+unsaved))
	case life.Silent == nil:
		return only(actions.NotChecked("hung/unknown", "", "whether it is hung: Ringside knows no SSH login, engine or Swift node there; "+unsaved))
	}

	var path actions.Finding
	switch witness, silent := impact.Witnesses(p.Fleet, p.State, p.Clusters, h); {
	case life.IsStuck():
		path = actions.NewFinding("hung/hung", actions.Note, "", "hung, not cut off: it accepts connections, but does not serve them")
	case reachedFrom != "":
		return only(actions.NewFinding("hung/path", actions.Block, "", "may still serve users: it answers "+reachedFrom+", so the path from here is broken; check the network"))
	case witness != "":
		path = actions.NewFinding("hung/hung", actions.Note, "", "hung, unless its own link is down: its BMC says on, and its neighbour "+witness+" answers")
	case silent != nil:
		return only(actions.NewFinding("hung/path", actions.Block, "", "may still serve users: no neighbour answers either ("+human.Few(silent, 3)+"), so the path may be broken; check the network"))
	default:
		path = actions.NotChecked("hung/unknown", "", "whether it is hung or cut off: it has no neighbour to ask")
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
