//go:build unix

package endpoint

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab/web"
)

// Healthy real servers cause no false alarms, and openssl sees the same TLS version, issuer
// and expiry.
func TestRealServers(t *testing.T) {
	if os.Getenv("RINGSIDE_REQUIRE_PROXIES") == "" && os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("needs Caddy, nginx, HAProxy and openssl: set RINGSIDE_REQUIRE_PROXIES=1")
	}
	t.Parallel()
	for _, c := range []struct{ command, config, want string }{
		{"caddy run --adapter caddyfile --config conf", "{\nadmin off\nauto_https disable_redirects\n}\nhttps://app.test:PORT {\nbind 127.0.0.1 ::1\ntls DIR/site.pem DIR/site.pem\nrespond hello\n}\n", ""},
		{"/usr/sbin/nginx -e stderr -p DIR -c conf", `daemon off; master_process off; pid DIR/pid; events {}
http { access_log off; client_body_temp_path DIR; proxy_temp_path DIR; fastcgi_temp_path DIR; uwsgi_temp_path DIR; scgi_temp_path DIR;
  server { listen 127.0.0.1:PORT ssl http2; listen [::1]:PORT ssl http2; ssl_protocols TLSv1.2 TLSv1.3;
    ssl_certificate DIR/site.pem; ssl_certificate_key DIR/site.pem; return 200 hello; } }`, "note: HTTP/3 is not offered"},
		{"/usr/sbin/haproxy -db -f conf", "frontend web\n mode http\n timeout client 1m\n bind 127.0.0.1:PORT,::1:PORT ssl crt DIR/site.pem alpn h2,http/1.1\n http-request return status 200\n", "note: HTTP/3 is not offered"},
	} {
		t.Run(filepath.Base(strings.Fields(c.command)[0]), func(t *testing.T) {
			t.Parallel()
			port, ca, file := stage(t)
			dir, cert := t.TempDir(), ca.Issue(60*day, "app.test").Certificates[0]
			key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
			check(t, err)
			fill := strings.NewReplacer("DIR", dir, "PORT", fmt.Sprint(port)).Replace
			check(t, os.WriteFile(filepath.Join(dir, "conf"), []byte(fill(c.config)), 0o600))
			check(t, os.WriteFile(filepath.Join(dir, "site.pem"),
				append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), 0o600))
			argv := strings.Fields(fill(c.command))
			server := exec.Command(argv[0], argv[1:]...)
			server.Dir, server.Env, server.Stderr = dir, []string{"HOME=" + dir}, t.Output()
			check(t, server.Start())
			t.Cleanup(func() { _ = server.Process.Signal(syscall.SIGKILL); _ = server.Wait() })

			var servers web.Servers
			t.Cleanup(servers.Close)
			nameserver, err := servers.DNS(map[string]web.Records{"app.test": {Addresses: []netip.Addr{four, six}}})
			check(t, err)
			r := settled(t, Target{Endpoint: fleet.Endpoint{URL: fill("https://app.test:PORT/"), Nameserver: nameserver, CA: file}}, finds(c.want))

			out, err := exec.Command("openssl", "s_client", "-connect", fill("127.0.0.1:PORT"), "-servername", "app.test", "-nameopt", "RFC2253").CombinedOutput()
			l := r.Addresses[1].Main()
			for _, want := range []string{"New, TLSv" + l.TLS + ",", "issuer=" + l.Certificate.Issuer, "NotAfter: " + l.Certificate.NotAfter.UTC().Format("Jan _2 15:04:05 2006 GMT")} {
				if !strings.Contains(string(out), want) {
					t.Errorf("openssl does not say %q (%v):\n%s", want, err, out)
				}
			}
		})
	}
}
