package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/services/data"
	"ringside/backends/base/human"
	"ringside/backends/base/network"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
	"ringside/backends/fleet"
)

// Gap is data on the server that a backup lacks.
type Gap struct {
	Name   string `json:"name"`             // for the configuration
	Source string `json:"source,omitempty"` // the Key of what it is in
	Text   string `json:"text"`
	Cure   string `json:"cure"`             // the list under backups: in which the name closes the gap; "" if another backup may
	Engine string `json:"engine,omitempty"` // if that has not answered

	isDatabase bool
	remedy     string // what to do before another backup, if that is known
}

// isLasting reports whether no second attempt could save it.
func (g Gap) isLasting() bool { return g.Cure != "" }

// The lists under backups:.
const (
	byExcept  = "except"
	byInclude = "include"
	byPause   = "pause"
)

// limitError says why something cannot be saved as the service is set up.
type limitError struct{ why, cure string }

func (e limitError) Error() string { return e.why }

// describeCures says how to close the gaps. Only the lasting ones get lines for the configuration.
func describeCures(s fleet.Service, gaps []Gap) (lines []string) {
	for _, gap := range gaps {
		line := "To save it, " + cmp.Or(gap.remedy, "fix that") + ", and back up again."
		if !gap.isLasting() && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}

	b := s.Backups
	for _, cure := range []struct {
		key, purpose string
		names        []string
	}{{byInclude, "save it", b.Include}, {byPause, "save it by pausing its containers for longer", b.Pause}, {byExcept, "do without it", b.Except}} {
		names := slices.Clone(cure.names)
		for _, gap := range gaps {
			helps := gap.Cure == cure.key || cure.key == byExcept && gap.isLasting()
			if helps && !slices.Contains(names, gap.Name) {
				names = append(names, gap.Name)
			}
		}
		if len(names) == len(cure.names) {
			continue
		}

		list, _ := json.Marshal(names) // which is YAML too
		if b.IsConfigured() {
			lines = append(lines, fmt.Sprintf("To %s, set under backups:  %s: %s", cure.purpose, cure.key, list))
		} else {
			lines = append(lines, fmt.Sprintf("To %s, add to the service:  backups: {%s: %s}", cure.purpose, cure.key, list))
		}
	}
	return lines
}

// saver writes one backup.
type saver struct {
	copier
	found *data.List
	pr    actions.Progress

	isFatal           func(Gap) bool // such a gap leaves no backup at all
	isAnySize         bool           // directories need not be included
	isBeforeMigration bool
	isForOffsite      bool
	isBesideLiveData  bool
	inUse             string // see floor

	floor     *floor // set by save
	draft     *draft
	gaps      []Gap
	unmounted []string         // the data outside volumes that is no gap
	watchdog  *docker.Watchdog // of the container of withFiles, once that has copies of databases
}

func itemsOf(sources []data.Source) (items []Item) {
	for _, s := range sources {
		items = append(items, Item{Source: s})
	}
	return items
}

// save writes as much of the items as it can. Databases come first, so that they have room, and so that
// every file that they refer to is in the archives.
func (s *saver) save(ctx context.Context, items []Item, dir string) (m Manifest, err error) {
	now, err := readServerTime(ctx, s.world, s.found.Service)
	if err != nil {
		return m, err
	}
	m = s.beginManifest(ctx, now)
	m.Occasion = Entry{Name: filepath.Base(dir), Origin: Origin{Service: m.Service}}.Occasion()

	s.floor = s.newFloor(ctx, s.pr, s.found, &folder{Manifest: newManifest(s.found, now), dir: dir})
	s.floor.inUse = s.inUse
	s.floor.makeRoom(0, minReserve)
	if s.draft, err = beginDraft(dir, s.pr); err != nil {
		return m, err
	}
	defer os.RemoveAll(s.draft.dir)
	s.draft.isBesideLiveData = s.isBesideLiveData
	s.draft.floor = s.floor

	slices.SortStableFunc(items, func(a, b Item) int { return cmp.Or(cmp.Compare(b.Kind, a.Kind), cmp.Compare(a.Directory, b.Directory)) })
	checkedGaps := 0
	for _, phase := range []func(context.Context, *Item){s.saveDatabases, s.saveFiles} {
		for i := range items {
			before := s.draft.meter.done
			phase(ctx, &items[i])
			if err := cmp.Or(ctx.Err(), s.findFatalGap()); err != nil {
				return m, err
			}
			if len(s.gaps) > checkedGaps && network.WasLost(ctx) { // the next attempt may have them
				return m, errors.New(s.gaps[len(s.gaps)-1].Text)
			}
			checkedGaps = len(s.gaps)
			if size := s.draft.meter.done - before; size > 0 {
				s.pr.Detail("%s: %s", items[i].Source, human.Size(size))
			}
		}
	}

	m.Items = slices.DeleteFunc(items, func(it Item) bool { return it.allFiles() == nil })
	m.Missing = s.gaps
	for _, gap := range s.gaps {
		m.LeftOut = append(m.LeftOut, gap.Text)
	}
	if len(m.Items) == 0 {
		return m, errNothingSaved
	}

	if err := s.checkNoRestoreSince(ctx, s.found); err != nil {
		return m, err
	}
	return m, s.draft.finish(m, dir)
}

var errNothingSaved = errors.New("nothing could be saved")

// newManifest returns one that says only whose backup it is.
func newManifest(found *data.List, now time.Time) Manifest {
	return Manifest{Service: found.Name, Environment: found.Environment, Project: found.Project, Site: found.SiteURL(), Alias: aliasOf(found.Service), Began: now.UTC()}
}

func (s *saver) beginManifest(ctx context.Context, now time.Time) Manifest {
	m := newManifest(s.found, now)
	m.Engines = s.service.Engines
	m.Release, m.LiveRun = readLiveRelease(ctx, s.world, s.service)
	m.Jobs = s.found.History.JobsOnData()
	m.NewServerSince = findNewServerSince(s.found.History)
	m.LeftOut = append(listLeftOut(ctx, s.found), s.unmounted...)
	m.BeforeMigration = s.isBeforeMigration
	m.ForOffsite = s.isForOffsite

	for _, source := range s.found.Sources {
		if source.ExceptsDatabase() {
			m.Excepted = append(m.Excepted, source.Key())
		}
	}
	return m
}

// listLeftOut names what a complete backup lacks.
func listLeftOut(ctx context.Context, found *data.List) []string {
	texts := slices.Clone(found.Remarks)
	for _, name := range found.Backups.Except {
		texts = append(texts, name+", which backups.except excludes")
	}
	return append(texts, describeOutside(ctx, found)...)
}

// How the texts about databases outside the service begin. Manifests have them too.
const (
	externalDatabase = "the external database "
	doubtfulDatabase = "perhaps the database "
	unreadDatabases  = "any external database"
)

func describeOutside(ctx context.Context, found *data.List) (texts []string) {
	outside, err := found.ReadOutside(ctx)
	for _, o := range outside {
		named := fmt.Sprintf("%s, which %s points to", o, o.Variable)
		if o.MayBeOwn {
			texts = append(texts, doubtfulDatabase+named+"; Ringside cannot tell whether it is the service's own")
		} else {
			texts = append(texts, externalDatabase+named)
		}
	}
	if err != nil {
		texts = append(texts, unreadDatabases+"; the variables could not be read: "+fleet.Reason(err))
	}
	return texts
}

// dropOutside removes what describeOutside has said when a backup was made. A restore asks again.
func dropOutside(leftOut []string) []string {
	return slices.DeleteFunc(slices.Clone(leftOut), func(text string) bool {
		return strings.HasPrefix(text, externalDatabase) || strings.HasPrefix(text, doubtfulDatabase) || strings.HasPrefix(text, unreadDatabases)
	})
}

// addUnreachable adds the gaps for data that is in no source.
func (s *saver) addUnreachable(ctx context.Context) {
	for _, silent := range s.found.Silent {
		s.gaps = append(s.gaps, Gap{
			Name:       "any data on " + silent.Name,
			Engine:     silent.Name,
			Text:       sanitize.Line("any data on " + silent.Name + ", which does not answer: " + fleet.Reason(silent.Err)),
			isDatabase: s.found.Absent != nil,
			remedy:     "bring " + silent.Name + " back",
		})
	}
	for _, part := range s.found.Absent {
		if s.found.Silent == nil && !slices.Contains(s.service.Backups.Except, part) {
			s.gaps = append(s.gaps, Gap{Name: part, Text: "any data of " + part + ", which has no container", remedy: "deploy with --swap --start-missing"})
		}
	}

	unmounted, err := s.found.FindUnmounted(ctx)
	for _, u := range unmounted {
		const why = ", which is in no volume, and is deleted with its container"
		if u.IsSQLite {
			s.gaps = append(s.gaps, Gap{Name: u.Name, Text: "the database " + u.Name + why, Cure: byExcept})
		} else {
			s.unmounted = append(s.unmounted, "the data in "+u.Name+why)
		}
	}
	if err != nil {
		s.unmounted = append(s.unmounted, "any data outside volumes; the containers' files could not be read: "+fleet.Reason(err))
	}
}

func (s *saver) findFatalGap() error {
	if i := slices.IndexFunc(s.gaps, s.isFatal); i >= 0 {
		return errors.New(s.gaps[i].Text)
	}
	return nil
}

// addGap notes why a source is missing, or the named thing within it.
func (s *saver) addGap(source data.Source, within string, cause error) *Gap {
	gap := Gap{Name: path.Join(source.Name(), within), Source: source.Key()}
	what := source.String()
	if within != "" {
		what = within + " of " + what
	}
	gap.Text = sanitize.Line(what + ": " + cause.Error())

	if limit, ok := errors.AsType[limitError](cause); ok {
		gap.Cure = limit.cure
	} else if lacksRoom(cause) {
		gap.remedy = "free some space"
	}
	s.gaps = append(s.gaps, gap)
	return &s.gaps[len(s.gaps)-1]
}

func (s *saver) addMissingDatabase(source data.Source, within string, cause error) {
	s.addGap(source, within, cause).isDatabase = true
}

func (s *saver) fileName(it *Item, name string) string {
	if len(s.service.Engines) > 1 {
		name = it.Engine + "." + name
	}
	return url.PathEscape(name)
}

func (s *saver) saveDatabases(ctx context.Context, it *Item) {
	save := s.saveDatabaseFiles
	if it.IsServer() {
		save = s.saveServer
	}
	if err := save(ctx, it); err != nil {
		s.addMissingDatabase(it.Source, "", err)
	}
}

func (s *saver) saveServer(ctx context.Context, it *Item) error {
	if err := it.CheckReadable(); err != nil {
		return err
	}
	var patience time.Duration
	if it.Owner != nil {
		patience = restartLimit - max(0, time.Since(it.Owner.Started))
	}

	server := dump.Server{Engine: s.found.On(it.Engine).Engine, Container: it.Container, Kind: it.Kind}
	catalog, err := awaitServer(ctx, server, patience)
	if err != nil {
		return err
	}
	if it.Without, err = server.FindHidden(ctx, catalog); err != nil {
		return err
	}
	for _, name := range it.Without {
		if !slices.Contains(it.Inner, name) {
			s.addMissingDatabase(it.Source, name, limitError{"it needs root's password in the container's variables", byExcept})
		}
	}

	it.Catalog = dump.Catalog{User: catalog.User, Main: catalog.Main}
	for _, d := range catalog.Databases {
		if slices.Contains(it.Inner, d.Name) {
			continue
		}
		name := s.fileName(it, it.Part+"."+d.Name+dump.Extension(it.Kind))
		if err := s.draft.write(name, func(w io.Writer) error { return server.Save(ctx, d.Name, w) }); err != nil {
			s.addMissingDatabase(it.Source, d.Name, err)
			continue
		}
		it.Files = append(it.Files, name)
		it.Catalog.Databases = append(it.Catalog.Databases, d)
	}

	if it.Files != nil {
		it.Size, _ = server.Measure(ctx, it.Catalog.Databases...) // without it, a trial goes by the dumps
	}
	return s.saveAccounts(ctx, server, it)
}

func (s *saver) saveAccounts(ctx context.Context, server dump.Server, it *Item) error {
	field, name := &it.Roles, s.fileName(it, it.Part+".roles.sql")
	if it.Kind == dump.MySQL { // PART.accounts.sql may be a database's
		field, name = &it.Accounts, s.fileName(it, it.Part+"-accounts.sql")
	}

	err := s.draft.write(name, func(w io.Writer) error { return server.SaveAccounts(ctx, w) })
	if err != nil {
		return fmt.Errorf("its accounts: %w", err)
	}
	*field = name
	return nil
}
