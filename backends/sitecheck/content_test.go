package sitecheck

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestAGoodStatusCanBeALoss(t *testing.T) {
	page := func(body, kind string, took time.Duration) Response {
		return Response{Status: 200, Content: describeContent([]byte(body), http.Header{"Content-Type": {kind}}, took)}
	}
	shop := strings.Repeat("<p>shoes", 1000)
	was := page(shop, "text/html", 3*time.Millisecond)

	for name, c := range map[string]struct {
		is   Response
		lost bool
	}{
		"blank":                {page("\n", "text/html", 0), true},
		"one line":             {page("Fatal error", "text/html", 0), true},
		"a download":           {page(shop, "application/octet-stream", 0), true},
		"slow":                 {page(shop, "text/html", 5*time.Second), true},
		"a little slower":      {page(shop, "text/html", time.Second), false},
		"redesigned":           {page(shop[:400], "text/html; charset=utf-8", 0), false},
		"a script":             {page(`<script src="/app.js"></script>`, "text/html", 0), false},
		"a redirect elsewhere": {Response{Status: 302}, false},
	} {
		if got := Compare(was, c.is, Unchanged); (got != "") != c.lost {
			t.Errorf("%s: got %q, want a loss: %v", name, got, c.lost)
		}
		if got := Compare(Response{Status: 200}, c.is, Unchanged); got != "" {
			t.Errorf("%s, against an answer that was stored without its content: got %q", name, got)
		}
	}
}
