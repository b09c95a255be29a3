package cloudsyaml

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack"

	"ringside/backends/base/sanitize"
)

// keystone returns its URL. The addresses in its catalogue repeat the login, so one address shows
// who logged in to what, and which endpoint was chosen.
func keystone(t *testing.T) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.Method == "GET" {
			fmt.Fprintf(w, `{"version": {"id": "v3.14", "status": "stable", "links": [{"rel": "self", "href": "http://%s%s"}]}}`, r.Host, r.URL.Path)
			return
		}
		type named struct {
			ID, Name, Password, Secret string
			Domain                     struct{ ID, Name string }
		}
		var q struct {
			Auth struct {
				Identity struct {
					Password   struct{ User named }
					Credential named `json:"application_credential"`
				}
				Scope struct{ Project named }
			}
		}
		json.NewDecoder(r.Body).Decode(&q)
		var parts []string
		for _, n := range []named{q.Auth.Identity.Password.User, q.Auth.Identity.Credential, q.Auth.Scope.Project} {
			parts = append(parts, n.ID, n.Name, n.Domain.ID, n.Domain.Name, n.Password, n.Secret)
		}
		login := strings.Join(strings.Fields(strings.Join(parts, " ")+" "+strings.TrimSuffix(r.URL.Path[1:], "v3/auth/tokens")), "/")
		var endpoints []string
		for _, region := range []string{"osaka", "tokyo"} {
			for _, face := range []string{"public", "internal"} {
				endpoints = append(endpoints, fmt.Sprintf(`{"region": %q, "region_id": %[1]q, "interface": %q, "url": "http://%[1]s.%[2]s.invalid/%s"}`, region, face, login))
			}
		}
		w.Header().Set("X-Subject-Token", "a-token-of-keystone")
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintf(w, `{"token": {"methods": [], "expires_at": "2099-01-01T00:00:00Z", "project": {"id": "p1"}, "catalog": [{"type": "compute", "endpoints": [%s]}]}}`, strings.Join(endpoints, ","))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

const (
	login    = `auth: {auth_url: "KEYSTONE/v3", username: ops, password: pw, project_name: prod, domain_name: D}`
	noPass   = `auth: {auth_url: "KEYSTONE/v3", username: ops, project_name: prod, domain_name: D}`
	asOps    = ".invalid/ops/D/pw/prod/D"
	ownDir   = "home/.config/openstack/"
	regions2 = `regions: [tokyo, {name: osaka, values: {interface: internal, auth: {project_name: staging, auth_url: "KEYSTONE/west/v3"}}}]`
)

func cloud(keys ...string) string { return "clouds:\n  k:\n    " + strings.Join(keys, "\n    ") + "\n" }

type files = map[string]string

var cases = []struct {
	title             string
	files             files
	env, name, region string
	want              string // the address of compute, or a part of the error
	beyondSDK         bool   // openstacksdk differs, or has no address to compare
}{
	{title: "first region", files: files{"clouds.yaml": cloud(login, regions2)}, want: "tokyo.public" + asOps},
	{title: "values of a region", files: files{"clouds.yaml": cloud(login, regions2)}, region: "osaka", want: "osaka.internal.invalid/ops/D/pw/staging/D/west"},
	{title: "auth wins", files: files{"clouds.yaml": cloud(login, "project_name: other", "region-name: tokyo")}, want: "tokyo.public" + asOps},
	{title: "region in the URL", files: files{"clouds.yaml": cloud(strings.Replace(login, "/v3", "/{region_name}/v3", 1), "region_name: tokyo")}, want: "tokyo.public" + asOps + "/tokyo"},
	{title: "secure.yaml elsewhere", files: files{"clouds.yml": cloud("region_name: tokyo"), ownDir + "secure.yaml": cloud(login)}, want: "tokyo.public" + asOps},
	{title: "secure.yaml wins", files: files{ownDir + "clouds.json": `{"clouds": {"k": {"region_name": "osaka", "auth": {"password": "old"}}}}`, "other.yaml": cloud(login, "region_name: tokyo")},
		env: "OS_CLIENT_SECURE_FILE=other.yaml", want: "tokyo.public" + asOps},
	{title: "anchors", files: files{"clouds.yaml": "base: &b\n  region_name: osaka\n  " + login + "\n" + cloud("region_name: tokyo", "<<: *b")}, want: "tokyo.public" + asOps},
	{title: "profile", files: files{"clouds.yaml": cloud("profile: v", "auth: {password: pw}"), ownDir + "clouds-public.yaml": "public-clouds:\n  v:\n    regions: [tokyo]\n    " + noPass}, want: "tokyo.public" + asOps},
	{title: "for one service", files: files{"clouds.yaml": cloud(login, "region_name: osaka", "compute_region_name: tokyo", "compute_endpoint_type: internalURL")}, want: "tokyo.internal" + asOps},
	{title: "interfaces", files: files{"clouds.yaml": cloud(login, "region_name: tokyo", "interface: [admin, internal]")}, want: "tokyo.internal" + asOps},
	{title: "override", files: files{"clouds.yaml": cloud(login, "region_name: tokyo", `compute_endpoint_override: "http://{region_name}.invalid/v2.1"`)}, want: "tokyo.invalid/v2.1"},
	{title: "old names", files: files{"clouds.yaml": cloud(`auth: {auth_url: "KEYSTONE/v3", username: ops, password: 1234, tenant_name: prod, default_domain_id: d, user-domain-name: U, user_domain_id: u}`)}, want: "osaka.public.invalid/ops/u/1234/prod/d"},
	{title: "application credential", files: files{"clouds.yaml": cloud("auth_type: v3applicationcredential", `auth: {auth_url: "KEYSTONE/v3", application_credential_id: a, application_credential_secret: s}`)}, env: "OS_PASSWORD=pw", want: "osaka.public.invalid/a/s"},
	{title: "openrc", name: "envvars", env: "OS_AUTH_URL=KEYSTONE/v3 OS_USERNAME=ops OS_PASSWORD=pw OS_PROJECT_NAME=prod OS_USER_DOMAIN_NAME=D OS_PROJECT_DOMAIN_NAME=D OS_REGION_NAME=tokyo OS_INTERFACE=internal", want: "tokyo.internal" + asOps},
	{title: "another openrc", files: files{"clouds.yaml": cloud(login)}, env: "OS_AUTH_URL=http://other.invalid OS_PASSWORD=other OS_PROJECT_NAME=other", want: "osaka.public" + asOps},

	{beyondSDK: true, title: "password in a variable", files: files{"clouds.yaml": cloud(noPass)}, env: "OS_PASSWORD=pw", want: "osaka.public" + asOps},
	{beyondSDK: true, title: "region in a variable", files: files{"clouds.yaml": cloud(login, "regions: [osaka, tokyo]")}, env: "OS_REGION_NAME=tokyo", want: "tokyo.public" + asOps},
	{beyondSDK: true, title: "region instead of region_name", files: files{"clouds.yaml": cloud(login, "region_name: osaka")}, region: "tokyo", want: "tokyo.public" + asOps},
	{beyondSDK: true, title: "default_domain", files: files{"clouds.yaml": cloud("default_domain: d", `auth: {auth_url: "KEYSTONE/v3", username: ops, password: 007, project_name: prod}`)}, want: "osaka.public.invalid/ops/d/007/prod/d"},
	{beyondSDK: true, title: "override without a version", files: files{"clouds.yaml": cloud(login, `compute_endpoint_override: http://v2.invalid`)}, want: "v2.invalid/v2.1"},
	{beyondSDK: true, title: "override with the project", files: files{"clouds.yaml": cloud(login, `compute_endpoint_override: "http://n.invalid/v2/%(project_id)s"`)}, want: "n.invalid/v2/p1"},
	{beyondSDK: true, title: "password of another cloud", files: files{"clouds.yaml": cloud(noPass)}, env: "OS_AUTH_URL=http://other.invalid OS_PASSWORD=pw", want: "it has no password"},
	{beyondSDK: true, title: "no auth", files: files{"clouds.yaml": cloud("region_name: tokyo")}, want: "it has no auth_url; it has no username; it has no password"},
	{beyondSDK: true, title: "single sign-on", files: files{"clouds.yaml": cloud(login, "auth_type: v3oidcpassword")}, want: "auth_type v3oidcpassword is not supported"},
	{beyondSDK: true, title: "unlisted region", files: files{"clouds.yaml": cloud(login, "regions: [tokyo]")}, region: "osaka", want: "not one of the cloud's regions: tokyo"},
	{beyondSDK: true, title: "region of another cloud", files: files{"clouds.yaml": cloud(login, "region_name: tokyo")}, env: "OS_REGION_NAME=osaka", want: "OS_REGION_NAME is osaka"},
	{beyondSDK: true, title: "unknown interface", files: files{"clouds.yaml": cloud(login, "interface: private")}, want: "interface must be"},
	{beyondSDK: true, title: "unknown profile", files: files{"clouds.yaml": cloud("profile: v")}, want: "no built-in profiles"},
	{beyondSDK: true, title: "syntax", files: files{"clouds.yaml": cloud(`password: "unended`)}, want: "clouds.yaml:3: invalid YAML"},
	{beyondSDK: true, title: "alias", files: files{"clouds.yaml": cloud(`password: *star`)}, want: "clouds.yaml:3: an alias has no anchor"},
}

// enter makes a directory with these files the current one, and returns the variables for it.
func enter(t *testing.T, url string, all files, variables string) (env []string, getenv func(string) string) {
	dir := t.TempDir()
	t.Chdir(dir)
	for name, text := range all {
		os.MkdirAll(filepath.Dir(name), 0o700)
		if err := os.WriteFile(name, []byte(strings.ReplaceAll(text, "KEYSTONE", url)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	env = append(strings.Fields(strings.ReplaceAll(variables, "KEYSTONE", url)), "HOME="+filepath.Join(dir, "home"))
	return env, func(name string) string {
		for _, v := range env {
			if value, ok := strings.CutPrefix(v, name+"="); ok {
				return value
			}
		}
		return ""
	}
}

func TestRead(t *testing.T) {
	url := keystone(t)
	for _, c := range cases {
		t.Run(c.title, func(t *testing.T) {
			_, getenv := enter(t, url, c.files, c.env)
			l, err := Read(cmp.Or(c.name, "k"), "", c.region, getenv)
			if err != nil {
				if !strings.Contains(err.Error(), c.want) {
					t.Errorf("%v, want %s", err, c.want)
				}
				return
			}
			p, _ := openstack.NewClient(l.Auth.IdentityEndpoint)
			if err := l.Authenticate(t.Context(), p); err != nil {
				t.Fatal(err)
			}
			if got, err := p.EndpointLocator(gophercloud.EndpointOpts{Type: "compute"}); got != "http://"+c.want+"/" {
				t.Errorf("%s, %v; want %s", got, err, c.want)
			}
		})
	}
}

func TestOpenstacksdkAgrees(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("set RINGSIDE_TEST_ALL=1; it needs python3-openstacksdk")
	}
	url := keystone(t)
	for _, c := range cases {
		if c.beyondSDK {
			continue
		}
		t.Run(c.title, func(t *testing.T) {
			cmd := exec.Command("/usr/bin/python3", "-Wignore", "-c", `
import openstack.config, sys
c = openstack.config.OpenStackConfig().get_one(sys.argv[1], region_name=sys.argv[2])
print((c.get_endpoint("compute") or c.get_endpoint_from_catalog("compute")).rstrip("/"))`, cmp.Or(c.name, "k"), c.region)
			cmd.Env, _ = enter(t, url, c.files, c.env)
			if out, err := cmd.CombinedOutput(); string(out) != "http://"+c.want+"\n" {
				t.Errorf("%s, %v; want %s", out, err, c.want)
			}
		})
	}
}

func TestOwnFileIsNotMixedWithTheUsers(t *testing.T) {
	_, getenv := enter(t, "http://own.invalid", files{"team/whole.yaml": cloud(login), "team/part.yaml": cloud(noPass),
		ownDir + "secure.yaml": cloud("auth: {password: quince-of-the-user, project_name: other}")}, "")
	for file, want := range map[string]string{"team/whole.yaml": "prod pw", "team/part.yaml": "other ********"} {
		if l, err := Read("k", file, "", getenv); err != nil || l.Auth.TenantName+" "+sanitize.Line(l.Auth.Password) != want {
			t.Errorf("%s: %+v, %v", file, l, err)
		}
	}
}

func FuzzFile(f *testing.F) {
	f.Add(cloud(login, regions2, "x: &a [*a, {<<: [1, *a]}, !!str , ? y]", "interface: [{}]"))
	f.Fuzz(func(t *testing.T, text string) {
		path := filepath.Join(t.TempDir(), "clouds.yaml")
		os.WriteFile(path, []byte(text), 0o600)
		Read("k", path, "", func(string) string { return "" })
	})
}
