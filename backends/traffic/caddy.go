package traffic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

const apiLimit = 5 * time.Second // timeout for one admin API request

// apiAnswer limits admin API responses.
var apiAnswer = bound.Rule{Most: 16 << 20}

// caddy switches by changing one handler's upstreams. Updates carry the ETag of the previous
// read, so Caddy itself rejects a switch that raced with another change (412).
type caddy struct {
	fleet.Caddy
	host    string // the host name that users request; "" if unknown
	base    string
	http    *http.Client
	file    *saved
	log     *accessLog // nil if there is none
	started atomic.Pointer[started]
}

func newCaddy(spec fleet.Caddy, host string, on machine, log *accessLog) *caddy {
	c := &caddy{Caddy: spec, host: host, file: savedIn(on, spec.File, "caddy"), log: log, base: strings.TrimSuffix(spec.Admin, "/")}
	t := &http.Transport{DisableKeepAlives: true, DisableCompression: true, DialContext: on.dial}
	if strings.HasPrefix(spec.Admin, "/") {
		c.base = "http://127.0.0.1" // a Host header that Caddy accepts on a socket
		t.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return on.dial(ctx, "unix", spec.Admin)
		}
	}
	c.http = &http.Client{Transport: bound.NewTransport(t, apiAnswer.Always)}
	return c
}

// node is the object with the @id: a reverse_proxy handler or its only upstream.
type node struct {
	body map[string]any
	etag string
}

func (n node) upstreams() ([]map[string]any, error) {
	if _, ok := n.body["dial"]; ok {
		return []map[string]any{n.body}, nil
	}
	list, ok := n.body["upstreams"].([]any)
	if !ok {
		return nil, &reason{why: "the object with this @id is neither a reverse_proxy handler nor an upstream", hint: "put @id on the reverse_proxy handler"}
	}
	var out []map[string]any
	for _, item := range list {
		u, ok := item.(map[string]any)
		if !ok {
			return nil, errors.New("an upstream is not a JSON object")
		}
		out = append(out, u)
	}
	return out, nil
}

func dials(upstreams []map[string]any) (out []string) {
	for _, u := range upstreams {
		dial, _ := u["dial"].(string)
		out = append(out, dial)
	}
	return out
}

func (c *caddy) look(ctx context.Context) (*View, error) {
	v := &View{Blue: nothing(joined(c.Blue)), Green: nothing(joined(c.Green))}
	if u, err := url.Parse(c.base); err == nil && u.Scheme == "http" && !strings.HasPrefix(c.Admin, "/") && !loopback(u.Hostname()) {
		v.Insecure = "the admin API is plain HTTP: neither encrypted nor authenticated"
	}
	if err := c.share(ctx, v); err != nil { // before the live colour; see switchAll
		return nil, err
	}
	n, err := c.read(ctx)
	if err != nil {
		return nil, err
	}
	ups, err := n.upstreams()
	if err != nil {
		return nil, err
	}
	v.LiveName, v.Live = joined(dials(ups)), colourOf(dials(ups), c.Upstreams)
	if v.Live == "" {
		v.Why = "the upstreams are " + v.LiveName + ", which match neither colour"
	}
	delay, err := c.closeDelay(ctx, n)
	if err == nil && !delay {
		v.CutsStreams = `a switch cuts every open stream (websocket): give the handler "stream_close_delay": "5m", which needs Caddy 2.7`
		v.Notes = append(v.Notes, v.CutsStreams)
	}
	v.Notes = append(v.Notes, "every switch reloads Caddy and closes idle keep-alive connections on all its sites")

	streamsMayOutlive := delay || err != nil
	return v, readAll(c.file.on,
		func() error { return c.kept(ctx, v) },
		func() error { return c.counts(ctx, v, streamsMayOutlive) },
	)
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// counts reads the number of in-flight requests for each upstream. Caddy lists only
// upstreams that are in use, so an unlisted one has no requests. If streams can outlive a
// switch, however, its count is unknown.
func (c *caddy) counts(ctx context.Context, v *View, outlive bool) error {
	var list []struct {
		Address  string `json:"address"`
		Requests int    `json:"num_requests"`
		Fails    int    `json:"fails"`
	}
	if _, err := c.do(ctx, http.MethodGet, "/reverse_proxy/upstreams", nil, "", &list); err != nil {
		return err
	}
	for colour, side := range map[fleet.Colour]*Side{fleet.Blue: &v.Blue, fleet.Green: &v.Green} {
		side.Sessions = 0
		listed := false
		for _, address := range c.Upstreams(colour) {
			s := Server{Name: address, Address: address, State: Unchecked}
			for _, u := range list {
				if u.Address == address {
					listed = true
					side.Sessions += u.Requests
					if u.Fails > 0 {
						s.State, s.Why = Down, human.Count(u.Fails, "failure")
					}
				}
			}
			side.Servers = append(side.Servers, s)
		}
		if !listed && outlive && colour != v.Live {
			side.Sessions, v.Unseen = -1, "Caddy does not report on removed upstreams, whose streams stay open (stream_close_delay)"
		}
	}
	return nil
}

// read fetches the object with the @id, and its ETag (a header, or a trailer in Caddy 2.6).
func (c *caddy) read(ctx context.Context) (node, error) {
	var n node
	etag, err := c.do(ctx, http.MethodGet, "/id/"+c.ID, nil, "", &n.body)
	if n.etag = etag; err == nil && n.body == nil {
		err = &reason{why: "Caddy's configuration has no @id " + c.ID, hint: "put it on the reverse_proxy handler"}
	}
	return n, err
}

// closeDelay reports whether the handler keeps streams open after a switch. If the @id is on
// an upstream, it searches the config for the handler.
func (c *caddy) closeDelay(ctx context.Context, n node) (bool, error) {
	if _, upstream := n.body["dial"]; !upstream {
		return n.body["stream_close_delay"] != nil, nil
	}
	var apps any
	if _, err := c.do(ctx, http.MethodGet, "/config/apps/http", nil, "", &apps); err != nil {
		return false, err
	}
	found := false
	walk(apps, func(o map[string]any) {
		ups, _ := o["upstreams"].([]any)
		for _, u := range ups {
			if u, ok := u.(map[string]any); ok && u["@id"] == c.ID {
				found = found || o["stream_close_delay"] != nil
			}
		}
	})
	return found, nil
}

// walk calls f for every object in a tree.
func walk(v any, f func(map[string]any)) {
	switch v := v.(type) {
	case map[string]any:
		f(v)
		for _, x := range v {
			walk(x, f)
		}
	case []any:
		for _, x := range v {
			walk(x, f)
		}
	}
}

// swap writes the file first, so that a concurrent reload can only complete the switch.
func (c *caddy) swap(ctx context.Context, was *View, to fleet.Colour) error {
	file := c.File != "" && was.Keeps
	if file {
		if err := c.leave(ctx, to); err != nil {
			return err
		}
	}
	if was.Live == to {
		return nil
	}
	err := c.patch(ctx, was.Live, to)
	if err != nil && file {
		ctx := context.WithoutCancel(ctx)
		now, unread := c.look(ctx)
		if unread != nil {
			return &reason{why: err.Error(), err: err, hint: c.File + " has changed: a reload would switch colours", unsettled: true}
		}
		if now.Live == was.Live {
			if back := c.leave(ctx, was.Live); back != nil {
				return &reason{why: fmt.Sprintf("%v; also failed to restore %s: %v", err, c.File, back), err: err,
					hint: "a reload would switch colours", unsettled: true}
			}
		}
	}
	return err
}

func (c *caddy) force(ctx context.Context, to fleet.Colour) error {
	return c.patch(ctx, to.Other(), to)
}

// patch switches the running process.
func (c *caddy) patch(ctx context.Context, from, to fleet.Colour) error {
	n, err := c.read(ctx)
	if err != nil {
		return err
	}
	ups, err := n.upstreams()
	if err != nil {
		return err
	}
	if have := colourOf(dials(ups), c.Upstreams); have == to {
		return nil
	} else if have != from {
		return &MovedError{c.ID, from, have, joined(dials(ups))}
	}
	path, body := "/id/"+c.ID, any(nil)
	want := c.Upstreams(to)
	if _, upstream := n.body["dial"]; upstream {
		if len(want) != 1 {
			return &reason{why: "the @id names one upstream, but the release has several addresses", hint: "put @id on the reverse_proxy handler"}
		}
		one := maps.Clone(n.body)
		one["dial"] = want[0]
		body = one // keep the @id so that the object can be found again
	} else {
		path += "/upstreams"
		var list []map[string]any
		for i, address := range want {
			u := map[string]any{}
			if i < len(ups) {
				u = maps.Clone(ups[i])
			}
			u["dial"] = address
			list = append(list, u)
		}
		body = list
	}
	raw, err := json.Marshal(body)
	if err != nil {
		return err
	}
	for try := 1; ; try++ {
		_, err = c.do(ctx, http.MethodPatch, path, raw, n.etag, nil)
		if err != nil && !broken(err) {
			return err
		}
		now, look := c.read(ctx)
		if look == nil {
			ups, look = now.upstreams()
		}
		switch {
		case look != nil:
			return errors.Join(err, look)
		case sameSet(dials(ups), want):
			return nil // applied, even if the response was lost
		case err == nil:
			return &reason{why: "Caddy accepted the switch but did not apply it: the upstreams are still " + joined(dials(ups)), hint: "nothing was switched; check Caddy's log"}
		case try == 2:
			return err
		}
	}
}

func (c *caddy) settle(ctx context.Context, was *View) error { return c.leave(ctx, was.Live) }

// readTries is the number of attempts for a read whose connection breaks. After a config
// change, Caddy replaces its admin listener and drops connections waiting on the old one.
const readTries = 4

// broken reports whether a connection closed without a response.
func broken(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// do sends a request, decodes the JSON response into the given value and returns the ETag.
func (c *caddy) do(ctx context.Context, method, path string, body []byte, match string, into any) (etag string, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	back := retry.Backoff{Min: 50 * time.Millisecond}
	for i := 1; ; i++ {
		etag, err = c.ask(ctx, method, path, body, match, into)
		if err == nil || method != http.MethodGet || !broken(err) || i == readTries || !back.Wait(ctx) {
			return etag, err
		}
	}
}

func (c *caddy) ask(ctx context.Context, method, path string, body []byte, match string, into any) (etag string, err error) {
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if match != "" {
		req.Header.Set("If-Match", match)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return "", bare(err)
	}
	defer res.Body.Close()
	b, err := bound.Body(res)
	if err != nil {
		return "", bare(err)
	}
	switch {
	case res.StatusCode == http.StatusPreconditionFailed:
		return "", &reason{why: "nothing was switched: someone else changed Caddy's configuration at the same time", hint: "check it, then retry"}
	case res.StatusCode/100 != 2:
		return "", &reason{why: fmt.Sprintf("Caddy refused (%s): %s", res.Status, caddySays(b))}
	}
	if etag = res.Header.Get("Etag"); etag == "" {
		etag = res.Trailer.Get("Etag")
	}
	if into != nil && len(bytes.TrimSpace(b)) > 0 {
		if err := json.Unmarshal(b, into); err != nil {
			return "", &reason{why: "invalid response from Caddy: " + sanitize.Line(err.Error())}
		}
	}
	return etag, nil
}

// bare strips the URL from an HTTP client error, since the message already has it.
func bare(err error) error {
	var u *url.Error
	if errors.As(err, &u) {
		return u.Err
	}
	return err
}

func caddySays(body []byte) string {
	var e struct{ Error string }
	if json.Unmarshal(body, &e) == nil && e.Error != "" {
		return sanitize.Line(e.Error)
	}
	text := sanitize.Line(strings.TrimSpace(string(body))) // mask before truncating, or half a secret could leak
	return strings.ToValidUTF8(text[:min(len(text), 200)], "")
}
