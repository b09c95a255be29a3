package registries

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/registry"
	"ringside/views/kit"
)

// repositoryTags is what one sync knows of a repository.
type repositoryTags struct {
	name   string
	tags   []odd // the highest version first
	worst  registry.State
	behind int
	oldest odd // of those that are behind
}

// repositoriesOf returns each sync's repositories, worst first. Their tags do not include signatures and other referrers.
func repositoriesOf(list []*tag) map[string][]*repositoryTags {
	all := map[string][]*repositoryTags{}
	known := map[*registry.Repository]*repositoryTags{}
	for _, t := range slices.Backward(list) {
		for _, in := range t.In {
			r := known[in.Repository]
			if r == nil {
				r = &repositoryTags{name: in.Repository.Name, worst: registry.Equal}
				known[in.Repository] = r
				all[in.Sync.Sync] = append(all[in.Sync.Sync], r)
			}
			r.add(odd{t, in})
		}
	}

	for _, list := range all {
		slices.SortFunc(list, func(a, b *repositoryTags) int {
			return cmp.Or(rank(a.worst)-rank(b.worst), strings.Compare(a.name, b.name))
		})
	}
	return all
}

func (r *repositoryTags) add(t odd) {
	if t.in.Subject == "" {
		r.tags = append(r.tags, t)
	}
	if t.in.State != registry.Extra && rank(t.in.State) < rank(r.worst) {
		r.worst = t.in.State
	}
	if !behind(t.in.State) {
		return
	}

	r.behind++
	if r.behind == 1 || t.in.Since.Before(r.oldest.in.Since) {
		r.oldest = t
	}
}

// pickTags returns n of its tags: those that differ, the newest, those that run, and then the next newest.
func (r *repositoryTags) pickTags(n int) []odd {
	picked := map[*tag]bool{}
	for _, matters := range []func(odd) bool{
		func(t odd) bool { return behind(t.in.State) },
		func(t odd) bool { return t.tag == r.tags[0].tag },
		func(t odd) bool { return len(t.Running) > 0 },
		func(odd) bool { return true },
	} {
		for _, t := range r.tags {
			if len(picked) < n && matters(t) {
				picked[t.tag] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(r.tags), func(t odd) bool { return !picked[t.tag] })
}

// repositoryRow is a line of the table: a repository, or one of its tags.
type repositoryRow struct {
	sign                               string
	name, source, target, behind, runs string
}

// drawRepositories draws a sync's repositories in at most so many rows. If those allow it, each has its tags below it.
func (s *Screen) drawRepositories(p *pair, w, rows int) []string {
	t, all := s.look.Theme, s.repositories[p.Spec.Name]
	if len(all) == 0 || rows <= min(len(all), 2) {
		return nil
	}

	shown := all
	if len(all) >= rows {
		shown = all[:rows-2]
	}
	table := []repositoryRow{{" ", "REPOSITORY", "IN " + strings.ToUpper(p.Spec.From), "IN " + strings.ToUpper(p.Spec.To), "BEHIND", "RUNS"}}
	depth := fitTags(shown, rows-1-len(all))
	for _, r := range shown {
		table = append(table, s.summarise(p, r, depth > 0))
		for _, tag := range r.pickTags(depth) {
			table = append(table, s.describeTag(tag))
		}
	}

	lines := layOutRepositories(t, table, w)
	lines[0] = t.Dim.Paint(lines[0])
	if len(shown) < len(all) {
		lines = append(lines, t.Dim.Paint(fmt.Sprintf("   and %d more: press enter", len(all)-len(shown))))
	}
	return lines
}

// fitTags returns how many tags of each repository fit in the rows. A single one is in the repository's own row.
func fitTags(repositories []*repositoryTags, rows int) (depth int) {
	for n := 2; n <= rows; n++ {
		need := 0
		for _, r := range repositories {
			need += min(n, len(r.tags))
		}
		if need > rows {
			break
		}
		depth = n
	}
	return depth
}

// summarise gives the newest tag on each side or, if the tags follow, their number.
func (s *Screen) summarise(p *pair, r *repositoryTags, tagsFollow bool) repositoryRow {
	t, look := s.look.Theme, states[rank(r.worst)].sign
	if s.old[p.Spec.Name] {
		look = unsure
	}
	glyph, style := look.Look(t)
	row := repositoryRow{sign: style.Paint(glyph), name: r.name}
	if r.behind > 0 {
		row.behind = t.Warn.Paint(fmt.Sprintf("%d, %s", r.behind, describeWait(r.oldest, s.snap.Now)))
	}

	var inSource, inTarget int
	var running []string
	for _, tag := range r.tags {
		source, target := describeSides(t, tag)
		if tag.in.Source != "" {
			inSource++
			row.source = cmp.Or(row.source, source)
		}
		if tag.in.Target != "" {
			inTarget++
			row.target = cmp.Or(row.target, target)
		}
		if len(tag.Running) > 0 {
			running = append(running, tag.in.Name)
		}
	}

	switch {
	case r.worst == registry.Unknown && inSource*inTarget == 0:
		row.source = cmp.Or(row.source, t.Glyph.Unknown)
		row.target = cmp.Or(row.target, t.Glyph.Unknown)
	case tagsFollow:
		row.source = t.Dim.Paint(human.Count(inSource, "tag"))
		row.target = t.Dim.Paint(human.Count(inTarget, "tag"))
	default:
		row.source = cmp.Or(row.source, "-")
		row.target = cmp.Or(row.target, "-")
		row.runs = human.Few(running, 4)
	}
	return row
}

func (s *Screen) describeTag(tag odd) (row repositoryRow) {
	t := s.look.Theme
	row.sign = " "
	row.source, row.target = describeSides(t, tag)
	if behind(tag.in.State) {
		row.behind = t.Warn.Paint(describeWait(tag, s.snap.Now))
	}

	var containers []string
	for _, run := range tag.Running {
		name := s.snap.Fleet.NameParts(run.Container) + " on " + run.Engine
		if run.State == registry.RunsMoved {
			name += " (another image)"
		}
		containers = append(containers, name)
	}
	row.runs = human.Few(containers, 3)
	if row.runs != "" && s.unread(tag.tag) {
		row.runs = t.Glyph.Stale + row.runs
	}
	return row
}

func describeSides(t *kit.Theme, tag odd) (source, target string) {
	name := tag.in.Name
	switch tag.in.State {
	case registry.Equal:
		return name, name
	case registry.Gone:
		return name, t.Warn.Paint("missing")
	case registry.Moved:
		return name, t.Warn.Paint(name + ", differs")
	case registry.Extra:
		return "-", name
	}
	return name, t.Unknown.Paint("unknown")
}

func describeWait(tag odd, now time.Time) string { return sinceText(tag.in.Since, tag.in.Older, now) }

// layOutRepositories gives each column the width of its cells, up to a quarter of the whole.
func layOutRepositories(t *kit.Theme, table []repositoryRow, w int) (lines []string) {
	const gap = "  "
	var widths [4]int
	cellsOf := func(r repositoryRow) [4]string { return [4]string{r.name, r.source, r.target, r.behind} }
	for _, r := range table {
		for i, cell := range cellsOf(r) {
			widths[i] = max(widths[i], min(kit.Width(cell), w/4))
		}
	}

	for _, r := range table {
		line := " " + r.sign + " "
		for i, cell := range cellsOf(r) {
			line += kit.Fit(cell, widths[i], false, t.Glyph.Ellipsis) + gap
		}
		lines = append(lines, kit.Cut(line+r.runs, w, t.Glyph.Ellipsis))
	}
	return lines
}
