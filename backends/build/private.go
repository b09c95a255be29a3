package build

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Leaks are the private files that a build would copy into its image.
type Leaks struct {
	IgnoreFile string // where a line keeps one out
	Files      []Leak
}

// Names returns those of the files. It is never nil.
func (l Leaks) Names() []string {
	names := []string{}
	for _, leak := range l.Files {
		names = append(names, leak.Name)
	}
	return names
}

// Leak is one such file.
type Leak struct {
	Name     string // in the build's context
	Path     string // in the image
	IsBackup bool   // it is the manifest of one
}

// IgnoreLine returns the line of .dockerignore that keeps the file out. For a backup, it covers later ones too.
func (l Leak) IgnoreLine() string {
	escape := strings.NewReplacer("[", `\[`, "*", `\*`, "?", `\?`).Replace
	if l.IsBackup {
		return backupTime.ReplaceAllString(escape(path.Dir(l.Name)), "-2*-*")
	}
	return escape(l.Name)
}

var (
	backupTime = lazyregexp.New(`-2\d{7}-\d{6}-[^/]*$`)

	variablesName = lazyregexp.New(`^\.env|\.env$|^\.(npmrc|pypirc)$`)
	exampleName   = lazyregexp.New(`example|sample|template|\.dist$`)
	keyName       = lazyregexp.New(`^id_\w+$|\.(pem|key)$|(credentials|service.?account).*\.json$`)
	keyStart      = lazyregexp.New(`^-----BEGIN [A-Z ]*PRIVATE KEY`)
	urlLogin      = lazyregexp.New(`https?://(?:[^\s/@]*:[^\s/@]+|\w{30,})@`)
	secretName    = lazyregexp.New(`^((master|production)\.key|\.netrc|\.pgpass|\.git-credentials)$`)

	// libraries hold other people's files, with the keys of their tests.
	libraries = []string{".git", "node_modules", "vendor", "site-packages"}
)

const maxKey = 16 << 10

// FindLeaks reads a build's Dockerfile and context as docker would. A file that Git tracks is not private.
// It fails if ctx ends first.
func FindLeaks(ctx context.Context, b docker.Build) (found Leaks, _ error) {
	if !filepath.IsAbs(b.Context) { // a URL
		return found, nil
	}

	flags := readDockerFlags(fleet.Build{Args: b.Flags})
	text, _ := bound.File(flags.file, bound.Small) // the build reports that
	found.IgnoreFile = filepath.Join(b.Context, ".dockerignore")
	if own := flags.file + ".dockerignore"; exists(own) && usesBuildKit(ctx) {
		found.IgnoreFile = own
	}

	copied := traceCopies([]byte(cmp.Or(b.Dockerfile, string(text))), flags, listPrivate(ctx, b, found.IgnoreFile))
	for _, at := range slices.Sorted(maps.Keys(copied)) {
		file := filepath.Join(b.Context, copied[at])
		if !isTracked(ctx, file) {
			found.Files = append(found.Files, Leak{Name: copied[at], Path: at, IsBackup: isManifest(file)})
		}
	}

	if ctx.Err() != nil {
		return Leaks{}, fmt.Errorf("cannot tell whether the build copies private files: %w", context.Cause(ctx))
	}
	return found, nil
}

// findLeaks takes a build as resolveCompose returns it.
func (b *Store) findLeaks(ctx context.Context, spec fleet.Build, section docker.Build) (Leaks, error) {
	file, dir := spec.Paths(b.fleet)
	section.Context = dir
	section.Flags = append([]string{"--file=" + file}, spec.Args...)
	for _, v := range spec.Variables {
		section.Flags = append(section.Flags, "--build-arg="+v)
	}
	for _, c := range b.fleet.Credentials {
		kept, _ := filepath.Abs(c.Password.File)
		section.SecretFiles = append(section.SecretFiles, kept)
	}
	return FindLeaks(ctx, section)
}

// usesBuildKit reports whether docker build would. The older builder ignores Dockerfile.dockerignore.
func usesBuildKit(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	help, _ := output(ctx, nil, "docker", "build", "--help")
	return strings.Contains(help, "--secret")
}

// listPrivate returns the files with secrets that docker would send to the builder.
func listPrivate(ctx context.Context, b docker.Build, ignoreFile string) (names []string) {
	text, _ := bound.File(ignoreFile, bound.Small) // there may be none
	patterns, _ := ignorefile.ReadAll(bytes.NewReader(text))
	ignored, err := patternmatcher.New(patterns)
	if err != nil {
		return nil // then nothing is built
	}
	isIgnored := func(name string) bool {
		matches, _ := ignored.MatchesOrParentMatches(name)
		return matches
	}

	const remotes = ".git/config" // the URL of one may have a token
	if text, _ := bound.File(filepath.Join(b.Context, remotes), bound.Small); urlLogin.MatchString(string(text)) && !isIgnored(remotes) {
		names = append(names, remotes)
	}

	_ = fs.WalkDir(os.DirFS(b.Context), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil, name == ".": // what is unreadable is not sent
		case d.IsDir():
			if slices.Contains(libraries, d.Name()) || isIgnored(name) && !ignored.Exclusions() {
				return fs.SkipDir
			}
		case d.Type().IsRegular() && isPrivate(b, filepath.Join(b.Context, name)) && !isIgnored(name):
			names = append(names, name)
		}
		return ctx.Err()
	})
	return names
}

func isPrivate(b docker.Build, file string) bool {
	read := func() string {
		text, _ := bound.File(file, bound.Small)
		return string(text)
	}

	switch name := filepath.Base(file); {
	case slices.Contains(b.SecretFiles, file), secretName.MatchString(name):
		return true
	case slices.Contains(b.EnvFiles, file), variablesName.MatchString(name) && !exampleName.MatchString(name):
		return redact.InSettings(read()) != nil
	case keyName.MatchString(name):
		return strings.Contains(read(), "PRIVATE KEY")
	case filepath.Ext(name) == "": // as ssh-keygen leaves it
		text, _ := bound.File(file, maxKey)
		return keyStart.MatchString(string(text))
	}
	return isManifest(file)
}

func isManifest(file string) bool {
	return filepath.Base(file) == "backup.json" && exists(filepath.Join(filepath.Dir(file), "SHA256SUMS"))
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func isTracked(ctx context.Context, file string) bool {
	listed, _ := Checkout(filepath.Dir(file)).git(ctx, "-c", "core.fsmonitor=false", "--literal-pathspecs", "ls-files", "--", filepath.Base(file))
	return listed != ""
}
