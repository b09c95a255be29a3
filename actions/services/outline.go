package services

import (
	"cmp"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
)

// phases maps the keys of steps to the phases that a plan's outline and a run's strip show.
var phases = map[string]string{
	StepBuild: "build", StepPush: "build", "copy": "copy", StepPull: "pull",
	StepDisarm: "start", StepCreate: "start", StepFiles: "start", StepStart: "start", StepHealthy: "start", StepNeed: "start",
	StepClaim: "gate", StepGate: "gate", StepUp: "gate", StepLegsBefore: "gate", StepStillLive: "gate",
	StepSwitch: "switch", StepSwitchAgain: "switch", StepFollow: "switch",
	StepLegsAfter: "watch", StepWatch: "watch", StepDrain: "drain", StepKeep: "keep",
	StepRoutes: "proxy", StepProxyUp: "proxy", StepCertificate: "proxy",
	StepProxyDirectory: "proxy", StepShip: "proxy", StepRouters: "proxy", StepNameCertificates: "proxy",
	StepJob: "job", StepStopSingletons: "workers", StepStartSingletons: "workers", StepStartWorkers: "workers", StepStopWorkers: "drain",
	StepStop: "remove", StepRemove: "remove",
	StepUpload: "upload", StepSlots: "start", StepEmptySlots: "remove",
	StepEndUnfinished: "end unfinished", StepBackup: "backup", StepFrontPage: "gate",
}

// PhaseOf returns the phase of the step with a key, or "" if it is too slight for one.
func PhaseOf(key string) string {
	key, rest, _ := strings.Cut(key, "/") // a job's key ends with its name, a stage's with its share
	if key == StepStage {
		return rest + " %"
	}
	return phases[key]
}

// minorSteps only prepare a phase, often long before it, or tidy up.
var minorSteps = []string{StepSlots, StepEmptySlots, StepClaim, StepDisarm, StepCreate, StepFiles, StepNeed, StepFollow, StepStop, StepRemove, StepDrain, StepStopWorkers, StepKeep}

// HeadingOf returns the entry of a step in a plan's outline, or "" if it has none.
func HeadingOf(stepKey string) string {
	switch key, name, _ := strings.Cut(stepKey, "/"); {
	case slices.Contains(minorSteps, key):
		return ""
	case key == StepJob:
		return cmp.Or(name, key)
	case strings.HasPrefix(key, StepHook):
		return strings.TrimPrefix(key, StepHook+"-")
	}
	return PhaseOf(stepKey)
}

// Outline gives the plan of a release its move and its phases.
func Outline(p *actions.Plan, m actions.Move) {
	for i, s := range p.Steps {
		if s.Heading != "" {
			continue
		}

		p.Steps[i].Heading = HeadingOf(s.Key)
		if key, _, _ := strings.Cut(s.Key, "/"); key == StepJob {
			m.Jobs = append(m.Jobs, p.Steps[i].Heading)
		}
	}
	p.Moves = []actions.Move{m}
}

// NewMove names two releases so that a person can tell them apart.
func NewMove(service string, from, to deployed.Release) actions.Move {
	return actions.Move{Service: service, From: from.NameBeside(to), To: cmp.Or(to.NameBeside(from), "the new release")}
}
