package inplace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/dockerfile"
	"ringside/backends/fleet"
)

// imageFetcher gets the images of one release.
type imageFetcher struct {
	*preparer
	progress actions.Progress
	builder  *build.Builder
	ids      map[string]string // by part
	sources  map[string]string // of the images that were built, by ID; see build.Builder.SumInputs
	stale    []string          // not pulled, though a registry once had them
}

// fetchImages builds and pulls, each image once. Builds come first, since other parts may name what they make.
func (p *preparer) fetchImages(ctx context.Context, pr actions.Progress) error {
	d, err := p.readDefinition(ctx)
	if err != nil {
		return err
	}

	f := &imageFetcher{preparer: p, progress: pr, builder: services.NewBuilder(ctx, p.engine, pr), ids: map[string]string{}, sources: map[string]string{}}
	f.builder.SupplySibling = f.supplySibling
	f.builder.MustPull = p.plan.Rebuilds
	for _, name := range p.plan.KeptBases {
		if what := d.part(name).Build; what != nil {
			f.builder.KeepBases(*what)
		}
	}

	for _, builds := range []bool{true, false} {
		for i, m := range p.plan.Layout.Members {
			part := d.part(m.Name)
			mayBuild := part.Build != nil || part.FallbackBuild != nil
			if mayBuild != builds {
				continue
			}
			if err := f.fetch(ctx, &p.plan.Layout.Members[i]); err != nil {
				return err
			}
		}
	}

	verdict := f.builder.Verdict()
	if bases := p.listUnchangedBases(ctx, d); bases != nil {
		verdict = append(verdict, services.DescribeUnchangedBase(p.service.Name, bases...))
	}
	if f.stale != nil {
		verdict = append(verdict, "Not pulled, so the server's own copy is deployed: "+human.Few(f.stale, 4)+".")
	}
	if verdict != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: verdict})
	}
	return nil
}

// listUnchangedBases returns the bases of a rebuild, if every part that it builds runs on its base already.
func (p *preparer) listUnchangedBases(ctx context.Context, d *definition) (bases []string) {
	if !p.plan.Rebuilds {
		return nil
	}
	now, err := p.read(ctx)
	if err != nil {
		return nil // the next step reports that
	}

	for _, m := range p.plan.Layout.Members {
		what := d.part(m.Name).Build
		if what == nil {
			continue
		}
		live := now.predecessorOf(p.service, m.Name, p.plan.Was.Run)
		if live == nil {
			return nil
		}

		base := dockerfile.Read(*what).Base().Name
		if isSame, _ := p.engine.BuiltOn(ctx, live.ImageID, base); !isSame {
			return nil
		}
		bases = append(bases, base)
	}
	slices.Sort(bases)
	return slices.Compact(bases)
}

// planDatabaseBuild reports whether a database's image is built again. A base that has moved is no reason,
// since the database would restart. If its earlier sources are unknown, it is built on the base that it has.
func (p *planner) planDatabaseBuild(m *record.Member, was record.Member, what docker.Build) (buildsAgain bool) {
	if sum, isComplete := build.SumSources(what); isComplete {
		m.Sources = sum
	}
	flags := dockerfile.Read(what).Flags
	if p.plan.Rebuilds || flags.Pull || slices.Contains(flags.Names, "--no-cache") {
		return true
	}

	isKnown := m.Sources != "" && was.Sources != ""
	if !isKnown && (was.Image != "" || p.plan.Adopts) {
		p.plan.KeptBases = append(p.plan.KeptBases, m.Name)
	}
	return !isKnown || m.Sources != was.Sources
}

// fetch fills in a member's image, unless it has one.
func (f *imageFetcher) fetch(ctx context.Context, m *record.Member) (err error) {
	part := f.defined.part(m.Name)
	if m.Image != "" {
		return f.shareWithTwins(ctx, part, m.Image)
	}

	if f.plan.Adopts && m.Database { // a tag such as latest may have moved to another major version
		part.PullPolicy = cmp.Or(part.PullPolicy, "missing")
	}
	id := ""
	for _, twin := range part.Twins {
		id = cmp.Or(id, f.ids[twin])
	}

	switch {
	case id != "":
		// A part with the same image has fetched it.
	case part.Build != nil:
		if id, err = f.build(ctx, part, *part.Build); err != nil {
			return err
		}
	default:
		id, err = f.pull(ctx, part)
	}
	if !m.Database { // see planDatabaseBuild
		m.Sources = f.sources[id]
	}
	if err == nil {
		m.Image, err = f.pinImage(ctx, id, *m)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", m.Name, err)
	}
	f.ids[m.Name] = id
	return nil
}

// shareWithTwins gives a built image that is kept to the other parts that name it. No registry has it.
func (f *imageFetcher) shareWithTwins(ctx context.Context, part compose.RenderedPart, pinned string) error {
	if part.Build == nil || part.Twins == nil {
		return nil
	}
	image, err := f.engine.ImageOf(ctx, pinned)
	f.ids[part.Name] = image.ID
	return err
}

// supplySibling returns the image that a part has in this release, which may be pulled or kept.
func (f *imageFetcher) supplySibling(ctx context.Context, s docker.Sibling) (image string, _ error) {
	i := slices.IndexFunc(f.plan.Layout.Members, func(m record.Member) bool { return m.Name == s.Service })
	if i < 0 {
		return f.builder.BuildSibling(ctx, s)
	}
	err := f.fetch(ctx, &f.plan.Layout.Members[i])
	return f.plan.Layout.Members[i].Image, err
}

func (f *imageFetcher) build(ctx context.Context, part compose.RenderedPart, what docker.Build) (id string, _ error) {
	name := cmp.Or(part.Image, strings.ToLower(f.plan.Project+"-"+part.Name)) // as Compose does
	inputs := f.builder.SumInputs(ctx, what)
	if err := f.builder.Build(ctx, part.Name, what, name); err != nil {
		return "", err
	}
	image, err := f.engine.ImageOf(ctx, name)
	f.sources[image.ID] = inputs
	return image.ID, err
}

// pull falls back on the engine's copy or on a build, as Compose does.
func (f *imageFetcher) pull(ctx context.Context, part compose.RenderedPart) (id string, _ error) {
	image, absent := f.engine.ImageOf(ctx, part.Image)
	if part.PullPolicy == "never" || (takesAnyCopy(part) && absent == nil) {
		return image.ID, absent
	}

	f.progress.Detail("pulling %s", part.Image)
	_, err := f.engine.PullWithinRoom(ctx, part.Image, part.Platform, docker.Summed(f.progress.Amount))
	switch {
	case err == nil:
		image, err = f.engine.ImageOf(ctx, part.Image)
	case ctx.Err() != nil, docker.IsDiskFull(err):
		return "", err
	case part.FallbackBuild != nil && isUnpublished(image, err):
		f.progress.Log("%v", err)
		return f.build(ctx, part, *part.FallbackBuild)
	case absent == nil && part.PullPolicy != "always":
		f.progress.Detail("that failed, so the server's own copy is used")
		if len(image.Digests) > 0 {
			f.stale = append(f.stale, part.Image+" ("+fleet.Reason(err)+")")
		}
		err = nil
	}

	if stamp := image.Labels[fleet.LabelEnvironment]; err == nil && stamp != "" && fleet.Misplaced(stamp, f.service.Environment) {
		err = fmt.Errorf("%s is labelled for %s, but this is production", part.Image, stamp)
	}
	return image.ID, err
}

func takesAnyCopy(part compose.RenderedPart) bool {
	return part.PullPolicy == "missing" || part.PullPolicy == "if_not_present"
}

// isUnpublished reports whether a failed pull is taken to mean that no registry has the image.
func isUnpublished(local docker.ImageFacts, failure error) bool {
	return len(local.Digests) == 0 || docker.IsUnknownImage(failure) || docker.IsDenied(failure)
}

// lowRoom is the free space below which a plan mentions the disk.
const lowRoom = 512 << 20

// checkImageRoom gives only a note: the images may be there already, and the step protects the disk itself.
func (srv server) checkImageRoom(ctx context.Context) (found services.Findings) {
	if actions.WantsOnlyBlocks(ctx) {
		return nil
	}
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	room, _ := srv.engine.ReadImageRoom(ctx) // the plan's other readings report a silent engine
	if room.IsKnown && room.Free < lowRoom {
		found.Lead("disk/low", srv.service.Engines[0], "has only %s free, so Ringside may have to stop a build or a pull; %s", human.Size(room.Free), docker.HowToFreeRoom)
	}
	return found
}
