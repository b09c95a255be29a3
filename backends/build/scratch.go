package build

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/fleet/bound"
	"ringside/backends/fleet/retry"
)

// What a scratch directory holds.
const (
	notesFile = "notes.json" // the scratch itself
	imageFile = "image"      // docker build's iidfile
	copyDir   = "copy"       // where Packer runs
	keepDir   = "keep"       // the machine images
)

const tempPrefix = "ringside-build-"

// scratch is the directory of an attempt, and what any process needs to know to clean up after it.
type scratch struct {
	Began  time.Time
	Temp   string   // the build's TMPDIR
	Docker []string // environment variables that select the engine; nil without one
	Images []string // IDs that the build printed, oldest first

	dir string
}

func isScratch(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, notesFile))
	return err == nil && strings.HasPrefix(filepath.Base(dir), scratchPrefix)
}

// loadScratch reads a scratch directory. One without notes has nothing outside itself.
func loadScratch(dir string) *scratch {
	s := &scratch{dir: dir}
	if text, err := bound.File(s.path(notesFile), bound.Small); err == nil {
		_ = json.Unmarshal(text, s)
	}
	return s
}

func (s *scratch) save() error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return fleet.WriteOwn(s.path(notesFile), text)
}

func (s *scratch) path(names ...string) string {
	return filepath.Join(append([]string{s.dir}, names...)...)
}

func (s *scratch) name() string { return "ringside-" + filepath.Base(s.dir) + "-stamp" }

// mark is an environment variable that all processes of the build inherit.
func (s *scratch) mark() string { return "RINGSIDE_SCRATCH=" + s.dir }

var printedImage = regexp.MustCompile(`(?:^ ---> |Image ID: sha256:|writing image sha256:)([0-9a-f]{12,64})\b`)

// noteImage remembers the images that a build says it made. The output is only a hint: see sweepImages.
func (s *scratch) noteImage(line []byte) {
	if s.Docker == nil || len(s.Images) >= 1000 || !bytes.HasPrefix(line, []byte(" ---> ")) && !bytes.Contains(line, []byte("sha256:")) {
		return
	}
	if m := printedImage.FindSubmatch(line); m != nil && !slices.Contains(s.Images, string(m[1])) {
		s.Images = append(s.Images, string(m[1]))
		_ = s.save() // only needed if the supervisor dies too
	}
}

// sweep removes the build's processes, containers, untagged images and files. If the engine cannot
// be reached, the notes stay for the next try.
func (s *scratch) sweep() error {
	if s.dir == "" {
		return nil
	}
	killMarked(s.mark())
	files := errors.Join(removeAll(s.path(copyDir)), removeAll(s.path(keepDir)))
	if strings.HasPrefix(filepath.Base(s.Temp), tempPrefix) {
		files = errors.Join(files, removeAll(s.Temp))
	}
	if s.Docker != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		if err := s.sweepContainers(ctx); err != nil {
			return fmt.Errorf("its containers may still be on the engine, until the next build removes them: %w", err)
		}
		loadScratch(s.dir).sweepImages(ctx)
	}
	return errors.Join(files, removeAll(s.dir))
}

// sweepContainers removes the containers that mount the scratch directory, as Packer's do, or that
// have the attempt's name.
func (s *scratch) sweepContainers(ctx context.Context) (err error) {
	for pause, tries := (retry.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}), 0; ; tries++ {
		list, failed := output(ctx, s.Docker, "docker", "ps", "--all", "--no-trunc", "--format", "{{.ID}} {{.Names}} {{.Mounts}}")
		var ours []string
		for line := range strings.Lines(list) {
			if strings.Contains(line, s.dir+string(filepath.Separator)) || strings.Contains(line, " "+s.name()) {
				ours = append(ours, strings.Fields(line)[0])
			}
		}
		if failed != nil || len(ours) == 0 {
			return failed
		}
		if tries == 8 || tries > 0 && !pause.Wait(ctx) { // somebody else may be removing them
			return errors.Join(err, errors.New("they cannot be removed"))
		}
		_, err = output(ctx, s.Docker, "docker", append([]string{"rm", "--force", "--volumes"}, ours...)...)
	}
}

// sweepImages removes the images that the build printed, if they are newer than the build and have
// no name. The engine refuses those on which another image is built.
func (s *scratch) sweepImages(ctx context.Context) {
	for pause, tries := (retry.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}), 0; len(s.Images) > 0 && tries < 10; tries++ {
		list, _ := output(ctx, s.Docker, "docker", append([]string{"image", "inspect", "--format", "{{.Id}} {{.Created}} {{len .RepoTags}}{{len .RepoDigests}}"}, s.Images...)...)
		var ours []string
		for line := range strings.Lines(list) {
			if f := strings.Fields(line); len(f) == 3 && f[2] == "00" {
				if made, err := time.Parse(time.RFC3339Nano, f[1]); err == nil && made.After(s.Began) {
					ours = slices.Insert(ours, 0, f[0])
				}
			}
		}
		if len(ours) == 0 {
			return
		}
		// The engine removes the container of a cancelled docker build a moment later.
		_, err := output(ctx, s.Docker, "docker", append([]string{"rmi", "--no-prune"}, ours...)...)
		if err == nil || !strings.Contains(err.Error(), "being used by") || !pause.Wait(ctx) {
			return
		}
	}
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
