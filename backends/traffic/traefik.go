package traffic

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/traffic/dynamic"
)

// applyLimit is how long Traefik may take to pick up a changed file. By default it waits
// two seconds for further changes (providers.providersThrottleDuration).
const applyLimit = 20 * time.Second

// applyPace is the shortest pause between two checks of that.
const applyPace = 20 * time.Millisecond

// traefik switches by rewriting a file that Traefik's file provider watches. The active
// config comes from Traefik's API; without the API, only the file is known.
type traefik struct {
	fleet.Traefik
	file    *saved
	weights *saved // the file of the canary; nil if there is none
	http    *http.Client
	tally   tally
	service fleet.Service
	site    dynamic.Site

	writesCanary bool        // Ringside writes the whole file of the canary
	hadCanary    atomic.Bool // that file has been seen
}

func newTraefik(spec fleet.Traefik, on machine) *traefik {
	_, isRemote := on.(remote) // where a new connection costs a round trip
	transport := &http.Transport{DisableKeepAlives: !isRemote, IdleConnTimeout: 10 * time.Second, DialContext: on.dial}
	t := &traefik{Traefik: spec, file: savedIn(on, spec.File, "traefik"), http: &http.Client{Transport: bound.NewTransport(transport, apiAnswer.Always)}}
	if spec.Canary != nil {
		t.weights = savedIn(on, spec.Canary.File, "traefik")
	}
	return t
}

func (t *traefik) look(ctx context.Context) (*View, error) {
	v := &View{Keeps: true, Blue: nothing(joined(t.Blue)), Green: nothing(joined(t.Green)), Unseen: "Traefik does not report open connections"}

	var kept routes
	var fileErr, apiErr error
	var isStale, isCanaryNew bool
	hadCanary := t.hadCanary.Load()
	together(t.file.on,
		func() { kept, fileErr = t.readKept(ctx) },
		func() { isStale = t.file.isStale(ctx) },
		func() { apiErr = t.readLive(ctx, v) },
		func() { isCanaryNew = !hadCanary && t.findCanaryFile(ctx) },
	)
	if isCanaryNew && apiErr == nil {
		apiErr = t.readLive(ctx, v)
	}
	if err := cmp.Or(fileErr, apiErr); err != nil {
		return nil, err
	}

	t.describe(kept, v)
	if isStale {
		t.file.markStale(v, Switches)
	}
	if t.API == "" {
		v.Live, v.LiveName = v.Kept, v.KeptName
		v.lacks(Tells, "a switch is not confirmed: without its API, Traefik is assumed to have loaded its file", `set "api"`)
		v.NoCanary = `it needs "api"`
	}
	return v, nil
}

func (t *traefik) readKept(ctx context.Context) (routes, error) {
	text, err := t.file.read(ctx)
	if err != nil {
		return routes{}, err
	}
	return t.parseRoutes(string(text))
}

// readLive fills in what the API says, if there is one.
func (t *traefik) readLive(ctx context.Context, v *View) error {
	if t.API == "" {
		return nil
	}
	if err := t.share(ctx, v); err != nil { // before the live colour; see switchAll
		return err
	}
	have, servers, err := t.inForce(ctx)
	if err != nil {
		return err
	}

	v.Live, v.LiveName = t.colourAmong(have), joined(have)
	if v.Live == "" {
		v.Why = "Traefik uses " + v.LiveName + ", which matches neither colour"
	}
	if v.Live != "" {
		v.side(v.Live).Servers = servers
	}
	return nil
}

// inForce returns the active server URLs, or the router's service, from the API.
func (t *traefik) inForce(ctx context.Context) ([]string, []Server, error) {
	if t.Router != "" {
		var r struct {
			Service string `json:"service"`
		}
		if err := t.get(ctx, "/api/http/routers/"+url.PathEscape(qualified(t.Router)), &r); err != nil {
			return nil, nil, err
		}
		return []string{strings.TrimSuffix(r.Service, "@file")}, nil, nil
	}
	var s struct {
		LoadBalancer struct {
			Servers []struct{ URL string }
		} `json:"loadBalancer"`
		Status map[string]string `json:"serverStatus"`
	}
	if err := t.get(ctx, "/api/http/services/"+url.PathEscape(qualified(t.Service)), &s); err != nil {
		return nil, nil, err
	}
	var urls []string
	var servers []Server
	for _, srv := range s.LoadBalancer.Servers {
		state := map[string]State{"UP": Up, "DOWN": Down}[s.Status[srv.URL]]
		if state == "" {
			state = Unchecked
		}
		servers = append(servers, Server{Name: sanitize.Line(srv.URL), Address: hostOf(srv.URL), State: state})
		urls = append(urls, srv.URL)
	}
	return urls, servers, nil
}

// qualified adds the file provider's suffix to name, unless name already includes a
// provider.
func qualified(name string) string {
	if strings.Contains(name, "@") {
		return name
	}
	return name + "@file"
}

func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return sanitize.Line(u.Host)
}

func (t *traefik) get(ctx context.Context, path string, into any) error {
	res, b, err := t.fetch(ctx, strings.TrimSuffix(t.API, "/")+path)
	switch {
	case err != nil:
		return err
	case res.StatusCode == http.StatusNotFound:
		return &reason{why: "Traefik has no " + path[len("/api/http/"):], hint: "check that the file is valid and in the directory that Traefik watches"}
	case res.StatusCode != http.StatusOK:
		return &reason{why: "Traefik's API returned " + res.Status}
	}
	if err := json.Unmarshal(b, into); err != nil {
		return &reason{why: "invalid response from Traefik: " + sanitize.Line(err.Error())}
	}
	return nil
}

// fetch returns the response to a GET request, and its body.
func (t *traefik) fetch(ctx context.Context, address string) (*http.Response, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, nil, err
	}
	res, err := t.http.Do(req)
	if err != nil {
		return nil, nil, bare(err)
	}
	defer res.Body.Close()
	b, err := bound.Body(res)
	return res, b, err
}

func (t *traefik) swap(ctx context.Context, was *View, to fleet.Colour) error {
	if err := t.leave(ctx, to); err != nil {
		return err
	}

	limited, cancel := context.WithTimeout(ctx, applyLimit)
	defer cancel()
	pause := retry.Backoff{Min: applyPace, Max: 500 * time.Millisecond}
	for {
		now, err := t.look(limited)
		if err == nil && now.Live == to {
			return nil
		}
		if !pause.Wait(limited) {
			break
		}
	}
	err := ctx.Err()
	if err == nil {
		err = &reason{why: fmt.Sprintf("the file was written, but Traefik did not pick it up within %s", human.Span(applyLimit)), hint: "check Traefik's log; its file provider must watch the file's directory"}
	}
	if was.Live == to.Other() {
		if e := t.leave(context.WithoutCancel(ctx), was.Kept); e != nil {
			return &reason{why: fmt.Sprintf("%v; also failed to restore the file: %v", err, e), err: err, hint: "restore it by hand, or Traefik will switch colours later"}
		}
	}
	return err
}

func (t *traefik) leave(ctx context.Context, to fleet.Colour) error {
	_, _, err := t.file.edit(ctx, func(before []byte) ([]byte, error) {
		have, err := t.parseRoutes(string(before))
		if err != nil || have.colour == to {
			return before, err
		}

		after, err := t.switchRoutes(have)
		if err != nil {
			return nil, &reason{why: t.File + ": " + err.Error()}
		}
		return []byte(after), nil
	})
	return err
}

func (t *traefik) settle(ctx context.Context, was *View) error { return t.leave(ctx, was.Live) }
