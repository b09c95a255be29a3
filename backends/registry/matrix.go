package registry

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/imagename"
	"ringside/backends/base/match"
	"ringside/backends/fleet"
)

// Running is one container and the image it runs.
type Running struct {
	Engine, Site, Environment string
	Container, ID             string
	Image, Tag                string    // "registry.tyo.example:5000/team/web", "1.9.2"; Tag is "" if not run by tag
	Digest                    string    // the image's repository digest; "" if the engine has none
	Created                   time.Time // when the container was created; zero if unknown
}

// Row is one tag across all registries and engines.
type Row struct {
	Repository, Tag string // at the source
	Cells           []Cell // in column order
	In              []In   // in sync order
	Running         []Run  // sorted by site, engine, container
}

// In is a tag as seen by one sync.
type In struct {
	Sync       *Facts
	Repository *Repository
	*Tag
}

// Cell is a tag in one registry.
type Cell struct {
	Digest string // "" if the tag is absent or unknown
	Known  bool
}

// Run is a container that runs a synced tag.
type Run struct {
	Running
	Registry   string // the registry its image came from
	Repository string // name at the sync's source
	State      RunState
}

// RunState is how a container's image compares with its tag in the registry.
type RunState string

// States of a container's image.
const (
	Runs      RunState = "same"    // the tag points to the same image
	RunsMoved RunState = "moved"   // the tag points to a different image
	RunsGone  RunState = "gone"    // the tag no longer exists
	RunsOther RunState = "unknown" // a digest is unknown, or the comparison is out of date
)

// Join compares each container that runs a synced image with its registry. If several syncs
// cover the image, the latest sweep wins. A container that does not match but was created
// after that sweep is RunsOther, since its image may have been pushed in between. Join does
// no I/O and looks up only each container's tag, so it stays cheap with many tags.
func Join(syncs []*Facts, registries []fleet.Registry, running []Running) (out []Run) {
	for _, r := range running {
		if r.Tag == "" {
			continue
		}
		where, repository := SplitImage(r.Image, registries)
		if where == "" {
			continue
		}
		run, at := Run{Running: r, Registry: where, State: RunsOther}, time.Time{}
		for _, f := range syncs {
			source, ok := f.sourceOf(where, repository)
			if !ok || !f.covers(source, r.Tag) {
				continue
			}
			looked, _ := f.Repository(source)
			if !looked.Checked.After(at) {
				continue
			}
			t, _ := f.Find(source, r.Tag)
			cell := t.cell(where == f.From.Registry)
			at, run.Repository, run.State = looked.Checked, source, r.compare(cell)
			if run.State == RunsMoved && f.Current[r.ID] == cell.Digest {
				run.State = Runs
			}
			if r.Created.After(at) && run.State != Runs {
				run.State = RunsOther
			}
		}
		if !at.IsZero() {
			out = append(out, run)
		}
	}
	return out
}

// compare compares a container's image with its tag in a registry.
func (r Running) compare(c Cell) RunState {
	switch {
	case c.Known && c.Digest == "":
		return RunsGone
	case !c.Known || r.Digest == "":
		return RunsOther
	case c.Digest == r.Digest:
		return Runs
	}
	return RunsMoved
}

// cell returns one side of the tag. The zero Tag counts as known to be absent.
func (t Tag) cell(source bool) Cell {
	digest := t.Target
	if source {
		digest = t.Source
	}
	return Cell{digest, t.State != Unknown || digest != ""}
}

// Matrix joins the syncs' results with the running containers. It returns one row per tag,
// and the registry name for each column of cells. Containers whose images belong to no sync
// are omitted. Matrix does no I/O.
func Matrix(syncs []*Facts, registries []fleet.Registry, running []Running) (columns []string, rows []Row) {
	m := &joiner{column: map[string]int{}, at: map[[2]string]int{}}
	for _, f := range syncs {
		for _, name := range []string{f.From.Registry, f.To.Registry} {
			if _, ok := m.column[name]; !ok {
				m.column[name] = len(columns)
				columns = append(columns, name)
			}
		}
	}
	for _, f := range syncs {
		m.add(f)
	}
	for _, r := range Join(syncs, registries, running) {
		row := m.row(r.Repository, r.Tag)
		row.Running = append(row.Running, r)
		if r.State == RunsGone && len(row.In) == 0 {
			m.nowhere(row, syncs)
		}
	}
	for i := range m.rows {
		slices.SortFunc(m.rows[i].Running, func(a, b Run) int {
			return cmp.Or(strings.Compare(a.Site, b.Site), strings.Compare(a.Engine, b.Engine), strings.Compare(a.Container, b.Container))
		})
	}
	slices.SortFunc(m.rows, func(a, b Row) int {
		return cmp.Or(strings.Compare(a.Repository, b.Repository), match.Tags(a.Tag, b.Tag))
	})
	return columns, m.rows
}

type joiner struct {
	column map[string]int    // column index, by registry
	at     map[[2]string]int // row index, by repository and tag
	rows   []Row
}

// row returns a tag's row, adding it if needed. The pointer is valid until the next call.
func (m *joiner) row(repository, tag string) *Row {
	key := [2]string{repository, tag}
	i, known := m.at[key]
	if !known {
		i = len(m.rows)
		m.at[key] = i
		m.rows = append(m.rows, Row{Repository: repository, Tag: tag, Cells: make([]Cell, len(m.column))})
	}
	return &m.rows[i]
}

// nowhere marks a tag as known to be absent from the registries of every sync that covers
// it.
func (m *joiner) nowhere(row *Row, syncs []*Facts) {
	for _, f := range syncs {
		if f.covers(row.Repository, row.Tag) {
			row.Cells[m.column[f.From.Registry]].Known = true
			row.Cells[m.column[f.To.Registry]].Known = true
		}
	}
}

func (m *joiner) add(f *Facts) {
	from, to := m.column[f.From.Registry], m.column[f.To.Registry]
	for _, r := range f.Repositories {
		for i := range r.Tags {
			t := &r.Tags[i]
			row := m.row(r.Name, t.Name)
			row.In = append(row.In, In{f, r, t})
			row.Cells[from].learn(t.cell(true))
			row.Cells[to].learn(t.cell(false))
		}
	}
}

// learn sets c unless it is already known. Two syncs may cover the same registry.
func (c *Cell) learn(new Cell) {
	if !c.Known {
		*c = new
	}
}

// SplitImage splits an image name, as an engine reports it, into a fleet registry and a
// repository. registry is "" if the host is not in the fleet.
func SplitImage(image string, registries []fleet.Registry) (registry, repository string) {
	host, rest := locateRepository(image)
	for _, r := range registries {
		if r.Address == host || slices.ContainsFunc(r.Names, func(n string) bool { return strings.EqualFold(n, host) }) {
			return r.Name, rest
		}
	}
	return "", rest
}

// locateRepository returns where Docker looks for a repository.
func locateRepository(image string) (host, repository string) {
	host, repository = imagename.CutRegistry(image)
	switch {
	case host != "":
		return strings.ToLower(host), repository
	case strings.Contains(repository, "/"):
		return hub, repository
	}
	return hub, "library/" + repository
}

// sourceOf maps a repository on either side of the sync to its source name.
func (f *Facts) sourceOf(registry, repository string) (source string, ok bool) {
	switch registry {
	case f.From.Registry:
		return repository, true
	case f.To.Registry:
		for _, r := range f.Repositories {
			if r.Target == repository {
				return r.Name, true
			}
		}
	}
	return "", false
}

// covers reports whether a tag belongs to the sync and its repository has been compared. If
// not, the tag's absence from f means nothing.
func (f *Facts) covers(repository, tag string) bool {
	if f.picks == nil || !f.picks(repository, tag) {
		return false
	}
	r, found := f.Repository(repository)
	return found && !r.Checked.IsZero()
}
