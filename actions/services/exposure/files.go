// Package exposure objects to a plan that is the first to open something private: a file that goes into an
// image, or a database's port. What is open already is only named.
package exposure

import (
	"cmp"
	"context"
	"maps"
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
	"ringside/backends/fleet"
)

const askLimit = 20 * time.Second

// JudgeFiles warns of the private files that an image gains, and blocks one that would have a backup in it.
func JudgeFiles(t *services.Findings, subject string, leaks build.Leaks, wasThere func(build.Leak) bool) {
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
			t.AddOnce(id, level, subject, "%s; %s", text, adviseIgnoring(files))
		}
	}
	say("exposure/backup", actions.Block, "the build would copy backups into the image", backups)
	say("exposure/file", actions.Warn, "the build would copy private files into the image", fresh)
	say("exposure/file-again", actions.Note, "the image has private files, as before", standing)
}

// JudgeBuild is JudgeFiles for one part of a Compose file. Its build and its live container may be nil.
func JudgeBuild(ctx context.Context, t *services.Findings, subject string, b *docker.Build, e *docker.Engine, live *docker.Container) {
	if b == nil {
		return
	}

	leaks, err := build.FindLeaks(ctx, *b)
	if err != nil {
		t.Unseen("exposure/files-unread", actions.Block, subject, "%v", err)
		return
	}
	JudgeFiles(t, subject, leaks, func(leak build.Leak) bool { return live != nil && Has(ctx, e, live, leak) })
	NoteArguments(ctx, t, subject, leaks, e, cmp.Or(live, &docker.Container{}).ImageID)
}

// NoteBuild is JudgeBuild for an image that stays on its engine, and has no live container to compare it
// with. A warning would come back in every plan, so only a backup gets one. earlier is as in NoteArguments.
func NoteBuild(ctx context.Context, t *services.Findings, subject string, b *docker.Build, e *docker.Engine, earlier string) {
	if b == nil {
		return
	}

	leaks, err := build.FindLeaks(ctx, *b)
	switch {
	case err != nil:
		t.Unseen("exposure/files-unread", actions.Block, subject, "%v", err)
	case slices.ContainsFunc(leaks.Files, func(leak build.Leak) bool { return leak.IsBackup }):
		t.AddOnce("exposure/backup", actions.Warn, subject, "the build would copy backups into the image; %s", adviseIgnoring(leaks.Files))
	case leaks.Files != nil:
		t.Lead("exposure/file", subject, "the build copies private files into the image; %s", adviseIgnoring(leaks.Files))
	}
	NoteArguments(ctx, t, subject, leaks, e, earlier)
}

// NoteArguments names the secret arguments that an image's history gains over an earlier image, which may be "".
func NoteArguments(ctx context.Context, t *services.Findings, subject string, leaks build.Leaks, e *docker.Engine, earlier string) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	for _, name := range leaks.Arguments {
		if earlier == "" || !e.HasBuildArgument(ctx, earlier, name) {
			t.Lead("exposure/argument", subject, "%s", describeArgument(name))
		}
	}
}

func describeArgument(name string) string {
	return "anyone with the image can read the build argument " + sanitize.Line(name) + " in its history; use a secret mount, or declare it only in an earlier stage"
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

func adviseIgnoring(files []build.Leak) string {
	here, _ := os.Getwd()
	lines := map[string][]string{}
	for _, leak := range files {
		ignoreFile := strings.TrimPrefix(leak.IgnoreFile, here+string(filepath.Separator))
		lines[ignoreFile] = append(lines[ignoreFile], leak.IgnoreLine())
	}

	var places []string
	for _, ignoreFile := range slices.Sorted(maps.Keys(lines)) {
		slices.Sort(lines[ignoreFile])
		places = append(places, ignoreFile+": "+strings.Join(slices.Compact(lines[ignoreFile]), ", "))
	}
	return sanitize.Line("list each of them in " + strings.Join(places, "; in "))
}

// DescribeFiles says what the builds of a service's Compose file would leave in their images.
func DescribeFiles(ctx context.Context, s fleet.Service) (texts []string) {
	for _, b := range services.ReadBuilds(ctx, s) {
		leaks, err := build.FindLeaks(ctx, b)
		if err != nil {
			texts = append(texts, err.Error())
		} else if leaks.Files != nil {
			texts = append(texts, "a build copies private files into the image; "+adviseIgnoring(leaks.Files))
		}
		for _, name := range leaks.Arguments {
			texts = append(texts, describeArgument(name))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(texts)))
}
