package instancerules

import (
	"fmt"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// ec2Troubles is what Amazon reports of an instance. find returns the evidence, or "".
var ec2Troubles = []struct {
	symptom     problem.Symptom
	several     string
	brief       string // follows the state in a list
	find        func(cloud.Instance) string
	do, command string
}{
	{
		symptom: problem.Instances.Symptom("impaired"),
		brief:   "impaired",
		several: "instances fail a status check",
		find:    func(in cloud.Instance) string { return in.Impaired },
		do:      "read its console: %s",
		command: "instances logs",
	},
	{
		symptom: problem.Instances.Symptom("stopped"),
		brief:   "by Amazon",
		several: "instances were stopped by Amazon",
		find:    describeStopByAmazon,
		do:      "start it again: %s",
		command: "instances start",
	},
	{
		symptom: problem.Instances.Symptom("retiring"),
		brief:   "retiring",
		several: "instances are scheduled for retirement",
		find:    func(in cloud.Instance) string { return in.Retires },
		do:      "stop and start it before then, which moves it to other hardware: %s",
		command: "instances stop",
	},
}

// NameEC2Trouble returns a word or two for an EC2 instance's worst problem, or "".
func NameEC2Trouble(in cloud.Instance) string {
	for _, kind := range ec2Troubles {
		if kind.find(in) != "" {
			return kind.brief
		}
	}
	return ""
}

func describeStopByAmazon(in cloud.Instance) string {
	if !in.IsSettled(cloud.Stopped) || in.Fault == "" || in.IsInterrupted() {
		return ""
	}
	return "stopped by Amazon: " + in.Fault
}

// findEC2Trouble returns one problem for each kind of trouble, whose members are the instances.
func findEC2Trouble(c fleet.Cloud, list []cloud.Instance, source string) (out []problem.Problem) {
	if c.AWS == "" {
		return nil
	}

	for _, kind := range ec2Troubles {
		symptom := kind.symptom
		var members []problem.Problem
		var evidence []string
		for _, in := range list {
			text := kind.find(in)
			if text == "" {
				continue
			}

			p := problem.Problem{
				ID:       symptom.Of(c.Name, in.ID),
				System:   "instances",
				Severity: problem.Warning,
				Subject:  cloud.TargetOf(c, in),
				Scope:    source,
				Text:     text,
				Why:      "EC2 reports this for " + in.ID,
			}
			p.Advise(kind.do, advice.Command(kind.command, in.ID))
			members = append(members, p)
			evidence = append(evidence, in.Name+": "+text)
		}

		if len(members) < 2 {
			out = append(out, members...)
			continue
		}

		out = append(out, problem.Problem{
			ID:       symptom.Of(c.Name),
			System:   "instances",
			Severity: problem.Warning,
			Subject:  fleet.Target{Kind: fleet.KindCloud, Name: c.Name, Site: c.Site, Environment: c.Environment},
			Scope:    source,
			Text:     fmt.Sprint(len(members), " ", kind.several),
			Why:      human.Some(evidence),
			Do:       "see each instance on the Instances page",
			Members:  members,
		})
	}
	return out
}
