package bmc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"path"
	"strings"
	"sync"

	generic "github.com/bmc-toolbox/bmclib/v2/providers/redfish"
	"github.com/go-logr/logr"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
)

// bridge is the HTTP transport of bmclib's providers. Left alone, they would skip certificate checks,
// ignore cancellation, open a session of their own and send requests side by side. Here each request
// takes its turn in our session.
type bridge struct {
	ctx context.Context
	d   *redfish

	mu      sync.Mutex
	answers map[string]json.RawMessage // by path: what has been read, and collections narrowed to our host
	lastErr error                      // of the latest request, since bmclib keeps only its text
	lost    error                      // why no further request is sent
}

// The providers get these instead of the address and the account, which the bridge supplies.
const (
	standInHost  = "bmc.invalid"
	standInLogin = "ringside"
)

// newBridge is no method, so that the packages that use a Controller do not load gofish's types.
func newBridge(ctx context.Context, d *redfish) (*bridge, error) {
	_, m, err := d.manager(ctx)
	if err != nil {
		return nil, err
	}
	root, err := d.rootOf(ctx)
	if err != nil {
		return nil, err
	}
	self, err := d.systemPath(ctx)

	b := &bridge{ctx: ctx, d: d, answers: map[string]json.RawMessage{}}
	b.narrow(root.Systems.ID, self)
	b.narrow(root.Managers.ID, m.path)
	return b, err
}

// narrow makes a collection seem to have one member, so that bmclib cannot pick another.
func (b *bridge) narrow(collection, member string) {
	if member != "" {
		b.answers[strings.TrimSuffix(collection, "/")], _ = json.Marshal(map[string]any{"Members": []link{{member}}, "Members@odata.count": 1})
	}
}

func (b *bridge) client() *http.Client { return &http.Client{Transport: b} }

// useProvider calls use with bmclib's provider for standard Redfish.
func (b *bridge) useProvider(use func(*generic.Conn) error) error {
	return b.run(func() error {
		provider := generic.New(standInHost, standInLogin, standInLogin, logr.Discard(), generic.WithHttpClient(b.client()), generic.WithUseBasicAuth(true))
		if err := provider.Open(b.ctx); err != nil {
			return err
		}
		return use(provider)
	})
}

// run calls bmclib, which trusts a BMC's answers, and explains its failure.
func (b *bridge) run(call func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errNonsense
		}
	}()
	err = call()

	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		return b.lost
	}
	return cmp.Or[error](b.lost, b.lastErr, &reason{Trouble: bmcstate.Rejected, Why: "bmclib: " + sanitize.Line(err.Error())})
}

// RoundTrip implements http.RoundTripper.
func (b *bridge) RoundTrip(req *http.Request) (*http.Response, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if req.Body != nil {
		defer req.Body.Close()
	}
	if b.lost != nil { // bmclib would repeat a change whose answer was lost
		return nil, b.lost
	}

	resp := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Request: req}
	var text []byte
	switch {
	case !strings.HasPrefix(req.URL.Path, "/redfish/"):
		text, b.lastErr = b.askWebPage(req, resp)
	case strings.Contains(req.URL.Path, "/Sessions"): // it shares ours
		resp.Header.Set("X-Auth-Token", standInLogin)
		resp.Header.Set("Location", path.Join(req.URL.Path, standInLogin))
		b.lastErr = nil
	default:
		text, b.lastErr = b.askRedfish(req)
	}

	if b.lastErr != nil {
		if !spoilt(b.lastErr) {
			b.lost = b.lastErr
		}
		return nil, b.lastErr
	}
	resp.Body = io.NopCloser(bytes.NewReader(text))
	return resp, nil
}

func (b *bridge) askRedfish(req *http.Request) (text json.RawMessage, err error) {
	r := request{method: req.Method, path: req.URL.RequestURI()}
	if key := strings.TrimSuffix(r.path, "/"); r.method == http.MethodGet {
		if text = b.answers[key]; text == nil {
			_, err = b.d.ask(b.ctx, r, &text)
			b.answers[key] = text
		}
		return text, err
	}

	if req.Body != nil {
		body, err := bound.All(req.Body, maxBody)
		if err != nil {
			return nil, err
		}
		r.body = json.RawMessage(body)
	}
	_, err = b.d.ask(b.ctx, r, &text)
	return text, err
}

// askWebPage sends a request for the BMC's web interface, always to the configured address.
func (b *bridge) askWebPage(req *http.Request, into *http.Response) ([]byte, error) {
	if err := b.d.turn.take(b.ctx); err != nil {
		return nil, err
	}
	defer b.d.turn.give()

	own, err := http.NewRequestWithContext(b.ctx, req.Method, b.d.base+req.URL.RequestURI(), req.Body)
	if err != nil {
		return nil, err
	}
	own.Header, own.ContentLength = req.Header.Clone(), req.ContentLength
	own.Header.Set("Referer", b.d.base)

	resp, err := b.d.http.Do(own)
	if err != nil {
		return nil, b.d.words(b.ctx, err, http.MethodGet)
	}
	defer resp.Body.Close()

	into.StatusCode, into.Header = resp.StatusCode, resp.Header
	return bound.Body(resp)
}
