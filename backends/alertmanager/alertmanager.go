// Package alertmanager is a client for version 2 of the API of Prometheus's Alertmanager.
package alertmanager

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Alert fires until EndsAt. Its labels are its identity.
type Alert struct {
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
	StartsAt    time.Time         `json:"startsAt"`
	EndsAt      time.Time         `json:"endsAt"`
}

// Silence mutes the alerts that satisfy all its matchers.
type Silence struct {
	ID        string    `json:"id,omitempty"`
	Matchers  []Matcher `json:"matchers"`
	StartsAt  time.Time `json:"startsAt"`
	EndsAt    time.Time `json:"endsAt"`
	CreatedBy string    `json:"createdBy"`
	Comment   string    `json:"comment"`
}

// Matcher requires a label to have a value, or to match a whole regular expression.
type Matcher struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	IsRegex bool   `json:"isRegex"`
}

// Client talks to one Alertmanager, or to the members of one cluster.
type Client struct {
	Spec  fleet.Alertmanager
	login *fleet.Credential // nil for none
	http  *http.Client
	leads sync.Map // by member; see noteClock
}

// A list of 10,000 silences takes about 4 MB.
var limits = bound.Rule{Most: 32 << 20, Within: 10 * time.Second}

// Clients returns a client for each entry of the configuration. They connect on first use.
func Clients(f *fleet.Fleet) (out []*Client) {
	for _, spec := range fleet.Alertmanagers.Of(f) {
		c := &Client{Spec: spec, http: &http.Client{
			Transport:     bound.NewTransport(&http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: new(network.Dialer).DialContext, DisableKeepAlives: true}, limits.Always),
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}}
		if login, ok := f.Credentials[spec.Credential]; ok {
			c.login = &login
		}
		out = append(out, c)
	}
	return out
}

// Post sends alerts to every member, since members do not pass alerts on. It fails only if none took them.
func (c *Client) Post(ctx context.Context, alerts []Alert) error {
	errs := make([]error, len(c.Spec.URLs))
	var wg safe.Group
	for i, member := range c.Spec.URLs {
		wg.Go("post alerts", func() { errs[i] = c.postTo(ctx, member, alerts) })
	}
	wg.Wait()
	for _, err := range errs {
		if err == nil {
			return nil
		}
	}
	return errors.Join(errs...)
}

// postTo sends the alerts once more if the response shows another clock than they were made for.
func (c *Client) postTo(ctx context.Context, member string, alerts []Alert) error {
	post := func(lead time.Duration) error {
		return c.call(ctx, member, "send alerts", http.MethodPost, "alerts", adjustAlerts(alerts, lead), nil)
	}

	assumed := c.leadOf(member)
	if err := post(assumed); err != nil || c.leadOf(member) == assumed {
		return err
	}
	return post(c.leadOf(member))
}

// Status is what an Alertmanager says of itself.
type Status struct {
	Version string
	config  string
}

// Check asks every member for its status, and returns that of the last.
func (c *Client) Check(ctx context.Context) (Status, error) {
	var status struct {
		VersionInfo struct{ Version string }
		Config      struct{ Original string }
	}
	var errs []error
	for _, member := range c.Spec.URLs {
		errs = append(errs, c.call(ctx, member, "read its status", http.MethodGet, "status", nil, &status))
	}
	return Status{sanitize.Line(status.VersionInfo.Version), status.Config.Original}, errors.Join(errs...)
}

// Silencer manages silences through one member, which passes them on to the others.
type Silencer struct {
	c      *Client
	member string
}

// Silences returns the unexpired silences of an author, from the first member that answers.
func (c *Client) Silences(ctx context.Context, author string) (list []Silence, s Silencer, err error) {
	for _, member := range c.Spec.URLs {
		var all []struct {
			Silence
			Status struct{ State string }
		}
		if err = c.call(ctx, member, "list silences", http.MethodGet, "silences", nil, &all); err != nil {
			continue
		}
		for _, x := range all {
			if x.CreatedBy == author && x.Status.State != "expired" {
				x.EndsAt = x.EndsAt.Add(-max(c.leadOf(member), 0))
				list = append(list, x.Silence)
			}
		}
		return list, Silencer{c, member}, nil
	}
	return nil, s, err
}

// Put creates a silence, or changes the one with its ID.
func (s Silencer) Put(ctx context.Context, x Silence) error {
	return s.c.call(ctx, s.member, "set a silence", http.MethodPost, "silences", adjustSilence(x, s.c.leadOf(s.member)), nil)
}

// Expire ends a silence.
func (s Silencer) Expire(ctx context.Context, id string) error {
	return s.c.call(ctx, s.member, "end a silence", http.MethodDelete, "silence/"+url.PathEscape(id), nil, nil)
}

func (c *Client) call(ctx context.Context, member, op, method, path string, body, into any) error {
	if err := c.send(ctx, member, method, path, body, into); err != nil {
		return &fleet.Error{Where: "alertmanager " + member, Op: op, Why: sanitize.Line(err.Error()), Err: err}
	}
	return nil
}

func (c *Client) send(ctx context.Context, member, method, path string, body, into any) (err error) {
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, strings.TrimRight(member, "/")+"/api/v2/"+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if c.login != nil {
		if err := c.login.Authorize(ctx, req); err != nil {
			return err
		}
	}
	res, err := c.http.Do(req)
	if err != nil {
		return errors.Unwrap(err) // without the URL, which Where names
	}
	defer res.Body.Close()
	c.noteClock(member, res)
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", res.Status, explain(res, method == http.MethodGet || path == "alerts"))
	}
	if into == nil {
		return nil
	}
	if text, err = bound.All(res.Body, limits.Most); err != nil {
		return err
	}
	if json.Unmarshal(text, into) != nil {
		return errors.New("the response is not from Alertmanager's API; check the url")
	}
	return nil
}

// explain says what to do about a refusal, or else quotes it. If the path always exists, a 404
// means that the url is wrong.
func explain(res *http.Response, exists bool) string {
	if to, err := res.Location(); err == nil {
		return fmt.Sprintf("it redirects to %s://%s%s; the url must lead straight to Alertmanager", to.Scheme, to.Host, to.EscapedPath())
	}
	switch {
	case res.StatusCode == http.StatusUnauthorized:
		return `check "credential:"`
	case res.StatusCode == http.StatusNotFound && exists:
		return "the url must include Alertmanager's route prefix, and end before /api"
	}
	return string(bytes.TrimSpace(bound.Start(res.Body, 200)))
}
