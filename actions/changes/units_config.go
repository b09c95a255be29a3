package changes

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
)

// rereading is a daemon that a step makes read its configuration again.
type rereading struct {
	set  *Set
	host *survey.Host
	unit fleet.Unit
	verb unitVerb
}

// testConfigurations keeps a working daemon from being stopped for files that it cannot start with.
func testConfigurations(ctx context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
	ctx, cancel := context.WithTimeout(ctx, survey.ReadLimit)
	defer cancel()

	daemons := actions.DetailsOf[*rereading](p)
	answers := make([]actions.Answer, len(daemons))
	safe.Each("test a configuration", daemons, safe.AllAtOnce, func(i int, d *rereading) { answers[i] = d.test(ctx) })

	all := actions.Join("configuration", answers...)
	all.Checks = all.Checks[:min(1, len(all.Checks))]
	return all
}

// test only notes a host that does not answer, since the step cannot reach it either.
func (d *rereading) test(ctx context.Context) actions.Answer {
	host := d.host.Spec()
	untested := func(reason string) actions.Answer {
		f := actions.NewFinding("configuration/untested", actions.Note, host.Name, "the configuration of "+d.unit.Name+" is not tested first: "+reason)
		f.NoMeans = true
		return actions.Found(f)
	}

	switch t, err := d.host.TestConfig(ctx, d.unit, d.set.usesSudo(host)); {
	case failedAfterLogin(err):
		return actions.Found(actions.NotChecked("configuration/unanswered", host.Name, "the configuration of "+d.unit.Name+" could not be tested: "+why(err)))
	case err != nil:
		return untested(why(err))
	case t.LacksReload && d.verb == reload:
		block := actions.NewFinding("configuration/no-reload", actions.Block, host.Name, d.unit.Name+" cannot be reloaded")
		return actions.Found(block.Advise("; to restart it: ", advice.Action(RestartID, UnitTarget(host, d.unit.Name))))
	case t.Command == "":
		return untested(`it has no "test:" under "units:"`)
	case t.Untested != "":
		return untested(t.Untested)
	case t.Complaint != "":
		text := "the configuration of " + d.unit.Name + " is broken; " + t.Command + " says: " + t.Complaint
		return actions.Found(actions.NewFinding("configuration/broken", actions.Block, host.Name, text).Affecting(d.unit.Name))
	default:
		return actions.Found().Or("configuration/passed", "the configuration passes the daemon's own test", time.Now())
	}
}

// failedAfterLogin reports whether a check failed on a host that a step could still act on.
func failedAfterLogin(err error) bool {
	return err != nil && slices.Contains([]fleet.Trouble{ssh.Slow, ssh.Lost, ssh.Failed}, fleet.TroubleOf(err))
}
