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

// describeStayingTag ends the text of an automatic rollback, which leaves the tags where the pull has put them.
func describeStayingTag(returned []member) string {
	followsTag := func(m member) bool { return m.hasNewImage() && m.Recreates.Compose }
	if !slices.ContainsFunc(returned, followsTag) {
		return ""
	}
	return " The tag still points to the new image, so `docker compose up` would install it."
}

const tagIsShared = "The tag is shared by every project on the engine"

// tagCommand returns the command that moves the tag back to the old image.
func (r recreation) tagCommand() string {
	return fmt.Sprintf("`docker tag %.12s %s`", strings.TrimPrefix(r.OldImage, "sha256:"), cmp.Or(r.OldRef, r.Ref))
}

// createUnderTag creates the restored container from its image by name, as Compose has made it.
// The tag then stays on the old image, unless that would take another project back too.
func (x recreating) createUnderTag(ctx context.Context, pr actions.Progress, old *docker.Container, spec docker.Spec) (id string, _ error) {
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

	pr.Log("the tag stays on the new image, which %s uses; so `docker compose up` would update %s again", human.Few(others, 3), x.Old.Name)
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
