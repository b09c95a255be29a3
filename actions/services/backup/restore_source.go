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
	"ringside/backends/base/human"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/restic"
)

// Arguments of a restore.
const (
	argBackup    = "backup"
	argFrom      = "from"
	argMovedFrom = "moved-from"

	latest = "latest" // as the value of argBackup
)

// listLimit is how long a restore waits for the repository, if this machine may have the backup too.
const listLimit = 30 * time.Second

// source is the backup that a restore takes.
type source struct {
	*folder         // only its manifest, until it is fetched
	snapshot string // "" if it is on this machine
	size     int64  // to be fetched

	isLatest   bool
	candidates []Entry  // newest first
	passedOver []string // the newer ones, each with the reason
	shrunk     []string // what has shrunk to a tenth, with the sizes
	namesake   Entry    // the newest backup of another site with the service's name
	unread     error    // of the repository, which may have a newer one
}

// findSource takes a path, the name of a backup, or "latest". A whole backup on this machine needs no repository.
func findSource(ctx context.Context, f *fleet.Fleet, s fleet.Service, args actions.Args, now time.Time) (source, error) {
	wanted := args[argBackup]
	local, notHere := findLocal(s, wanted)
	if wanted == latest && notHere != nil {
		return findLatest(ctx, f, s, args, now)
	}

	isWhole := notHere == nil && local.findFlaw() != lacksFiles
	if isWhole || s.Backups.Offsite == nil {
		return source{folder: local}, notHere
	}

	entries, unread := listEverywhere(ctx, f, s)
	if unread != nil {
		return source{}, fmt.Errorf("%s is not on this machine, and the off-site copies cannot be listed: %w", wanted, unread)
	}
	i := slices.IndexFunc(entries, func(e Entry) bool { return e.Name == filepath.Base(wanted) && e.Snapshot != "" })
	if i < 0 {
		return source{}, advice.Errorf("%s is neither on this machine nor off-site; to list the backups: %s", wanted, adviseList(s))
	}
	return openSnapshot(ctx, f, s, entries[i])
}

func adviseList(s fleet.Service) *advice.Advice {
	return advice.Command("services show", s.Name).WithFlag("backups")
}

func findLocal(s fleet.Service, dir string) (*folder, error) {
	if home, _ := findHome(s); !exists(dir) && exists(filepath.Join(home, dir)) {
		dir = filepath.Join(home, dir)
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	return openFolder(dir)
}

func findLatest(ctx context.Context, f *fleet.Fleet, s fleet.Service, args actions.Args, now time.Time) (source, error) {
	limit := restic.ReadLimit
	if home, _ := findHome(s); listFolders(home) != nil {
		limit = listLimit
	}
	listing, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	entries, unread := listEverywhere(listing, f, s)

	var namesake Entry
	isNamesake := func(e Entry) bool { return e.hasNamesOf(s) && !e.IsOf(s) }
	if i := slices.IndexFunc(entries, isNamesake); i >= 0 && args[argFrom]+args[argMovedFrom] == "" {
		namesake = entries[i]
	}

	candidates := keepRequested(entries, s, args)
	chosen, passedOver, err := chooseLatest(candidates, now)
	if errors.Is(err, errNoGoodBackup) && namesake.Name != "" {
		site := namesake.Origin.String()
		return source{}, advice.Errorf("%w of this site, but there are backups of %s. If your site has moved from there, add %s", err, site, advice.Flag(argMovedFrom).To(site))
	}
	if err != nil && unread != nil {
		return source{}, fmt.Errorf("%w on this machine, and the off-site copies cannot be listed: %w", err, unread)
	} else if err != nil {
		return source{}, advice.Errorf("%w; to list the backups: %s", err, adviseList(s))
	}

	var found source
	if chosen.Dir != "" {
		found.folder, err = openFolder(chosen.Dir)
	} else {
		found, err = openSnapshot(ctx, f, s, chosen)
	}
	found.isLatest = true
	found.candidates = candidates
	found.passedOver = passedOver
	found.shrunk = describeLosses(chosen, candidates)
	found.namesake = namesake
	found.unread = unread
	return found, err
}

func describeLosses(chosen Entry, candidates []Entry) (texts []string) {
	earlier := slices.DeleteFunc(keepUsable(candidates), func(e Entry) bool { return !e.Began.Before(chosen.Began) })
	for _, l := range findLosses(chosen, earlier) {
		texts = append(texts, fmt.Sprintf("%s has %s in this backup, and had %s in %s",
			sanitize.Line(l.source), human.Size(chosen.sizes[l.source]), human.Size(l.before.sizes[l.source]), l.before.Name))
	}
	return texts
}

// keepRequested leaves the service's own backups, unless an argument asks for another's. Those from before
// it had an environment count only while there are no others, since a test copy may have made them.
func keepRequested(entries []Entry, s fleet.Service, args actions.Args) []Entry {
	hasOwn := slices.ContainsFunc(entries, func(e Entry) bool { return e.IsOf(s) && e.isUsable() })
	isOlderOwn := func(e Entry) bool { return e.predatesEnvironment(s) }
	if !hasOwn && args[argFrom]+args[argMovedFrom] == "" && slices.ContainsFunc(entries, isOlderOwn) {
		return slices.DeleteFunc(entries, func(e Entry) bool { return !isOlderOwn(e) })
	}

	return slices.DeleteFunc(entries, func(e Entry) bool {
		switch {
		case args[argMovedFrom] != "":
			return !e.wasAt(args[argMovedFrom])
		case args[argFrom] != "":
			return e.Service != args[argFrom] || e.IsOf(s)
		}
		return !e.IsOf(s)
	})
}

var errNoGoodBackup = errors.New("there is no complete backup on this machine or off-site")

// chooseLatest takes entries that are sorted newest first, and the server's time.
func chooseLatest(entries []Entry, now time.Time) (_ Entry, passedOver []string, _ error) {
	if origins := listOrigins(entries); len(origins) > 1 {
		return Entry{}, nil, fmt.Errorf("there are backups of %s, so name the one to restore", human.Few(origins, 3))
	}

	newest := slices.IndexFunc(entries, Entry.isUsable)
	if newest < 0 {
		return Entry{}, nil, errNoGoodBackup
	}
	chosen := entries[newest]

	// A wrong date does not say whether the backup was made before or after the others.
	if others := keepUsable(entries[newest+1:]); record.IsAhead(chosen.Began, now) && len(others) > 0 {
		rival := max(0, slices.IndexFunc(others, func(e Entry) bool { return !record.IsAhead(e.Began, now) }))
		return Entry{}, nil, fmt.Errorf("cannot tell whether %s or %s is the latest: the first is dated %s ahead of the server's clock. Name the one to restore",
			chosen.Name, others[rival].Name, human.About(chosen.Began.Sub(now)))
	}

	for _, e := range entries[:newest] {
		passedOver = append(passedOver, e.Name+" ("+e.explainLeftOut()+")")
	}
	return chosen, passedOver, nil
}

func keepUsable(entries []Entry) []Entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return !e.isUsable() })
}

// listOrigins leaves out the backups that do not name their site, unless all are such.
func listOrigins(entries []Entry) (origins []string) {
	someNameSite := slices.ContainsFunc(entries, func(e Entry) bool { return e.Site+e.Alias != "" })
	for _, e := range entries {
		origin := e.Service + " in " + cmp.Or(fleet.EnvironmentNames(e.Environment)[0], "no environment")
		place := cmp.Or(e.Site, e.Alias)
		if place != "" {
			origin += " at " + place
		}
		if someNameSite == (place != "") && !slices.Contains(origins, origin) {
			origins = append(origins, origin)
		}
	}
	return origins
}

// openSnapshot reads only the manifest, which is all that a plan needs.
func openSnapshot(ctx context.Context, f *fleet.Fleet, s fleet.Service, e Entry) (source, error) {
	repository, err := restic.Open(ctx, f, s.Backups.Offsite)
	if err != nil {
		return source{}, err
	}
	manifest, err := repository.ReadFile(ctx, e.Snapshot, manifestFile)
	if err != nil {
		return source{}, err
	}

	home, err := findHome(s)
	if err != nil {
		return source{}, err
	}
	dir, err := filepath.Abs(filepath.Join(home, e.Name))
	if err != nil {
		return source{}, err
	}
	if _, err := os.Lstat(dir); err == nil { // what is left of it
		dir += "-fetched"
	}

	from := &folder{dir: dir, sums: map[string]string{manifestFile: sumOf(manifest)}}
	return source{folder: from, snapshot: e.Snapshot, size: e.Size()}, from.parseManifest(manifest)
}

// judgeChoice says where the backup comes from, and which newer ones it is not.
func (from source) judgeChoice(t *services.Findings, s fleet.Service, h record.History, now time.Time) {
	if from.snapshot != "" {
		t.Lead("restore/fetches", s.Name, "first downloads %s from %s, while the service keeps running", human.Size(from.size), s.Backups.Offsite.Repository)
	}
	if !from.isLatest {
		return
	}
	h.DropBackupsAhead(now)
	if usable := keepUsable(from.candidates); h.IsMisdated(from.Began) && len(usable) > 1 {
		others := usable[1:]
		recordedLast := max(0, slices.IndexFunc(others, func(e Entry) bool { return e.Began.Equal(h.LastGoodBackup().Began) }))
		t.Refuse("restore/misdated", s.Name, "cannot tell whether %s or %s is the latest: a wrong clock has dated one of them. Name the one to restore", usable[0].Name, others[recordedLast].Name)
	}

	if other := from.namesake; other.Name != "" {
		site := other.Origin.String()
		leftOut := "the backups of " + site
		if other.Began.After(from.Began) {
			leftOut += ", although " + other.Name + " is newer"
		}
		t.Lead("restore/other-site", s.Name, "leaves out %s. If your site has moved from there, add %s", leftOut, advice.Flag(argMovedFrom).To(site))
	}
	if from.shrunk != nil {
		t.Add("restore/shrunk", actions.Warn, s.Name, "may not get all its data back: %s. If that data was lost, restore the earlier backup by its name", strings.Join(from.shrunk, "; "))
	}
	if from.passedOver != nil {
		t.Lead("restore/passes-over", s.Name, "skips newer backups: %s", human.Few(from.passedOver, 3))
	}
	if newer := h.LastGoodBackup(); from.passedOver == nil && newer.Began.After(from.Began) {
		t.Lead("restore/newer", s.Name, "has a newer backup that this machine cannot reach: %s%s", human.Relative(newer.Began, now), data.DescribePlace(newer))
	}
	if old, isFound := from.findLastOfOldServer(h); isFound {
		t.Add("restore/new-server", actions.Warn, s.Name, "may not get its old data back: this backup was made after its server was rebuilt. The last one from before that is %s", old.Name)
	}
	if from.isOfFormerServer(h) {
		t.Add("restore/old-server", actions.Warn, s.Name, "may lose what users wrote here: another server made this backup, after the data had moved to this one. To choose another backup: %s", adviseList(s))
	}

	if from.unread != nil {
		level, copied := actions.Warn, h.CopiedTo(s.Backups.Offsite)
		if isKnownNewest := !copied.IsZero() && !copied.After(from.Began); isKnownNewest {
			level = actions.Note
		}
		t.Unseen("restore/offsite-unread", level, s.Name, "whether a newer backup is off-site: %v", from.unread)
	}
}

// planSpares names the backups that may give way to what the restore writes, and returns their size.
func (p *restoring) planSpares(t *services.Findings, f *fleet.Fleet, found *data.List, now time.Time) int64 {
	if p.Safety == "" && p.Snapshot == "" {
		return 0
	}

	planned := &folder{Manifest: newManifest(found, now), dir: cmp.Or(p.Safety, p.Dir)}
	spares := listSpares(found.Service, planned, findNeighbours(f, found.Service, planned), p.Dir)
	noteSpares(t, found.Name, listNames(spares))
	return sumSizes(spares)
}

// judgeRoom adds up what a restore writes on this machine. It takes the current data to be as large as the backup's.
func (p *restoring) judgeRoom(ctx context.Context, t *services.Findings, w services.World, s fleet.Service, from source, spares int64) {
	home, _ := findHome(s) // then there is no plan
	free, isKnown := findRoom(home)
	if !isKnown {
		return
	}
	if from.size > free+spares {
		t.Add("restore/no-room", actions.Block, s.Name, "its backup does not fit into %s, which has %s free", home, human.Size(free))
		return
	}

	size := max(from.size, from.describe().Size())
	needed := from.size + data.Margin(size)
	if p.Safety != "" {
		needed += size
	}
	if free+spares >= needed {
		return
	}
	if engine, _ := FindEngineHere(ctx, w, s); engine != "" { // the plan has just read its engines
		t.Add("restore/room", actions.Warn, s.Name, "may fill the disk of %s: %s has %s free, and the restore needs about %s; free some space, or restore from another machine", engine, home, human.Size(free), human.Size(needed))
	}
}

// serverIsNewFor is how long after its first deploy a server may still await its restore.
const serverIsNewFor = 7 * 24 * time.Hour

// findNewServerSince returns the first deploy to a server that has had no older data, and otherwise zero.
func findNewServerSince(h record.History) time.Time {
	hasOldData := h.Restore.Run != "" || h.Adoption != nil
	mayLackFirstDeploy := len(h.Releases) >= services.RecordedReleases
	if hasOldData || mayLackFirstDeploy {
		return time.Time{}
	}
	return findFirstDeploy(h)
}

// findLastOfOldServer matters if the chosen backup is of a new server that still awaited its restore. Little
// data does not shrink to a tenth.
func (from source) findLastOfOldServer(h record.History) (_ Entry, isFound bool) {
	built := from.NewServerSince
	if built.IsZero() { // backups of 0.8 and earlier do not say
		built = findNewServerSince(h)
	}
	if !from.Began.After(built) || from.Began.Sub(built) > serverIsNewFor {
		return Entry{}, false
	}

	for _, e := range from.candidates {
		if e.isUsable() && e.Began.Before(built) {
			return e, true
		}
	}
	return Entry{}, false
}

// isOfFormerServer reports whether the chosen backup is of a server that still runs the site after a move. This
// server's record then has neither the backup nor its release.
func (from source) isOfFormerServer(h record.History) bool {
	own := h.Backup.Began
	hasOwnData := h.Restore.Run != "" && !own.IsZero()
	isOfOtherRelease := from.LiveRun != "" && h.Release(from.LiveRun) == nil
	return hasOwnData && from.Began.After(own) && isOfOtherRelease
}

func (r *restorer) fetchStep() actions.Step {
	return services.Stays(actions.Step{
		Key:  "fetch",
		Name: "fetch the off-site copy",
		Done: func(context.Context) (bool, error) { return exists(r.Dir), nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			return actions.NothingDone(r.fetch(ctx, pr))
		},
	})
}

// fetch leaves the checksums to the next step.
func (r *restorer) fetch(ctx context.Context, pr actions.Progress) error {
	repository, err := r.openRepository(ctx)
	if err != nil {
		return err
	}
	if err := repository.Check(ctx); err != nil { // which has a short deadline
		return err
	}

	if err := r.makeRoomToFetch(ctx, pr); err != nil {
		return err
	}
	private, err := beginDraft(r.Dir, pr)
	if err != nil {
		return err
	}
	defer os.RemoveAll(private.dir)

	if err := repository.Fetch(ctx, r.Snapshot, private.dir); err != nil {
		return err
	}
	if err := addMark(private.dir, copiedFile, ""); err != nil {
		return err
	}
	return ownfile.Publish(private.dir, r.Dir)
}

func (r *restorer) makeRoomToFetch(ctx context.Context, pr actions.Progress) error {
	found, err := data.Read(ctx, r.world, r.service)
	if err != nil {
		return err
	}
	now, err := readServerTime(ctx, r.world, r.service)
	if err != nil {
		return err
	}

	f := r.newFloor(ctx, pr, found, &folder{Manifest: newManifest(found, now), dir: r.Dir})
	f.inUse = r.Dir
	f.makeRoom(r.Size, minReserve)
	f.noteDeleted()
	return nil
}

// offerBackups is the list in the console.
func offerBackups(ctx context.Context, env *actions.Env, targets []fleet.Target) (choices []actions.Choice) {
	s, _ := env.Fleet.Service(targets[0].Name)
	entries, unread := List(ctx, env.Fleet, s)
	if unread != nil {
		choices = append(choices, actions.Choice{Value: latest, Note: "the off-site copies are not listed: " + unread.Error()})
	} else if chosen, _, err := chooseLatest(keepRequested(slices.Clone(entries), s, nil), env.Now()); err == nil {
		choices = append(choices, actions.Choice{Value: latest, Note: "the newest complete one, from " + human.Relative(chosen.Began, env.Now())})
	}

	for _, e := range entries {
		facts := []string{human.Relative(e.Began, env.Now()), e.Remarks(s)}
		if e.IsVerified {
			facts = append(facts, "verified")
		}
		if e.Dir == "" {
			facts = append(facts, "off-site")
		} else if e.Snapshot != "" {
			facts = append(facts, "copied")
		}

		facts = slices.DeleteFunc(append(facts, human.Size(e.Size()), e.Release), func(text string) bool { return text == "" })
		choices = append(choices, actions.Choice{Value: cmp.Or(e.Dir, e.Name), Note: strings.Join(facts, ", ")})
	}
	return choices
}
