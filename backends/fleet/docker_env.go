package fleet

import (
	"net"
	"slices"
	"strings"
	"time"
)

// LentSocket is the environment variable for a socket on which Ringside serves an engine to its
// child processes.
const LentSocket = "RINGSIDE_ENGINE_SOCKET"

// DockerEnv points the docker CLI at the LentSocket of env, if that still answers. The clean-up
// after a killed Ringside uses the engine's own address.
func DockerEnv(env []string) []string {
	for _, variable := range env {
		socket, ok := strings.CutPrefix(variable, LentSocket+"=")
		if !ok {
			continue
		}
		if c, err := net.DialTimeout("unix", socket, time.Second); err == nil {
			c.Close()
			return append(slices.Clip(env), "DOCKER_HOST=unix://"+socket, "DOCKER_CONTEXT=")
		}
	}
	return env
}
