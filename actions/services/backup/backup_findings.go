package backup

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
	"ringside/backends/fleet"
)

// planLimit is how long a plan spends on sizes. The run measures again.
const planLimit = 20 * time.Second

// momentTables is the size of tables that a dump reads in a moment.
const momentTables = 50e6

// PlanBeforeMigration describes the backup of Step in a deploy's plan, and returns those that it replaces.
func PlanBeforeMigration(ctx context.Context, t *services.Findings, w services.World, found *data.List, dir string) (expired []string) {
	judgeStalls(ctx, t, found)
	if found.Backups.Keep.IsAll() {
		return nil
	}

	now, err := readServerTime(ctx, w, found.Service)
	if err != nil {
		t.Add("backup/keep", actions.Note, found.Name, "deletes no backup: %v", err)
		return nil
	}

	planned := &folder{Manifest: newManifest(found, now), dir: dir}
	planned.BeforeMigration = true
	_, planned.LiveRun = readLiveRelease(ctx, w, found.Service)
	return planRetention(t, found.Service, found.History, planned, "")
}

// judgeStalls says in a plan what a backup's users will notice.
func judgeStalls(ctx context.Context, t *services.Findings, found *data.List) {
	ctx, cancel := context.WithTimeout(ctx, planLimit)
	defer cancel()

	var writers []string
	for _, s := range found.Wanted() {
		if s.IsServer() && s.CheckReadable() == nil {
			judgeLocks(ctx, t, found, s)
		} else if !s.IsServer() && found.IsInUse(s) && !slices.Contains(writers, s.Part) {
			writers = append(writers, s.Part)
		}
		if mayBeUnknownDatabase(found, s) {
			t.Lead("backup/plain-files", found.Name+"/"+s.Part, "its files are copied while it runs. If it is a database that Ringside does not know, the copy may be unusable: make a dump with its own tool too")
		}
	}

	switch pause := found.Backups.Pause; {
	case writers == nil:
	case pause != nil:
		t.Add("backup/stalls", actions.Warn, found.Name, "users may have to wait while %s is copied on the server", human.Few(pause, 3))
	default:
		t.Add("backup/pause", actions.Note, found.Name, "does not pause %s, unless it has a database file that keeps changing", human.Few(writers, 3))
	}
}

// plainServers matches the images that are known to keep ordinary files.
var plainServers = lazyregexp.New(`(?:^|/)(?:acme-companion|caddy|certbot|haproxy|httpd|minio|nginx|nginx-proxy|traefik)$`)

// mayBeUnknownDatabase reports whether a running long-lived part of no known kind has files to itself.
func mayBeUnknownDatabase(found *data.List, s data.Source) bool {
	if s.IsServer() || s.Database != "" || plainServers.MatchString(s.Owner.Image) {
		return false
	}
	isLongLived := slices.Contains(found.On(s.Engine).LongLived, s.Owner)
	return isLongLived && found.IsInUse(s) && len(found.FindWriters(s)) == 1
}

func judgeLocks(ctx context.Context, t *services.Findings, found *data.List, s data.Source) {
	subject := found.Name + "/" + s.Part
	tables, size, err := dump.Server{Engine: found.On(s.Engine).Engine, Container: s.Container, Kind: s.Kind}.FindLocked(ctx)
	switch {
	case err != nil: // a warning would cost the backup of all the rest
		t.Add("backup/locks", actions.Note, subject, "not checked: whether the dump locks tables: %s", fleet.Reason(err))
	case size > momentTables:
		t.Add("backup/stalls", actions.Warn, subject, "writes to %s wait while %s are dumped; InnoDB tables need no lock", human.Few(tables, 4), human.Size(size))
	case tables != nil:
		t.Add("backup/locks", actions.Note, subject, "writes to %s wait for a moment", human.Few(tables, 4))
	}
}

// judgeGaps notes what the backup will lack, as far as a plan can tell. It warns of none, so that the rest is saved.
func judgeGaps(ctx context.Context, t *services.Findings, f *fleet.Fleet, found *data.List, planned *folder) {
	ctx, cancel := context.WithTimeout(ctx, planLimit)
	defer cancel()

	for _, silent := range found.Silent {
		t.Add("backup/incomplete", actions.Note, found.Name, "will be incomplete: %s does not answer", silent.Name)
	}

	free, isKnown := findRoom(planned.dir)
	free += sumSizes(listSpares(found.Service, planned, findNeighbours(f, found.Service, planned), ""))

	for _, s := range found.Wanted() {
		var size int64
		if s.Directory != "" && s.Database == "" && s.Owner.State == docker.Running {
			size = measure(ctx, found.On(s.Engine).Engine, s.Owner.ID, s.Path, s.Inner)
		}

		switch err := s.CheckReadable(); {
		case err != nil:
			t.Add("backup/incomplete", actions.Note, found.Name, "will be incomplete: %v", err)
		case size > maxDirectory && isLimited(found, s):
			t.Add("backup/incomplete", actions.Note, found.Name, "will be incomplete: %s holds %s, and is not listed under backups.include", s, human.Size(size))
		case isKnown && size > free:
			t.Add("backup/incomplete", actions.Note, found.Name, "will be incomplete: %s holds %s, and only %s are free on this machine", s, human.Size(size), human.Size(free))
		}
	}
}
