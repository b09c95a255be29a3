package docker

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moby/moby/api/types/volume"

	"ringside/backends/fleet"
)

// canned returns an engine that answers the given paths, and fails on all others.
func canned(t *testing.T, answers map[string]string) *Engine {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.51")
		switch text, ok := answers[strings.TrimPrefix(r.URL.Path, "/v1.51")]; {
		case text == "404":
			http.NotFound(w, r)
		case !ok && r.URL.Path != "/_ping":
			http.Error(w, "broken", http.StatusInternalServerError)
		default:
			fmt.Fprint(w, text)
		}
	}))
	t.Cleanup(server.Close)
	return opened(t, fleet.Engine{Name: "a", Address: server.URL})
}

func TestWhatCannotBeReadIsNotGone(t *testing.T) {
	t.Parallel()
	e := canned(t, map[string]string{"/volumes": `{"Warnings": ["nfs: no answer"]}`, "/volumes/removed": "404", "/images/json": "[]",
		"/containers/json": `[{"Id": "c1", "Names": ["/shop"], "ImageID": "sha256:1"}]`})
	if _, err := e.VolumeUsers(t.Context(), "on-nfs"); err == nil {
		t.Error("a volume whose driver does not answer counts as gone")
	}
	if list, err := e.VolumeUsers(t.Context(), "removed"); len(list) != 0 || err != nil {
		t.Errorf("a removed volume: %v, %v", list, err)
	}
	if list, err := e.Labelled(t.Context(), "any"); len(list) != 1 || list[0].Known {
		t.Errorf("a container that cannot be inspected: %v, %v", list, err)
	}
	if f, err := e.Images(t.Context(), false); err != nil || len(f.Gone) != 1 || f.Gone[0].Users[0].Name != "shop" {
		t.Errorf("a container whose image is not listed: %+v, %v", f, err)
	}
}

func TestWhichDigestsProveARegistry(t *testing.T) {
	t.Parallel()
	e := canned(t, map[string]string{"/images/built/json": `{"Id": "sha256:1", "RepoDigests": ["built@sha256:1"]}`,
		"/images/classic/json":  `{"Id": "sha256:1", "RepoDigests": ["classic@sha256:2"]}`,
		"/images/recorded/json": `{"Id": "sha256:1", "RepoDigests": ["recorded@sha256:1"], "Identity": {"Pull": [{"Repository": "recorded"}]}}`,
		"/images/pulled/json":   `{"Id": "sha256:1", "RepoDigests": ["pulled@sha256:1"], "Manifests": [{"Available": true}, {"Available": false}]}`})
	for ref, want := range map[string]bool{"built": true, "classic": false, "recorded": false, "pulled": false} {
		if got, err := e.LineageOf(t.Context(), ref); got.Unproven != want || err != nil {
			t.Errorf("%s: got unproven %t (%v), want %t", ref, got.Unproven, err, want)
		}
	}
}

func TestAnonymous(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		api, label string
		want       bool
	}{{"1.41", "", true}, {"1.41", "com.docker.compose.volume", false}, {"1.51", "", false}, {"1.51", "com.docker.volume.anonymous", true}} {
		v := volume.Volume{Name: strings.Repeat("a", 64)}
		if c.label != "" {
			v.Labels = map[string]string{c.label: ""}
		}
		if anonymous(v, c.api) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestImageListAsksAgain(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ status, failures, asked int }{{404, 2, 3}, {500, 1, 2}, {500, 99, 5}, {403, 99, 1}} {
		var asked atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if w.Header().Set("Api-Version", "1.51"); strings.HasSuffix(r.URL.Path, "/images/json") && int(asked.Add(1)) <= c.failures {
				w.WriteHeader(c.status)
			}
			fmt.Fprint(w, "[]")
		}))
		t.Cleanup(server.Close)
		_, err := opened(t, fleet.Engine{Name: "a", Address: server.URL}).Images(t.Context(), false)
		if int(asked.Load()) != c.asked || (err == nil) != (c.failures < c.asked) {
			t.Errorf("%+v: asked %d times: %v", c, asked.Load(), err)
		}
	}
}

func TestLogDriverWithoutLog(t *testing.T) {
	t.Parallel()
	e := canned(t, map[string]string{"/containers/none/json": `{"HostConfig": {"LogConfig": {"Type": "none"}}}`, "/containers/local/json": `{"HostConfig": {"LogConfig": {"Type": "local"}}}`})
	for id, want := range map[string]bool{"none": true, "local": false} {
		if err := e.Logs(t.Context(), id, LogOptions{}, nil); err == nil || errors.Is(err, ErrNoLog) != want {
			t.Errorf("%s: %v", id, err)
		}
	}
}
