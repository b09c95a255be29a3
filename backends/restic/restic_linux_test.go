package restic

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func open(t *testing.T, dir, password string) *Repository {
	file := filepath.Join(dir, "password")
	if err := os.WriteFile(file, []byte(password), 0o600); err != nil {
		t.Fatal(err)
	}

	f := &fleet.Fleet{Credentials: map[string]fleet.Credential{"restic": {Password: fleet.Secret{File: file}}}}
	offsite := &fleet.Offsite{Repository: "repository", PasswordFrom: "restic", Env: map[string]string{"RESTIC_CACHE_DIR": filepath.Join(dir, "cache")}}
	r, err := Open(t.Context(), f, offsite)
	if errors.Is(err, ErrNotInstalled) && os.Getenv("RINGSIDE_REQUIRE_RESTIC") == "" {
		t.Skip("needs restic")
	} else if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestRealRestic(t *testing.T) {
	t.Setenv("RESTIC_PASSWORD_FILE", "/somebody/else's")
	ctx, dir, source := t.Context(), t.TempDir(), t.TempDir()
	t.Chdir(dir)
	r := open(t, dir, "\ufeffhorse battery \r\n")
	if err := r.Check(ctx); !errors.Is(err, ErrNoRepository) {
		t.Fatalf("before init: got %v, want %v", err, ErrNoRepository)
	}

	at := time.Date(2026, 10, 25, 0, 30, 0, 0, time.UTC)
	err := errors.Join(r.Init(ctx), os.WriteFile(filepath.Join(source, "rows"), []byte("7"), 0o600))
	if err := errors.Join(err, r.Store(ctx, source, at, []string{"ours", "a=b"}, func(int64, int64) {})); err != nil {
		t.Fatal(err)
	}

	// The referee is restic alone, with the same file.
	alone := exec.Command("restic", "--no-cache", "-r", filepath.Join(dir, "repository"), "-p", filepath.Join(dir, "password"), "dump", "latest", "rows")
	if got, err := alone.Output(); string(got) != "7" {
		t.Errorf("restic alone reads %q, %v; want 7", got, err)
	}

	listed, err := r.List(ctx, "ours")
	if err != nil || len(listed) != 1 || !listed[0].Time.Equal(at) || !slices.Contains(listed[0].Tags, "a=b") {
		t.Fatalf("got %+v, %v; want one snapshot with its time and tags", listed, err)
	}
	if names, err := r.ListFiles(ctx, listed[0].ID); !slices.Equal(names, []string{"rows"}) {
		t.Errorf("got the files %q, %v; want rows", names, err)
	}
	if err := r.Forget(ctx, "ours", []string{listed[0].ID}); err != nil {
		t.Error(err)
	}
	if err := open(t, dir, "another horse").Check(ctx); err == nil || !strings.Contains(err.Error(), "wrong password") {
		t.Errorf("got %v, want a wrong password", err)
	}
}

// fake returns a repository whose restic is a script.
func fake(script string) *Repository {
	return &Repository{program: "/bin/sh", env: []string{"PATH=" + os.Getenv("PATH"), "SCRIPT=" + script}}
}

func TestFailuresNameTheirCause(t *testing.T) {
	for script, want := range map[string]string{
		`printf 'Fatal: unable to open config file: Stat: Access Denied.\nIs there a repository at the following location?\n' >&2; exit 1`: "failed: unable to open config file: Stat: Access Denied.",
		`printf '%s\n' '{"message_type":"exit_error","code":12,"message":"Fatal: wrong password or no key found"}' >&2; exit 12`:           "failed: wrong password or no key found",
		`echo 'unable to create lock in backend: repository is already locked by PID 7' >&2; exit 1`:                                       errLocked.Error(),
		`echo 'Stat(<config/>) returned error, retrying after 1s: Stat: The specified bucket does not exist' >&2; exec sleep 600`:          "finds no repository: Stat: The specified bucket",
		`echo 'Stat(<config/>) returned error, retrying after 1s: Stat: Access Denied.' >&2; exec sleep 600`:                               "failed: Stat: Access Denied.",
		`echo '{"message_type":"error","error":{"Op":"open","Err":13},"item":"/b/db.pgdump"}' >&2; exit 3`:                                 "failed: cannot read /b/db.pgdump",
		`exit 3`: "exit status 3",
	} {
		if err := fake(script).run(t.Context(), call{args: []string{"-c", `eval "$SCRIPT"`}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", script, err, want)
		}
	}
}

func TestASilentRepositoryIsGivenUp(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	err := fake("exec sleep 600").run(ctx, call{args: []string{"-c", `eval "$SCRIPT"`}, limit: 200 * time.Millisecond})
	if err == nil || !strings.Contains(err.Error(), "did not answer within") || ctx.Err() != nil {
		t.Errorf("got %v, want the call's own deadline", err)
	}
}

// fakeCommands returns a repository whose restic is a script that gets the real arguments.
func fakeCommands(t *testing.T, script string) *Repository {
	program := filepath.Join(t.TempDir(), "restic")
	if err := os.WriteFile(program, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	return &Repository{program: program}
}

func TestAPartialSnapshotIsDeleted(t *testing.T) {
	r := fakeCommands(t, `[ $1 = backup ] || { echo "$@" >"$0.log"; exit; }
echo '{"message_type":"summary","snapshot_id":"1a2b"}'; exit 3`)

	err := r.Store(t.Context(), t.TempDir(), time.Now(), nil, nil)
	if next, _ := os.ReadFile(r.program + ".log"); err == nil || string(next) != "forget -- 1a2b\n" {
		t.Errorf("got %v, and then %q; want a failure, and the snapshot forgotten", err, next)
	}
}

func TestOnlyARefusalIsCalledAppendOnly(t *testing.T) {
	for said, want := range map[string]bool{"server response: 403 Forbidden": true, "no space left on device": false} {
		err := fakeCommands(t, "echo '"+said+"' >&2; exit 1").Forget(t.Context(), "ours", []string{"1a2b"})
		if err == nil || errors.Is(err, ErrAppendOnly) != want || !strings.Contains(err.Error(), said) {
			t.Errorf("got %v, want %q, as append-only: %t", err, said, want)
		}
	}
}
