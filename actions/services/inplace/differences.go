package inplace

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services/data"
	"ringside/actions/services/exposure"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
)

// judgeImage warns of an older version, unless the user has asked for it by its tag.
func (l *planner) judgeImage(was, m record.Member) {
	oldRepository, oldTag := familiarName(was.Named)
	repository, tag := familiarName(m.Named)
	isOlder := repository == oldRepository && record.LowerVersion(tag, oldTag)

	switch {
	case isOlder && l.p.Image != ":"+tag:
		l.Add("compose/older", actions.Warn, l.s.Name+"/"+m.Name,
			"is downgraded from %s to %s, which may be unable to read the current data; check that your Compose file and .env are up to date", oldTag, tag)
	case repository != oldRepository || tag != oldTag:
		l.Lead("digest/release", l.s.Name, "%s becomes %s", cmp.Or(was.Named, "a build"), cmp.Or(m.Named, "a build"))
	}
}

// maxUntracked keeps a release's record small.
const maxUntracked = 100

// judgeLostFiles warns of live files that no commit has removed, and that this checkout lacks. One with a
// new file of its kind beside it was renamed, as the hashed assets of a build are.
func (l *planner) judgeLostFiles(d *definition, live *record.Layout) {
	var lost []string
	for _, file := range live.Untracked {
		takesItsPlace := func(other string) bool {
			return path.Dir(other) == path.Dir(file) && path.Ext(other) == path.Ext(file) && !slices.Contains(live.Untracked, other)
		}
		stays := d.files[file] != "" || isWithin(file, d.layout.Data...)
		if !stays && !slices.ContainsFunc(d.Untracked, takesItsPlace) {
			lost = append(lost, sanitize.Line(strings.TrimPrefix(file, live.Directory+"/")))
		}
	}

	if lost != nil {
		l.Add("differs/files-removed", actions.Warn, l.s.Name, "loses files that are not in Git, and not in this checkout: %s; copy them from %s on the server",
			human.Few(lost, 5), live.Directory)
	}
}

// noteOpenParts names those that keep a failed release from going back with its data.
func (l *planner) noteOpenParts() {
	for _, m := range l.p.Layout.Members {
		if !m.Public || m.Late {
			continue
		}

		cure := ""
		if m.Database {
			cure = "; to change that, publish its port on 127.0.0.1 only"
		}
		l.Lead("in-place/open", l.s.Name+"/"+m.Name, "can be reached while the site is closed, so Ringside will not restore the data automatically if the release fails%s", cure)
	}
}

func (l *planner) judgeExposure(ctx context.Context, d *definition) {
	for _, m := range l.p.Layout.Members {
		part, live := d.part(m.Name), l.now.predecessorOf(l.s, m.Name, l.p.Was.Run)
		if m.Public {
			exposure.JudgePorts(&l.Findings, l.s.Name+"/"+m.Name, part.OpenDatabasePorts, live)
		}
		if m.Image == "" { // otherwise it keeps its image
			exposure.JudgeBuild(ctx, &l.Findings, l.s.Name, part.Build, l.engine, live)
		}
	}
}

// describeData notes what judgeReturn compares.
func (d *definition) describeData(m *record.Member) {
	m.Mounts = map[string]string{}
	for _, mount := range d.Document.Storage(m.Name) {
		isShipped := slices.Contains(d.part(m.Name).Shipped, mount.Source()) && d.Data[mount.Source()] == ""
		if data.IsIn(mount) && mount.Source() != "" && !isShipped {
			m.Mounts[mount.Path] = mount.Source()
		}
	}
	if m.Database {
		passwords := slices.Compact(slices.Sorted(slices.Values(redact.InVariables(d.specOf(m.Name).Config.Env))))
		m.Login = fmt.Sprintf("%.4s", actions.Hash(passwords...))
	}
}

// judgeReturn warns if the release of a rollback would not find today's data, or may not get into its database.
func (l *planner) judgeReturn(live *record.Layout) {
	for _, m := range l.p.Layout.Members {
		now := live.Member(m.Name)
		for _, at := range slices.Sorted(maps.Keys(m.Mounts)) {
			if today := now.Mounts[at]; today != "" && today != m.Mounts[at] {
				l.AddOnce("data/left", actions.Warn, l.s.Name, "%s uses %s, but the current data is in %s; to keep that data, deploy the old version with the current Compose file",
					l.p.newName(), m.Mounts[at], today)
			}
		}
		if m.Login != "" && now.Login != "" && m.Login != now.Login {
			l.Add("data/password", actions.Warn, l.s.Name, "%s has an old password for %s, which may be rejected; deploy the old version with the current variables instead", l.p.newName(), m.Name)
		}
	}
}
