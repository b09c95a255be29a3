package docker

import (
	"cmp"
	"context"
	"strconv"

	"github.com/docker/go-units"
	"github.com/moby/moby/client"
)

// LogRotation says whether an engine may have dropped a container's oldest lines.
type LogRotation struct {
	MayDrop bool
	Keeps   int64 // the bytes of its files that are left at least, once it has; 0 if unknown
}

// ReadLogRotation expects lost lines if the engine does not answer. Only json-file without max-size keeps all.
func (e *Engine) ReadLogRotation(ctx context.Context, id string) LogRotation {
	unknown := LogRotation{MayDrop: true}
	cl, err := e.open()
	if err != nil {
		return unknown
	}
	in, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
	if err != nil || in.Container.HostConfig == nil {
		return unknown
	}

	log := in.Container.HostConfig.LogConfig
	size, files := log.Config["max-size"], log.Config["max-file"]
	switch {
	case log.Type == "local":
		size = cmp.Or(size, "20m")
		files = cmp.Or(files, "5")
	case log.Type != "json-file":
		return unknown
	case size == "":
		return LogRotation{}
	}

	bytes, _ := units.FromHumanSize(size) // the engine has accepted both
	count, _ := strconv.ParseInt(files, 10, 64)
	return LogRotation{MayDrop: true, Keeps: max(0, bytes) * max(0, count-1)}
}
