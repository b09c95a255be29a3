package inplace

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/deploy"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// imagePrefix begins the names that keep a service's images from being pruned as dangling.
func (at server) imagePrefix() string { return fleet.EngineOnly + at.s.Name + "/" }

var notInImageNames = lazyregexp.New(`[^a-z0-9]+`)

// pinImage gives an image a name that never moves, and still shows what it is: localhost/ringside/shop/postgres:16-0123456789ab.
func (at server) pinImage(ctx context.Context, id string, m record.Member) (string, error) {
	pinned := at.pinnedName(id, m)
	return pinned, at.engine.TagAs(ctx, id, pinned)
}

func (at server) pinnedName(id string, m record.Member) string {
	repository, tag := familiarName(m.Named)
	name := strings.Trim(notInImageNames.ReplaceAllString(strings.ToLower(path.Base(cmp.Or(repository, m.Name))), "-"), "-")
	return fmt.Sprintf("%s%s:%.100s-%s", at.imagePrefix(), name, cmp.Or(tag, "build"), services.Short(id))
}

func (at server) listImages(ctx context.Context) (names []string, _ error) {
	found, err := at.engine.Images(ctx, false)
	if err != nil {
		return nil, err
	}
	for _, image := range found.List {
		for _, name := range image.Tags {
			if strings.HasPrefix(name, at.imagePrefix()) {
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// define reads the files again, and fails if they are not what the plan was made from.
func (r *run) define(ctx context.Context) (*definition, error) {
	if r.defined != nil {
		return r.defined, nil
	}
	home, err := r.findHome(ctx)
	if err != nil {
		return nil, err
	}
	d, err := define(ctx, r.s, compose.Server{Home: home, Data: r.Layout.Data}, r.Image)
	if err != nil {
		return nil, err
	}

	isSame := func(now, planned record.Member) bool {
		return now.Sum == planned.Sum && (now.Named == planned.Named || planned.Image != "")
	}
	if !slices.EqualFunc(d.layout.Members, r.Layout.Members, isSame) {
		return nil, actions.Stale(fmt.Errorf("%s, a variable or a mounted file has changed since the plan was made: deploy again", r.s.Compose.File))
	}
	r.defined = d
	return d, nil
}

// stage stores the release on the server, and proves what can be proven while the site is up. From then on,
// no step needs the files of this machine.
func (r *run) stage(ctx context.Context, pr actions.Progress) error {
	d, err := r.define(ctx)
	if err != nil {
		return err
	}
	now, err := r.read(ctx)
	if err != nil {
		return err
	}

	release, err := r.completeRelease(ctx, now, d)
	if err != nil {
		return err
	}
	if err := r.validate(ctx, &stored{release, d.Document}); err != nil {
		return err
	}

	added := record.History{Releases: []record.Release{release}}
	err = r.store.open(ctx, nil, func(w workshop) error {
		if r.Adopts {
			adopted, err := r.adopt(ctx, w, now)
			if err != nil {
				return err
			}
			added.Releases = append(added.Releases, adopted)
		}
		return w.add(ctx, r.Run, d)
	})
	if err != nil {
		return err
	}

	if !r.movesUsers() {
		text := fmt.Sprintf("Ready: %s. Still live: %s. To switch, with a short downtime, run: %s", r.newName(), r.oldName(), advice.Action(swapID, r.s.Target()))
		pr.Note(actions.Notes{actions.NoteVerdict: {text}})
	}
	r.documents[r.Run] = d.Document
	return services.Amend(ctx, r.engine, r.s.Name, func(h *record.History) { *h = record.Merge(added, *h) })
}

// completeRelease returns the record, now that the images are known.
func (r *run) completeRelease(ctx context.Context, now state, d *definition) (record.Release, error) {
	release := services.RecordOf(r.Will, r.To)
	release.Contract = r.Migration
	release.Origin = r.Origin
	release.Layout = &r.Layout
	r.Layout.Previous = r.Was.Run

	for i, m := range r.Layout.Members {
		r.Layout.Members[i].Volumes = r.inheritVolumes(now, d.Document, m.Name)
		if c := cmp.Or(now.containersOf(m.Name)...); c != nil && m.Database && r.Was.Run != "" { // a tag may not have shown it
			if err := deploy.CheckMajorVersion(ctx, r.engine, c, m.Image); err != nil {
				return release, fmt.Errorf("%s: %w", m.Name, err)
			}
		}
	}

	web, err := r.engine.ImageOf(ctx, r.Layout.Member(r.s.Compose.Service).Image)
	_, digest, _ := strings.Cut(cmp.Or(web.Digests...), "@")
	release.Digest = cmp.Or(digest, web.ID)
	return release, err
}

// validate asks the server's Compose, which may be older than the file.
func (r *run) validate(ctx context.Context, release *stored) error {
	script, err := r.handOver(ctx, r.activate(release, r.To, record.History{}), r.Directory, "config", "--quiet")
	if err != nil {
		return err
	}
	if _, err = r.ask(ctx, script, nil); err != nil {
		return fmt.Errorf("the server's Compose refuses the file: %s", redact.Text(fleet.Reason(err)))
	}
	return nil
}

func (w workshop) add(ctx context.Context, release string, d *definition) error {
	if err := cmp.Or(w.write(ctx, release+"/compose.json", d.Document), w.write(ctx, release+"/manifest.json", d.manifest), w.upload(ctx, release, d.files)); err != nil {
		return err
	}

	s, err := w.planShipment(ctx, release, d.Document, d.layout.Data)
	if err == nil && s.conflicts != nil {
		err = fmt.Errorf("the release would overwrite what was changed on the server: %s. Make both copies the same, or remove the server's copy. If it is data, list it under compose.data in ringside.yaml", human.Few(s.conflicts, 5))
	}
	return err
}
