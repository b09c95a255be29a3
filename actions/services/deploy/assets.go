package deploy

import (
	"archive/tar"
	"cmp"
	"context"
	"strings"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// assets are the files that a page loads by a name with their hash. Around a swap or a rollback, a
// page from one colour asks the other for them.
type assets struct {
	Dir  string         `json:"dir"`
	Live []fleet.Target `json:"live"` // the web containers that have the users
}

// assetsStep runs before the new containers start, since some servers list their files only then.
// A failure is reported, but stops no release.
func (d *deployment) assetsStep(s fleet.Service, p params) actions.Step {
	var fresh []fleet.Target
	for _, pl := range p.Places {
		for _, x := range (newContainer{service: s, params: p, place: pl}).listReplicas() {
			fresh = append(fresh, x.target())
		}
	}

	step := services.Repeatable(s, services.StepAssets, "give each colour the other's assets", func(ctx context.Context, pr actions.Progress) error {
		a := p.Assets
		if err := cmp.Or(d.shareAssets(ctx, s, a.Dir, a.Live[0], fresh), d.shareAssets(ctx, s, a.Dir, fresh[0], a.Live)); err != nil {
			pr.Note(actions.Notes{actions.NoteVerdict: {"Pages open in a browser may fail to load their assets: " + sanitize.Line(err.Error())}})
		}
		return ctx.Err()
	})
	step.Timeout = pullLimit
	return step
}

// shareAssets reads them from the image of a container. The container itself has those of other
// releases too, which would pile up.
func (d *deployment) shareAssets(ctx context.Context, s fleet.Service, dir string, from fleet.Target, receivers []fleet.Target) error {
	source, err := services.FindEngine(d.World, from.Scope)
	if err != nil {
		return err
	}

	c, err := source.Get(ctx, from.Name)
	if err != nil {
		return err
	}

	return source.WithScratch(ctx, s.Name+"-assets", docker.Idle(c.ImageID), func(id string) error {
		for _, to := range receivers {
			e, err := services.FindEngine(d.World, to.Scope)
			if err == nil {
				err = copyMissing(ctx, dir, source, id, e, to.Name)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// copyMissing leaves out hidden files: with two of Rails' .sprockets-manifest-*, either may be read.
func copyMissing(ctx context.Context, dir string, source *docker.Engine, from string, target *docker.Engine, to string) error {
	return services.CopyFiles(ctx, dir, source, from, target, to, func(name string, _, there *tar.Header) bool {
		return there == nil && !strings.Contains("/"+name, "/.")
	})
}

// ownAsset matches a script or stylesheet of the site itself, and the last word of its name.
var ownAsset = lazyregexp.New(`(?:src|href)=["']?(/?[\w.-]+(?:/[\w.-]+)*?[/._-](\w{8,})(?:\.min|\.chunk)?\.(?:m?js|css))\b`)

// hashLike tells 3f9a1c0e and BkXwTzQa from bootstrap5, html5shiv and dataTables.
var hashLike = lazyregexp.New(`^[0-9a-f]+$|\d\D+\d|^(?:[a-z_]{0,3}[A-Z\d]){3,}[a-z_]{0,3}$`)

func noteUnsharedAssets(t *services.Findings, s fleet.Service, front gate.FrontPage) {
	if file := findHashedAsset(front.HTML()); file != "" && s.Assets == "" {
		t.Lead("assets/unshared", s.Name, "after a swap, pages open in a browser may fail to load files such as %s; set assets: to their directory in the image", file)
	}
}

func findHashedAsset(page string) string {
	for _, m := range ownAsset.FindAllStringSubmatch(page, -1) {
		if hashLike.MatchString(m[2]) {
			return m[1]
		}
	}
	return ""
}
