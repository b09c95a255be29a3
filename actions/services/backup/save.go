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
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services/data"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker/dump"
	"ringside/backends/fleet"
)

// Gap is data on the server that a backup lacks.
type Gap struct {
	Name   string `json:"name"`             // for the configuration
	Source string `json:"source,omitempty"` // the Key of what it is in
	Text   string `json:"text"`
	Cure   string `json:"cure"` // the list under backups: in which the name closes the gap

	isDatabase bool
	isLasting  bool // no second attempt could save it
}

// The lists under backups:.
const (
	byExcept  = "except"
	byInclude = "include"
	byPause   = "pause"
)

// limitError says why something cannot be saved as the service is set up.
type limitError struct{ why, cure string }

func (e limitError) Error() string { return e.why }

// describeCures returns the lines for the configuration that close the gaps.
func describeCures(s fleet.Service, gaps []Gap) (lines []string) {
	b := s.Backups
	hasSection := b.Directory != "" || b.BeforeMigration || len(b.Except)+len(b.Include)+len(b.Pause) > 0

	for _, cure := range []struct {
		key, purpose string
		names        []string
	}{{byInclude, "save it", b.Include}, {byPause, "save it with a longer pause", b.Pause}, {byExcept, "do without it", b.Except}} {
		names := slices.Clone(cure.names)
		for _, gap := range gaps {
			if (gap.Cure == cure.key || cure.key == byExcept) && !slices.Contains(names, gap.Name) {
				names = append(names, gap.Name)
			}
		}
		if len(names) == len(cure.names) {
			continue
		}

		list, _ := json.Marshal(names) // which is YAML too
		if hasSection {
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

	isFatal   func(Gap) bool // such a gap leaves no backup at all
	isAnySize bool           // directories need not be included

	draft *draft
	gaps  []Gap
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
	m = s.beginManifest(ctx)
	if s.draft, err = beginDraft(dir, s.pr); err != nil {
		return m, err
	}
	defer os.RemoveAll(s.draft.dir)

	slices.SortStableFunc(items, func(a, b Item) int { return cmp.Or(cmp.Compare(b.Kind, a.Kind), cmp.Compare(a.Directory, b.Directory)) })
	for _, phase := range []func(context.Context, *Item){s.saveDatabases, s.saveFiles} {
		for i := range items {
			before := s.draft.meter.done
			phase(ctx, &items[i])
			if err := cmp.Or(ctx.Err(), s.findFatalGap()); err != nil {
				return m, err
			}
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

func (s *saver) beginManifest(ctx context.Context) Manifest {
	return Manifest{
		Service:     s.service.Name,
		Environment: s.service.Environment,
		Project:     s.found.Project,
		Engines:     s.service.Engines,
		Began:       s.env.Now().UTC(),
		Release:     readLiveRelease(ctx, s.world, s.service),
		Jobs:        s.found.History.JobsOnData(),
		LeftOut:     listLeftOut(ctx, s.found),
	}
}

// listLeftOut names what a complete backup lacks.
func listLeftOut(ctx context.Context, found *data.List) []string {
	texts := slices.Clone(found.Remarks)
	for _, name := range found.Backups.Except {
		texts = append(texts, name+", which the configuration excepts")
	}

	outside, err := found.ReadOutside(ctx)
	for _, o := range outside {
		texts = append(texts, fmt.Sprintf("the outside database %s, which %s names", o, o.Variable))
	}
	if err != nil {
		texts = append(texts, "any outside database; the variables could not be read: "+fleet.Reason(err))
	}
	return texts
}

// addUnreachable adds the gaps for data that is in no source.
func (s *saver) addUnreachable(ctx context.Context) {
	for _, part := range s.found.Absent {
		if !slices.Contains(s.service.Backups.Except, part) {
			s.gaps = append(s.gaps, Gap{Name: part, Text: "any data of " + part + ", which has no container", Cure: byExcept})
		}
	}

	unmounted, err := s.found.FindUnmounted(ctx)
	for _, name := range unmounted {
		s.gaps = append(s.gaps, Gap{Name: name, Text: "the database " + name + ", which is in no volume, and goes with its container", Cure: byExcept})
	}
	if err != nil {
		s.pr.Log("not checked: whether a database is outside the volumes: %v", err)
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
	gap := Gap{Name: path.Join(source.Name(), within), Cure: byExcept, Source: source.Key()}
	what := source.String()
	if within != "" {
		what = within + " of " + what
	}
	gap.Text = sanitize.Line(what + ": " + cause.Error())

	if limit, ok := errors.AsType[limitError](cause); ok {
		gap.Cure = limit.cure
		gap.isLasting = true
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
