// Package exposure objects to a plan that is the first to open something private: a file that goes into an
// image, or a database's port. What is open already is only named.
package exposure

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

const askLimit = 20 * time.Second

// JudgeFiles warns of the private files that an image gains, and blocks one that would have a backup in it.
func JudgeFiles(t *services.Tell, subject string, leaks build.Leaks, wasThere func(build.Leak) bool) {
	var backups, standing, fresh []build.Leak
	for _, leak := range leaks.Files {
		switch {
		case wasThere(leak):
			standing = append(standing, leak)
		case leak.IsBackup:
			backups = append(backups, leak)
		default:
			fresh = append(fresh, leak)
		}
	}

	say := func(id string, level actions.Level, text string, files []build.Leak) {
		if files != nil {
			t.AddOnce(id, level, subject, "%s; %s", text, adviseIgnoring(leaks.IgnoreFile, files))
		}
	}
	say("exposure/backup", actions.Block, "the build would copy backups into the image", backups)
	say("exposure/file", actions.Warn, "the build would copy private files into the image", fresh)
	say("exposure/file-again", actions.Note, "the image has private files, as before", standing)
}

// JudgeBuild is JudgeFiles for one part of a Compose file. Its build and its live container may be nil.
func JudgeBuild(ctx context.Context, t *services.Tell, subject string, b *docker.Build, e *docker.Engine, live *docker.Container) {
	if b == nil {
		return
	}

	leaks, err := build.FindLeaks(ctx, *b)
	if err != nil {
		t.Unseen("exposure/files-unread", actions.Block, subject, "%v", err)
		return
	}
	JudgeFiles(t, subject, leaks, func(leak build.Leak) bool { return live != nil && Has(ctx, e, live, leak) })
}

// Has reports whether a container is known to have a private file already.
func Has(ctx context.Context, e *docker.Engine, c *docker.Container, leak build.Leak) bool {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	mode, err := e.ModeOf(ctx, c.ID, leak.Path)
	if err == nil && mode.IsDir() { // as after COPY .env /app
		_, err = e.ModeOf(ctx, c.ID, leak.Path+"/"+filepath.Base(leak.Name))
	}
	return err == nil
}

func adviseIgnoring(ignoreFile string, files []build.Leak) string {
	var lines []string
	for _, leak := range files {
		lines = append(lines, leak.IgnoreLine())
	}
	slices.Sort(lines)

	here, _ := os.Getwd()
	ignoreFile = strings.TrimPrefix(ignoreFile, here+string(filepath.Separator))
	return sanitize.Line(fmt.Sprintf("give each a line in %s: %s", ignoreFile, strings.Join(slices.Compact(lines), ", ")))
}

// DescribeFiles says which private files the builds of a service's Compose file would copy.
func DescribeFiles(ctx context.Context, s fleet.Service) (texts []string) {
	for _, part := range readParts(ctx, s) {
		if !part.Built {
			continue
		}
		s.Compose.Service = part.Name
		b, err := compose.ReadBuild(ctx, s.Compose, compose.StandIns(s.Name, "latest"))
		if err != nil {
			continue // a deploy reports it
		}

		if leaks, err := build.FindLeaks(ctx, *b); err != nil {
			texts = append(texts, err.Error())
		} else if leaks.Files != nil {
			texts = append(texts, "a build copies private files into the image; "+adviseIgnoring(leaks.IgnoreFile, leaks.Files))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(texts)))
}

func readParts(ctx context.Context, s fleet.Service) []compose.Part {
	if s.Compose.File == "" {
		return nil
	}
	file, _ := compose.ReadOutlineOf(ctx, s.Compose, compose.StandIns(s.Name, "latest")) // a deploy reports it
	return file.Parts
}
