package docker

import (
	"archive/tar"
	"context"
	"io"
	"log/slog"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/container"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
)

// LabelSecrets lists the paths of a container's Compose secrets, with colons between them.
const LabelSecrets = "ringside.secrets"

// labelSettings likewise lists the configuration files that were copied into it.
const labelSettings = "ringside.settings"

// Limits on reading the secrets of one container.
const (
	MaxSecretFile   = 64 << 10
	maxSecretFiles  = 50
	secretFileLimit = 10 * time.Second
)

// listSecretFiles returns the paths at which a container is known to have secrets.
func listSecretFiles(c container.InspectResponse) []string {
	if c.Config == nil {
		return nil
	}

	files := strings.Split(c.Config.Labels[LabelSecrets], ":")
	for _, m := range c.Mounts {
		if strings.HasPrefix(m.Destination+"/", "/run/secrets/") {
			files = append(files, m.Destination)
		}
	}
	for _, variable := range c.Config.Env {
		if _, value, _ := strings.Cut(variable, "="); strings.HasPrefix(value, "/run/secrets/") {
			files = append(files, value)
		}
	}

	files = slices.DeleteFunc(files, func(file string) bool { return !path.IsAbs(file) })
	slices.Sort(files)
	return slices.Compact(files)
}

var settingsFile = lazyregexp.New(`^/.*\.(ya?ml|json|toml|ini|co?nf|cfg|env|properties)$`)

func selectSettings(files []File) (targets []string) {
	for _, f := range files {
		if settingsFile.MatchString(f.Target) {
			targets = append(targets, f.Target)
		}
	}
	return targets
}

// listSettingsFiles returns the configuration files that a container was given one by one.
func listSettingsFiles(c container.InspectResponse) (files []string) {
	if c.Config != nil {
		files = strings.Split(c.Config.Labels[labelSettings], ":")
	}
	for _, m := range c.Mounts {
		files = append(files, m.Destination)
	}
	return slices.DeleteFunc(files, func(file string) bool { return !settingsFile.MatchString(file) })
}

// readMask is secretsOf with the container's secret files, and the secrets in the given files of settings.
// It asks the engine only if there are any.
func (e *Engine) readMask(ctx context.Context, c container.InspectResponse, settings ...string) func(string) string {
	ctx, cancel := context.WithTimeout(ctx, secretFileLimit)
	defer cancel()

	found := slices.Concat(e.findSecrets(ctx, c, listSecretFiles(c), redact.InFile), e.findSecrets(ctx, c, settings, redact.InSettings))
	return secretsOf(c.Config, found...)
}

func (e *Engine) findSecrets(ctx context.Context, c container.InspectResponse, files []string, find func(text string) []string) (found []string) {
	read := 0
	for _, file := range files {
		err := e.Download(ctx, c.ID, file, func(h *tar.Header, content io.Reader) error {
			if read++; read > maxSecretFiles || h.Size > MaxSecretFile {
				return nil
			}
			text, err := bound.All(content, MaxSecretFile)
			found = append(found, find(string(text))...)
			return err
		})
		if err != nil { // a log is needed most when its container is broken
			slog.Warn("cannot read a secret in order to mask it", "container", c.Name, "error", err)
		}
	}
	return found
}
