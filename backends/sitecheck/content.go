package sitecheck

import (
	"bytes"
	"fmt"
	"mime"
	"net/http"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
)

// Content is what a page with a good status was like. It is zero for any other response. Runs store it.
type Content struct {
	Size  int           `json:"size,omitempty"`
	Type  string        `json:"type,omitempty"`
	Loads bool          `json:"loads,omitempty"` // a browser fetches the rest
	Took  time.Duration `json:"took,omitempty"`
}

var loadsMore = lazyregexp.New(`(?i)<(script|i?frame)\b|http-equiv=.?refresh`)

func describeContent(body []byte, header http.Header, took time.Duration) Content {
	const start = 2 << 10
	kind, _, _ := mime.ParseMediaType(header.Get("Content-Type")) // a damaged one is not compared
	body = bytes.TrimSpace(body)
	return Content{
		Size:  len(body),
		Type:  fmt.Sprintf("%.60s", strings.Replace(kind, "application/xhtml+xml", "text/html", 1)),
		Loads: loadsMore.MatchString(string(body[:min(len(body), start)])),
		Took:  max(took, 1),
	}
}

// agreeWith returns what can be expected of a page that has been both.
func (c Content) agreeWith(other Content) Content {
	c.Size = min(c.Size, other.Size)
	c.Took = max(c.Took, other.Took)
	if c.Type != other.Type {
		c.Type = ""
	}
	return c
}

// IsSlowerThan reports whether a quick page has become much slower. That may be a queue that begins to grow.
func (c Content) IsSlowerThan(was Content) bool {
	wasQuick := was.Took > 0 && was.Took < time.Second
	return wasQuick && c.Took >= max(10*was.Took, 500*time.Millisecond)
}

// IsBlankBeside reports whether a page lacks nearly all the content of another, and loads none later.
func (c Content) IsBlankBeside(full Content) bool {
	const tiny, small = 256, 1024
	isFraction := (c.Size < tiny && c.Size*10 < full.Size) || (c.Size < small && c.Size*100 < full.Size)
	return c != Content{} && isFraction && !c.Loads
}

// describeLoss says how a page is worse than it was, or returns "".
func (c Content) describeLoss(was Content) string {
	const slow = 3 * time.Second
	hasOtherType := c.Type != was.Type && c.Type != "" && was.Type != ""
	hadDefaultType := was.Type == "application/octet-stream" || was.Type == "text/plain"
	becamePage := hadDefaultType && c.Type == "text/html"

	switch {
	case c == Content{}:
	case c.IsBlankBeside(was):
		return fmt.Sprintf("has lost its content: %s, down from %d", human.Count(c.Size, "byte"), was.Size)
	case hasOtherType && !becamePage:
		return "serves " + c.Type + " in place of " + was.Type
	case c.IsSlowerThan(was) && c.Took >= slow:
		return fmt.Sprintf("takes %.0f s, up from %d ms", c.Took.Seconds(), max(1, was.Took.Milliseconds()))
	}
	return ""
}
