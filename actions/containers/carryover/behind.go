package carryover

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/layer"
	"ringside/backends/fleet"
)

// Legacy is what a container has outside volumes.
type Legacy struct {
	Findings   []actions.Finding
	Uncopyable error // why CopyWhole would fail

	CanHandOver bool // a Handover can list its files
	HasFiles    bool // that its successor gets
	Rule        Rule
	Staying     Staying

	subject string
	changes []docker.Change
}

func (l *Legacy) tell(id string, level actions.Level, text string) {
	f := actions.NewFinding(id, level, l.subject, text)
	f.Leads = true
	l.Findings = append(l.Findings, f)
}

// StillUndecided returns those of an earlier run's undecided places that exist, and that no list names yet.
func (l Legacy) StillUndecided(places []string) []string {
	return slices.DeleteFunc(slices.Clone(places), func(place string) bool {
		return !slices.ContainsFunc(l.changes, func(c docker.Change) bool {
			listed, _ := l.Rule.findListed(c.Path)
			return c.Path == place && listed == ""
		})
	})
}

// Behind reads the files of a container whose successor does not get them.
func Behind(ctx context.Context, e *docker.Engine, c *docker.Container) Legacy {
	l, left := readLegacy(ctx, e, c)
	if amount, where := written(left); amount != "" && l.Findings == nil {
		l.tell("data/layer", grade(left.Written), amount+" that it wrote outside volumes stays in the old container"+where)
	}
	return l
}

// PlanHandover reads the files of a container that is to be updated. earlier is the rule of the update that has made it, if any.
func PlanHandover(ctx context.Context, e *docker.Engine, c *docker.Container, earlier Rule) Legacy {
	l, left := readLegacy(ctx, e, c)
	if l.Findings != nil {
		return l
	}
	for _, pattern := range splitPaths(c.Labels[labelCarry] + "," + c.Labels[labelLeave]) {
		if !fleet.IsContainerPath(pattern) {
			l.tell("data/label", actions.Warn, "its labels "+labelCarry+" and "+labelLeave+" take absolute paths, separated by commas; check "+strconv.Quote(pattern))
		}
	}

	rule, starts, err := findRule(ctx, e, c, left)
	for _, dir := range earlier.Unpacked { // code that keeps its times looks as if that update had brought it
		if !slices.Contains(rule.Unpacked, dir) {
			rule.Unpacked = append(rule.Unpacked, dir)
		}
	}
	l.Rule = rule
	l.changes = left.Changes
	if err != nil {
		l.Findings = append(l.Findings, actions.NotChecked("data/layer-unknown", l.subject, "whether it has a database outside volumes: "+fleet.Reason(err)))
	}

	possible, err := layer.Select(left, l.Rule.carries)
	l.CanHandOver = err == nil
	l.HasFiles = err == nil && possible.Roots != nil

	// Only a run can look into the new image, so the old one stands in for it.
	expected, _ := l.Rule.placeIn(ctx, e, c.ID, left, layer.ImageLacks(ctx, e, c.ID, &left)) // left has every parent, so nothing is read
	carried, _ := layer.Select(left, expected.carries)
	const largeCopy = 10_000_000 // bytes
	switch text := "the new container gets these files outside volumes: " + human.Few(carried.Places(), 3); {
	case err != nil:
		l.tell("data/layer", actions.Warn, "the new container would lack "+human.Few(possible.Roots, 3)+": "+err.Error())
	case carried.Roots != nil && left.Written >= largeCopy:
		l.tell("data/copied", actions.Note, text+"; it is down while up to "+size(left.Written)+" are copied")
	case carried.Roots != nil:
		l.tell("data/copied", actions.Note, text)
	}

	staying := selectNamed(left, func(name string) bool { return !l.CanHandOver || !carried.Has(name) })
	l.Staying = measure(ctx, planLimit, e, c.ID, staying, starts)
	if deleted := slices.DeleteFunc(left.Deleted, func(name string) bool { return !l.Rule.carries(name) }); len(deleted) > 0 {
		l.tell("data/deleted", actions.Note, "files that were deleted in the old container come back with the image: "+human.Few(deleted, 3))
	}
	return l
}

// readLegacy has a finding if the files are unknown.
func readLegacy(ctx context.Context, e *docker.Engine, c *docker.Container) (l Legacy, _ docker.Left) {
	l = Legacy{subject: c.Engine + "/" + c.Name, Rule: Rule{IsRead: true}}
	left, err := e.Left(ctx, c.ID)
	if err != nil || (left.Written < 0 && left.Changes == nil) {
		l.Findings = append(l.Findings, actions.NotChecked("data/layer-unknown", l.subject, "files that it wrote outside volumes stay in the old container; their size is unknown"))
		return l, left
	}

	_, l.Uncopyable = layer.Select(left, isWorthKeeping)
	if left.Changes == nil && left.Written > 0 {
		l.Findings = append(l.Findings, actions.NotChecked("data/copied-unknown", l.subject, "cannot tell whether settings were copied into it; the new container would lack them"))
	}
	return l, left
}

// findRule looks for what a path alone does not show: databases, and the configs that Compose has copied in.
func findRule(ctx context.Context, e *docker.Engine, c *docker.Container, left docker.Left) (Rule, map[string]layer.Start, error) {
	r, starts, err := findDatabases(ctx, e, c, left)
	r.Configs = findConfigs(ctx, e, c, starts)
	r.Doubtful = findDoubtful(c, r.Configs, starts)
	r.FirstStart = cmp.Or(c.Life().FirstStart, c.Created)
	r.Unpacked = r.findUnpackedData(ctx, e, c, left)
	return r, starts, err
}

// findDatabases returns a rule without configs.
func findDatabases(ctx context.Context, e *docker.Engine, c *docker.Container, left docker.Left) (Rule, map[string]layer.Start, error) {
	r := Rule{IsRead: true}.For(e, c)
	own, _ := layer.Select(left, mayBeDatabase) // its roots are not used
	starts, err := own.Only(mayBeUsers).ReadStarts(ctx, e, c.ID)

	for _, db := range own.FindDatabases(starts) {
		r.Databases = append(r.Databases, db.Place)
		if db.Directory != "" && !slices.Contains(r.Extra, db.Directory) && !own.HasCodeIn(ctx, e, c.ID, db.Directory) {
			r.Extra = append(r.Extra, db.Directory)
		}
	}
	return r, starts, err
}
