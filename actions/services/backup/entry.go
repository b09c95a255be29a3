package backup

import (
	"cmp"
	"context"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/restic"
)

// Entry is one backup: on this machine, off-site, or in both places.
type Entry struct {
	Name    string // of its directory
	Began   time.Time
	Release string
	Origin

	Dir      string // "" if it is not on this machine
	Snapshot string // "" unless the repository lists it

	IsVerified      bool
	BeforeMigration bool
	Flaw            string // why it cannot be trusted, such as "incomplete"; "" for a good one

	sizes      map[string]int64 // of the files, by source
	liveRun    string
	awaitsCopy bool
	madeFor    string   // the Occasion that its manifest records
	replaces   []string // partial snapshots of the same backup
}

// Origin says whose backup it is.
type Origin struct {
	Service     string
	Environment string
	Site        string // see fleet.SiteKey; "" if the backup does not say
	Alias       string // backups.offsite.name
}

func (e Entry) isGood() bool { return e.Flaw == "" }

// isUsable reports whether the backup may be "latest".
func (e Entry) isUsable() bool { return e.explainLeftOut() == "" }

// explainLeftOut returns why the backup cannot be "latest", or "".
func (e Entry) explainLeftOut() string { return cmp.Or(e.Flaw, e.madeFor) }

// Size returns that of its files.
func (e Entry) Size() (size int64) {
	for _, part := range e.sizes {
		size += part
	}
	return size
}

// givenName matches the end of a name from NewDir, and what has been added to that.
var givenName = lazyregexp.New(`^-\d{8}-\d{6}-\w{4}(-[\w-]+)?$`)

// Occasion is "" for a backup with its plain name. Others were made "before restore" or "before
// upgrade", or somebody has renamed them to keep them.
func (e Entry) Occasion() string {
	ending, isOfService := strings.CutPrefix(e.Name, e.Service)
	match := givenName.FindStringSubmatch(ending)
	if !isOfService || match == nil {
		return "renamed"
	}
	return strings.TrimSpace(strings.ReplaceAll(match[1], "-", " "))
}

func aliasOf(s fleet.Service) string {
	if s.Backups.Offsite == nil {
		return ""
	}
	return s.Backups.Offsite.Name
}

// isExactly reports whether a backup has all that identifies a service.
func (o Origin) isExactly(s fleet.Service) bool {
	return o.hasNamesOf(s) && o.Site == fleet.SiteKey(s.SiteURL()) && o.Alias == aliasOf(s)
}

func (o Origin) hasNamesOf(s fleet.Service) bool {
	return o.Service == s.Name && isSameEnvironment(o.Environment, s.Environment)
}

// predatesEnvironment reports whether a backup is of the service's site, from before that had an environment.
func (o Origin) predatesEnvironment(s fleet.Service) bool {
	isOfSameSite := o.Service == s.Name && o.Site != "" && !o.isElsewhere(s)
	return isOfSameSite && o.Environment == "" && s.Environment != ""
}

// isElsewhere reports whether a backup says that it is another site's.
func (o Origin) isElsewhere(s fleet.Service) bool {
	hasOtherSite := o.Site != "" && o.Site != fleet.SiteKey(s.SiteURL())
	hasOtherAlias := o.Alias != "" && aliasOf(s) != "" && o.Alias != aliasOf(s)
	return hasOtherSite || hasOtherAlias
}

// wasAt reports whether a backup has an address or a name that somebody has typed.
func (o Origin) wasAt(place string) bool {
	return place != "" && (place == o.Alias || fleet.SiteKey(place) == o.Site)
}

// IsOf reports whether a backup is the service's own. One on this machine that does not name its site may be.
func (e Entry) IsOf(s fleet.Service) bool {
	if e.Dir == "" {
		return e.isExactly(s)
	}
	return e.hasNamesOf(s) && !e.isElsewhere(s)
}

func isSameEnvironment(a, b string) bool { return a == b || fleet.SameEnvironment(a, b) }

// describe measures a backup's files. It ignores engines, since a new server may have a new name.
func (f *folder) describe() Entry {
	e := Entry{
		Name:            sanitize.Line(filepath.Base(f.dir)),
		Began:           f.Began,
		Release:         f.Release.String(),
		Origin:          Origin{Service: f.Service, Environment: f.Environment, Site: f.findSite(), Alias: f.Alias},
		Dir:             f.dir,
		IsVerified:      f.has(passedFile),
		BeforeMigration: f.BeforeMigration,
		Flaw:            f.findFlaw(),
		sizes:           map[string]int64{},
		liveRun:         f.LiveRun,
		madeFor:         sanitize.Line(f.Occasion),
		awaitsCopy:      f.ForOffsite && !f.has(copiedFile),
	}

	for _, it := range f.Items {
		for _, name := range it.allFiles() {
			if info, err := os.Stat(filepath.Join(f.dir, name)); err == nil { // see findFlaw
				e.sizes[it.Name()] += info.Size()
			}
		}
	}
	return e
}

// listFolders returns the backups in a directory, newest first. What cannot be read is left out.
func listFolders(home string) (folders []*folder) {
	entries, _ := os.ReadDir(home) // it may not exist yet
	for _, e := range entries {
		if !e.IsDir() || strings.HasSuffix(e.Name(), draftEnding) {
			continue
		}
		if f, err := openFolder(filepath.Join(home, e.Name())); err == nil {
			folders = append(folders, f)
		}
	}

	slices.SortStableFunc(folders, func(a, b *folder) int { return b.Began.Compare(a.Began) })
	return folders
}

// Tags of snapshots. They have all that lists and retention need, so that neither reads a snapshot.
const (
	ownTag      = "ringside"
	verifiedTag = "verified"
	replacesTag = "replaces"
	sizePrefix  = "size."
)

// taggedFields returns the entry's texts by the names of their tags, which never change.
func (e *Entry) taggedFields() map[string]*string {
	return map[string]*string{"backup": &e.Name, "service": &e.Service, "environment": &e.Environment, "site": &e.Site, "name": &e.Alias, "release": &e.Release}
}

// listTags escapes the texts, since a comma separates tags.
func (e Entry) listTags() []string {
	tags := []string{ownTag}
	if e.IsVerified {
		tags = append(tags, verifiedTag)
	}
	for name, text := range e.taggedFields() {
		if *text != "" {
			tags = append(tags, name+"="+url.QueryEscape(*text))
		}
	}
	for _, partial := range e.replaces {
		tags = append(tags, replacesTag+"="+url.QueryEscape(partial))
	}
	for source, size := range e.sizes {
		tags = append(tags, sizePrefix+url.QueryEscape(source)+"="+strconv.FormatInt(size, 10))
	}

	slices.Sort(tags)
	return tags
}

// describeSnapshot is the reverse of listTags. Anybody who can write to the repository can choose tags.
func describeSnapshot(s restic.Snapshot) (_ Entry, isBackup bool) {
	e := Entry{Began: s.Time, Snapshot: sanitize.Line(s.ID), IsVerified: slices.Contains(s.Tags, verifiedTag), sizes: map[string]int64{}}
	fields := e.taggedFields()
	for _, tag := range s.Tags {
		name, escaped, _ := strings.Cut(tag, "=")
		if source, isSize := strings.CutPrefix(name, sizePrefix); isSize {
			source, _ = url.QueryUnescape(source)
			e.sizes[source], _ = strconv.ParseInt(escaped, 10, 64)
		} else if name == replacesTag {
			e.replaces = append(e.replaces, escaped)
		} else if field := fields[name]; field != nil {
			text, _ := url.QueryUnescape(escaped)
			*field = sanitize.Line(text)
		}
	}

	isPlainName := filepath.IsLocal(e.Name) && e.Name == filepath.Base(e.Name)
	return e, e.Service != "" && isPlainName && e.Occasion() == ""
}

// listSnapshots returns the backups of all services in a repository, newest first.
func listSnapshots(ctx context.Context, repository *restic.Repository) (entries []Entry, _ error) {
	snapshots, err := repository.List(ctx, ownTag)
	for _, s := range snapshots {
		if e, isBackup := describeSnapshot(s); isBackup {
			entries = append(entries, e)
		}
	}

	entries = dropReplaced(entries)
	sortNewestFirst(entries)
	return entries, err
}

// dropReplaced leaves out partial snapshots. It also clears each claim to replace anything but such a
// snapshot of the same backup, since retention deletes those too.
func dropReplaced(entries []Entry) []Entry {
	nameOf := map[string]string{}
	for _, e := range entries {
		nameOf[e.Snapshot] = e.Name
	}

	var partial []string
	for i, e := range entries {
		entries[i].replaces = slices.DeleteFunc(e.replaces, func(id string) bool { return nameOf[id] != e.Name })
		partial = append(partial, entries[i].replaces...)
	}
	return slices.DeleteFunc(entries, func(e Entry) bool { return slices.Contains(partial, e.Snapshot) })
}

func sortNewestFirst(entries []Entry) {
	slices.SortStableFunc(entries, func(a, b Entry) int { return cmp.Or(b.Began.Compare(a.Began), cmp.Compare(b.Name, a.Name)) })
}

// listEverywhere returns the backups in a service's directory and in its repository, whosever they are.
// With an error, it has only the former.
func listEverywhere(ctx context.Context, f *fleet.Fleet, s fleet.Service) (entries []Entry, unread error) {
	home, _ := findHome(s) // then there are none
	for _, local := range listFolders(home) {
		entries = append(entries, local.describe())
	}
	if s.Backups.Offsite == nil {
		return entries, nil
	}

	repository, err := restic.Open(ctx, f, s.Backups.Offsite)
	if err != nil {
		return entries, err
	}
	snapshots, err := listSnapshots(ctx, repository)

	for _, stored := range snapshots {
		switch i := slices.IndexFunc(entries, func(e Entry) bool { return e.Name == stored.Name }); {
		case i < 0:
			entries = append(entries, stored)
		case entries[i].Flaw == lacksFiles:
			entries[i] = stored
		default:
			entries[i].Snapshot = stored.Snapshot
		}
	}
	sortNewestFirst(entries)
	return entries, err
}

// List returns the backups that have a service's name, newest first. It needs no server. If the
// repository cannot be read, it returns why, and the backups on this machine.
func List(ctx context.Context, f *fleet.Fleet, s fleet.Service) (_ []Entry, unread error) {
	entries, unread := listEverywhere(ctx, f, s)
	return slices.DeleteFunc(entries, func(e Entry) bool { return e.Service != s.Name }), unread
}

// HasLatest reports whether any of the backups counts for "latest".
func HasLatest(entries []Entry, s fleet.Service) bool {
	return len(keepRequested(slices.Clone(entries), s, nil)) > 0
}

// Remarks returns what sets a backup apart from the service's ordinary ones.
func (e Entry) Remarks(s fleet.Service) string {
	remarks := []string{e.Flaw, e.Occasion()}
	if e.BeforeMigration {
		remarks = append(remarks, "before migration")
	}
	if e.predatesEnvironment(s) {
		remarks = append(remarks, "no environment")
	} else if !e.IsOf(s) {
		remarks = append(remarks, "of "+e.Origin.String())
	}
	return strings.Join(slices.DeleteFunc(remarks, func(text string) bool { return text == "" }), ", ")
}

func (o Origin) String() string {
	return sanitize.Line(cmp.Or(o.Alias, o.Site, o.Service+" in "+cmp.Or(o.Environment, "no environment")))
}
