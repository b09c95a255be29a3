package swift

import (
	"context"
	"net/http"
	"os"
	"sync"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack"
	"github.com/gophercloud/gophercloud/v2/openstack/objectstorage/v1/containers"
	"github.com/gophercloud/gophercloud/v2/openstack/objectstorage/v1/swauth"
	"github.com/gophercloud/gophercloud/v2/pagination"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet/cloudsyaml"
)

// A session is an API login. Its token is reused until the cluster rejects it.
type session struct {
	cluster *Cluster

	mu         sync.Mutex
	client     *http.Client
	service    *gophercloud.ServiceClient // nil if not logged in
	unverified string                     // why a cloud's certificate is not checked
}

// do runs call with a login. If the token is rejected, it logs in again and retries once:
// tokens expire after a day, or as soon as the proxy's cache is flushed.
func (s *session) do(ctx context.Context, op string, call func(context.Context, *gophercloud.ServiceClient) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*apiLimit)
	defer cancel()
	sc, fresh, err := s.loggedIn(ctx, nil)
	if err != nil {
		return s.cluster.fail("api", "log in", code(err))
	}
	err = call(ctx, sc)
	if gophercloud.ResponseCodeIs(err, http.StatusUnauthorized) && !fresh {
		if sc, _, err = s.loggedIn(ctx, sc); err != nil {
			return s.cluster.fail("api", "log in", code(err))
		}
		err = call(ctx, sc)
	}
	return s.cluster.fail("api", op, code(err))
}

// loggedIn returns the current login. It logs in again if there is none, or if the current
// login was refused.
func (s *session) loggedIn(ctx context.Context, refused *gophercloud.ServiceClient) (sc *gophercloud.ServiceClient, fresh bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.service != nil && s.service != refused {
		return s.service, false, nil
	}
	s.service = nil
	if s.cluster.spec.Auth.Cloud != "" {
		s.service, err = s.keystone(ctx)
	} else {
		s.service, err = s.tempauth(ctx)
	}
	return s.service, true, err
}

// tempauth logs in with tempauth (v1).
func (s *session) tempauth(ctx context.Context) (*gophercloud.ServiceClient, error) {
	cred := s.cluster.login
	if cred == nil {
		return nil, &reason{Trouble: NoSecret, Why: "no credential named " + s.cluster.spec.Auth.TempAuth}
	}
	key, err := cred.Secret(ctx)
	if err != nil {
		return nil, &reason{Trouble: NoSecret, Why: err.Error()}
	}
	cl, err := s.httpLocked()
	if err != nil {
		return nil, err
	}
	pc := &gophercloud.ProviderClient{IdentityBase: s.cluster.spec.Proxies[0] + "/auth/", HTTPClient: *cl}
	pc.IdentityEndpoint = pc.IdentityBase
	pc.UserAgent.Prepend("ringside")
	return swauth.NewObjectStorageV1(ctx, pc, swauth.AuthOpts{User: cred.Username, Key: key})
}

// keystone logs in with the settings in clouds.yaml.
func (s *session) keystone(ctx context.Context) (*gophercloud.ServiceClient, error) {
	login, err := cloudsyaml.Read(s.cluster.spec.Auth.Cloud, "", "", os.Getenv)
	if err != nil {
		return nil, &reason{Trouble: NoSecret, Why: err.Error(), Hint: "see https://docs.openstack.org/python-openstackclient for its format and locations"}
	}
	s.client = newClient(login.TLS, listing)
	s.unverified = ""
	if login.TLS.InsecureSkipVerify {
		s.unverified = "the certificate is not checked (clouds.yaml: verify)"
	}
	pc, err := openstack.NewClient(login.Auth.IdentityEndpoint)
	if err != nil {
		return nil, err
	}
	pc.HTTPClient = *s.client
	pc.UserAgent.Prepend("ringside")
	if err := login.Authenticate(ctx, pc); err != nil {
		return nil, err
	}
	sc, err := openstack.NewObjectStorageV1(pc, gophercloud.EndpointOpts{})
	if err != nil {
		return nil, &reason{Trouble: Rejected, Why: "the catalogue has no object store: " + sanitize.Line(err.Error()), Hint: "check the region and interface in clouds.yaml"}
	}
	return sc, nil
}

// login returns the login's display name.
func (s *session) login() string {
	if a := s.cluster.spec.Auth; a.Cloud != "" {
		return "cloud " + a.Cloud
	}
	return s.cluster.login.Username
}

// http returns the HTTP client for the API.
func (s *session) http() (*http.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.httpLocked()
}

func (s *session) httpLocked() (*http.Client, error) {
	if s.client == nil {
		t, err := tlsConfig(s.cluster.spec.TLS)
		if err != nil {
			return nil, err
		}
		s.client = newClient(t, listing)
	}
	return s.client, nil
}

func (s *session) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil {
		s.client.CloseIdleConnections()
	}
}

// listing limits the size and duration of an API response. A list of 10,000 containers
// takes 2 MB.
var listing = bound.Rule{Most: 32 << 20, Within: apiLimit}

// firstPage returns one page of a list.
func firstPage(ctx context.Context, p pagination.Pager) (out []containers.Container, err error) {
	err = p.EachPage(ctx, func(_ context.Context, page pagination.Page) (bool, error) {
		out, err = containers.ExtractInfo(page)
		return false, err
	})
	return out, err
}
