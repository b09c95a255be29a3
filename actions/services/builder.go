package services

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// ArgRebuild tells a deploy that it is for fresh bases; in place, it then builds every part. It is no flag: only a rebuild sets it.
const ArgRebuild = "rebuild"

const findingFlawedBase = "flawed base/used"

// NewBuilder returns the builder for one step.
func NewBuilder(ctx context.Context, e *docker.Engine, pr actions.Progress) *build.Builder {
	return &build.Builder{
		Engine:       e,
		Progress:     buildProgress{pr},
		Flaws:        fleet.FlawedBases.Of(actions.EnvIn(ctx).Fleet),
		Builds:       fleet.Builds.Of(actions.EnvIn(ctx).Fleet),
		AcceptsFlaws: actions.IsAccepted(ctx, findingFlawedBase),
	}
}

// NewPredictor returns a builder for a plan. It only says what a build would read.
func NewPredictor(f *fleet.Fleet, e *docker.Engine) *build.Builder {
	return &build.Builder{Engine: e, Flaws: fleet.FlawedBases.Of(f), Builds: fleet.Builds.Of(f)}
}

// BaseCheck tells a plan about the flawed images that its builds would read. The builder checks again.
type BaseCheck struct {
	Fleet     *fleet.Fleet
	Engine    *docker.Engine
	Subject   string
	IsRebuild bool // its whole purpose is a fixed base

	BuiltFirst []string // the builds that come earlier in the plan
}

// baseLimit keeps a silent registry from holding up the plan.
const baseLimit = 20 * time.Second

// JudgePart judges the build of a Compose file's part, which may be nil.
func (ck BaseCheck) JudgePart(ctx context.Context, t *Findings, what *docker.Build) {
	if what != nil {
		ck.Judge(ctx, t, build.Sources{Docker: *what})
	}
}

// Judge judges a declared build.
func (ck BaseCheck) Judge(ctx context.Context, t *Findings, sources build.Sources) {
	ctx, cancel := context.WithTimeout(ctx, baseLimit)
	defer cancel()

	b := NewPredictor(ck.Fleet, ck.Engine)
	b.MustPull = ck.IsRebuild
	for _, f := range b.PredictFlaws(ctx, sources) {
		if f.Unread != nil {
			t.AddOnce("flawed base/unknown", actions.Note, ck.Subject, "cannot tell whether %s is the flawed base %s; if it is, the build stops: %v", f.Image, f.Flaw.Name, f.Unread)
			continue
		}

		if f.IsBelow {
			if !slices.Contains(ck.BuiltFirst, b.FindMaker(f.Image)) {
				t.AddOnce(findingFlawedBase, actions.Warn, ck.Subject, "is built on %s, which has the flawed base %s; %s, or the new image keeps the flaw", f.Image, f.Flaw.Name, b.AdviseOnFlaw(f))
			}
			continue
		}
		if !f.ByDigest {
			t.AddOnce(findingFlawedBase, actions.Warn, ck.Subject, "is built on %s, which is listed by name as the flawed base %s; if that tag has been fixed, list the flawed image by its digest%s", f.Image, f.Flaw.Name, describeDigest(f))
			continue
		}

		level := actions.Warn
		if ck.IsRebuild {
			level = actions.Block
		}
		t.AddOnce(findingFlawedBase, level, ck.Subject, "is built on %s, the flawed base %s; build on a fixed base, or the new image keeps the flaw", f.Image, f.Flaw.Name)
	}
}

func describeDigest(f build.FlawedInput) string {
	if f.Digest == "" {
		return ""
	}
	return " (the tag is now " + f.Digest + ")"
}

// DescribeUnchangedBase is a line for the verdict of a rebuild, which may have several subjects.
func DescribeUnchangedBase(subject string, bases ...string) string {
	return "No base has changed for " + subject + ": its live release is built on the same " + strings.Join(bases, ", ") + ", so a flaw in that is still there."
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
