package registry

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// upload is the state of an interrupted blob upload. Many registries keep the bytes they
// received (distribution specification, "Resuming an Upload"), so the next attempt asks for
// the offset and sends the rest. The library always starts over, so this is done in the
// transport.
type upload struct {
	size        int64
	at          *url.URL // the upload's URL; nil if there is nothing to resume
	from        int64    // bytes the registry has at the start of an attempt
	refusedFrom int64    // the offset at which the registry last refused to resume
}

// worthResuming is the minimum blob size for resuming an upload.
const worthResuming = 256 << 10

// sends reports whether req uploads the whole blob in one request.
func (u *upload) sends(req *http.Request) bool {
	return u != nil && u.size >= worthResuming && req.Method == http.MethodPut && req.ContentLength == u.size && strings.Contains(req.URL.Path, "/uploads/")
}

// broke saves the upload's URL if the upload failed with a network error, a transient status
// or an outdated offset.
func (u *upload) broke(req *http.Request, resp *http.Response) {
	switch {
	case resp == nil, resp.StatusCode >= 500, resp.StatusCode == http.StatusRequestTimeout, resp.StatusCode == http.StatusTooManyRequests:
	case resp.StatusCode == http.StatusRequestedRangeNotSatisfiable && u.from > 0:
		// A busy registry may name an offset while it is still storing the broken request.
		u.refusedFrom = u.from
	default:
		return
	}

	at := *req.URL
	q := at.Query()
	q.Del("digest")
	at.RawQuery = q.Encode()
	u.at = &at
}

// goOn rewrites an upload request to send only the missing bytes, if an earlier attempt was
// interrupted and the registry kept its data.
func (t *transport) goOn(req *http.Request, c *call) *http.Request {
	u := c.upload
	at := u.at
	u.at, u.from = nil, 0
	if at == nil || at.Host != req.URL.Host { // the credentials are only for this host
		return req
	}
	ask := req.Clone(req.Context())
	ask.Method, ask.URL, ask.Body, ask.GetBody, ask.ContentLength = http.MethodGet, at, nil, nil, 0
	ask.Header.Del("Content-Type")
	resp, err := t.once(ask, c)
	if err != nil {
		return req
	}
	resp.Body.Close()
	_, end, _ := strings.Cut(resp.Header.Get("Range"), "-")
	last, err := strconv.ParseInt(end, 10, 64)
	// Registries use "0-0" to mean that nothing was received.
	if err != nil || resp.StatusCode >= 300 || last <= 0 || last >= u.size {
		return req
	}
	if last+1 == u.refusedFrom {
		return req
	}
	if next, err := at.Parse(resp.Header.Get("Location")); err == nil && next.Host == at.Host {
		at = next
	}
	rest := req.Clone(req.Context())
	to, q := *at, at.Query()
	q.Set("digest", req.URL.Query().Get("digest"))
	to.RawQuery = q.Encode()
	u.from = last + 1
	rest.URL, rest.ContentLength = &to, u.size-u.from
	if rest.ContentLength == 0 {
		rest.Body, rest.GetBody = http.NoBody, nil
	} else {
		rest.Header.Set("Content-Range", fmt.Sprintf("%d-%d", u.from, u.size-1))
	}
	return rest
}

// partly makes a partial response that starts at c.from look like a full one, because the
// library accepts only full responses. If the registry ignored the range, c.from stays set
// and the caller must skip that many bytes.
func partly(resp *http.Response, body *download, c *call) {
	if resp.StatusCode == http.StatusPartialContent && strings.HasPrefix(resp.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", c.from)) {
		resp.StatusCode = http.StatusOK
		resp.Header.Set("Content-Length", strconv.FormatInt(c.from+resp.ContentLength, 10))
		body.at, c.from = c.from, 0
	}
}
