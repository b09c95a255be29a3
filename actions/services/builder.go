package services

import (
	"context"
	"fmt"
	"iter"
	"strings"

	"ringside/actions"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// NewBuilder returns the builder for one step.
func NewBuilder(e *docker.Engine, pr actions.Progress) *build.Builder {
	return &build.Builder{Engine: e, Progress: buildProgress{pr}}
}

type buildProgress struct{ actions.Progress }

func (p buildProgress) Output(lines []string) { actions.LogToolOutput(p, strings.Join(lines, "\n")) }

// NoteUnpulled makes the verdict name the bases that a step's builds could not pull.
func NoteUnpulled(pr actions.Progress, b *build.Builder) {
	if lines := b.Verdict(); lines != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: lines})
	}
}

// ReadParts returns the parts of a service's Compose file, or none if it cannot be read. A deploy reports that.
func ReadParts(ctx context.Context, s fleet.Service) []compose.Part {
	if s.Compose.File == "" {
		return nil
	}
	file, _ := compose.ReadOutlineOf(ctx, s.Compose, compose.StandIns(s.Name, "latest"))
	return file.Parts
}

// ReadBuilds yields those of ReadParts that have a valid build.
func ReadBuilds(ctx context.Context, s fleet.Service) iter.Seq2[compose.Part, docker.Build] {
	return func(yield func(compose.Part, docker.Build) bool) {
		for _, part := range ReadParts(ctx, s) {
			if !part.Built {
				continue
			}
			s.Compose.Service = part.Name
			if b, err := compose.ReadBuild(ctx, s.Compose, compose.StandIns(s.Name, "latest")); err == nil && !yield(part, *b) {
				return
			}
		}
	}
}

// CheckBuilds tests this machine's docker for the builds that a deploy of a service runs. A part that some
// deploys do not build gets only a note.
func CheckBuilds(ctx context.Context, s fleet.Service) (notes []string, errs []error) {
	if !s.InPlace && !s.FromCompose {
		return nil, nil
	}

	for part, b := range ReadBuilds(ctx, s) {
		switch err := build.CheckClient(ctx, b); {
		case err == nil:
		case s.InPlace && part.Image == "":
			errs = append(errs, fmt.Errorf("%s: %w", part.Name, err))
		default:
			notes = append(notes, part.Name+": "+err.Error())
		}
	}
	return notes, errs
}
