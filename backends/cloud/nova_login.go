package cloud

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack"
	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"ringside/backends/fleet"
	"ringside/backends/fleet/cloudsyaml"
)

// microversion is the API microversion of OpenStack Queens (2018). It has everything that
// Ringside needs. From cellsMicroversion (Stein), a list names the servers of a cell that is down.
const microversion, cellsMicroversion = "2.60", "2.69"

// refusedFor is how long to wait before retrying a refused password. Keystone may lock an
// account after a few failures.
const refusedFor = 10 * time.Minute

// nova is the driver for one OpenStack project in one region.
type nova struct {
	spec    fleet.Cloud
	getenv  func(string) string
	session atomic.Pointer[session]

	hidesCells atomic.Bool // nova is older than cellsMicroversion

	gate      gate   // held while logging in
	refused   string // the login that Keystone refused
	refusedAt time.Time
}

type session struct {
	provider *gophercloud.ProviderClient
	named    string // the region of the login; "" for any
	project  tokens.Project
	user     tokens.User
	catalog  []tokens.CatalogEntry

	ownProjectOnly atomic.Bool // nova has refused to list the others
}

// region returns the region of the compute endpoint in use, which the login need not name.
func (s *session) region() string {
	if sc, err := s.client(compute); err == nil && s.named == "" {
		for _, entry := range s.catalog {
			for _, e := range entry.Endpoints {
				if gophercloud.NormalizeURL(e.URL) == sc.Endpoint {
					return cmp.Or(e.Region, e.RegionID)
				}
			}
		}
	}
	return s.named
}

// service is an API in the catalogue, and the version that its endpoint URL may omit.
type service struct{ kind, version, microversion string }

var (
	compute, computeWithCells = service{"compute", "", microversion}, service{"compute", "", cellsMicroversion}
	keystone                  = service{"identity", "v3/", ""}
	images, networks          = service{"image", "v2/", ""}, service{"network", "v2.0/", ""}
)

// client finds a service in the catalogue. It sends no request.
func (s *session) client(to service) (*gophercloud.ServiceClient, error) {
	if to == keystone { // the one that took the login
		return &gophercloud.ServiceClient{ProviderClient: s.provider, Type: to.kind, Endpoint: s.provider.IdentityBase + to.version}, nil
	}

	var where gophercloud.EndpointOpts
	where.ApplyDefaults(to.kind)
	address, err := s.provider.EndpointLocator(where)
	if err != nil {
		return nil, &reason{Trouble: Rejected, Why: "the catalogue has no " + to.kind + " service", Hint: "check region and interface in clouds.yaml"}
	}
	return &gophercloud.ServiceClient{ProviderClient: s.provider, Type: to.kind, Microversion: to.microversion,
		Endpoint: strings.TrimSuffix(address, to.version) + to.version}, nil
}

var errPassword = &reason{Trouble: BadLogin, Why: "Keystone refused the login", Hint: "check clouds.yaml; Ringside retries when the file changes"}

// login returns the current session, or a new one if there is none or it has expired.
func (n *nova) login(ctx context.Context, ended *session) (*session, error) {
	if err := n.gate.enter(ctx); err != nil {
		return nil, err
	}
	defer n.gate.leave()
	if s := n.session.Load(); s != nil && s != ended {
		return s, nil
	}
	n.close()
	n.session.Store(nil)
	settings, err := cloudsyaml.Read(n.spec.OpenStack, n.spec.File, n.spec.Region, n.getenv)
	if err != nil {
		return nil, &reason{Trouble: BadLogin, Why: err.Error()}
	}
	auth := settings.Auth
	login := fmt.Sprint(auth.IdentityEndpoint, auth.Username, auth.UserID, auth.DomainID, auth.DomainName, auth.Scope, auth.Password, auth.TokenID, auth.ApplicationCredentialID, auth.ApplicationCredentialSecret)
	if login == n.refused && time.Since(n.refusedAt) < refusedFor {
		return nil, errPassword
	}
	s := &session{named: settings.Region(compute.kind)}
	if s.provider, err = openstack.NewClient(auth.IdentityEndpoint); err != nil {
		return nil, &reason{Trouble: BadLogin, Why: "clouds.yaml: auth_url is not a URL"}
	}
	s.provider.HTTPClient = *newHTTP(settings.TLS)
	s.provider.UserAgent.Prepend("ringside")
	if err = novaError(settings.Authenticate(ctx, s.provider)); is(err, BadLogin) {
		n.refused, n.refusedAt, err = login, time.Now(), errPassword
	} else if is(err, NotFound) { // this does not mean that the instance is missing
		err = &reason{Trouble: BadLogin, Why: "Keystone was not found", Hint: "check auth_url in clouds.yaml"}
	}
	if err != nil {
		s.provider.HTTPClient.CloseIdleConnections()
		return nil, err
	}
	if token, ok := s.provider.GetAuthResult().(interface{ ExtractInto(any) error }); ok {
		_ = token.ExtractInto(&struct { // on failure, only the names are lost
			Project *tokens.Project
			User    *tokens.User
			Catalog *[]tokens.CatalogEntry
		}{&s.project, &s.user, &s.catalog})
	}
	n.session.Store(s)
	return s, nil
}

// send makes one request. If the token has expired, it logs in again and retries.
func (n *nova) send(ctx context.Context, to service, method, path string, body object, answer any) (s *session, err error) {
	for range 2 {
		if s, err = n.login(ctx, s); err != nil {
			return nil, err
		}
		var sc *gophercloud.ServiceClient
		if sc, err = s.client(to); err != nil {
			return nil, err
		}
		err = patiently(ctx, func() error {
			o := &gophercloud.RequestOpts{JSONResponse: answer, OkCodes: []int{200, 202, 204}}
			if body != nil {
				o.JSONBody = body
			}
			_, err := sc.Request(ctx, method, sc.ServiceURL(strings.TrimSuffix(path, "?")), o)
			return novaError(err)
		})
		if !is(err, BadLogin) {
			break
		}
	}
	return s, err
}

var novaTroubles = map[int]fleet.Trouble{400: Rejected, 401: BadLogin, 403: Denied, 404: NotFound, 406: Unsupported, 409: Conflict, 413: Rejected, 429: Throttled, 501: Unsupported}

// novaError reduces an error response to its message.
func novaError(err error) error {
	var res gophercloud.ErrUnexpectedResponseCode
	if !errors.As(err, &res) {
		return err
	}
	r := &reason{Trouble: cmp.Or(novaTroubles[res.Actual], Broken), Why: fmt.Sprint(res.Actual, " ", http.StatusText(res.Actual))}
	var body map[string]struct{ Message string }
	if json.Unmarshal(res.Body, &body) != nil && r.Trouble == NotFound {
		r.Trouble = Broken // a proxy's 404 does not mean that the instance is gone
	}
	for _, fault := range body {
		r.Why = cmp.Or(fault.Message, r.Why)
	}
	return r
}

func (n *nova) close() {
	if s := n.session.Load(); s != nil {
		s.provider.HTTPClient.CloseIdleConnections()
	}
}
