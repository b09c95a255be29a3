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
	"ringside/backends/base/imagename"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// preparer gets a release ready while the site is up: it fetches the images, and stores the files.
type preparer struct {
	*server
	plan  *params // it fills in the images of the Layout
	store *store

	defined *definition // nil until the files have been read again
}

// imagePrefix begins the names that keep a service's images from being pruned as dangling.
func (srv server) imagePrefix() string { return fleet.EngineOnly + srv.service.Name + "/" }

var notInImageNames = lazyregexp.New(`[^a-z0-9]+`)

// pinImage gives an image a name that never moves, and still shows what it is: localhost/ringside/shop/postgres:16-0123456789ab.
func (srv server) pinImage(ctx context.Context, id string, m record.Member) (string, error) {
	pinned := srv.pinnedName(id, m)
	return pinned, srv.engine.TagAs(ctx, id, pinned)
}

func (srv server) pinnedName(id string, m record.Member) string {
	repository, tag := familiarName(m.Named)
	name := strings.Trim(notInImageNames.ReplaceAllString(strings.ToLower(path.Base(cmp.Or(repository, m.Name))), "-"), "-")
	return fmt.Sprintf("%s%s:%.100s-%s", srv.imagePrefix(), name, cmp.Or(tag, "build"), services.Short(id))
}

func (srv server) listImages(ctx context.Context) (names []string, _ error) {
	found, err := srv.engine.Images(ctx, false)
	if err != nil {
		return nil, err
	}
	for _, image := range found.List {
		for _, name := range image.Tags {
			if strings.HasPrefix(name, srv.imagePrefix()) {
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// readDefinition reads the files again, and fails if they are not what the plan was made from.
func (p *preparer) readDefinition(ctx context.Context) (*definition, error) {
	if p.defined != nil {
		return p.defined, nil
	}
	if p.plan.CopyOf != "" {
		return p.store.loadDefinition(ctx, p.plan.CopyOf)
	}

	home, err := p.findHome(ctx)
	if err != nil {
		return nil, err
	}
	d, err := readDefinition(ctx, p.service, compose.Server{Home: home, Data: p.plan.Layout.Data}, p.plan.Image)
	if err != nil {
		return nil, err
	}

	isSame := func(now, planned record.Member) bool {
		return now.Sum == planned.Sum && (now.Named == planned.Named || planned.Image != "")
	}
	if !slices.EqualFunc(d.layout.Members, p.plan.Layout.Members, isSame) {
		return nil, actions.Stale(fmt.Errorf("%s, a variable or a mounted file has changed since the plan was made: deploy again", p.service.Compose.File))
	}
	p.defined = d
	return d, nil
}

// storeRelease stores the release on the server, and proves what can be proven while the site is up. From then on,
// no step needs the files of this machine.
func (p *preparer) storeRelease(ctx context.Context, pr actions.Progress) error {
	d, err := p.readDefinition(ctx)
	if err != nil {
		return err
	}
	now, err := p.read(ctx)
	if err != nil {
		return err
	}

	release, err := p.completeRelease(ctx, now, d)
	if err != nil {
		return err
	}
	if err := p.validate(ctx, p.plan, &storedRelease{release, d.Document}); err != nil {
		return err
	}

	added := record.History{Releases: []record.Release{release}}
	err = p.store.open(ctx, nil, func(tools toolContainer) error {
		if p.plan.Adopts {
			adopted, err := p.adopt(ctx, tools, now)
			if err != nil {
				return err
			}
			added.Releases = append(added.Releases, adopted)
		}
		return tools.add(ctx, p.plan.Run, d)
	})
	if err != nil {
		return p.adviseOnFullDisk(err, path.Dir(p.plan.Directory))
	}

	if !p.plan.movesUsers() {
		text := fmt.Sprintf("Ready: %s. Still live: %s. To switch, with a short downtime, run: %s", p.plan.newName(), p.plan.oldName(), advice.Action(swapID, p.service.Target()))
		pr.Note(actions.Notes{actions.NoteVerdict: {text}})
	}
	p.store.documents[p.plan.Run] = d.Document
	return services.Amend(ctx, p.engine, p.service.Name, func(h *record.History) { *h = record.Merge(added, *h) })
}

// completeRelease returns the record, now that the images are known.
func (p *preparer) completeRelease(ctx context.Context, now state, d *definition) (record.Release, error) {
	release := services.RecordOf(p.plan.Will, p.plan.To)
	release.Contract = p.plan.Migration
	release.Origin = p.plan.Origin
	release.Layout = &p.plan.Layout
	p.plan.Layout.Previous = p.plan.Was.Run

	for i, m := range p.plan.Layout.Members {
		p.plan.Layout.Members[i].Volumes = p.inheritVolumes(now, d.Document, m.Name)
		if c := cmp.Or(now.containersOf(m.Name)...); c != nil && m.Database && p.plan.Was.Run != "" { // a tag may not have shown it
			if err := deploy.CheckMajorVersion(ctx, p.engine, c, m.Image); err != nil {
				return release, fmt.Errorf("%s: %w", m.Name, err)
			}
		}
	}

	if live := now.layoutOf(p.plan.Was.Run); live != nil && isSameLayout(live, release.Layout) {
		release.Contract = release.Contract || now.Release(p.plan.Was.Run).Contract // it gets the same way back
	}

	web, err := p.engine.ImageOf(ctx, p.plan.Layout.Member(p.service.Compose.Service).Image)
	digest := imagename.Parse(cmp.Or(web.Digests...)).Digest
	release.Digest = cmp.Or(digest, web.ID)
	return release, err
}

// validate asks the server's Compose, which may be older than the file.
func (srv server) validate(ctx context.Context, plan *params, release *storedRelease) error {
	script, err := srv.uploadDocument(ctx, srv.renderForCompose(release, plan.To, record.History{}, plan.Layout.Port), plan.Directory, "config", "--quiet")
	if err != nil {
		return err
	}
	if _, err = srv.ask(ctx, script, nil); err != nil {
		return fmt.Errorf("the server's Compose refuses the file: %s", redact.Text(fleet.Reason(err)))
	}
	return nil
}

// fill gives a release its directory in the store.
func (tools toolContainer) fill(ctx context.Context, release string, d *definition) error {
	if d.copyOf != "" {
		_, err := tools.run(ctx, `rm -rf "$2"; cp -a "$1" "$2"`, "", d.copyOf, release)
		return err
	}

	if err := tools.write(ctx, release+"/compose.json", d.Document); err != nil {
		return err
	}
	if err := tools.write(ctx, release+"/manifest.json", d.manifest); err != nil {
		return err
	}
	return tools.upload(ctx, release, d.files)
}

func (tools toolContainer) add(ctx context.Context, release string, d *definition) error {
	if err := tools.fill(ctx, release, d); err != nil {
		return err
	}

	s, err := tools.planShipment(ctx, release, d.Document, d.layout.Data)
	if err == nil && s.conflicts != nil {
		err = fmt.Errorf("the release would overwrite what was changed on the server: %s. Make both copies the same, or remove the server's copy. If it is data, list it under compose.data in ringside.yaml", human.Few(s.conflicts, 5))
	}
	return err
}
