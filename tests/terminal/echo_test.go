//go:build linux

package terminal

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// parrot is a BMC, a registry and a Swift proxy that echo the request in every response,
// each time in a different encoding.
type parrot struct {
	t      *testing.T
	admits bool   // accept any login, and echo the secrets later
	token  string // the token issued on login
	said   atomic.Int64
	brief  atomic.Bool // skip the last encoding, which pushes the secret off the screen
}

func (p *parrot) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(io.LimitReader(r.Body, 1<<16))
	var sent []string
	if user, password, ok := r.BasicAuth(); ok {
		sent = append(sent, r.Header.Get("Authorization"), user+":"+password, password)
	}
	for _, h := range []string{"Authorization", "X-Auth-Token", "X-Auth-Key"} {
		sent = append(sent, r.Header.Get(h))
	}
	var login struct{ Password string }
	if json.Unmarshal(body, &login) == nil {
		sent = append(sent, login.Password, string(body))
	}
	said := "nothing"
	n := int(p.said.Add(1))
	ways := writings
	if p.brief.Load() {
		ways = ways[:len(ways)-1]
	}
	for i := range sent {
		if s := sent[(n+i)%len(sent)]; s != "" {
			said = ways[n%len(ways)](s)
			break
		}
	}
	answer := func(status int, v any) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		if err := json.NewEncoder(w).Encode(v); err != nil {
			p.t.Log(err)
		}
	}
	refuse := func(status int) {
		message := "this is wrong: " + said
		answer(status, map[string]any{
			"error":  map[string]any{"message": message, "@Message.ExtendedInfo": []any{map[string]string{"MessageId": "Base.1.8." + said, "Message": message}}},
			"errors": []any{map[string]string{"code": said, "message": message}},
		})
	}
	link := func(to string) map[string]string { return map[string]string{"@odata.id": to} }
	switch at := strings.TrimSuffix(r.URL.Path, "/"); {
	case at == "/redfish/v1":
		answer(200, map[string]any{"@odata.type": "#ServiceRoot.v1_5_0.ServiceRoot", "RedfishVersion": said, "Systems": link("/redfish/v1/Systems"),
			"Links": map[string]any{"Sessions": link("/redfish/v1/SessionService/Sessions")}})
	case !p.admits && strings.HasPrefix(at, "/redfish"):
		refuse(403)
	case strings.HasSuffix(at, "/Sessions"):
		w.Header().Set("X-Auth-Token", p.token)
		w.Header().Set("Location", at+"/1")
		answer(201, map[string]string{"Name": said})
	case at == "/redfish/v1/Systems":
		answer(200, map[string]any{"Members": []any{link(at + "/1")}})
	case at == "/redfish/v1/Systems/1" && r.Method == http.MethodGet:
		answer(200, map[string]any{"Id": "1", "PowerState": "On", "Manufacturer": said, "Model": said, "SerialNumber": said, "Status": map[string]string{"Health": said}})
	case at == "/token":
		answer(200, map[string]string{"token": p.token})
	case at == "/auth/v1.0":
		w.Header().Set("X-Auth-Token", p.token)
		w.Header().Set("X-Storage-Url", "http://"+r.Host+"/v1/AUTH_"+url.PathEscape(said))
	case r.Header.Get("Authorization") == "" && strings.HasPrefix(at, "/v2"):
		how := `Basic realm="x"`
		if p.admits {
			how = `Bearer realm="http://` + r.Host + `/token",service="x"`
		}
		w.Header().Set("WWW-Authenticate", how)
		refuse(401)
	default:
		refuse(400)
	}
}

var writings = []func(string) string{
	func(s string) string { return s },
	func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) },
	url.QueryEscape,
	func(s string) string { return base64.RawURLEncoding.EncodeToString([]byte("x" + s)) },
	strconv.Quote,
	func(s string) string { return fmt.Sprint([]byte(s)) },
	func(s string) string { return fmt.Sprintf("% x", s) },
	func(s string) string { return hex.EncodeToString([]byte(s)) },
	func(s string) string { return strings.ReplaceAll(url.QueryEscape(url.QueryEscape(s)), "%25", "%2525") },
	func(s string) string { return "\x1b[1m" + s[:len(s)/2] + "\x1b[0m\u200b" + s[len(s)/2:] },
	func(s string) string { return strings.Repeat("-", 180) + s }, // puts the secret where a long message is truncated
}

// forms returns the encodings of a secret that must never appear.
func forms(secret string) []string {
	quoted, _ := json.Marshal(secret)
	out := []string{secret, url.QueryEscape(secret), strings.Trim(string(quoted), `"`), hex.EncodeToString([]byte(secret)),
		strings.Trim(fmt.Sprint([]byte(secret)), "[]"), fmt.Sprintf("% x", secret)}
	escaped := quoted[1 : len(quoted)-1]
	out = append(out, strings.Trim(fmt.Sprint(escaped), "[]"), fmt.Sprintf("%x", escaped), fmt.Sprintf("% x", escaped))
	for before := range 3 {
		b := base64.StdEncoding.EncodeToString([]byte("abc"[:before] + secret))
		out = append(out, b[4:len(b)-4], strings.NewReplacer("+", "-", "/", "_").Replace(b[4:len(b)-4]))
	}
	return out
}

// Promise (secrets): No password, token or login that Ringside knows is printed, logged or recorded, even when a server repeats it in base64, hexadecimal, or escaped.
func TestServersThatRepeatSecrets(t *testing.T) {
	t.Parallel()
	secrets := map[string]string{"bmc": `pl&nted"5ecret/+bmc`, "registry": "pl&nted5ecret+of the registry", "swift": "planted/5ecret?swift"}
	address := map[string]string{}
	parrots := map[string]*parrot{}
	for _, name := range []string{"refuses", "admits"} {
		p := &parrot{t: t, admits: name == "admits", token: "planted-t0ken-" + name + "-0123456789"}
		secrets["token of "+name] = p.token
		s := httptest.NewServer(p)
		t.Cleanup(s.Close)
		parrots[name], address[name] = p, strings.TrimPrefix(s.URL, "http://")
	}
	dir := t.TempDir()
	kept := filepath.Join(dir, "kept")
	if err := os.WriteFile(kept, []byte(secrets["registry"]+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	config := "environment: development\n" + `credentials:
  bmc: {username: oncall, password: {env: PLANTED_BMC}}
  registry: {username: pusher, password: {file: ` + kept + `}}
  swift: {username: "test:tester", password: {command: "printf %s \"$PLANTED_SWIFT\""}}
  broken: {username: x, password: {command: "echo $PLANTED_BMC; echo the key is $PLANTED_BMC >&2; exit 1"}}
`
	hosts, registries, clusters := "hosts:\n", "registries:\n", "clusters:\n"
	for _, name := range []string{"refuses", "admits"} {
		at := address[name]
		port := at[strings.LastIndexByte(at, ':')+1:]
		hosts += fmt.Sprintf("  - {name: %s, bmc: {address: 127.0.0.1, port: %s, credential: bmc, driver: redfish, plain: true}}\n", name, port)
		registries += fmt.Sprintf("  %s: {address: %q, plain_http: true, credential: registry}\n", name, at)
		clusters += fmt.Sprintf("  - {name: %s, rings: %s, proxy: %q, auth: {tempauth: swift}}\n", name, dir, "http://"+at)
	}
	file := write(t, dir, config+hosts+registries+clusters)
	home := append(state(t), "PLANTED_BMC="+secrets["bmc"], "PLANTED_SWIFT="+secrets["swift"])
	left := strings.TrimPrefix(home[0], "XDG_STATE_HOME=")
	clean := func(where, text string) {
		t.Helper()
		for name, secret := range secrets {
			for _, f := range forms(secret) {
				if i := strings.Index(text, f); i >= 0 {
					t.Errorf("%s has the secret %s as %s: %q", where, name, f, text[max(0, i-60):min(len(text), i+len(f)+20)])
				}
			}
		}
	}
	masked := 0
	for _, args := range []string{
		"check", "check -o json", "status -o json", "power status", "power status -o json", "power show admits", "power show refuses", "power on refuses --yes --reason test",
		"registry list", "registry tags refuses/team/web", "registry tags admits/team/web -o json", "registry digest admits/team/web:1", "swift containers admits", "swift containers refuses", "runs list -o json",
	} {
		c := exec.CommandContext(t.Context(), binary(t), append([]string{"--config", file, "--log", filepath.Join(left, "log"), "--read-timeout", "30s"}, strings.Fields(args)...)...)
		c.Env = append(os.Environ(), home...)
		out, _ := c.CombinedOutput()
		clean(args, string(out))
		masked += strings.Count(string(out), "********")
	}
	if masked < 10 {
		t.Errorf("only %d secrets were repeated and masked", masked)
	}

	parrots["refuses"].brief.Store(true)
	s := open(t, file, home, "--log", filepath.Join(left, "console.log"))
	s.See("Attention")
	s.Press("2")
	s.See("refuses", "admits")
	s.Press("enter")
	s.See("[Overview]", "refuses", "********")
	s.Press("esc")
	s.Unsee("[Overview]")
	for _, key := range []string{"5", "4", "1"} {
		s.Press(key)
		s.See("[" + key + " ")
	}
	s.Press("q")
	s.Exit(60 * time.Second)
	clean("the console", s.Raw())
	err := filepath.WalkDir(left, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		clean(path, string(text))
		return err
	})
	if err != nil {
		t.Error(err)
	}
	for name, p := range parrots {
		if p.said.Load() < 10 {
			t.Errorf("the server %s was asked %d times only", name, p.said.Load())
		}
	}
}
