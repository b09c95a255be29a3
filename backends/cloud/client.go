package cloud

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/redact"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// CallLimit is how long one call may take, such as a list with all its pages.
const CallLimit = 45 * time.Second

const (
	mostInstances = 50_000
	mostLog       = 64 << 10
	// requestedFor is how long an instance is shown as transitioning to a state that this
	// process requested. The limit is needed because a guest may ignore a request to shut
	// down.
	requestedFor = 10 * time.Minute
	// lag is how long after a request EC2 may still show the fault from an earlier attempt.
	lag = 15 * time.Second
)

// Client is a client for one cloud. It is safe for concurrent use, and its errors are of
// type *fleet.Error.
type Client struct {
	Spec fleet.Cloud
	Kind string // "openstack", "ec2" or "kvm"

	driver  driver
	book    *usageLog
	refresh func() // tells the source to fetch a new list

	launched sync.Map // by instance ID: when this process created it

	recent    atomic.Pointer[timedList] // see Recent
	mu        sync.Mutex
	requested map[string]request // by instance ID
}

type request struct {
	state State
	at    time.Time
	shown bool // the cloud has reported the instance as transitioning
}

// call runs f with a deadline and adds an explanation to any error.
func (c *Client) call(ctx context.Context, op string, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, CallLimit)
	defer cancel()
	return c.fail(op, f(ctx))
}

func (c *Client) fail(op string, err error) error {
	if err == nil {
		return nil
	}
	r := explain(err)
	return &fleet.Error{Where: "cloud " + c.Spec.Name, Op: op, Trouble: r.Trouble, Why: clean(redact.Text(r.Why)), Hint: clean(r.Hint), Err: errors.Join(ErrRequest, err)}
}

// ErrRequest is among the causes of every failed request to a cloud.
var ErrRequest = errors.New("a request to a cloud failed")

// Create creates and starts an instance, unless an earlier call with the same name and
// token already did so, and returns its ID. It fails if another instance has that name.
func (c *Client) Create(ctx context.Context, r Request) (id string, err error) {
	defer c.refresh()
	r.Tags = maps.Collect(maps.All(r.Tags))
	if r.Token != "" {
		r.Tags[tagToken] = r.Token
	}
	err = c.call(ctx, "create "+r.Name, func(ctx context.Context) error {
		list, err := c.driver.list(ctx, r.Name)
		if err != nil {
			return err
		}
		same := slices.DeleteFunc(list.Items, func(in Instance) bool { return in.Name != r.Name || in.State == Deleted })
		i := slices.IndexFunc(same, func(in Instance) bool { return in.Tags[tagToken] == r.Token })
		switch {
		case i >= 0:
			id = same[i].ID
			if c.Kind == KVM && same[i].State == Stopped { // libvirt defines and starts in two calls
				return c.driver.do(ctx, Start, id)
			}
		case len(same) > 0:
			return &reason{Trouble: Conflict, Why: "another instance has this name", Hint: "choose a different name"}
		case list.Missing != "": // an earlier attempt may be in the missing part
			return bound.PartialError(list.Missing)
		default:
			id, err = c.driver.create(ctx, r)
			c.launched.Store(id, time.Now())
		}
		return err
	})
	return clean(id), err
}

// Tag sets the given tags and leaves the others unchanged. An empty value removes the tag.
func (c *Client) Tag(ctx context.Context, id string, tags map[string]string) error {
	defer c.refresh()
	return c.call(ctx, "set tags", func(ctx context.Context) error {
		return c.despiteLag(ctx, id, func() error { return c.driver.tag(ctx, id, tags) })
	})
}

// Do requests that an instance be started, stopped, rebooted or deleted. It succeeds if the
// instance is already in that state or transitioning to it.
func (c *Client) Do(ctx context.Context, v Verb, id string) error {
	defer c.refresh()
	err := c.call(ctx, string(v), func(ctx context.Context) error {
		err := c.despiteLag(ctx, id, func() error { return c.driver.do(ctx, v, id) })
		if is(err, Conflict) && v.Graceful() != Reboot {
			if in, e := c.driver.get(ctx, id); e == nil && cmp.Or(in.Requested, in.State) == v.Goal() {
				return nil
			}
		}
		if is(err, NotFound) && v == Delete {
			return nil
		}
		return err
	})
	if err == nil && v.Graceful() != Reboot {
		c.mu.Lock()
		c.requested[id] = request{state: v.Goal(), at: time.Now()}
		c.mu.Unlock()
	}
	return err
}

// Allowed checks whether Do would be permitted, without changing anything. Only EC2
// supports this; for other clouds it returns nil.
func (c *Client) Allowed(ctx context.Context, v Verb, ids ...string) error {
	e, ok := c.driver.(*ec2)
	if !ok {
		return nil
	}
	return c.call(ctx, string(v), func(ctx context.Context) error { return e.dryRun(ctx, v, ids) })
}

// ConsoleLog returns the tail of the instance's serial console output.
func (c *Client) ConsoleLog(ctx context.Context, id string) (text string, err error) {
	err = c.call(ctx, "read the console log", func(ctx context.Context) error {
		text, err = c.driver.consoleLog(ctx, id)
		return err
	})
	text = strings.ReplaceAll(text[max(0, len(text)-mostLog):], "\r\n", "\n")
	return redact.Text(sanitize.Lines(text)), err
}

// History returns the cloud's own list of actions on an instance, newest first.
func (c *Client) History(ctx context.Context, id string) (events []Event, err error) {
	err = c.call(ctx, "list actions", func(ctx context.Context) error {
		events, err = c.driver.history(ctx, id)
		return err
	})
	for i, e := range events {
		events[i] = Event{e.At, clean(e.Action), clean(e.By), clean(e.Error)}
	}
	return events, err
}

// Target returns the action target for an instance. A tag can make it production, but never less.
func (c *Client) Target(in Instance) fleet.Target { return TargetOf(c.Spec, in) }

// TargetOf is Target for a caller that has no client.
func TargetOf(c fleet.Cloud, in Instance) fleet.Target {
	t := fleet.Target{Kind: fleet.KindInstance, Scope: c.Name, ID: in.ID, Name: in.Name, Site: c.Site, Environment: c.Environment}
	for key, value := range in.Tags {
		if (strings.EqualFold(key, "environment") || strings.EqualFold(key, "env")) && fleet.IsProduction(value) && !fleet.IsProduction(t.Environment) {
			t.Environment = "production"
		}
	}
	return t
}

// OwnerTag returns the name of the tag that people set to claim an instance.
func (c *Client) OwnerTag() string { return cmp.Or(c.Spec.OwnerTag, "owner") }

// finish sanitizes the fields that a driver has read and derives the others. It reports
// whether a request made by this process has just ended.
func (c *Client) finish(in *Instance) (ended bool) {
	for _, s := range []*string{&in.ID, &in.Name, &in.Fault, &in.Size, &in.Image, &in.Zone, &in.Project, &in.Native, &in.Host} {
		*s = clean(*s)
	}
	in.Name, in.Requested = cmp.Or(in.Name, in.ID), State(clean(string(in.Requested)))
	for i := range in.Parts {
		p := &in.Parts[i]
		if p.Name = clean(p.Name); p.Kind == "address" {
			in.Addresses = append(in.Addresses, p.Name)
		}
	}
	tags, folded := map[string]string{}, map[string]string{}
	for _, k := range slices.Sorted(maps.Keys(in.Tags)) {
		if v := clean(redact.Value(k, in.Tags[k], false)); k != tagToken {
			tags[clean(k)], folded[strings.ToLower(k)] = v, strings.TrimSpace(v)
		}
	}
	in.token = in.Tags[tagToken]
	in.Tags = tags
	in.Image = cmp.Or(in.Image, tags[fleet.LabelImage])
	in.osCloud = c.Spec.OpenStack
	in.Owner = cmp.Or(folded[TagOwner], folded[strings.ToLower(c.OwnerTag())])
	in.Project = cmp.Or(folded[TagProject], in.Project, c.Spec.Name)
	in.Until, _ = ParseUntil(folded[TagUntil])

	c.mu.Lock()
	defer c.mu.Unlock()
	r, asked := c.requested[in.ID]
	if !asked {
		return false
	}
	gaveUp := in.Fault != "" && in.Requested == "" && (r.shown || time.Since(r.at) > lag)
	switch {
	case in.State == r.state, in.State == Failed, in.State == Deleted, gaveUp, time.Since(r.at) > requestedFor:
		delete(c.requested, in.ID)
		return true
	case in.Requested == "":
		in.Requested = r.state
	default:
		c.requested[in.ID] = request{r.state, r.at, true}
	}
	return false
}

// ParseUntil parses the value of TagUntil. A date without a time includes that whole day, in
// UTC.
func ParseUntil(text string) (time.Time, error) {
	if t, err := time.Parse(time.DateOnly, text); err == nil {
		return t.Add(24*time.Hour - time.Second), nil
	}
	return time.Parse(time.RFC3339, text)
}

// clean makes one line of text from a cloud safe to display.
func clean(s string) string { return sanitize.Line(s[:min(len(s), 1024)]) }

// newHTTP returns a client for a cloud's API. A page of 1,000 instances takes up to 10 MB.
func newHTTP(t *tls.Config) *http.Client {
	return &http.Client{
		Transport: bound.NewTransport(&http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: t, TLSHandshakeTimeout: 10 * time.Second,
			DialContext: new(network.Dialer).DialContext, ForceAttemptHTTP2: t == nil, MaxIdleConnsPerHost: atOnce, IdleConnTimeout: 90 * time.Second}, bound.Rule{Most: 32 << 20, Within: CallLimit}.Always),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// patiently retries a request with backoff while the cloud throttles it, until the deadline.
func patiently(ctx context.Context, send func() error) error {
	back := retry.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	for {
		if err := send(); !is(err, Throttled) || !back.Wait(ctx) {
			return err
		}
	}
}

// atOnce is the maximum number of concurrent requests to one cloud.
const atOnce = 8

// gate is a mutex whose waiters give up when their context ends.
type gate chan struct{}

func (g gate) enter(ctx context.Context) error {
	select {
	case g <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (g gate) leave() { <-g }
