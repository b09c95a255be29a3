package docker

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

func TestAShellWithoutToolsRunsNoScripts(t *testing.T) {
	t.Parallel()
	for files, want := range map[string]bool{"/bin/sh": false, "/bin/rm": false, "/bin/sh /usr/bin/rm": true, "/bin/sh /bin/busybox": true} {
		f, e := startFake(t, "1.41", 1)
		f.odd = func(path string) http.HandlerFunc {
			if !strings.HasSuffix(path, "/archive") {
				return nil
			}
			return func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("X-Docker-Container-Path-Stat", "e30=") // {}
				if !slices.Contains(strings.Fields(files), r.URL.Query().Get("path")) {
					w.WriteHeader(http.StatusNotFound)
				}
			}
		}

		if got := e.HasShell(t.Context(), fakeID(0)); got != want {
			t.Errorf("with %s: got %v, want %v", files, got, want)
		}
	}
}

func TestRemovingAScratchAwaitsARemovalInProgress(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	f, e := startFake(t, "1.41", 1)
	f.odd = func(path string) http.HandlerFunc {
		if !strings.Contains(path, scratchPrefix) {
			return nil
		}
		return func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) < 3 {
				http.Error(w, "removal of container twin is already in progress", http.StatusConflict)
			} else {
				http.Error(w, "No such container", http.StatusNotFound)
			}
		}
	}

	if err := e.RemoveScratch(t.Context(), "twin"); err != nil || requests.Load() != 3 {
		t.Errorf("got %v after %d requests, want success at the third", err, requests.Load())
	}
}
