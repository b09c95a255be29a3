package deploy

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/swap"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// liveCheck looks for a reason to deploy a release that may be live already. Each of its find methods
// returns one, or "" if it has seen that there is none.
type liveCheck struct {
	*facts
	checked results
	record  record.Release // of the live release
}

// checkAlreadyLive reports whether users have the release, so that a second copy would only replace the way
// back. An unfinished swap may have yet to end. If the live release is deployed again, a note says why.
func checkAlreadyLive(ctx context.Context, f *facts, checked results) (isLive bool, findings services.Findings) {
	ck := liveCheck{f, checked, f.liveColour().Record()}
	if actions.WantsOnlyBlocks(ctx) && f.ending == nil {
		return false, nil
	}

	hasImage := f.hasImageOf(ck.record, checked.origin)
	mayHaveImage := hasImage || (f.want.unbuilt != nil && checked.origin.Commit == ck.record.Commit)
	if !mayHaveImage || ck.record.Inputs != checked.origin.Inputs || !f.hasSettingsOf(ctx, ck.record) {
		return false, nil
	}

	reason := FirstReason(ctx, ck.findRequest, ck.findOtherImage, ck.findOtherWork, ck.findMountChange, ck.findTrouble)
	if reason == "" {
		return true, nil
	}
	if hasImage {
		return false, ck.describeSecondCopy(reason)
	}
	return false, nil
}

// describeSecondCopy gives no warning, which would stop the deploy that repairs a release.
func (ck liveCheck) describeSecondCopy(reason string) (findings services.Findings) {
	idle := ck.idleColour().Record()
	if isWayBack := idle.Run != "" && idle.Run < ck.record.Run && !ck.hasImageOf(idle, ck.checked.origin); isWayBack {
		previous, _ := ck.idleColour().Release()
		findings.Lead("rollback/same", ck.service.Name, "you can no longer roll back to %s: the live release is deployed again, because %s", previous.Name(), reason)
	} else {
		findings.Add("digest/same", actions.Note, ck.service.Name, "%s already on this release; it is deployed again, because %s", ck.liveIs(), reason)
	}
	return findings
}

// findRequest finds what asks for a deploy in any case.
func (ck liveCheck) findRequest(context.Context) string {
	switch {
	case ck.want.live, ck.want.unbuilt != nil && ck.want.unbuilt.PredictInputs == nil:
		return "you asked for that"
	case !ck.hasFlag("swap"): // a swap may follow, and would give users whatever the idle colour has
		return "a later swap needs it in the idle colour"
	case ck.hasFlag("contract-migration") && !ck.record.Contract:
		return "it was deployed without its contract migration"
	}
	return ""
}

func (ck liveCheck) findOtherImage(ctx context.Context) string {
	inputs := ""
	for _, at := range ck.liveColour().Engines {
		isPlaced := !ck.service.Headless() || slices.ContainsFunc(ck.service.Roles, func(r fleet.Role) bool { return ck.runsOn(r, at.Engine) })
		switch {
		case !isPlaced:
			continue
		case at.Behind, at.Lead() == nil, at.Record == nil, at.Record.Run != ck.record.Run, len(at.Record.Definitions()) == 0:
			return at.Engine + " does not have it"
		}
		inputs = at.Lead().Labels[build.LabelInputs]
	}

	switch {
	case ck.want.unbuilt == nil && ck.release.Image != ck.record.Image:
		return "its image has another name"
	case ck.want.unbuilt == nil:
		return ""
	case !strings.HasPrefix(ck.record.Image, ck.service.Image+":"):
		return "its image has another name"
	case inputs == "" || inputs != ck.want.unbuilt.PredictInputs(ctx, ck.record.Version):
		return "its build may make another image"
	}
	return ""
}

func (ck liveCheck) runsOn(role fleet.Role, engine string) bool {
	return role.Kind.Lasts() && slices.Contains(ck.service.Places(role, ck.state.Live), engine)
}

// findOtherWork finds what a deploy does besides replacing containers.
func (ck liveCheck) findOtherWork(ctx context.Context) string {
	switch {
	case ck.checked.needs.toStart != nil:
		return ck.checked.needs.toStart[0].Service + " does not run"
	case !slices.Equal(ck.checked.needs.servers, ck.record.Needs):
		return "it depends on other parts"
	case ck.supply.syncs != nil:
		return "a registry lacks its image"
	}
	for _, key := range []string{"depends_on/not-again", "compose/left-behind"} { // their warnings must not be lost
		if actions.HasFinding(ck.checked.Findings, key) {
			return "another part may have changed"
		}
	}
	setups := ck.checked.setups
	if setups.onlyPutBack() {
		setups = nil
	}
	if reason := FindProxyWork(ctx, ck.World, ck.state, setups); reason != "" {
		return reason
	}

	jobs, err := ck.listDueJobs(ctx)
	if err != nil {
		return "its jobs cannot be read"
	} else if jobs != nil {
		return "the job " + jobs[0] + " is due"
	}
	return ""
}

// listDueJobs takes an image that is yet to be built for the live one.
func (ck liveCheck) listDueJobs(ctx context.Context) ([]string, error) {
	if ck.want.unbuilt == nil {
		return ck.checked.roles.jobs, nil
	}

	built := *ck.facts
	built.want = imageRequest{tag: ck.live.Version}
	built.release = ck.live
	roles, _, err := checkRoles(ctx, &built, ck.checked.needs)
	return roles.jobs, err
}

func (ck liveCheck) findMountChange(ctx context.Context) string {
	for _, c := range ck.state.LiveContainers("") {
		e, ok := ck.Engine(c.Engine)
		if !ok {
			return c.Engine + " cannot be read"
		}
		if reason := FindMountChange(ctx, e, c, ck.service.Compose.Data); reason != "" {
			return reason
		}
	}
	return ""
}

// findTrouble finds a live release that may not work. The ending of a swap tests that itself.
func (ck liveCheck) findTrouble(ctx context.Context) string {
	if ending := ck.ending; ending != nil {
		if ending.Kind == swap.Accepts || ending.Kind == swap.Finishes {
			return ""
		}
		return "an unfinished swap has left it in doubt"
	}

	if reason := FindDoubt(ck.present, ck.state.History, ck.checked.Findings); reason != "" {
		return reason
	}
	if reason := ck.findFailingPart(); reason != "" {
		return reason
	}
	if !ck.service.Headless() && !gate.IsSiteUp(ctx, ck.World, ck.service, ck.state.Live) {
		return "it does not answer at " + ck.service.Gate.Path
	}
	return FindOtherRun(ctx, ck.env, ck.World, ck.service, ck.record.Run)
}

func (ck liveCheck) findFailingPart() string {
	if ck.findRivals() != nil {
		return "a container that it has replaced would start at boot"
	}

	containers := ck.state.LiveContainers("")
	for _, at := range ck.liveColour().Engines {
		if missing := at.Missing(); missing != nil {
			return fmt.Sprintf("%s has no container on %s", missing[0].Called(), at.Engine)
		}
	}
	for _, need := range ck.record.Needs {
		c := ck.tenants[need.Engine].find(ck.record.Project, need.Part)
		if c == nil {
			return need.Part + " has no container"
		}
		containers = append(containers, c)
	}
	return FindUnhealthy(containers)
}

// sumInputs covers what tells two releases apart, besides their images and the definitions of their parts.
func (f *facts) sumInputs() string {
	s := f.service
	var lines []string
	seen := map[string]bool{}
	for _, at := range f.onEngines {
		for _, p := range append([]part{{Container: at.web}}, at.roles...) {
			roots := slices.Concat(listSources(p.Files), p.Mounted)
			if key := fmt.Sprintln(p.role.Name, p.Scale, roots); !seen[key] {
				seen[key] = true
				lines = append(lines, fmt.Sprintln(p.role.Name, p.Scale, sumTrees(roots)))
			}
		}
	}
	return fmt.Sprintf("%.12s", actions.Hash(fmt.Sprintln(s.Engines, s.Roles, s.Ports.Count, s.LogLimit, s.Environment, distinct(lines))))
}

func listSources(files []docker.File) (sources []string) {
	for _, file := range files {
		if file.Source != "" {
			sources = append(sources, file.Source)
		}
	}
	return sources
}

// sumTrees returns a checksum of files and directories that is the same in every checkout.
func sumTrees(roots []string) string {
	sum := sha256.New()
	for i, root := range roots {
		if resolved, err := filepath.EvalSymlinks(root); err == nil {
			root = resolved
		}
		_ = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error { // the copy reports what is unreadable
			if err == nil && d.IsDir() && d.Name() == ".git" {
				return fs.SkipDir
			}
			fmt.Fprintln(sum, i, filepath.ToSlash(strings.TrimPrefix(name, root)), build.SumEntryWithMode(name))
			return nil
		})
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}
