//go:build unix

package cloud

import (
	"crypto/sha1"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// issuer stands in for STS, single sign-on, a container's agent and the instance metadata service.
// Each key ID says what it was issued for.
func issuer(w http.ResponseWriter, r *http.Request) {
	const secret, end = "from-the-issuer", "2099-01-01T00:00:00Z"
	keys := func(id string) {
		fmt.Fprintf(w, `{"Code": "Success", "AccessKeyId": %q, "SecretAccessKey": %q, "Token": "t", "Expiration": %q}`, id, secret, end)
	}
	switch action, role := r.FormValue("Action"), filepath.Base(r.FormValue("RoleArn")); {
	case role == "closed":
		http.Error(w, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>not trusted</Message></Error></ErrorResponse>", http.StatusForbidden)
	case action != "":
		by := r.FormValue("WebIdentityToken")
		if m := regexp.MustCompile(`Credential=([^/]+)`).FindStringSubmatch(r.Header.Get("Authorization")); m != nil {
			by = m[1]
		}
		fmt.Fprintf(w, "<%sResponse><%[1]sResult><Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>%s</Expiration></Credentials></%[1]sResult></%[1]sResponse>",
			action, by+"+"+role+r.FormValue("ExternalId"), secret, end)
	case r.URL.Path == "/federation/credentials":
		fmt.Fprintf(w, `{"roleCredentials": {"accessKeyId": "%s+%s", "secretAccessKey": %q, "sessionToken": "t", "expiration": 4070908800000}}`, r.Header.Get("X-Amz-Sso_bearer_token"), r.FormValue("role_name"), secret)
	case r.URL.Path == "/agent":
		keys("CONTAINER" + r.Header.Get("Authorization"))
	case strings.HasSuffix(r.URL.Path, "/machine"):
		keys("INSTANCE")
	default: // the metadata service's token, or its list of roles
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
		fmt.Fprint(w, "machine")
	}
}

const (
	ownKeys   = "aws_access_key_id = K\naws_secret_access_key = from-the-file\n"
	inTokyo   = "[profile p]\nregion = ap-northeast-1\n"
	roleARN   = "role_arn = arn:aws:iam::111122223333:role/"
	withRole  = inTokyo + "endpoint_url = URL\n" + roleARN
	atAmazon  = " ap-northeast-1 https://ec2.ap-northeast-1.amazonaws.com"
	atIssuer  = " ap-northeast-1 URL"
	variables = "AWS_ACCESS_KEY_ID=E AWS_SECRET_ACCESS_KEY=from-the-environment"
	program   = `credential_process = echo '{"Version": 1, "AccessKeyId": "P", "SecretAccessKey": "from-the-program"}'` + "\n"
	signOn    = inTokyo + "endpoint_url = URL\nsso_account_id = 111122223333\nsso_role_name = ops\n"
)

var profileCases = []struct {
	config, credentials, env string
	want                     string // the key ID, region and endpoint; or "!" and a part of the error
}{
	{inTokyo + "s3 =\n  region = us-east-1\n[p]\nregion = us-east-1", "[p]\n" + ownKeys + "[profile p]\naws_access_key_id = X\naws_secret_access_key = x", variables, "K" + atAmazon},
	{"[profile p]\nregion: cn-north-1\n" + ownKeys, "", "", "K cn-north-1 https://ec2.cn-north-1.amazonaws.com.cn"},
	{"[profile p]\n" + ownKeys, "", "AWS_DEFAULT_REGION=eusc-de-east-1", "K eusc-de-east-1 https://ec2.eusc-de-east-1.amazonaws.eu"},
	{"[profile p]\nregion = us-east-1\nuse_fips_endpoint = true\n" + ownKeys, "", "", "K us-east-1 https://ec2-fips.us-east-1.amazonaws.com"},
	{"[profile p]\nregion = us-east-1\n" + ownKeys, "", "AWS_USE_DUALSTACK_ENDPOINT=true", "K us-east-1 https://ec2.us-east-1.api.aws"},
	{inTokyo, "[p]\nendpoint_url = URL\n" + ownKeys, "", "K" + atIssuer},
	{inTokyo + ownKeys + "endpoint_url = URL/all\nservices = s\n[services s]\nec2 =\n  endpoint_url = URL", "", "", "K" + atIssuer},
	{inTokyo + ownKeys + "services = s\n[services s]\nec2 =\n  endpoint_url = URL/own", "", "AWS_ENDPOINT_URL=URL", "K" + atIssuer},
	{inTokyo + ownKeys, "", "AWS_ENDPOINT_URL=URL/all AWS_ENDPOINT_URL_EC2=URL", "K" + atIssuer},
	{inTokyo + ownKeys + "ignore_configured_endpoint_urls = true", "", "AWS_ENDPOINT_URL=URL", "K" + atAmazon},
	{inTokyo + program + ownKeys, "", "", "P" + atAmazon},
	{inTokyo + program, "[p]\n" + ownKeys, "", "K" + atAmazon},
	{withRole + "b\nexternal_id = -x\nsource_profile = a\n[profile a]\n" + roleARN + "a\nsource_profile = base\n[profile base]\n" + program, "", "AWS_ENDPOINT_URL=URL", "P+a+b-x" + atIssuer},
	{withRole + "a\nsource_profile = p", "[p]\n" + ownKeys, "", "K+a" + atIssuer},
	{withRole + "a\ncredential_source = Environment", "", variables, "E+a" + atIssuer},
	{withRole + "a\nweb_identity_token_file = HOME/token", "", "", "TOKEN+a" + atIssuer},
	{signOn + "sso_session = s\n[sso-session s]\nsso_region = us-east-1\nsso_start_url = https://start.invalid", "", "", "SSO+ops" + atIssuer},
	{signOn + "sso_region = us-east-1\nsso_start_url = s", "", "", "SSO+ops" + atIssuer},
	{inTokyo, "", "AWS_CONTAINER_CREDENTIALS_FULL_URI=URL/agent AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=HOME/token", "CONTAINERTOKEN" + atAmazon},
	{inTokyo, "", "AWS_EC2_METADATA_SERVICE_ENDPOINT=URL AWS_EC2_METADATA_DISABLED=false", "INSTANCE" + atAmazon},

	{inTokyo, "", variables + " AWS_EC2_METADATA_SERVICE_ENDPOINT=URL", "!has no keys"},
	{"", "", variables, "!there is no profile p"},
	{"[profile p]\nregion = evil.example/\n" + ownKeys, "", "", "!has no valid region"},
	{inTokyo + ownKeys, "", "AWS_REGION=us-east-1", "!says us-east-1"},
	{inTokyo + ownKeys + "services = s", "", "", "![services s], which does not exist"},
	{inTokyo + ownKeys + "endpoint_url = ec2.invalid", "", "", "!not a plain URL"},
	{inTokyo + "credential_process = echo leaked-by-the-program; exit 1", "", "", "!its credential_process failed"},
	{inTokyo + "credential_process = echo leaked-by-the-program", "", "", "!did not print keys"},
	{withRole + "closed\nsource_profile = p\n" + ownKeys, "", "", "!role/closed: not trusted"},
	{withRole + "a\nsource_profile = gone", "", "", "!is invalid"},
	{signOn + "sso_region = us-east-1\nsso_start_url = other", "", "", "!cannot sign on"},
}

// awsHome returns a home directory with these files, and its variables.
func awsHome(t *testing.T, url, config, credentials, variables string) map[string]string {
	home := t.TempDir()
	fill := strings.NewReplacer("=URL", "="+url, " URL", " "+url, "HOME/", home+"/").Replace
	for name, text := range map[string]string{".aws/config": fill(config), ".aws/credentials": fill(credentials), "token": "TOKEN",
		fmt.Sprintf(".aws/sso/cache/%x.json", sha1.Sum([]byte("s"))): `{"accessToken": "SSO", "expiresAt": "2099-01-01T00:00:00Z"}`} {
		path := filepath.Join(home, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	env := map[string]string{"HOME": home, "AWS_EC2_METADATA_DISABLED": "true"}
	for v := range strings.FieldsSeq(fill(variables)) {
		name, value, _ := strings.Cut(v, "=")
		env[name] = value
	}
	return env
}

func loginOf(t *testing.T, c fleet.Cloud, env map[string]string) string {
	k, err := readProfile(t.Context(), c, func(name string) string { return env[name] })
	if err != nil {
		return "!" + err.Error()
	}
	defer k.http.CloseIdleConnections()
	if shown := sanitize.Line(k.SecretAccessKey); shown == k.SecretAccessKey {
		t.Errorf("%s is not masked", shown)
	}
	return k.AccessKeyID + " " + k.region + " " + k.endpoint
}

func TestProfiles(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(issuer))
	defer s.Close()
	for _, c := range profileCases {
		got := strings.ReplaceAll(loginOf(t, fleet.Cloud{AWS: "p"}, awsHome(t, s.URL, c.config, c.credentials, c.env)), s.URL, "URL")
		if why, fails := strings.CutPrefix(c.want, "!"); got != c.want && !(fails && strings.Contains(got, why)) || strings.Contains(got, "-the-") {
			t.Errorf("%s\n%s\n%s\ngot %s, want %s", c.config, c.credentials, c.env, got, c.want)
		}
	}
	for env, want := range map[string]string{variables: "E", "AWS_WEB_IDENTITY_TOKEN_FILE=HOME/token AWS_ROLE_ARN=role/a": "TOKEN+a"} {
		env := awsHome(t, s.URL, "", "", env+" AWS_REGION=ap-northeast-1 AWS_ENDPOINT_URL_STS=URL")
		if got := loginOf(t, fleet.Cloud{AWS: "default"}, env); got != want+atAmazon {
			t.Errorf("the default profile: %s, want %s", got, want)
		}
	}
}

func TestBotocoreReadsProfilesAlike(t *testing.T) {
	t.Parallel()
	if os.Getenv("RINGSIDE_TEST_ALL") == "" || exec.Command("python3", "-c", "import botocore.configprovider as c; c.ConfiguredEndpointProvider").Run() != nil {
		t.Skip("set RINGSIDE_TEST_ALL=1; it needs a python3 with botocore 1.31 or later")
	}
	s := httptest.NewServer(http.HandlerFunc(issuer))
	defer s.Close()
	for _, c := range profileCases {
		if c.want[0] == '!' {
			continue
		}
		cmd := exec.Command("python3", "-c", `
import botocore.session
s = botocore.session.Session(profile="p")
c = s.create_client("ec2")
print(s.get_credentials().access_key, c.meta.region_name, c.meta.endpoint_url, end="")`)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HTTPS_PROXY=" + os.Getenv("HTTPS_PROXY")}
		for name, value := range awsHome(t, s.URL, c.config, c.credentials, c.env) {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
		if out, err := cmd.CombinedOutput(); strings.ReplaceAll(string(out), s.URL, "URL") != c.want {
			t.Errorf("%s\n%s\n%s\ngot %s, %v; want %s", c.config, c.credentials, c.env, out, err, c.want)
		}
	}
}

func TestOwnFileNeverUsesAnotherLogin(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(issuer))
	defer s.Close()
	env := awsHome(t, s.URL, "", "[p]\n"+ownKeys+"[base]\n"+ownKeys, variables+" AWS_REGION=us-east-1 AWS_CONTAINER_CREDENTIALS_FULL_URI=URL/agent")
	file, cli := filepath.Join(env["HOME"], "team.ini"), filepath.Join(env["HOME"], "aws")
	must(t, os.WriteFile(cli, []byte(`#!/bin/sh
echo '{"AccessKeyId": "'${AWS_CONFIG_FILE##*/}+${AWS_SHARED_CREDENTIALS_FILE##*/}'", "SecretAccessKey": "from-the-cli"}'`), 0o700))
	t.Setenv("PATH", env["HOME"])
	const base = "\nsource_profile = base\n[base]\naws_access_key_id = TEAM\naws_secret_access_key = from-the-team"
	for text, want := range map[string]string{
		withRole + "a" + base:                 "TEAM+a" + atIssuer,
		withRole + "a\nmfa_serial = m" + base: "team.ini+team.ini" + atIssuer,
		"[p]\nregion = ap-northeast-1":        "!profile p has no keys",
		withRole + "a\nsource_profile = base": "!profile p is invalid",
	} {
		must(t, ownfile.Replace(file, []byte(strings.ReplaceAll(text, "URL", s.URL))))
		if got := strings.ReplaceAll(loginOf(t, fleet.Cloud{AWS: "p", File: file}, env), s.URL, "URL"); !strings.HasPrefix(got, want) {
			t.Errorf("%s\ngot %s, want %s", text, got, want)
		}
	}
}

func TestOnlyReadsAreRetriedAtAPrivateEndpoint(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) <= 2 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, "<r><reservationSet/></r>")
	}))
	defer s.Close()
	home := awsHome(t, s.URL, inTokyo+ownKeys+"endpoint_url = URL\nca_bundle = ~/ca.pem", "", "")["HOME"]
	must(t, os.WriteFile(filepath.Join(home, "ca.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600))
	c := open(t, home, fleet.Cloud{Name: "c", AWS: "p"}).All()[0]
	if err := c.Do(t.Context(), Reboot, "i-1"); fleet.TroubleOf(err) != Broken || requests.Load() != 1 {
		t.Errorf("%d requests: %v", requests.Load(), err)
	}
	list(t, c)
	if w, err := c.Where(t.Context()); !strings.HasSuffix(w.Text, "endpoint "+s.URL) {
		t.Errorf("%+v, %v", w, err)
	}
}
