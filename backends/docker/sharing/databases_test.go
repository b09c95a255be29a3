package sharing_test

import (
	"testing"

	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
)

func TestOnlyItsProgramMakesAContainerAServer(t *testing.T) {
	for command, want := range map[string]bool{
		"docker-entrypoint.sh postgres":                    true,
		"docker-entrypoint.sh -c max_connections=50":       true,
		"/usr/bin/tini -- /usr/sbin/mariadbd":              true,
		"sh -c 'exec redis-server --save 60 1'":            true,
		"docker-entrypoint.sh psql postgres://db/postgres": false,
		"sh -c 'wait-for postgres && ./seed'":              false,
		"/seed.sh postgres":                                false,
	} {
		if got := sharing.RunsServer(&docker.Container{Image: "postgres", Command: command}); got != want {
			t.Errorf("%s: got %v, want %v", command, got, want)
		}
	}
}
