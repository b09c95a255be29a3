package registry

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	lab "ringside/backends/lab/registry"
)

func TestALostLayerIsRepairedDespiteADescriptorCache(t *testing.T) {
	t.Parallel()
	img := newRealImage("v1", 40<<10, false, "cached")
	start := func() string {
		reg, err := lab.Start(lab.NewLibrary(), lab.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(reg.Stop)
		img.push(t, reg.Address(), "web")
		return reg.Address()
	}

	var lost string
	for digest := range img.blobs {
		lost = max(lost, digest)
	}

	var isUploaded atomic.Bool
	storage := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: start()})
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Query().Get("digest") == lost {
			isUploaded.Store(true)
		}
		if strings.HasSuffix(q.URL.Path, lost) && !isUploaded.Load() {
			w.Header().Set("Content-Length", strconv.Itoa(len(img.blobs[lost])))
			return
		}
		storage.ServeHTTP(w, q)
	}))
	t.Cleanup(mirror.Close)

	s := &Sync{from: plain("a", start()), to: plain("b", mirror.Listener.Addr().String())}
	web := &Repository{Name: "web", Target: "web", Tags: []Tag{{Name: "v1", State: Equal, Target: img.top}}}
	for _, want := range []int{1, 0} {
		damaged, err := s.FindDamaged(t.Context(), web, map[string]bool{"v1": true})
		if err != nil || len(damaged) != want {
			t.Fatalf("got %v and %v, want %d damaged", damaged, err, want)
		}

		result, err := NewCopier(s.from, s.to, Options{}).Copy(t.Context(), Job{Repository: "web", Tag: img.top, Repair: true}, nil)
		if err != nil || result.Blobs != want {
			t.Fatalf("got %+v and %v, want %d uploaded", result, err, want)
		}
	}
}
