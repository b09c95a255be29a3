package registry

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"ringside/backends/fleet"
)

// Promise (bounds): A registry whose lists never end, or whose pages name a next one for ever, is given up and named.
func TestEndlessRegistry(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("x", 32<<10)
	for name, c := range map[string]struct {
		next        bool // every page links to another
		first, more string
		want        string
		requests    int64
	}{
		"pages":     {true, `{"name":"team/web","tags":["1"]}`, "", "it sends more than 32 MB for its list of tags", 3000},
		"one page":  {false, `{"name":"team/web","tags":["`, text, "it sends more than 32 MB", 3},
		"many tags": {false, `{"name":"team/web","tags":["1"`, strings.Repeat(`,""`, 10_000), "more than 400000 elements", 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var asked atomic.Int64
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if !strings.HasSuffix(r.URL.Path, "/tags/list") {
					return
				}
				n := asked.Add(1)
				if c.next {
					w.Header().Set("Link", fmt.Sprintf(`</v2/team/web/tags/list?last=%d>; rel="next"`, n))
				}
				w.Header().Set("Content-Type", "application/json")
				_, err := io.WriteString(w, c.first)
				for c.more != "" && err == nil && r.Context().Err() == nil {
					_, err = io.WriteString(w, c.more)
				}
			}))
			defer s.Close()
			reg := New(fleet.Registry{Name: "evil", Address: strings.TrimPrefix(s.URL, "http://"), PlainHTTP: true, Concurrency: 1, Streams: 1}, nil)
			defer reg.Close()
			_, err := reg.Tags(t.Context(), "team/web")
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v; want %q", err, c.want)
			}
			if n := asked.Load(); n > c.requests {
				t.Errorf("%d requests", n)
			}
		})
	}
}

// 10,000 tags in pages of 50 are within the limits.
func TestManyTags(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page := 0
		fmt.Sscan(r.URL.Query().Get("last"), &page)
		if page < 199 {
			w.Header().Set("Link", fmt.Sprintf(`</v2/team/web/tags/list?last=%d>; rel="next"`, page+1))
		}
		w.Header().Set("Content-Type", "application/json")
		var tags []string
		for i := range 50 {
			tags = append(tags, fmt.Sprintf("%q", fmt.Sprintf("v%d.%d", page, i)))
		}
		fmt.Fprintf(w, `{"name":"team/web","tags":[%s]}`, strings.Join(tags, ","))
	}))
	defer s.Close()
	reg := New(fleet.Registry{Name: "big", Address: strings.TrimPrefix(s.URL, "http://"), PlainHTTP: true, Concurrency: 1, Streams: 1}, nil)
	defer reg.Close()
	if tags, err := reg.Tags(t.Context(), "team/web"); err != nil || len(tags) != 10_000 {
		t.Errorf("%d tags: %v", len(tags), err)
	}
}
