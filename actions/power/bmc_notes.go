package power

import (
	"context"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet/advice"
)

const retryLoginName = "retry-login"

var retryLoginArg = actions.Arg{Name: retryLoginName, Flag: true, Default: "false", OnlyIfGiven: true, Check: checkBool, Help: RetryLoginHelp}

// RetryLoginHelp describes --retry-login, which the commands that only read have too.
const RetryLoginHelp = "retry a password that a BMC refused earlier"

// beginPlan leaves a plan that sets the boot device the time for its answers, since a wrong mode keeps a host from booting.
func (a act) beginPlan(c Controllers, host string, needs bmc.PlanNeeds) {
	needs.IsHurried = !a.setsBoot
	if controller, hasBMC := c.Controller(host); hasBMC && !a.noLogin {
		controller.BeginPlan(needs)
	}
}

// cutsPower reports whether the job takes a running host down through its BMC.
func (a act) cutsPower(j *job) bool {
	rebootsOverSSH := j.seen.BootID != ""
	return (a.effect == actions.TakesDown || j.params.Virtual) && j.seen.Power != bmcstate.Off && !rebootsOverSSH
}

// checkBMC asks about what the job would interrupt, and adds findings for what has gone wrong with the BMC.
func (a act) checkBMC(ctx context.Context, j *job) {
	if j.Controller == nil || a.noLogin {
		return
	}
	cutsPower := a.cutsPower(j)
	if cutsPower {
		j.warnIfStarting(ctx)
	}
	if cutsPower || a.resetsBMC {
		j.AskIfUpdating(ctx)
	}

	notes := j.Notes()
	j.seen.Updating = notes.IsUpdating && (cutsPower || a.resetsBMC)
	if j.seen.Updating {
		j.seen.findings = append(j.seen.findings, BlockForUpdate(""))
	}
	for _, text := range notes.WorkedAround {
		f := actions.NewFinding("bmc/worked-around", actions.Note, "", text)
		f.Leads = true
		j.seen.findings = append(j.seen.findings, f)
	}
	if notes.Unanswered != nil {
		j.seen.findings = append(j.seen.findings, reportUnanswered(notes, cutsPower))
	}
}

func (j *job) notes() bmc.Notes {
	if j.Controller == nil {
		return bmc.Notes{}
	}
	return j.Notes()
}

// logUnansweredSince names the questions that a step has asked in vain, unless the plan has named them.
func (j *job) logUnansweredSince(known bmc.Notes) {
	now := j.notes()
	for _, question := range now.Unanswered {
		if !slices.Contains(known.Unanswered, question) && !now.Gap.IsBySetup() {
			j.pr.Log("not checked: %s: %s", question, now.Why)
		}
	}
}

// BlockForUpdate returns the finding for a plan that would interrupt an update of firmware.
func BlockForUpdate(host string) actions.Finding {
	return actions.NewFinding("bmc/updating", actions.Block, host,
		"its BMC is updating firmware, and a reset or a power cut now can ruin it: wait, or override this if the update is stuck")
}

// reportUnanswered warns only of a Redfish that ought to work. One that is not set up for Ringside never answers.
func reportUnanswered(notes bmc.Notes, cutsPower bool) actions.Finding {
	questions := strings.Join(slices.Sorted(slices.Values(notes.Unanswered)), ", ")
	if cutsPower && !notes.Gap.IsBySetup() {
		return actions.NotChecked("bmc/unanswered", "", questions+": "+notes.Why)
	}

	f := actions.NewFinding("bmc/unanswered", actions.Note, "", "not checked: "+questions+": ")
	switch notes.Gap {
	case bmcstate.GapUnpinned:
		f.Text += "Redfish's certificate is not trusted"
		return f.Advise("; to trust it, run: ", advice.Command("power pin").WithFlag("all"))
	case bmcstate.GapLogin:
		f.Text += "Redfish refuses the login" + retryAdvice
		return f.Offering(advice.Flag(retryLoginName))
	}
	f.Text += notes.Why
	f.Leads = true
	return f
}

var retryAdvice = "; to send the password again, add " + advice.Flag(retryLoginName).String()
