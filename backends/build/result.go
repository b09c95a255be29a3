package build

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Result is what a build produced. It comes from Packer's manifest or Docker's iidfile,
// never from the output, which any script in the build can write to.
type Result struct {
	Image    string // ID or name of the container image on the engine; "" if there is none
	Machines []Machine
}

// artifact is an entry of Packer's manifest.
type artifact struct {
	Builder string `json:"builder_type"`
	ID      string `json:"artifact_id"`
	Run     string `json:"packer_run_uuid"`
	Files   []struct {
		Name string
		Size int64
	}
}

// parseManifest returns the artifacts of the last run. Packer appends to an existing manifest.
func parseManifest(text []byte) ([]artifact, error) {
	var m struct {
		Builds []artifact
		Last   string `json:"last_run_uuid"`
	}
	if err := json.Unmarshal(text, &m); err != nil {
		return nil, fmt.Errorf("cannot read Packer's manifest: %s", sanitize.Line(err.Error()))
	}
	if m.Builds = slices.DeleteFunc(m.Builds, func(a artifact) bool { return a.Run != m.Last }); len(m.Builds) == 0 {
		return nil, errors.New("the manifest lists nothing for this build")
	}
	return m.Builds, nil
}

func (a *Attempt) manifestName() string { return cmp.Or(a.spec.Manifest, "packer-manifest.json") }

func (a *Attempt) manifestFile() string { return a.scratch.path(copyDir, a.manifestName()) }

// Result reads what a successful Run produced, and computes the checksums of its files.
func (a *Attempt) Result(ctx context.Context) (r Result, _ error) {
	if a.spec.Packer == "" {
		id, err := bound.File(a.scratch.path(imageFile), 1<<10)
		return Result{Image: sanitize.Line(strings.TrimSpace(string(id)))}, err
	}
	text, err := bound.File(a.manifestFile(), bound.Small)
	if errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("packer wrote no %s; set manifest: to the output of the template's manifest post-processor", a.manifestName())
	} else if err != nil {
		return r, err
	}
	artifacts, err := parseManifest(text)
	if err == nil && a.template.mayStripPaths() {
		if err := a.restorePaths(artifacts); err != nil {
			return r, err
		}
	}
	for _, x := range artifacts {
		switch id := sanitize.Line(x.ID); {
		case len(x.Files) > 0:
			for _, f := range x.Files {
				m, err := a.collect(ctx, f.Name)
				if err != nil {
					return r, fmt.Errorf("the manifest lists %s: %s", sanitize.Line(f.Name), sanitize.Line(err.Error()))
				}
				m.Builder, r.Machines = sanitize.Line(x.Builder), slices.DeleteFunc(r.Machines, func(o Machine) bool { return o.File == m.File })
				r.Machines = append(r.Machines, m)
			}
		case x.Builder == "docker" && r.Image != "" && r.Image != id:
			return r, errors.New("the manifest lists more than one container image; choose one with args: [-only=NAME]")
		case x.Builder == "docker":
			r.Image = id
		case x.Builder != "null":
			r.Machines = append(r.Machines, Machine{Builder: sanitize.Line(x.Builder), ID: id})
		}
	}
	return r, err
}

// restorePaths finds the files that a manifest lists without their directories, among those that
// the build wrote.
func (a *Attempt) restorePaths(artifacts []artifact) error {
	type file struct {
		name string
		size int64
	}
	_, source := a.spec.Paths(a.store.fleet)
	written, copied := map[file][]string{}, os.DirFS(a.scratch.path(copyDir))
	_ = fs.WalkDir(copied, ".", func(path string, d fs.DirEntry, err error) error { // a file that is not found is reported later
		if err != nil || !d.Type().IsRegular() {
			return nil
		}
		info, err := d.Info()
		if was, _ := os.Lstat(filepath.Join(source, path)); err == nil && (was == nil || !was.ModTime().Equal(info.ModTime())) {
			f := file{d.Name(), info.Size()}
			written[f] = append(written[f], filepath.FromSlash(path))
		}
		return nil
	})
	for _, x := range artifacts {
		for i, f := range x.Files {
			switch paths := written[file{f.Name, f.Size}]; {
			case len(paths) == 1:
				x.Files[i].Name = paths[0]
			case len(paths) > 1:
				return fmt.Errorf("the manifest lists %s, which can be any of %s; turn off strip_path", sanitize.Line(f.Name), sanitize.Line(strings.Join(paths, ", ")))
			}
		}
	}
	return nil
}

// collect sets a file aside for Keep and computes its checksum. A file that the template
// wrote outside its directory is not moved.
func (a *Attempt) collect(ctx context.Context, name string) (Machine, error) {
	if rel, err := filepath.Rel(a.scratch.path(copyDir), name); err == nil && filepath.IsLocal(rel) {
		name = rel
	}
	path, final := name, name
	switch {
	case name != sanitize.Line(name):
		return Machine{}, errors.New("its name contains control characters or a secret")
	case filepath.IsLocal(name):
		path, final = a.scratch.path(keepDir, name), filepath.Join(a.store.files(a.spec.Name, a.run), name)
		if _, err := os.Lstat(path); err == nil {
			break // listed twice
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.Rename(a.scratch.path(copyDir, name), path)); err != nil {
			return Machine{}, errors.New("there is no such file")
		}
	case !filepath.IsAbs(name):
		return Machine{}, errors.New("it is outside the build directory")
	}
	m, err := Measure(ctx, path)
	m.File = final
	return m, err
}

// Measure returns the size and checksum of a file.
func Measure(ctx context.Context, path string) (Machine, error) {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() {
		return Machine{}, cmp.Or(err, errors.New("it is not a regular file"))
	}
	f, err := os.Open(path)
	if err != nil {
		return Machine{}, err
	}
	defer f.Close()
	defer context.AfterFunc(ctx, func() { f.Close() })()
	sum := sha256.New()
	size, err := io.Copy(sum, io.LimitReader(f, info.Size()))
	return Machine{Size: size, SHA256: hex.EncodeToString(sum.Sum(nil))}, err
}

// Keep moves the Result's files to their final location.
func (a *Attempt) Keep() error {
	to := a.store.files(a.spec.Name, a.run)
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	if err := os.Rename(a.scratch.path(keepDir), to); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// MachineImage returns the largest file produced by a build's newest successful run. It
// fails if the file has changed since then.
func (b *Store) MachineImage(ctx context.Context, name string) (r Record, m Machine, err error) {
	records, err := b.Records(name)
	r, _ = Newest(records)
	for _, other := range r.Machines {
		if other.Size > m.Size {
			m = other
		}
	}
	if err != nil || m.File == "" {
		return r, m, cmp.Or(err, advice.Errorf("%s has no machine image yet: run %s", name, advice.Action("build.run", fleet.Build{Name: name}.Target())))
	}
	now, err := Measure(ctx, m.File)
	if err == nil && now.SHA256 != m.SHA256 {
		err = advice.Errorf("%s has changed since it was built: run %s", m.File, advice.Action("build.run", fleet.Build{Name: name}.Target()))
	}
	return r, m, err
}
