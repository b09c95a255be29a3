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
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/exposure"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker/compose"
)

// judgeImage warns of an older version, unless the user has asked for it by its tag.
func (p *planner) judgeImage(was, m record.Member) {
	oldRepository, oldTag := familiarName(was.Named)
	repository, tag := familiarName(m.Named)
	isOlder := repository == oldRepository && record.LowerVersion(tag, oldTag)

	switch {
	case isOlder && p.plan.CopyOf != "":
		p.Add("compose/older", actions.Warn, p.service.Name+"/"+m.Name, "is downgraded from %s to %s, which may be unable to read the current data", oldTag, tag)
	case isOlder && p.plan.Image != ":"+tag:
		p.Add("compose/older", actions.Warn, p.service.Name+"/"+m.Name,
			"is downgraded from %s to %s, which may be unable to read the current data; check that your Compose file and .env are up to date", oldTag, tag)
	case repository != oldRepository || tag != oldTag:
		p.Lead("digest/release", p.service.Name, "%s becomes %s", cmp.Or(was.Named, "a build"), cmp.Or(m.Named, "a build"))
	}
}

// maxUntracked keeps a release's record small.
const maxUntracked = 100

// judgeLostFiles warns of live files that no commit has removed, and that this checkout lacks. One with a
// new file of its kind beside it was renamed, as the hashed assets of a build are.
func (p *planner) judgeLostFiles(d *definition, live *record.Layout) {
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
		p.Add("differs/files-removed", actions.Warn, p.service.Name, "loses files that are not in Git, and not in this checkout: %s; copy them from %s on the server",
			human.Few(lost, 5), live.Directory)
	}
}

// noteOpenParts names those that keep a failed release from going back with its data.
func (p *planner) noteOpenParts() {
	for _, m := range p.plan.Layout.Members {
		if !m.Public || m.Late {
			continue
		}

		fix := ""
		if m.Database {
			fix = "; to change that, publish its port on 127.0.0.1 only"
		}
		p.Lead("in-place/open", p.service.Name+"/"+m.Name, "can be reached while the site is offline, so Ringside will not restore the data automatically if the release fails%s", fix)
	}
}

func (p *planner) judgeExposure(ctx context.Context, d *definition) {
	for _, m := range p.plan.Layout.Members {
		part := d.part(m.Name)
		live := p.now.predecessorOf(p.service, m.Name, p.plan.Was.Run)
		if m.Public {
			isBehindProxy := func(port compose.OpenPort) bool { return exposure.IsBehindProxy(p.service, m.Name, port.Number) }
			exposure.JudgePorts(&p.Findings, p.service.Name+"/"+m.Name, slices.DeleteFunc(slices.Clone(part.OpenPorts), isBehindProxy), live)
		}
		if m.Image == "" { // otherwise it keeps its image
			exposure.JudgeBuild(ctx, &p.Findings, p.service.Name, part.Build, p.engine, live)
		}
		if m.Image == "" && !slices.Contains(p.plan.KeptBases, m.Name) {
			bases := services.BaseCheck{Fleet: p.env.Fleet, Engine: p.engine, Subject: p.service.Name, IsRebuild: p.plan.Rebuilds}
			bases.JudgePart(ctx, &p.Findings, part.Build)
		}
	}
}

// describeData notes what judgeRollbackData compares.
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

// judgeRollbackData warns if the release of a rollback would not find today's data, or may not get into its database.
func (p *planner) judgeRollbackData(live *record.Layout) {
	for _, m := range p.plan.Layout.Members {
		now := live.Member(m.Name)
		for _, mountPoint := range slices.Sorted(maps.Keys(m.Mounts)) {
			if today := now.Mounts[mountPoint]; today != "" && today != m.Mounts[mountPoint] {
				p.AddOnce("data/left", actions.Warn, p.service.Name, "%s uses %s, but the current data is in %s; to keep that data, deploy the old version with the current Compose file",
					p.plan.newName(), m.Mounts[mountPoint], today)
			}
		}
		if m.Login != "" && now.Login != "" && m.Login != now.Login {
			p.Add("data/password", actions.Warn, p.service.Name, "%s has an old password for %s, which may be rejected; deploy the old version with the current variables instead", p.plan.newName(), m.Name)
		}
	}
}
