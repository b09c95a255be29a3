package build

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/docker"
	"ringside/backends/docker/dockerfile"
)

// Leaks are the private files and values that a build would leave in its image.
type Leaks struct {
	Files     []Leak
	Arguments []string // the names of those with a secret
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
	Name       string // in the build's context
	Path       string // in the image
	IgnoreFile string // where a line keeps it out
	IsBackup   bool   // it is the manifest of one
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

const (
	maxKey       = 16 << 10
	ignoreSuffix = ".dockerignore"
)

// FindLeaks reads a build's Dockerfile and context as docker would. A file that Git tracks is not private.
// declared names variables that are secret whatever they look like. It fails if ctx ends first.
func FindLeaks(ctx context.Context, b docker.Build, declared ...string) (found Leaks, _ error) {
	copied := tracePrivate(ctx, b)
	for _, at := range slices.Sorted(maps.Keys(copied)) {
		leak := copied[at]
		leak.Path = at
		found.Files = append(found.Files, leak)
	}
	found.Arguments = findSecretArguments(b, declared)

	if ctx.Err() != nil {
		return Leaks{}, fmt.Errorf("cannot tell whether the build copies private files: %w", context.Cause(ctx))
	}
	return found, nil
}

func findSecretArguments(b docker.Build, declared []string) (names []string) {
	file := dockerfile.Read(b)
	if base, ok := findSibling(b, file.Base().Name); ok {
		names = findSecretArguments(base.Build, declared)
	}

	for _, name := range file.ArgumentsInImage() {
		value := file.Flags.Arguments[name]
		isSecret := slices.Contains(declared, name) || redact.Value(name, value, true) != value
		if isSecret && value != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// tracePrivate returns the private files of a build and its siblings, by their paths in its image.
func tracePrivate(ctx context.Context, b docker.Build) map[string]Leak {
	if b.IsFromURL() {
		return nil
	}

	file := dockerfile.Read(b)
	b.SecretFiles = slices.Concat(b.SecretFiles, file.Flags.SecretFiles)
	inputs := map[string]map[string]Leak{}
	for _, s := range b.Siblings {
		s.Build.SecretFiles = slices.Concat(s.Build.SecretFiles, b.SecretFiles)
		inputs[s.Name] = tracePrivate(ctx, s.Build)
	}

	ignoreFile := filepath.Join(b.Context, ignoreSuffix)
	if own := file.Flags.File + ignoreSuffix; exists(own) && !lacksBuildKit(ctx) { // the classic builder does not read it
		ignoreFile = own
	}

	inputs[""] = findInContext(ctx, b, ignoreFile)
	for name, dir := range file.Flags.Directories {
		named := b
		named.Context = dir
		inputs[name] = findInContext(ctx, named, filepath.Join(dir, ignoreSuffix))
	}
	return dockerfile.TraceCopies(file, inputs)
}

// findInContext returns the private files of one context, by their full paths in it.
func findInContext(ctx context.Context, b docker.Build, ignoreFile string) map[string]Leak {
	found := map[string]Leak{}
	b.SecretFiles = slices.Concat(b.SecretFiles, followLinks(b.SecretFiles, b.Context))
	for _, name := range listPrivate(ctx, b, ignoreFile) {
		if full := filepath.Join(b.Context, name); !isTracked(ctx, full) {
			found["/"+name] = Leak{Name: name, IgnoreFile: ignoreFile, IsBackup: isManifest(full)}
		}
	}
	return found
}

// followLinks returns the paths under which a walk of dir finds some files.
func followLinks(files []string, dir string) (paths []string) {
	root, _ := filepath.EvalSymlinks(dir)
	for _, file := range files {
		target, _ := filepath.EvalSymlinks(file)
		if rest, err := filepath.Rel(root, target); err == nil {
			paths = append(paths, filepath.Join(dir, rest))
		}
	}
	return paths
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
