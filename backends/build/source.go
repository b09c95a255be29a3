package build

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/proc"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Sources holds what is known about a build before it starts.
type Sources struct {
	Revision string // Git commit, with "-dirty" if there are uncommitted changes; "" outside Git
	Base     string // the base image; "" if unknown, "scratch" for none
}

// Program returns the name of the program that runs a build.
func Program(spec fleet.Build) string {
	if spec.Packer != "" {
		return "packer"
	}
	return "docker"
}

// Check reads the sources of a build and checks that it can start.
func (b *Store) Check(ctx context.Context, spec fleet.Build) (s Sources, _ error) {
	file, dir := spec.Paths(b.fleet)
	text, err := ownfile.Read(file) // the file can run commands as this user
	if err != nil {
		return s, err
	}
	if rel, err := filepath.Rel(dir, file); spec.Packer != "" && (err != nil || !filepath.IsLocal(rel)) {
		return s, fmt.Errorf("%s is not inside %s, the build directory", file, dir)
	}
	if spec.Packer != "" && !strings.Contains(string(text), "manifest") {
		return s, fmt.Errorf("%s has no manifest post-processor; add one so that Ringside can read the result", spec.Packer)
	}
	for _, name := range spec.Secrets {
		if _, err := (fleet.Secret{Env: name}).Read(ctx); err != nil {
			return s, err
		}
	}
	programs := []string{Program(spec)}
	if spec.Engine != "" {
		programs = append(programs, "docker")
	}
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil && b.simulated == nil {
			return s, fmt.Errorf("%s is not installed on this machine", program)
		}
	}
	switch s.Base = spec.Base; {
	case s.Base != "" || spec.Engine == "":
	case spec.Packer != "":
		s.Base = packerBase(string(text))
	default:
		s.Base = dockerfileBase(string(text), spec.Variables)
	}
	s.Base, s.Revision = sanitize.Line(s.Base), revision(ctx, dir)
	return s, nil
}

func revision(ctx context.Context, dir string) string {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	commit, err := output(ctx, nil, "git", "-C", dir, "rev-parse", "--verify", "HEAD")
	if err != nil {
		return ""
	}
	if changes, err := output(ctx, nil, "git", "--no-optional-locks", "-C", dir, "status", "--porcelain", "--", "."); changes != "" || err != nil {
		commit += "-dirty"
	}
	return sanitize.Line(commit)
}

// output runs a short command with extra environment variables and returns what it printed.
func output(ctx context.Context, env []string, program string, args ...string) (string, error) {
	out, complaints := bound.NewOutput(bound.Small), bound.NewOutput(1<<10)
	cmd := proc.Command(ctx, program, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), out, complaints
	err := proc.Run(cmd)
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s", program, args[0], err, sanitize.Line(strings.TrimSpace(complaints.String())))
	}
	return strings.TrimSpace(out.String()), err
}

var packerImage = regexp.MustCompile(`(?m)(?:"image"\s*:|^\s*image\s*=)\s*"([^"]*)"`)

// packerBase returns the image used by a template's docker builder, if the template names
// exactly one as a literal.
func packerBase(template string) (base string) {
	for _, m := range packerImage.FindAllStringSubmatch(template, -1) {
		if strings.ContainsAny(m[1], "{$") || base != "" && base != m[1] {
			return ""
		}
		base = m[1]
	}
	return base
}

// dockerfileBase returns the image on which the last stage of a Dockerfile is built.
func dockerfileBase(dockerfile string, variables []string) (base string) {
	args, stages := map[string]string{}, map[string]string{}
	for line := range strings.Lines(strings.ReplaceAll(dockerfile, "\\\n", " ")) {
		words := slices.DeleteFunc(strings.Fields(line), func(w string) bool { return strings.HasPrefix(w, "--") })
		switch {
		case len(words) < 2:
		case strings.EqualFold(words[0], "ARG") && len(stages) == 0: // only those before the first FROM apply
			name, value, _ := strings.Cut(words[1], "=")
			args[name] = strings.Trim(value, `"'`)
			for _, v := range variables {
				if value, ok := strings.CutPrefix(v, name+"="); ok {
					args[name] = value
				}
			}
		case strings.EqualFold(words[0], "FROM"):
			known := true
			base = os.Expand(words[1], func(name string) string {
				known = known && args[name] != ""
				return args[name]
			})
			if earlier, ok := stages[strings.ToLower(base)]; ok || !known {
				base = earlier
			}
			name := ""
			if len(words) == 4 {
				name = strings.ToLower(words[3])
			}
			stages[name] = base
		}
	}
	return base
}

// mostCopied limits the size of a Packer build's directory.
const mostCopied = 2 << 30

// copyTree copies a build's directory, excluding Git's data, Packer's cache and the
// directory named by skip.
func copyTree(ctx context.Context, from, to, skip string) error {
	from, err := filepath.EvalSymlinks(from)
	if err != nil {
		return err
	}
	left := int64(mostCopied)
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		target := filepath.Join(to, strings.TrimPrefix(path, from))
		switch {
		case err != nil:
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		case d.IsDir() && (d.Name() == ".git" || d.Name() == "packer_cache" || path == skip):
			return fs.SkipDir
		case d.IsDir():
			return os.Mkdir(target, info.Mode().Perm()|0o700)
		case d.Type() == fs.ModeSymlink:
			link, err := os.Readlink(path)
			if err != nil {
				return err
			}
			return os.Symlink(link, target)
		case !d.Type().IsRegular():
			return nil
		}
		if left -= info.Size(); left < 0 {
			return fmt.Errorf("%s contains more than %d GB; give the template a directory of its own, and refer to large files by absolute path", from, mostCopied>>30)
		}
		return copyFile(path, target, info)
	})
}

func copyFile(from, to string, info fs.FileInfo) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := ownfile.Append(to)
	if err != nil {
		return err
	}
	defer out.Close()
	if _, err := io.Copy(out, io.LimitReader(in, info.Size())); err != nil {
		return err
	}
	return os.Chmod(to, info.Mode().Perm())
}
