package swift

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/objectstorage/v1/containers"

	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// API is what the cluster reports through its proxy: its public capabilities and, with a
// login, the account's totals. It is immutable once reported.
type API struct {
	Cluster  string
	URL      string // such as "http://proxy:8080"; from the catalogue with Keystone
	Login    string // such as "admin:admin" or "cloud archive"; "" without a login
	Account  string // such as "AUTH_admin"; "" without a login
	Insecure string // why the connection is unverified or unencrypted; "" if secure

	Version  string // the proxy's Swift version
	Policies []PolicyInfo
	Features []string // sorted names of the proxy's middlewares: "bulk_delete", "slo"
	MaxFile  int64    // maximum size of an unsegmented object, in bytes

	Totals Timed[Totals] // for the whole account
	Quota  Quota
}

// PolicyInfo is a storage policy offered by the proxy.
type PolicyInfo struct {
	Name    string
	Default bool
	Totals  Totals // the account's usage of this policy; zero without a login
	Quota   Quota
}

// Totals is an account's usage, overall or for one policy. Swift updates it asynchronously.
type Totals struct{ Containers, Objects, Bytes int64 }

const (
	apiEvery = time.Minute
	apiLimit = 10 * time.Second // per request; an account may have millions of containers
)

// api polls the Swift API and makes calls on the operator's behalf.
type api struct {
	cluster *Cluster
	refresh chan struct{}
	session session
}

func newAPI(c *Cluster) *api {
	return &api{cluster: c, refresh: make(chan struct{}, 1), session: session{cluster: c}}
}

func (a *api) watch(ctx context.Context, report func(fleet.Reading)) {
	back := retry.Backoff{Min: 5 * time.Second, Max: time.Minute}
	lasting := retry.Backoff{Min: time.Minute, Max: 10 * time.Minute} // failed logins count against the account
	for {
		wait := pace(apiEvery)
		switch t := TroubleOf(a.read(ctx, 3*apiLimit, report)); t {
		case "":
			back.Reset()
			lasting.Reset()
		case BadLogin, NoSecret:
			wait = lasting.Next()
		default:
			wait = back.Next()
		}
		if !retry.Rest(ctx, wait, a.refresh) {
			return
		}
	}
}

// read polls the API once and reports the result. It needs a timeout because the proxy waits
// a long time for a hung account server.
func (a *api) read(ctx context.Context, limit time.Duration, report func(fleet.Reading)) error {
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	facts, err := a.ask(limited)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r := fleet.Reading{Source: APISource(a.cluster.spec.Name), At: time.Now(), Took: time.Since(began), Err: err}
	if err == nil {
		r.Facts = facts
	}
	report(r)
	return err
}

func (a *api) ask(ctx context.Context) (*API, error) {
	spec := a.cluster.spec
	out := &API{Cluster: spec.Name}
	var header http.Header
	if spec.Auth != nil {
		err := a.session.do(ctx, "read the account", func(ctx context.Context, sc *gophercloud.ServiceClient) error {
			out.URL, out.Account = storageURL(sc.Endpoint)
			// Use GET, not HEAD: Swift 2.30 sends a stray chunk after a HEAD response, which
			// breaks the connection.
			res, err := sc.Get(ctx, sc.Endpoint+"?limit=1&format=json", nil, &gophercloud.RequestOpts{OkCodes: []int{200, 204}, KeepResponseBody: true})
			if err != nil {
				return err
			}
			_, _ = io.Copy(io.Discard, res.Body)
			res.Body.Close()
			header = res.Header
			out.Totals = Timed[Totals]{Value: totals(header, "X-Account-"), At: time.Now()}
			out.Quota = parseAccountQuota(header)
			return nil
		})
		if err != nil {
			return nil, err
		}
		out.Login = a.session.login()
	}
	if out.URL == "" && len(spec.Proxies) > 0 {
		out.URL = spec.Proxies[0]
	}
	out.Insecure = a.session.insecure(out.URL)
	if err := a.info(ctx, out); err != nil && spec.Auth == nil {
		return nil, err
	}
	for i := range out.Policies {
		out.Policies[i].Totals = policyTotals(header, out.Policies[i].Name)
		out.Policies[i].Quota = parsePolicyQuota(header, out.Policies[i].Name)
	}
	return out, nil
}

// info reads the proxy's /info. If there is a login, /info is optional, since some sites
// disable it.
func (a *api) info(ctx context.Context, out *API) error {
	cl, err := a.session.http()
	if err != nil {
		return a.cluster.fail("api", "connect", err)
	}
	got, err := get(ctx, cl, out.URL+"/info", a.cluster.limit())
	if err != nil {
		return a.cluster.fail("api", "GET "+out.URL+"/info", err)
	}
	i, err := parseInfo(got.body)
	if err != nil {
		return a.cluster.fail("api", "GET "+out.URL+"/info", &reason{Trouble: Garbled, Why: "the response does not list Swift capabilities", Hint: "check that this is a Swift proxy"})
	}
	out.Version, out.Policies, out.Features, out.MaxFile = i.Version, i.Policies, i.Features, i.MaxFile
	slices.Sort(out.Features)
	return nil
}

// policyTotals parses the account's usage of a policy from headers such as
// X-Account-Storage-Policy-Gold-Bytes-Used.
func policyTotals(h http.Header, policy string) Totals {
	return totals(h, "X-Account-Storage-Policy-"+policy+"-")
}

func totals(h http.Header, prefix string) Totals {
	n := func(what string) int64 {
		v, _ := strconv.ParseInt(h.Get(prefix+what), 10, 64)
		return v
	}
	return Totals{Containers: n("Container-Count"), Objects: n("Object-Count"), Bytes: n("Bytes-Used")}
}

// storageURL splits "http://host:8080/v1/AUTH_x/" into proxy and account.
func storageURL(endpoint string) (proxy, account string) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return "", ""
	}
	parts := strings.Split(strings.Trim(u.Path, "/"), "/")
	return u.Scheme + "://" + u.Host, sanitize.Line(parts[len(parts)-1])
}

// ContainerTotals is the usage of one container.
type ContainerTotals struct {
	Name           string
	Objects, Bytes int64

	rawName string // not sanitized, for requests
}

// Containers lists up to limit (at most 10,000) of the account's containers that sort after
// the given name. To get the next page, pass the last name that was returned.
func (c *Cluster) Containers(ctx context.Context, after string, limit int) ([]ContainerTotals, error) {
	var out []ContainerTotals
	err := c.ask(ctx, "list containers", func(ctx context.Context, sc *gophercloud.ServiceClient) error {
		pager := containers.List(sc, containers.ListOpts{Marker: after, Limit: min(limit, 10_000)})
		page, err := firstPage(ctx, pager)
		if err != nil {
			return err
		}
		out = nil
		for _, c := range page {
			out = append(out, ContainerTotals{Name: sanitize.Line(c.Name), Objects: c.Count, Bytes: c.Bytes, rawName: c.Name})
		}
		return nil
	})
	return out, err
}

func (c *Cluster) hasLogin() error {
	if c.api == nil || c.spec.Auth == nil {
		return c.fail("api", "log in", &reason{Trouble: BadLogin, Why: "the cluster has no \"auth\" setting", Hint: `add auth: {tempauth: CREDENTIAL} or auth: {cloud: NAME} to it`})
	}
	return nil
}

// Ping queries the API once, for "ringside check".
func (c *Cluster) Ping(ctx context.Context) (*API, error) {
	if c.api == nil {
		return nil, c.fail("api", "connect", &reason{Trouble: Other, Why: "no proxy is configured for the cluster"})
	}
	return c.api.ask(ctx)
}

// insecure returns the reason that traffic to the given address could be read or tampered
// with, or "".
func (s *session) insecure(at string) string {
	if at == "" {
		return ""
	}
	u, err := url.Parse(at)
	if err != nil {
		return ""
	}
	ip := net.ParseIP(u.Hostname())
	local := u.Hostname() == "localhost" || ip != nil && ip.IsLoopback()
	if u.Scheme == "http" && s.cluster.spec.Auth != nil && !local {
		return "plain HTTP: anyone on the network can read the key, token and data"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(insecure(s.cluster.spec, at), s.unverified)
}

// code explains an unexpected HTTP status from the API.
func code(err error) error {
	for _, row := range []struct {
		status    int
		trouble   Trouble
		why, hint string
	}{
		{401, BadLogin, "login refused (401)", "check the credential's username and secret"},
		{403, BadLogin, "not allowed (403)", "the user needs the admin role on the account"},
		{404, Rejected, "not found (404)", ""},
		{412, Rejected, "refused (412)", "check that this is a Swift proxy"},
		{503, Rejected, "service unavailable (503)", "too few storage nodes answer, or the proxy cannot reach memcached"},
		{507, Rejected, "no space (507)", ""},
	} {
		if gophercloud.ResponseCodeIs(err, row.status) {
			return &reason{Trouble: row.trouble, Why: row.why, Hint: row.hint, Err: errorOfStatus(row.status)}
		}
	}
	var unexpected gophercloud.ErrUnexpectedResponseCode
	if errors.As(err, &unexpected) {
		return &reason{Trouble: Rejected, Why: fmt.Sprintf("unexpected status %d", unexpected.Actual), Err: errorOfStatus(unexpected.Actual)}
	}
	return err
}

// ErrServerError matches the API's answers of 500 and above, which its users get too.
var ErrServerError = errors.New("server error")

func errorOfStatus(status int) error {
	if status >= http.StatusInternalServerError {
		return ErrServerError
	}
	return nil
}
