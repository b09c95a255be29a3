// Package backup saves a service's data in a directory of ordinary files, and restores them.
package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/sanitize"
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

	Uses    []fleet.Target `json:"uses,omitempty"`    // the containers and volumes with its data
	Expired []string       `json:"expired,omitempty"` // the backups that are deleted after it

	// The off-site copy. Old backups are deleted only after it.
	Copies   bool `json:"copies,omitempty"`
	Forgets  bool `json:"forgets,omitempty"`   // older copies are deleted after it
	Inits    bool `json:"inits,omitempty"`     // a missing repository is created
	CopyOnly bool `json:"copy_only,omitempty"` // Dir is an earlier run's backup

	verification *record.Verification // what this execution has found
}

// ProjectFinder returns the Compose project of a service whose record names none, as before its adoption.
type ProjectFinder func(context.Context, *fleet.Fleet, services.World, fleet.Service) (string, error)

// Actions returns backup and restore.
func Actions(w services.World, findProject ProjectFinder) []actions.Action {
	return []actions.Action{{
		ID: BackupID, Verb: "backup", Title: "Back up", Takes: fleet.KindService, Local: true,
		Menu: actions.Menu{Group: actions.GroupData},
		Help: "Save a service's databases, volumes and directories on this machine, while it runs.",
		Args: []actions.Arg{
			{Name: "to", Help: "the directory in which backups are kept (default: backups.directory, or ~/ringside-backups)"},
			{Name: "verify", Flag: true, Default: "false", Help: "then restore it into temporary containers without a network"},
			{Name: argCopyOnly, Flag: true, Default: "false", Help: "make no backup; only copy those that are not off-site yet"},
			{Name: argInit, Flag: true, Default: "false", Help: "create the off-site repository if there is none"},
		},
		Why: services.Always, Build: services.Building(w, findProject.buildBackup), Rebuild: services.Rebuilding(w, saving.plan),
	}, {
		ID: RestoreID, Verb: "restore", Title: "Restore a backup", Takes: fleet.KindService, Local: true,
		Menu: actions.Menu{Group: actions.GroupData},
		Help: "Replace a service's data with a backup. Its current data is saved first.",
		Args: []actions.Arg{
			{Name: argBackup, Required: true, More: offerBackups, NoChoices: "No backup of this service was found here. Type the path of one.", Help: "the backup's name or directory, or latest"},
			{Name: argFrom, Help: "copy the data from a backup of this other service, or of another site or environment"},
			{Name: argMovedFrom, Help: "the site's earlier address, if it has moved; its backups are restored in full"},
			{Name: "without-saving", Flag: true, Default: "false", Help: "do not save the current data; needs --override"},
			{Name: "without-verifying", Flag: true, Default: "false", Help: "do not test the backup's databases in temporary containers first"},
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
	return filepath.Abs(filepath.Join(home, nameBackup(s, run, now)))
}

func nameBackup(s fleet.Service, run string, now time.Time) string {
	return fmt.Sprintf("%s-%s-%s", s.Name, now.UTC().Format("20060102-150405"), run[len(run)-4:])
}

// dataOf is the target of a backup, whose lock keeps two of them apart. With the service's own, it would hold up a rollback.
func dataOf(s fleet.Service) fleet.Target {
	return fleet.Target{Kind: "data", Name: s.Name, Environment: s.Environment}
}

func (find ProjectFinder) buildBackup(ctx context.Context, env *actions.Env, w services.World, s fleet.Service, args actions.Args) (*actions.Plan, error) {
	p := saving{Run: actions.NewID(env.Now()), Service: s.Name, Verify: args["verify"] == "true"}
	to := s
	to.Backups.Directory = cmp.Or(args["to"], s.Backups.Directory)
	var err error
	if p.Dir, err = NewDir(to, p.Run, env.Now()); err != nil {
		return nil, err
	}

	var t services.Findings
	if err := p.planCopy(&t, s, args); err != nil {
		return nil, err
	}
	if args[argCopyOnly] == "true" {
		return p.buildCopy(&t, env, w, s, filepath.Dir(p.Dir))
	}

	found, err := data.ReadReachable(ctx, w, s)
	if errors.Is(err, data.ErrNotDeployed) {
		if p.Project, err = find(ctx, env.Fleet, w, s); err == nil {
			s.Compose.Project = p.Project
			found, err = data.ReadReachable(ctx, w, s)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}

	now, err := readServerTime(ctx, w, found.Service)
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	p.Dir = filepath.Join(filepath.Dir(p.Dir), nameBackup(s, p.Run, now))
	planned := &folder{Manifest: newManifest(found, now), dir: p.Dir}
	planned.ForOffsite = p.Copies

	p.Uses = slices.Concat(data.Targets(s, found.Wanted()...), findDataInOtherRun(found))
	leftOut := listLeftOut(ctx, found)
	if len(found.Wanted()) == 0 && len(p.Uses) == 0 {
		nothing := fmt.Errorf("%s has no database, volume or directory that can be saved. %s", s.Name, strings.Join(describeLeftOut(leftOut), " "))
		return nil, fmt.Errorf("backup: %w", cmp.Or(found.CheckWhole(), checkPartsExist(found), nothing))
	}

	p.judgeUnfinishedRuns(ctx, &t, env, w, found)
	t.Add("backup/sources", actions.Note, s.Name, "saves %s in %s", cmp.Or(data.Describe(found.Wanted()), "its data"), p.Dir)
	for _, text := range leftOut {
		t.Add("backup/left-out", actions.Note, s.Name, "leaves out %s", text)
	}
	judgeStalls(ctx, &t, found)
	judgeGaps(ctx, &t, env.Fleet, found, planned)
	noteNeighbours(&t, env.Fleet, s, planned)

	var hoped record.Verification
	if p.Verify {
		hoped = record.Verified
	}
	if p.Verify && slices.ContainsFunc(found.Wanted(), data.Source.IsServer) {
		t.Add("backup/room", actions.Note, s.Name, "verifies a database only if its server has room for a second copy")
	}
	if found.Silent == nil {
		p.Expired = planRetention(&t, s, found.History, planned, hoped)
	}
	return t.Into(p.plan(env, w, s))
}

func checkPartsExist(found *data.List) error {
	if found.Absent != nil {
		return fmt.Errorf("%s has no container of %s; first deploy it, with --swap --start-missing", found.Name, found.Absent[0])
	}
	return nil
}

// findDataInOtherRun returns the absent containers that another run has claimed, as in the middle of a
// replacement. The backup then waits for its turn.
func findDataInOtherRun(found *data.List) (claimed []fleet.Target) {
	if found.Absent == nil {
		return nil
	}

	for _, on := range found.Engines {
		for _, claim := range record.Claims(on.Picture.Records) {
			for _, a := range claim.Accesses {
				if a.Target.Kind == fleet.KindContainer && on.Picture.Named(a.Target.Name) == nil {
					claimed = append(claimed, services.ContainerTarget(found.Service, on.Engine.Spec().Name, "", sanitize.Line(a.Target.Name)))
				}
			}
		}
	}
	return claimed
}

func describeLeftOut(leftOut []string) (lines []string) {
	for _, text := range leftOut {
		lines = append(lines, "Not in the backup: "+sanitize.Line(text)+".")
	}
	return lines
}
