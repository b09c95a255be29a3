// Package backup saves a service's databases and volumes in a directory of ordinary files, and restores them.
package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/record"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// IDs of the actions.
const (
	BackupID  = "service.backup"
	RestoreID = "service.restore"
)

// copyLimit is the timeout of a step that moves data. A transfer that stalls ends much sooner.
const copyLimit = 24 * time.Hour

// saving holds the parameters of a backup.
type saving struct {
	Run     string `json:"run"`
	Service string `json:"service"`
	Project string `json:"project,omitempty"` // Compose's, if no deploy has recorded it
	Dir     string `json:"dir"`
	Verify  bool   `json:"verify,omitempty"`
	Despite string `json:"despite,omitempty"` // the run of an unfinished restore, whose data an override has accepted

	Uses []fleet.Target `json:"uses,omitempty"` // the containers and volumes with its data
}

// ProjectFinder returns the Compose project of a service whose record names none, as before its adoption.
type ProjectFinder func(context.Context, *fleet.Fleet, services.World, fleet.Service) (string, error)

// Actions returns backup and restore.
func Actions(w services.World, findProject ProjectFinder) []actions.Action {
	return []actions.Action{{
		ID: BackupID, Verb: "backup", Title: "Back up", Takes: fleet.KindService, Local: true,
		Help: "Save a service's databases and volumes on this machine, while it runs.",
		Args: []actions.Arg{
			{Name: "to", Help: "the directory in which backups are kept (default: backups.directory, or ~/ringside-backups)"},
			{Name: "verify", Flag: true, Default: "false", Help: "then restore it into throwaway containers without a network"},
		},
		Why: services.Always, Build: services.Building(w, findProject.buildBackup), Rebuild: services.Rebuilding(w, saving.plan),
	}, {
		ID: RestoreID, Verb: "restore", Title: "Restore a backup", Takes: fleet.KindService, Local: true,
		Help: "Replace a service's data with a backup. Its present data is saved first.",
		Args: []actions.Arg{
			{Name: "backup", Required: true, More: listBackups, Help: "the backup's directory"},
			{Name: "from", Help: "accept a backup of this other service, or of another environment"},
			{Name: "without-saving", Flag: true, Default: "false", Help: "do not save the present data; needs --override"},
			{Name: "without-verifying", Flag: true, Default: "false", Help: "do not first try its databases in throwaway containers"},
		},
		Why: services.Always, Build: services.Building(w, buildRestore), Rebuild: services.Rebuilding(w, restoring.plan),
	}}
}

// findHome returns the directory that holds a service's backups. The default is not the checkout,
// from where they would get into Git and into images.
func findHome(s fleet.Service) (string, error) {
	if s.Backups.Directory != "" {
		return s.Backups.Directory, nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, "ringside-backups"), err
}

// NewDir returns the full path for a run's backup.
func NewDir(s fleet.Service, run string, now time.Time) (string, error) {
	home, err := findHome(s)
	if err != nil {
		return "", fmt.Errorf("set backups.directory for %s: %w", s.Name, err)
	}
	return filepath.Abs(filepath.Join(home, fmt.Sprintf("%s-%s-%s", s.Name, now.UTC().Format("20060102-150405"), run[len(run)-4:])))
}

func listBackups(_ context.Context, env *actions.Env, targets []fleet.Target) (choices []actions.Choice) {
	s, _ := env.Fleet.Service(targets[0].Name)
	home, _ := findHome(s)
	entries, _ := os.ReadDir(home) // the user can still type a path
	for _, e := range slices.Backward(entries) {
		if f, err := openFolder(filepath.Join(home, e.Name())); err == nil && f.Service == s.Name {
			choices = append(choices, actions.Choice{Value: f.dir, Note: human.Relative(f.Began, env.Now())})
		}
	}
	return choices
}

// dataOf is the target of a backup, whose lock keeps two of them apart. With the service's own, it would hold up a rollback.
func dataOf(s fleet.Service) fleet.Target {
	return fleet.Target{Kind: "data", Name: s.Name, Environment: s.Environment}
}

func (find ProjectFinder) buildBackup(ctx context.Context, env *actions.Env, w services.World, s fleet.Service, args actions.Args) (*actions.Plan, error) {
	p := saving{Run: actions.NewID(env.Now()), Service: s.Name, Verify: args["verify"] == "true"}
	found, err := takeSurvey(ctx, w, s)
	if errors.Is(err, errNotDeployed) {
		if p.Project, err = find(ctx, env.Fleet, w, s); err == nil {
			s.Compose.Project = p.Project
			found, err = takeSurvey(ctx, w, s)
		}
	}
	if err == nil {
		p.Uses = targetsOf(s, found.sources...)
	} else if found, p.Uses = findDataInOtherRun(ctx, w, s); found == nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	if p.Uses == nil {
		return nil, fmt.Errorf("backup: %s has no database or named volume that can be saved. %s", s.Name, strings.Join(describeLeftOut(found.leftOut), " "))
	}

	s.Backups.Directory = cmp.Or(args["to"], s.Backups.Directory)
	if p.Dir, err = NewDir(s, p.Run, env.Now()); err != nil {
		return nil, err
	}

	var t services.Tell
	t.UnfinishedRestore(s, found.History)
	if found.History.Restore.Unfinished {
		p.Despite = found.History.Restore.Run
	}
	t.Add("backup/sources", actions.Note, s.Name, "saves %s in %s", cmp.Or(describeSources(found.sources), "its data"), p.Dir)
	for _, text := range found.leftOut {
		t.Add("backup/left-out", actions.Note, s.Name, "leaves out %s", text)
	}
	return t.Into(p.plan(env, w, s))
}

// findDataInOtherRun returns a service's long-lived parts if another run has claimed one, as for a
// restart. That is then why they cannot be surveyed, and the backup waits for its turn.
func findDataInOtherRun(ctx context.Context, w services.World, s fleet.Service) (*survey, []fleet.Target) {
	estate, err := services.ReadEstate(ctx, w, s)
	if err != nil {
		return nil, nil
	}

	var data []fleet.Target
	for _, on := range estate.Engines {
		for _, claim := range record.Claims(on.Picture.Records) { // a replacement leaves no such container for a moment
			for _, a := range claim.Accesses {
				isPart := slices.ContainsFunc(on.LongLived, func(c *docker.Container) bool { return c.Name == a.Target.Name })
				if a.Target.Kind == fleet.KindContainer && (isPart || on.Picture.Named(a.Target.Name) == nil) {
					data = append(data, services.ContainerTarget(s, on.Engine.Spec().Name, "", sanitize.Line(a.Target.Name)))
				}
			}
		}
	}
	if data == nil {
		return nil, nil
	}

	for _, on := range estate.Engines {
		for _, c := range on.LongLived {
			data = append(data, services.ContainerTarget(s, c.Engine, "", c.Name))
		}
	}
	return &survey{Estate: estate}, data
}

func describeLeftOut(leftOut []string) (lines []string) {
	for _, text := range leftOut {
		lines = append(lines, "Not in the backup: "+sanitize.Line(text)+".")
	}
	return lines
}

func (p saving) plan(env *actions.Env, w services.World, s fleet.Service) (*actions.Plan, error) {
	s.Compose.Project = cmp.Or(p.Project, s.Compose.Project)
	save := p.saveStep(copier{w, env, s})
	save.Target = dataOf(s)
	steps := []actions.Step{save}
	if p.Verify {
		verify := actions.Step{Key: "verify", Target: dataOf(s), Name: "restore it into throwaway containers", Timeout: copyLimit}
		steps = append(steps, services.Check(verify, func(ctx context.Context, pr actions.Progress) error {
			pr.Note(actions.Notes{actions.NoteVerdict: {"Verified: it restores."}})
			return copier{w, env, s}.verify(ctx, pr, p.Dir)
		}))
	}
	for i := range steps {
		steps[i].Effects = actions.Uses.On(p.Uses...)
	}

	raw, err := json.Marshal(p)
	return &actions.Plan{ID: p.Run, Kind: BackupID, Title: "back up " + s.Name, Params: raw, Targets: []fleet.Target{dataOf(s)}, Steps: steps, Parallel: 1, Harmless: true}, err
}

// Step returns the step that saves whatever data the service has when it runs. A rollback keeps the backup.
func Step(env *actions.Env, w services.World, s fleet.Service, dir string) actions.Step {
	return saving{Dir: dir}.saveStep(copier{w, env, s})
}

func (p saving) saveStep(c copier) actions.Step {
	return services.Stays(actions.Step{Key: "backup", Target: c.service.Target(), Name: "back up " + c.service.Name, Timeout: copyLimit,
		Done: func(context.Context) (bool, error) { return exists(p.Dir), nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			if err := p.saveAndRecord(ctx, pr, c); err != nil {
				return actions.NothingDone(fmt.Errorf("no backup was made: %w", err))
			}
			return nil
		}})
}

func (p saving) saveAndRecord(ctx context.Context, pr actions.Progress, c copier) error {
	found, err := takeSurvey(ctx, c.world, c.service)
	if err != nil {
		return err
	}
	if found.sources == nil {
		return errors.New("it has no database or named volume that can be saved")
	}
	if restore := found.History.Restore; restore.Unfinished && restore.Run != p.Despite {
		return fmt.Errorf("its data may be incomplete: the restore in run %s has not finished", restore.Run)
	}

	m, err := c.save(ctx, pr, found, p.Dir)
	if err != nil {
		return err
	}
	pr.Note(actions.Notes{actions.NoteVerdict: append([]string{"Backup: " + p.Dir}, describeLeftOut(m.LeftOut)...)})

	err = c.amendRecord(ctx, func(h *record.History) {
		h.BackedUp = m.Began
		h.Unsaved = found.findUnsaved(m)
		if h.Restore.Run == p.Despite {
			h.Restore = record.Restore{Run: p.Despite}
		}
	})
	if err != nil {
		pr.Log("warning: the service's page will not show this backup: %v", err)
	}
	return nil
}
