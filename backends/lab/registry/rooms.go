package registry

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// room reports whether the request's repository is usable, and writes an error if not. Some
// registries require the repository (or, for Harbor, its project) to be created first.
func (r *Registry) room(w http.ResponseWriter, q *http.Request) bool {
	name, _, found := strings.Cut(strings.TrimPrefix(q.URL.Path, "/v2/"), "/blobs/")
	if !found {
		if name, _, found = strings.Cut(name, "/manifests/"); !found {
			name, _, found = strings.Cut(name, "/tags/")
		}
	}
	if !found || !r.opts.Projects && !r.opts.NoCreate {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	project, _, _ := strings.Cut(name, "/")
	switch {
	case r.opts.Projects && !r.projects[project]:
		w.Header().Set("Www-Authenticate", "")
		fail(w, http.StatusUnauthorized, "UNAUTHORIZED", fmt.Sprintf("project %s not found", project))
		return false
	case r.opts.NoCreate && r.repositories[name] == nil:
		fail(w, http.StatusNotFound, "NAME_UNKNOWN", fmt.Sprintf("The repository with name '%s' does not exist in the registry with id '1'", name))
		return false
	}
	return true
}

// project implements the subset of Harbor's project API that Ringside uses.
func (r *Registry) project(w http.ResponseWriter, q *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var want struct {
		Name string `json:"project_name"`
	}
	switch {
	case !r.opts.Projects:
		http.NotFound(w, q)
	case q.Method == http.MethodPost && json.NewDecoder(q.Body).Decode(&want) == nil && !r.projects[want.Name]:
		r.projects[want.Name] = true
		w.WriteHeader(http.StatusCreated)
	case q.Method == http.MethodPost:
		fail(w, http.StatusConflict, "CONFLICT", "The project named "+want.Name+" already exists")
	case !r.projects[q.FormValue("project_name")]:
		w.WriteHeader(http.StatusNotFound)
	}
}
