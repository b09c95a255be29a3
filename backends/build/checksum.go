package build

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/dockerfile"
)

// SumSources returns a checksum of all that a build reads from this machine, apart from secrets. It is the
// same in every checkout. isComplete is false if some of the sources are at a URL.
func SumSources(what docker.Build) (_ string, isComplete bool) {
	if what.IsFromURL() {
		return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, what.Context, what.Flags))), false
	}

	file := dockerfile.Read(what)
	patterns, areAll := file.ContextPatterns()
	isComplete = !slices.ContainsFunc(patterns, isURL)
	if !areAll {
		patterns = []string{"."}
	}

	sum := sha256.New()
	sumCommand(sum, what, file)
	sumDirectory(sum, what.Context, patterns, file.Flags.File+ignoreSuffix)
	for _, name := range slices.Sorted(maps.Keys(file.Flags.Directories)) {
		sumDirectory(sum, file.Flags.Directories[name], []string{"."}, "")
	}
	for _, sibling := range what.Siblings {
		own, isWhole := SumSources(sibling.Build)
		isComplete = isComplete && isWhole
		fmt.Fprintln(sum, own)
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil)), isComplete
}

// sumCommand adds the Dockerfile, the arguments and the flags.
func sumCommand(sum io.Writer, what docker.Build, file *dockerfile.File) {
	text, _ := compose.SumFile(file.Flags.File) // the build reports what is unreadable
	fmt.Fprintln(sum, text, what.Dockerfile)
	fmt.Fprintf(sum, "%.2x\n", sha256.Sum256(fmt.Append(nil, file.Flags.Arguments))) // too short to give a secret away
	for _, flag := range what.Flags {
		if name, _, _ := strings.Cut(flag, "="); !slices.Contains(flagsWithPaths, name) || strings.Contains(flag, "://") {
			fmt.Fprintln(sum, flag)
		}
	}
}

// flagsWithPaths have values that differ between checkouts.
var flagsWithPaths = []string{"--file", "--secret", "--ssh", "--build-context"}

func isURL(pattern string) bool {
	return strings.Contains(pattern, "://") || strings.HasPrefix(pattern, "git@")
}

func sumDirectory(sum io.Writer, dir string, patterns []string, ownIgnoreFile string) {
	walkContext(dir, patterns, ownIgnoreFile, func(name string, d fs.DirEntry) {
		if !d.IsDir() {
			fmt.Fprintln(sum, name, SumEntry(filepath.Join(dir, name)))
		}
	})
}

// walkContext finds what matches a pattern, and what docker would send. ownIgnoreFile goes before .dockerignore.
func walkContext(dir string, patterns []string, ownIgnoreFile string, found func(name string, d fs.DirEntry)) {
	text, err := bound.File(ownIgnoreFile, bound.Small)
	if err != nil {
		text, _ = bound.File(filepath.Join(dir, ignoreSuffix), bound.Small) // there may be none
	}
	lines, _ := ignorefile.ReadAll(bytes.NewReader(text))
	ignored, err := patternmatcher.New(lines)
	if err != nil {
		return // then nothing is built
	}

	files := os.DirFS(dir)
	visit := func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil
		}
		isIgnored, _ := ignored.MatchesOrParentMatches(name)
		switch {
		case d.IsDir() && (d.Name() == ".git" || (isIgnored && name != "." && !ignored.Exclusions())):
			return fs.SkipDir
		case !isIgnored:
			found(name, d)
		}
		return nil
	}

	for _, pattern := range patterns {
		roots, _ := fs.Glob(files, filepath.ToSlash(filepath.Join(".", filepath.Join("/", pattern))))
		for _, root := range roots {
			_ = fs.WalkDir(files, root, visit) // visit returns no error
		}
	}
}

// SumEntry identifies a file by its content and whether it is a program, and a link by its target.
func SumEntry(name string) string {
	if target, err := os.Readlink(name); err == nil {
		return "link " + target
	}
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	content, _ := compose.SumFile(name) // whoever copies it reports that
	return fmt.Sprint(content, " ", info.Mode()&0o100 != 0)
}
