package remains

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/docker"
)

// statMost is the number of files whose origin Behind looks up.
const statMost = 32

// Legacy is what a container has outside volumes.
type Legacy struct {
	Settings   []string // the files that Compose or "docker cp" put there, which a successor needs too
	Findings   []actions.Finding
	Uncopyable error // why CarryOver would fail
}

// Behind reads the files of a container that is to be replaced.
func Behind(ctx context.Context, e *docker.Engine, c *docker.Container) (l Legacy) {
	subject := c.Engine + "/" + c.Name
	left, err := e.Left(ctx, c.ID)
	if err != nil || left.Written < 0 {
		l.Findings = append(l.Findings, actions.NotChecked("data/layer-unknown", subject, "files that it wrote outside volumes stay in the old container; their size is unknown"))
		return l
	}
	_, l.Uncopyable = listToCarry(left)

	l.Settings, err = e.Copied(ctx, c, likelySettings(left))
	for _, change := range left.Changes {
		if slices.Contains(strings.Split(c.Labels[LabelSettings], ":"), change.Path) && !slices.Contains(l.Settings, change.Path) {
			l.Settings = append(l.Settings, change.Path)
		}
	}

	switch {
	case err != nil || left.Changes == nil && left.Written > 0:
		l.Findings = append(l.Findings, actions.NotChecked("data/copied-unknown", subject, "cannot tell whether settings were copied into it; the new container would lack them"))
	case l.Settings != nil:
		f := actions.NewFinding("data/copied", actions.Note, subject, "keeps "+human.Few(l.Settings, 3)+", which Compose or `docker cp` put in the old container")
		f.Leads = true
		l.Findings = append(l.Findings, f)
		left.Mounts = append(left.Mounts, l.Settings...) // so that they are not named twice
	}
	if amount, where := written(left); amount != "" {
		l.Findings = append(l.Findings, actions.NewFinding("data/layer", grade(left.Written), subject, amount+" that it wrote outside volumes stays in the old container"+where))
	}
	return l
}

// likelySettings returns the changed files that are most likely to be settings or secrets:
// those in the usual places, then those nearest to the root.
func likelySettings(left docker.Left) []string {
	parent := map[string]bool{}
	for _, c := range left.Changes {
		parent[path.Dir(c.Path)] = true
	}
	var files []string
	for _, c := range left.Changes {
		if !parent[c.Path] && !slices.Contains(left.Mounts, c.Path) && (secret(c.Path) || !disposable.MatchString(c.Path)) {
			files = append(files, c.Path)
		}
	}
	rank := func(file string) int {
		if secret(file) || strings.HasPrefix(file, "/etc/") {
			return 1
		}
		return strings.Count(file, "/")
	}
	slices.SortFunc(files, func(a, b string) int { return cmp.Or(rank(a)-rank(b), strings.Compare(a, b)) })
	return files[:min(len(files), statMost)]
}

func secret(file string) bool { return strings.HasPrefix(file, "/run/secrets/") }
