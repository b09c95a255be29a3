package build

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/docker"
	"ringside/backends/docker/dockerfile"
)

// LabelInputs is on the image of a declared build. It has the result of SumInputs.
const LabelInputs = "ringside.build.inputs"

// SumInputs returns a checksum of a build's commit, files and arguments, and of the images that it reads, which
// it pulls. It is "" if the build may read anything else. As in docker's cache, the values of secrets and the
// downloads of RUN do not count.
func (b *Builder) SumInputs(ctx context.Context, what docker.Build) string {
	return b.sumInputs(ctx, what, b.fetchOnce)
}

// PredictInputs is like SumInputs, but pulls nothing. It is also "" if a registry does not answer.
func (b *Builder) PredictInputs(ctx context.Context, what docker.Build) string {
	return b.sumInputs(ctx, what, b.predictFetch)
}

func (b *Builder) sumInputs(ctx context.Context, what docker.Build, fetch func(context.Context, input) (Base, error)) string {
	if what.IsFromURL() {
		return ""
	}
	file := dockerfile.Read(what)
	inputs, knowsImages := listInputs(what, file)
	skipsCache := slices.Contains(file.Flags.Names, "--no-cache") || slices.Contains(file.Flags.Names, "--no-cache-filter")
	if !knowsImages || skipsCache || slices.ContainsFunc(file.CopiedPatterns(), isURL) || hasRemoteContext(what, file) {
		return ""
	}

	sum := sha256.New()
	for _, in := range inputs {
		base, err := fetch(ctx, in)
		if err != nil { // the build reports that
			return ""
		}
		fmt.Fprintln(sum, in.Name, base.Digest)
	}
	for _, sibling := range what.Siblings {
		own := b.sumInputs(ctx, sibling.Build, fetch)
		if own == "" {
			return ""
		}
		fmt.Fprintln(sum, own)
	}

	key := fmt.Sprintf("%q %q %q %q", what.Context, what.Flags, what.Env, what.Dockerfile)
	local, isKnown := b.sums.Load(key)
	if !isKnown {
		local = sumLocalInputs(ctx, what, file)
		b.sums.Store(key, local)
	}
	fmt.Fprintln(sum, local)
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}

// hasRemoteContext reports whether a named context is neither a directory of this machine nor an image.
func hasRemoteContext(what docker.Build, file *dockerfile.File) bool {
	named, known := 0, len(file.Flags.Directories)
	for _, name := range file.Flags.Names {
		if name == "--build-context" {
			named++
		}
	}
	for _, flag := range what.Flags {
		if strings.Contains(flag, imageContext) {
			known++
		}
	}
	return named > known
}

// predictFetch returns the digest that fetch would.
func (b *Builder) predictFetch(ctx context.Context, in input) (Base, error) {
	ctx, cancel := context.WithTimeout(ctx, predictLimit)
	defer cancel()

	own, err := b.Engine.LineageOf(ctx, in.Name)
	if err != nil && !docker.IsNotFound(err) {
		return Base{}, err
	}
	if keeps, _ := b.keepsCopy(ctx, in, own); keeps {
		return Base{own.ID, digestOf(own)}, nil
	}

	digest, err := b.Engine.Resolve(ctx, in.Name)
	if err != nil && own.ID != "" && isInNoRegistry(in.Name, own, err) {
		return Base{own.ID, digestOf(own)}, nil
	}
	return Base{Digest: digest}, err
}

// predictLimit keeps a silent registry from holding up a plan.
const predictLimit = 20 * time.Second

// sumLocalInputs is stricter than SumSources. The commit and its tags stand for .git, which differs in every clone.
func sumLocalInputs(ctx context.Context, what docker.Build, file *dockerfile.File) string {
	sum := sha256.New()
	sumCommand(sum, what, file)
	fmt.Fprintf(sum, "%.4x\n", sha256.Sum256(fmt.Append(nil, file.Flags.Arguments)))

	checkout := Checkout(what.Context)
	revision := checkout.Revision(ctx)
	tags, _ := checkout.git(ctx, "tag", "--points-at", "HEAD") // there are none outside Git
	fmt.Fprintln(sum, revision, tags)

	// A link or a base's ONBUILD may lead to files that the Dockerfile does not name. A commit covers those.
	patterns, areAll := file.ContextPatterns()
	if !areAll || !IsCommit(revision) || namesLink(what.Context, patterns) {
		patterns = []string{"."}
	}
	sumWithModes(sum, what.Context, patterns, file.Flags.File+ignoreSuffix)
	for _, name := range slices.Sorted(maps.Keys(file.Flags.Directories)) {
		sumWithModes(sum, file.Flags.Directories[name], []string{"."}, "")
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

func namesLink(dir string, patterns []string) bool {
	for _, pattern := range patterns {
		matches, _ := filepath.Glob(filepath.Join(dir, pattern)) // the build reports a bad pattern
		for _, name := range matches {
			if _, err := os.Readlink(name); err == nil {
				return true
			}
		}
	}
	return false
}

func sumWithModes(sum io.Writer, dir string, patterns []string, ownIgnoreFile string) {
	walkContext(dir, patterns, ownIgnoreFile, func(name string, _ fs.DirEntry) {
		fmt.Fprintln(sum, name, SumEntryWithMode(filepath.Join(dir, name)))
	})
}

// SumEntryWithMode is like SumEntry, and also tells whether other users may read a file or a directory.
// Checkouts differ in the remaining rights.
func SumEntryWithMode(name string) string {
	info, err := os.Lstat(name)
	if err != nil {
		return ""
	}
	return fmt.Sprint(SumEntry(name), " ", info.Mode()&(fs.ModeType|0o005))
}
