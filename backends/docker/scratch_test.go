package docker

import (
	"net/http"
	"slices"
	"strings"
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
