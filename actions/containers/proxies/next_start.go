package proxies

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/moby/moby/api/types/container"

	"ringside/actions/containers/carryover"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
)

var errNoTwin = errors.New("--read-only allows no temporary container")

// AtNextStart corrects the result for a proxy that is itself stopped. Editors and git replace a file instead of
// writing to it. If that file is mounted by itself, a running container keeps the old one, and its test with it.
func (x Examination) AtNextStart(ctx context.Context, readOnly bool) Examination {
	if x.test == nil {
		return x
	}
	ctx, cancel := context.WithTimeout(ctx, examineLimit)
	defer cancel()

	var replaced []string
	for _, s := range x.Storage {
		if s.OnHost != "" && x.isReplaced(ctx, s.Path) {
			replaced = append(replaced, s.OnHost)
		}
	}
	if replaced == nil {
		return x
	}

	err := errNoTwin
	if !readOnly {
		err = x.testInTwin(ctx)
	}

	exit, ran := errors.AsType[*exitError](err)
	switch {
	case err == nil:
		x.Refusal = ""
		x.Untested = nil
	case ran && exit.hasVerdict() && !x.mayBlameTwin(ctx, exit):
		x.Refusal = exit.describe()
		x.Untested = nil
	case x.Refusal == "":
		x.Untested = fmt.Errorf("it still sees an old %s, and the current version could not be tested: %w", human.Few(replaced, 3), err)
	}
	return x
}

// isReplaced compares what the container sees with what the engine hands out, which mounts the file again.
func (p Proxy) isReplaced(ctx context.Context, file string) bool {
	if mode, err := p.e.ModeOf(ctx, p.ID, file); err != nil || !mode.IsRegular() {
		return false
	}
	archive, err := p.e.ReadArchive(ctx, p.ID, file, configSize)
	if err != nil {
		return false
	}

	present, seen := sha256.New(), sha256.New()
	content := tar.NewReader(bytes.NewReader(archive))
	header, err := content.Next()
	if err != nil {
		return false
	}
	_, _ = io.CopyN(present, content, header.Size) // from memory

	code, err := p.e.Pipe(ctx, p.ID, []string{"cat", file}, docker.Streams{Out: seen, Line: func(docker.LogLine) {}})
	return err == nil && code == 0 && !bytes.Equal(present.Sum(nil), seen.Sum(nil))
}

// testInTwin runs the test in an idle container with the proxy's image, files, mounts and network.
// Once started, that removes itself even if Ringside is killed.
func (p Proxy) testInTwin(ctx context.Context) error {
	detail, err := p.e.Inspect(ctx, p.ID)
	if err != nil {
		return err
	}

	spec := docker.Idle(p.ImageID)
	spec.Config.Entrypoint = []string{"sleep", fmt.Sprint(examineLimit.Seconds())}
	spec.Config.User = detail.User
	spec.Config.WorkingDir = detail.WorkDir
	spec.Config.Healthcheck = &container.HealthConfig{Test: []string{"NONE"}}
	for _, v := range detail.Plain.Env {
		spec.Config.Env = append(spec.Config.Env, v.Name+"="+v.Value)
	}
	spec.Host.VolumesFrom = []string{p.ID}
	spec.Host.NetworkMode = container.NetworkMode("container:" + p.ID)
	spec.Host.AutoRemove = true
	spec.HideFromCompose()

	name := "proxy-" + rand.Text()[:8]
	id, _, err := p.e.Create(ctx, "ringside-scratch-"+name, spec) // WithScratch allows no network
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reloadLimit)
		defer cancel()
		_ = p.e.RemoveScratch(ctx, name) // the engine keeps the volumes that the proxy uses
	}()

	if err := carryover.CopyWhole(ctx, p.e, p.Container, id); err != nil {
		return err
	}
	if err := p.e.Start(ctx, id); err != nil {
		return err
	}
	twin := Proxy{Container: &docker.Container{ID: id}, e: p.e}
	_, err = twin.run(ctx, p.test)
	return err
}

var (
	fileTrouble = lazyregexp.New(`(?i)no such file|permission denied|not permitted`)
	fileToLoad  = lazyregexp.New(`cannot load certificate (?:key )?"(/[^"]+)"`)
)

// mayBlameTwin reports whether the test may only have missed the proxy's tmpfs, /run or capabilities.
func (p Proxy) mayBlameTwin(ctx context.Context, exit *exitError) bool {
	if file := fileToLoad.FindStringSubmatch(exit.complaint); file != nil && fileTrouble.MatchString(exit.complaint) {
		code, err := p.e.Exec(ctx, p.ID, []string{"sh", "-c", `test -e "$0"`, file[1]}, func(docker.LogLine) {})
		return err != nil || code != 1
	}
	return fileTrouble.MatchString(exit.complaint)
}
