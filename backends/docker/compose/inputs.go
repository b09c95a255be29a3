package compose

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker/dockerfile"
)

// SumFiles returns a checksum of the files that the container gets from this machine, and of those that its
// build copies. It is the same in every checkout, and "" if there are none.
func (c Container) SumFiles() string {
	roots := c.buildInputs()
	for _, f := range c.Files {
		if f.Source != "" {
			roots = append(roots, f.Source)
		}
	}
	if roots = append(roots, c.Mounted...); roots == nil {
		return ""
	}

	sum := sha256.New()
	for _, root := range roots {
		_ = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error { // the copy or the build reports what is unreadable
			switch {
			case err != nil:
			case d.IsDir() && d.Name() == ".git":
				return fs.SkipDir
			case d.Type().IsRegular():
				content, _ := SumFile(name)
				fmt.Fprintln(sum, filepath.ToSlash(strings.TrimPrefix(name, root)), content)
			}
			return nil
		})
	}
	return fmt.Sprintf("%.6x", sum.Sum(nil))
}

func (c Container) buildInputs() (paths []string) {
	if c.Build == nil {
		return nil
	}

	file := dockerfile.Read(*c.Build)
	paths = []string{file.Flags.File}
	for _, pattern := range file.CopiedPatterns() {
		matches, _ := filepath.Glob(filepath.Join(c.Build.Context, pattern))
		paths = append(paths, matches...)
	}
	return paths
}

// SumFile returns what sha256sum prints for a file.
func SumFile(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()

	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return fmt.Sprintf("%x", sum.Sum(nil)), err
}

var upstream = lazyregexp.New(`(?m)^[^#\n]*(?:http://|reverse_proxy\s+)([\w.-]+):(\d{2,5})\b`)

// findUpstreams searches the files that a proxy mounts or is built from, and those in the top of such directories.
func (c conversion) findUpstreams() map[string]int {
	var roots []string
	if c.s.Build != nil {
		roots = Container{Build: c.build(c.s.Build)}.buildInputs()
	}
	for i, v := range c.s.Volumes {
		if source := c.local(i, v); source != "" {
			roots = append(roots, source)
		}
	}

	const mostFiles = 50
	ports := map[string]int{}
	for _, root := range roots {
		files, _ := filepath.Glob(filepath.Join(root, "*"))
		for _, file := range append(files[:min(len(files), mostFiles)], root) {
			text, _ := bound.File(file, 64<<10) // anything else is no configuration
			for _, m := range upstream.FindAllStringSubmatch(string(text), -1) {
				port, _ := strconv.Atoi(m[2])
				ports[m[1]] = cmp.Or(ports[m[1]], port)
			}
		}
	}
	return ports
}
