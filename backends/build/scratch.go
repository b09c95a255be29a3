package build

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proc"
	"ringside/backends/base/records"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// Contents of a scratch directory.
const (
	notesFile = "notes.json" // the saved scratch struct
	imageFile = "image"      // docker build's iidfile
	inputFile = "Dockerfile" // if there is one, it is also the standard input
	copyDir   = "copy"       // where Packer runs
	keepDir   = "keep"       // the machine images
)

const tempPrefix = "ringside-build-"

// scratch holds an attempt's directory and everything that any process needs to clean up
// after the attempt.
type scratch struct {
	Began  time.Time `json:"Began"`
	Temp   string    `json:"Temp"`   // the build's TMPDIR
	Docker []string  `json:"Docker"` // environment variables that select the engine; nil if there is none
	Images []string  `json:"Images"` // IDs that the build printed, oldest first
	Step   string    `json:"Step"`   // ID of the last container that docker build started

	dir string
}

func isScratch(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, notesFile))
	return err == nil && strings.HasPrefix(filepath.Base(dir), scratchPrefix)
}

// loadScratch reads a scratch directory. If it has no notes, there is nothing to clean up
// outside it.
func loadScratch(dir string) *scratch {
	s := &scratch{dir: dir}
	if text, err := bound.File(s.path(notesFile), bound.Small); err == nil {
		_ = json.Unmarshal(text, s)
	}
	return s
}

func (s *scratch) save() error {
	return records.Save(s.path(notesFile), s)
}

func (s *scratch) path(names ...string) string {
	return filepath.Join(append([]string{s.dir}, names...)...)
}

func (s *scratch) name() string { return "ringside-" + filepath.Base(s.dir) + "-stamp" }

// mark is an environment variable that all processes of the build inherit.
func (s *scratch) mark() string { return "RINGSIDE_SCRATCH=" + s.dir }

var printedImage = lazyregexp.New(`(?:^ ---> |Image ID: sha256:|writing image sha256:)([0-9a-f]{12,64})\b`)

// noteImage records the image IDs that a build prints. The output is only a hint: see
// sweepImages.
func (s *scratch) noteImage(line []byte) {
	if s.Docker == nil || len(s.Images) >= 1000 || !bytes.HasPrefix(line, []byte(" ---> ")) && !bytes.Contains(line, []byte("sha256:")) {
		return
	}
	if id, ok := bytes.CutPrefix(line, []byte(" ---> Running in ")); ok && len(id) == 12 {
		s.Step = string(id)
	}
	if m := printedImage.FindSubmatch(line); m != nil && !slices.Contains(s.Images, string(m[1])) {
		s.Images = append(s.Images, string(m[1]))
		_ = s.save() // only needed if the supervisor dies too
	}
}

// sweep removes the build's processes, containers, untagged images and files. If the engine
// cannot be reached, the notes are kept for the next attempt.
func (s *scratch) sweep() error {
	if s.dir == "" {
		return nil
	}
	proc.KillMarked(s.mark())
	files := errors.Join(removeAll(s.path(copyDir)), removeAll(s.path(keepDir)))
	if strings.HasPrefix(filepath.Base(s.Temp), tempPrefix) {
		files = errors.Join(files, removeAll(s.Temp))
	}
	if s.Docker != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		if err := s.sweepContainers(ctx); err != nil {
			return fmt.Errorf("its containers may still be on the engine until the next build removes them: %w", err)
		}
		s.sweepImages(ctx)
	}
	return errors.Join(files, removeAll(s.dir))
}

// sweepContainers removes the containers that mount the scratch directory, as Packer's do,
// or that have the attempt's name. If a docker build is stopped, the engine itself removes
// its container.
func (s *scratch) sweepContainers(ctx context.Context) (err error) {
	pause := retry.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}
	for {
		list, failed := output(ctx, fleet.DockerEnv(s.Docker), "docker", "ps", "--all", "--no-trunc", "--format", "{{.ID}} {{.Names}} {{.Mounts}}")
		var ours []string
		for line := range strings.Lines(list) {
			if strings.Contains(line, s.dir+string(filepath.Separator)) || strings.Contains(line, " "+s.name()) {
				ours = append(ours, strings.Fields(line)[0])
			}
		}
		if failed != nil || len(ours) == 0 && (s.Step == "" || !strings.Contains("\n"+list, "\n"+s.Step)) {
			return failed
		}
		if len(ours) > 0 { // this fails if someone else is removing them
			_, err = output(ctx, fleet.DockerEnv(s.Docker), "docker", append([]string{"rm", "--force", "--volumes"}, ours...)...)
		}
		if !pause.Wait(ctx) {
			return cmp.Or(err, ctx.Err())
		}
	}
}

// sweepImages removes the images whose IDs the build printed, if they are newer than the
// build and have no name. The engine refuses to remove any that another image is built on.
func (s *scratch) sweepImages(ctx context.Context) {
	if len(s.Images) == 0 || !s.mayHaveDanglingImage(ctx) {
		return
	}
	list, _ := output(ctx, fleet.DockerEnv(s.Docker), "docker", append([]string{"image", "inspect", "--format", "{{.Id}} {{.Created}} {{len .RepoTags}}{{len .RepoDigests}}"}, s.Images...)...)
	var ours []string
	for line := range strings.Lines(list) {
		if f := strings.Fields(line); len(f) == 3 && f[2] == "00" {
			if made, err := time.Parse(time.RFC3339Nano, f[1]); err == nil && made.After(s.Began) {
				ours = slices.Insert(ours, 0, f[0])
			}
		}
	}
	if len(ours) > 0 {
		_, _ = output(ctx, fleet.DockerEnv(s.Docker), "docker", append([]string{"rmi", "--no-prune"}, ours...)...)
	}
}

// mayHaveDanglingImage spares two requests for each layer: if all the images have names or
// children, none can be removed.
func (s *scratch) mayHaveDanglingImage(ctx context.Context) bool {
	list, err := output(ctx, fleet.DockerEnv(s.Docker), "docker", "images", "--quiet", "--no-trunc", "--filter", "dangling=true")
	return err != nil || slices.ContainsFunc(s.Images, func(id string) bool { return strings.Contains(list, id) })
}

// removeAll also removes read-only directories, such as those of Go's module cache.
func removeAll(dir string) error {
	if os.RemoveAll(dir) == nil {
		return nil
	}
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			_ = os.Chmod(path, 0o700)
		}
		return nil
	})
	return os.RemoveAll(dir)
}
