package build

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"ringside/backends/docker"
)

// sourceTree is a build in a checkout, and the digests of the images that it reads.
type sourceTree struct {
	*testing.T
	what    docker.Build
	digests map[string]string
}

func newSourceTree(t *testing.T) *sourceTree {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	dir := t.TempDir()
	s := &sourceTree{t, docker.Build{Context: dir, Flags: []string{"--file=" + filepath.Join(dir, "Dockerfile")}}, map[string]string{"base": "1", "tools": "1"}}
	s.write("Dockerfile", "FROM base\nCOPY --from=tools /bin /bin\nCOPY page built* /")
	s.write(".gitignore", "built*\n*.log")
	s.write("page", "1")
	s.write("README", "1")
	s.git("init", "-q")
	s.git("add", ".")
	s.git("commit", "-qm", "first")
	return s
}

func (s *sourceTree) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *sourceTree) path(name string) string { return filepath.Join(s.what.Context, name) }

func (s *sourceTree) write(name, text string) {
	s.must(os.WriteFile(s.path(name), []byte(text), 0o644))
}

func (s *sourceTree) git(args ...string) {
	_, err := output(s.Context(), []string{"GIT_CONFIG_GLOBAL=" + os.DevNull}, "git", append([]string{"-C", s.what.Context, "-c", "user.name=a", "-c", "user.email=a@example"}, args...)...)
	s.must(err)
}

func (s *sourceTree) addFlag(flag string) { s.what.Flags = append(s.what.Flags, flag) }

func (s *sourceTree) sum() string {
	return new(Builder).sumInputs(s.Context(), s.what, func(_ context.Context, in input) (Base, error) {
		if s.digests[in.Name] == "" {
			return Base{}, errors.New("the registry does not answer")
		}
		return Base{Digest: s.digests[in.Name]}, nil
	})
}

func TestTheChecksumOfInputs(t *testing.T) {
	const same, other, unknown = "the same", "another", "unknown"
	for name, c := range map[string]struct {
		change func(*sourceTree)
		want   string
	}{
		"another clone": {func(s *sourceTree) {
			clone := s.TempDir()
			s.git("clone", "-q", ".", clone)
			s.what = docker.Build{Context: clone, Flags: []string{"--file=" + filepath.Join(clone, "Dockerfile")}}
			s.must(os.Chmod(s.path("page"), 0o664))
		}, same},
		"an ignored file that is not copied": {func(s *sourceTree) { s.write("ci.log", "1") }, same},

		"an ignored file that is copied": {func(s *sourceTree) { s.write("built.js", "1") }, other},
		"an uncommitted file":            {func(s *sourceTree) { s.write("README", "2") }, other},
		"a file's mode":                  {func(s *sourceTree) { s.must(os.Chmod(s.path("page"), 0o600)) }, other},
		"an empty directory":             {func(s *sourceTree) { s.must(os.MkdirAll(s.path("built/uploads"), 0o755)) }, other},
		"a commit":                       {func(s *sourceTree) { s.git("commit", "--allow-empty", "-qm", "second") }, other},
		"a Git tag":                      {func(s *sourceTree) { s.git("tag", "v1") }, other},
		"an argument":                    {func(s *sourceTree) { s.addFlag("--build-arg=A=1") }, other},
		"a moved base":                   {func(s *sourceTree) { s.digests["base"] = "2" }, other},
		"a moved image of COPY":          {func(s *sourceTree) { s.digests["tools"] = "2" }, other},

		"a silent registry": {func(s *sourceTree) { delete(s.digests, "base") }, unknown},
		"no cache":          {func(s *sourceTree) { s.addFlag("--no-cache") }, unknown},
		"a remote context":  {func(s *sourceTree) { s.addFlag("--build-context=lib=https://git.example/lib.git") }, unknown},
		"a download":        {func(s *sourceTree) { s.write("Dockerfile", "FROM base\nADD https://files.example/a /") }, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSourceTree(t)
			before := s.sum()
			c.change(s)

			got := other
			switch s.sum() {
			case "":
				got = unknown
			case before:
				got = same
			}
			if got != c.want {
				t.Errorf("got %s checksum, want %s", got, c.want)
			}
		})
	}
}

func TestTheChecksumOfInputsFollowsACopiedLink(t *testing.T) {
	s := newSourceTree(t)
	s.write("real.log", "1")
	if err := os.Symlink("real.log", s.path("built")); err != nil {
		t.Skip(err)
	}

	before := s.sum()
	s.write("real.log", "2")
	if got := s.sum(); got == before {
		t.Errorf("got %q again, want another checksum", got)
	}
}
