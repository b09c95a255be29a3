package layer

import (
	"context"
	"testing"

	"ringside/backends/docker"
	"ringside/backends/lab"
)

func TestADirectoryThatCannotBeReadMayHaveCode(t *testing.T) {
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{{Name: "e"}}})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	engines := docker.NewSet(l.Fleet().Engines)
	defer engines.Close()
	e, _ := engines.Engine("e")

	late, cancel := context.WithCancel(t.Context())
	cancel()
	files := Files{added: map[string]bool{"/app/uploads": true}}
	for dir, want := range map[string]bool{"/app/documents": true, "/app/uploads": false} {
		if got := files.MayHaveImageCodeIn(late, e, "web", dir); got != want {
			t.Errorf("%s: got %t, want %t", dir, got, want)
		}
	}
}
