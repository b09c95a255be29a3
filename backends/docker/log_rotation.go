package docker

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/docker/go-units"
	"github.com/moby/moby/client"
)

// LogRotation is how an engine drops a container's oldest lines. It keeps no record of having done so.
type LogRotation struct {
	MayDrop  bool
	FileSize int64     // the bytes of a full file; 0 if unknown
	Keeps    int64     // the bytes that are left at least, once a line was dropped
	Began    time.Time // when the container first ran, or else was created

	isJSON     bool
	extraBytes int // in each record, for labels and variables
}

// ReadLogRotation expects lost lines if the engine does not answer. Only json-file without max-size keeps all.
func (e *Engine) ReadLogRotation(ctx context.Context, id string) LogRotation {
	r := LogRotation{MayDrop: true}
	cl, err := e.open()
	if err != nil {
		return r
	}
	in, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
	if err != nil || in.Container.HostConfig == nil {
		return r
	}
	r.Began = findFirstStart(in)

	log := in.Container.HostConfig.LogConfig
	size, files := log.Config["max-size"], log.Config["max-file"]
	switch {
	case log.Type == "local":
		size = cmp.Or(size, "20m")
		files = cmp.Or(files, "5")
	case log.Type != "json-file":
		return r
	case size == "":
		return LogRotation{}
	}

	bytes, _ := units.FromHumanSize(size) // the engine has accepted both
	count, _ := strconv.ParseInt(files, 10, 64)
	r.FileSize = max(0, bytes)
	r.Keeps = r.FileSize * max(0, count-1)
	r.isJSON = log.Type == "json-file"
	for _, option := range []string{"tag", "labels", "labels-regex", "env", "env-regex"} {
		if log.Config[option] != "" {
			r.extraBytes += 256 // generous, since too little would hide a loss
		}
	}
	return r
}

// findFirstStart falls back on the creation, since a restart overwrites the time of the start.
func findFirstStart(in client.ContainerInspectResult) time.Time {
	created, _ := time.Parse(time.RFC3339Nano, in.Container.Created)
	state := in.Container.State
	if state == nil {
		return created
	}

	started, _ := time.Parse(time.RFC3339Nano, state.StartedAt)
	finished, _ := time.Parse(time.RFC3339Nano, state.FinishedAt)
	startedAtOnce := in.Container.RestartCount == 0 && started.Sub(created) < 2*time.Second
	isFirstRun := finished.IsZero() || startedAtOnce
	if isFirstRun && started.After(created) {
		return started
	}
	return created
}

// SizeOf returns the most bytes that a line takes in the engine's files.
func (r LogRotation) SizeOf(l LogLine) int64 {
	const (
		jsonRecord  = len(`{"log":"\n","stream":"stdout","time":"2006-01-02T15:04:05.000000000Z"}` + "\n")
		localRecord = 32
	)
	records := 1 + l.Bytes/recordLen
	if r.isJSON {
		return int64(l.Bytes + l.Escapes + records*(jsonRecord+r.extraBytes))
	}
	return int64(l.Bytes + records*(localRecord+r.extraBytes))
}

// countEscapes returns how many bytes longer a text is in json-file's records.
func countEscapes(text []byte) (n int) {
	for _, r := range string(text) {
		switch {
		case r == '"', r == '\\', r == '\r':
			n++
		case r < ' ', r == '<', r == '>', r == '&', r == '\u2028', r == '\u2029', r == '\uFFFD':
			n += len(`\u003c`) - 1
		}
	}
	return n
}
