package traffic

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/traffic/dynamic"
)

type issued struct {
	*x509.Certificate
	key ed25519.PrivateKey
}

// issue makes a root for no issuer, and an authority for no name.
func issue(t *testing.T, by *issued, name string, days int) *issued {
	t.Helper()
	public, key, _ := ed25519.GenerateKey(nil)
	c := &x509.Certificate{Subject: pkix.Name{CommonName: fmt.Sprintf("%.4x", public)}, NotBefore: time.Now().AddDate(0, 0, -30), NotAfter: time.Now().AddDate(0, 0, days)}
	c.DNSNames = strings.Fields(name)
	c.IsCA = name == ""
	c.BasicConstraintsValid = true
	if by == nil {
		by = &issued{c, key}
	}

	raw, err := x509.CreateCertificate(rand.Reader, c, by.Certificate, public, by.key)
	if err == nil {
		c, err = x509.ParseCertificate(raw)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &issued{c, key}
}

func encodeChain(chain ...*issued) (text string) {
	for _, c := range chain {
		text += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
	}
	return text
}

// serveShipped stands in for a Traefik that has always loaded its shipped file, and serves its first certificate.
func serveShipped(t *testing.T, file string) (site, api *httptest.Server) {
	api = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, _ := os.ReadFile(file)
		switch name := strings.TrimSuffix(path.Base(r.URL.Path), "@file"); {
		case name == "routers":
			fmt.Fprint(w, "[]")
		case strings.Contains(string(text), name):
			fmt.Fprint(w, "{}")
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(api.Close)

	site = httptest.NewUnstartedServer(http.NotFoundHandler())
	site.TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		var shipped struct {
			TLS struct {
				Certificates []struct{ CertFile, KeyFile string }
			}
		}
		text, _ := os.ReadFile(file)
		_, document, _ := strings.Cut(string(text), "\n")
		if json.Unmarshal([]byte(document), &shipped) != nil {
			return nil, nil // the server's own, for another name
		}
		pair, err := tls.X509KeyPair([]byte(shipped.TLS.Certificates[0].CertFile), []byte(shipped.TLS.Certificates[0].KeyFile))
		return &pair, err
	}}
	site.StartTLS()
	t.Cleanup(site.Close)
	return site, api
}

func TestAWorkingCertificateIsNeverReplacedByABrokenOne(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	root := issue(t, nil, "", 900)
	middle := issue(t, root, "", 900)
	ca := filepath.Join(dir, "ca.pem")
	if err := os.WriteFile(ca, []byte(encodeChain(root)), 0o600); err != nil {
		t.Fatal(err)
	}

	site, api := serveShipped(t, filepath.Join(dir, "shop.shipped.yaml"))
	spec := fleet.Traffic{URL: site.URL, Host: "shop.example", CA: ca, Traefik: &fleet.Traefik{Create: true, Service: "shop", File: filepath.Join(dir, "shop.yaml"), API: api.URL}}
	proxy := New(fleet.Service{Name: "shop", Routing: fleet.Routing{Names: []string{"b.example"}}}, spec)
	ship := func(chains ...[]*issued) (unchecked []string, _ error) {
		var pairs []any
		for _, chain := range chains {
			key, _ := x509.MarshalPKCS8PrivateKey(chain[0].key)
			pairs = append(pairs, dynamic.Object{"certFile": encodeChain(chain...), "keyFile": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))})
		}
		onServer, _ := proxy.ReadDirectory(t.Context())
		shipment, err := proxy.Site().Ship(onServer, dynamic.Object{"tls": dynamic.Object{"certificates": pairs}})
		if err != nil {
			t.Fatal(err)
		}
		return proxy.Ship(t.Context(), shipment)
	}

	const both = "shop.example b.example"
	good := func() []*issued { return []*issued{issue(t, middle, both, 90), middle} }
	for _, c := range []struct {
		name   string
		chains [][]*issued
		want   string
	}{
		{"the first", [][]*issued{good()}, ""},
		{"expired", [][]*issued{{issue(t, middle, both, -1), middle}}, "has expired"},
		{"without its chain", [][]*issued{{issue(t, middle, both, 90)}}, "unknown authority"},
		{"without the second name", [][]*issued{{issue(t, middle, "shop.example", 90), middle}}, "b.example would get a certificate error, so Ringside did not upload"},
		{"the proxy chooses another", [][]*issued{{issue(t, root, "other.example", 90)}, good()}, "restored the old file"},
		{"a renewal", [][]*issued{good()}, ""},
	} {
		if _, err := ship(c.chains...); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
		if got, err := proxy.ShakeHands(t.Context(), "b.example"); err != nil || got.Err != nil {
			t.Fatalf("%s: users get %v, %v; want a valid certificate", c.name, got.Err, err)
		}
	}

	site.Close()
	unchecked, err := ship(good())
	if want := []string{"b.example", "shop.example"}; err != nil || !slices.Equal(unchecked, want) {
		t.Errorf("without a connection: got %v, %v; want %v as not checked", unchecked, err, want)
	}
}
