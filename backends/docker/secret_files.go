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
	"ringside/backends/base/redact"
)

// LabelSecrets lists the paths of a container's Compose secrets, with colons between them.
const LabelSecrets = "ringside.secrets"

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

// readMask is secretsOf with the container's secret files. It asks the engine only if there are any.
func (e *Engine) readMask(ctx context.Context, c container.InspectResponse) func(string) string {
	ctx, cancel := context.WithTimeout(ctx, secretFileLimit)
	defer cancel()

	var inFiles []string
	read := 0
	for _, file := range listSecretFiles(c) {
		err := e.Download(ctx, c.ID, file, func(h *tar.Header, content io.Reader) error {
			if read++; read > maxSecretFiles || h.Size > MaxSecretFile {
				return nil
			}
			text, err := bound.All(content, MaxSecretFile)
			inFiles = append(inFiles, redact.InFile(string(text))...)
			return err
		})
		if err != nil { // a log is needed most when its container is broken
			slog.Warn("cannot read a secret in order to mask it", "container", c.Name, "error", err)
		}
	}
	return secretsOf(c.Config, inFiles...)
}
