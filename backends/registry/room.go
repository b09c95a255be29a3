package registry

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/regclient/regclient/types/descriptor"
	"github.com/regclient/regclient/types/errs"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Refused returns an error for each of the given empty target repositories that would reject
// an upload; some registries do not create repositories on demand. It tests each by starting
// an upload and cancelling it.
func (s *Sync) Refused(ctx context.Context, repositories []string) map[string]error {
	out := map[string]error{}
	var mu sync.Mutex
	safe.Each("registry", repositories, repositoriesAtOnce, func(_ int, repository string) {
		ctx, cancel := context.WithTimeout(ctx, lookLimit)
		defer cancel()
		if err := s.to.takes(ctx, repository); err != nil {
			mu.Lock()
			defer mu.Unlock()
			out[repository] = err
		}
	})
	return out
}

// takes starts an upload. It returns only errors that are specific to the repository.
func (r *Registry) takes(ctx context.Context, repository string) error {
	ref := r.ref(repository, "")
	nobodys := descriptor.Descriptor{Size: 1}
	nobodys.Digest = nobodys.DigestAlgo().FromString(rand.Text())
	c := reading(nil)
	c.bare = true // some registries refuse mounts but accept uploads
	err := r.do(ctx, "write to "+repository, c, func(ctx context.Context, rc libraryClient) error {
		err := rc.BlobMount(ctx, ref, ref, nobodys)
		if errors.Is(err, errs.ErrMountReturnedLocation) {
			return nil
		}
		return err
	})
	var e *fleet.Error
	if !errors.As(err, &e) {
		return nil
	}
	switch e.Trouble {
	case Missing:
		out := *e
		out.Hint = "create it first"
		if host := strings.Split(r.spec.Address, "."); len(host) > 3 && host[1] == "dkr" { // ID.dkr.ecr.REGION.amazonaws.com
			out.Hint += ": aws ecr create-repository --region " + host[3] + " --repository-name " + repository
		}
		return &out
	case Forbidden, NoLogin:
		return err
	}
	return nil // any other error is transient or will surface during the copy
}

// LacksProject reports whether err comes from a Harbor registry that lacks the repository's
// project. CreateProject fixes that.
func LacksProject(err error) bool {
	var r *refusal
	return errors.As(err, &r) && r.project
}

// Project returns the Harbor project that a repository belongs to.
func Project(repository string) string {
	project, _, _ := strings.Cut(repository, "/")
	return project
}

// HasProject reports whether a Harbor registry has a project.
func (r *Registry) HasProject(ctx context.Context, project string) (bool, error) {
	err := r.harbor(ctx, "check for project "+project, http.MethodHead, "?project_name="+project, nil)
	if IsMissing(err) {
		return false, nil
	}
	return err == nil, err
}

// CreateProject creates a private project in a Harbor registry.
func (r *Registry) CreateProject(ctx context.Context, project string) error {
	return r.harbor(ctx, "create project "+project, http.MethodPost, "",
		map[string]any{"project_name": project, "metadata": map[string]string{"public": "false"}})
}

// harbor sends a request to Harbor's own API, using the registry's login.
func (r *Registry) harbor(ctx context.Context, op, method, query string, body any) error {
	c := reading(nil)
	return r.do(ctx, op, c, func(ctx context.Context, _ libraryClient) error {
		who, err := loginFor(ctx, r.spec, r.credentials)
		if err != nil {
			return err
		}
		var content io.Reader
		if body != nil {
			b, err := json.Marshal(body)
			if err != nil {
				return err
			}
			content = bytes.NewReader(b)
		}
		scheme := "https"
		if r.spec.PlainHTTP {
			scheme = "http"
		}
		q, err := http.NewRequestWithContext(ctx, method, scheme+"://"+hostname(r.spec)+"/api/v2.0/projects"+query, content)
		if err != nil {
			return err
		}
		q.Header.Set("Content-Type", "application/json")
		q.SetBasicAuth(who.username, who.password)
		r.mu.Lock()
		line := r.line
		r.mu.Unlock()
		resp, err := line.RoundTrip(q)
		if err != nil {
			return err
		}
		resp.Body.Close()
		if resp.StatusCode >= 300 {
			return fmt.Errorf("unexpected status %s", resp.Status)
		}
		return nil
	})
}
