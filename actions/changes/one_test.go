package changes

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/store/ledger"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/sshtest"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// The script fails after it has written its file, so a second preview shows no changes.
func TestOneReportsAFailureThatNobodyWatched(t *testing.T) {
	t.Parallel()
	farm, dir := sshtest.Start(t, "h1"), t.TempDir()
	farm.Write("h1", "etc/ringside/marker", "environment=development")
	script := "#!/bin/sh\ncd\nif [ \"$1\" = -n ]; then [ -e written ] || echo something; exit; fi\necho x >written\nuntil [ -e go ]; do sleep 0.02; done\nexit 1\n"
	if err := os.WriteFile(filepath.Join(dir, "run"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	f := &fleet.Fleet{Hosts: farm.Hosts}
	fleet.Changes.Set(f, fleet.Change{Name: "c", Hosts: []string{"h1"}, Environment: "development", Directory: dir, Script: "run", DryRun: "-n"})
	pool := ssh.NewPool(f.Hosts, "")
	defer pool.Close()
	l, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := NewSet(f, survey.NewSource(f, pool), t.TempDir())
	env := &actions.Env{Fleet: f, State: func() *watch.State { return &watch.State{} }, Ledger: l, Now: time.Now}

	ctx, leave := context.WithCancelCause(t.Context())
	left := make(chan error)
	go func() { left <- s.One(ctx, env, "c", f.Hosts[0], quiet{}) }()
	sshtest.Until(t, "the script to start", func() bool { return farm.Read("h1", "written") != "" })
	leave(os.ErrProcessDone) // not a cancellation, which would stop the script
	<-left
	farm.Write("h1", "go", "")
	if err := s.One(t.Context(), env, "c", f.Hosts[0], quiet{}); err == nil || !strings.Contains(err.Error(), "exit code 1") {
		t.Errorf("got %v", err)
	}
}

type quiet struct{ silent }

func (quiet) Detail(string, ...any) {}
func (quiet) Log(string, ...any)    {}
