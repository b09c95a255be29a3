package containers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/docker"
)

// An engine has one image for each tag, and `docker compose up` replaces every container that runs another.

// noteTagReturned marks the step whose undo has left the tag on the old image. It is stored.
const noteTagReturned = "tag-returned"

// returnTag moves the tag of a Compose project back to the old image, unless that would take another project back too.
// It never holds up the rollback.
func (x recreating) returnTag(ctx context.Context, pr actions.Progress, fresh *docker.Container) {
	if fresh.Project == "" || fresh.ImageID == x.OldImage || !x.keepsTag() {
		return
	}

	// No pull would bring a local image back, so the next update needs its tag.
	isLocal := x.Offered == fresh.ImageID && x.Digest == ""
	wasTried := fresh.State != docker.Created || fresh.StartError != "" || (x.p.Undo && !x.Running)
	if isLocal && !wasTried {
		return
	}

	tagged, _, err := x.e.Image(ctx, x.Ref)
	var others []string
	if err == nil && tagged == fresh.ImageID {
		others, err = x.findProjectsOn(ctx, tagged, fresh.Project)
		if err == nil && others == nil {
			err = x.e.TagAs(ctx, x.OldImage, x.Ref)
		}
	}

	stays := "`docker compose up` would update " + x.Old.Name + " again: the tag stays on the new image"
	switch {
	case err != nil:
		pr.Log("%s: %v", stays, err)
	case others != nil:
		pr.Log("%s, which %s uses", stays, human.Few(others, 3))
	default:
		pr.Note(actions.Notes{noteTagReturned: {"yes"}})
		if isLocal && tagged == fresh.ImageID {
			pr.Log("the tag is back on the old image; to update again, first run %s", describeTagging(tagged, x.Ref))
		}
	}
}

// keepsTag reports whether the old and the new container have their images by one tag.
func (r recreation) keepsTag() bool {
	return fullName(r.OldRef) == fullName(r.Ref) && !strings.Contains(r.Ref, "@")
}

// reclaimTag undoes returnTag, for a run that is resumed after its rollback.
func (x recreating) reclaimTag(ctx context.Context) error {
	if !x.p.Continues() || x.Offered == "" || !x.keepsTag() {
		return nil
	}
	if tagged, _, err := x.e.Image(ctx, x.Ref); err != nil || tagged != x.OldImage {
		return nil // the caller looks at the tag again
	}

	id, _, err := x.e.Image(ctx, cmp.Or(x.ImageID, repositoryOf(x.Ref)+"@"+x.Offered))
	if err != nil {
		return fmt.Errorf("%w; make a new plan", err)
	}
	return x.e.TagAs(ctx, id, x.Ref)
}

const tagIsShared = "The tag is shared by every project on the engine"

// tagCommand returns the command that moves the tag back to the old image.
func (r recreation) tagCommand() string { return describeTagging(r.OldImage, cmp.Or(r.OldRef, r.Ref)) }

func describeTagging(image, ref string) string {
	return fmt.Sprintf("`docker tag %.12s %s`", strings.TrimPrefix(image, "sha256:"), ref)
}

// createUnderTag creates the restored container from its image by name, as Compose has made it.
// The tag then stays on the old image, unless that would take another project back too.
func (x recreating) createUnderTag(ctx context.Context, old *docker.Container, spec docker.Spec) (id string, _ error) {
	ref := spec.Config.Image
	tagged, _, err := x.e.Image(ctx, ref)
	if err != nil && !docker.IsNotFound(err) {
		return "", err
	}

	var others []string
	if tagged != "" && tagged != old.ImageID {
		if others, err = x.findProjectsOn(ctx, tagged, spec.Project()); err != nil {
			return "", err
		}
	}

	if err := x.e.TagAs(ctx, old.ImageID, ref); err != nil {
		return "", err
	}
	id, _, err = x.e.Create(ctx, x.copyName(), spec)
	if others == nil {
		return id, err
	}

	return id, cmp.Or(err, x.e.TagAs(ctx, tagged, ref))
}

// findProjectsOn returns the Compose projects, apart from one, that have a container of an image.
func (x recreating) findProjectsOn(ctx context.Context, image, except string) (projects []string, _ error) {
	all, err := x.e.Brief(ctx)
	for _, c := range all {
		isOfAnother := c.IsProjectMember() && c.Project != except
		if isOfAnother && c.ImageID == image && !slices.Contains(projects, c.Project) {
			projects = append(projects, c.Project)
		}
	}
	return projects, err
}

// retagForCompose gives the tag back to the new image, after a rollback that did not last.
func (x recreating) retagForCompose(ctx context.Context) error {
	if !x.p.Undo || !x.Compose {
		return nil
	}
	c, err := x.fresh(ctx)
	if c == nil || x.Offered == "" {
		return err
	}
	return x.e.TagAs(ctx, c.ImageID, x.Ref)
}
