package command

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// routedShop serves its version, and shows what it is told of a visitor. Each other part serves its own name.
const routedShop = `cat >compose.yaml <<'END'
x-part: &part {image: busybox, pull_policy: never, restart: always, stop_signal: SIGKILL}
services:
  web:
    <<: *part
    expose: [8000]
    command:
      - sh
      - -c
      - |
        mkdir -p /www/cgi-bin; echo release ${VERSION} >/www/index.html
        printf '#!/bin/sh\necho; echo $$HTTP_X_FORWARDED_FOR' >/www/cgi-bin/visitor; chmod +x /www/cgi-bin/visitor
        exec httpd -f -p 8000 -h /www
  cable: {<<: *part, command: "sh -c 'mkdir -p /www/cable; echo cable >/www/cable/index.html; exec httpd -f -p ${CABLE_PORT:-8000} -h /www'"}
  admin: {<<: *part, command: "sh -c 'mkdir -p /www; echo admin >/www/index.html; exec httpd -f -p 8000 -h /www'"}
END
printf 'VERSION=1\nCF_DNS_API_TOKEN=unused\n' >.env
mkdir private
openssl req -x509 -newkey rsa:2048 -nodes -days 90 -subj /CN=partner.example -addext subjectAltName=DNS:partner.example -keyout private/partner.key -out private/partner.pem`

// dnsProvider passes Traefik's challenges on to Pebble's DNS server.
const dnsProvider = `mkdir -p ../provider/cgi-bin; cd ../provider/cgi-bin
printf '#!/bin/sh\nhead -c "$CONTENT_LENGTH" | sed s/fqdn/host/ | curl -s --noproxy "*" -d @- 127.0.0.1:8055/set-txt; echo' >present
printf '#!/bin/sh\necho' >cleanup; chmod +x present cleanup
busybox httpd -p 10.59.0.1:8099 -h .. </dev/null >/dev/null 2>&1`

// inTheLab replaces what the guide says of Cloudflare. The desk stands in for its servers.
var inTheLab = strings.NewReplacer(
	"provider=cloudflare", "provider=httpreq\n      - --certificatesresolvers.dns.acme.dnschallenge.propagation.disablechecks=true",
	"CF_DNS_API_TOKEN: ${CF_DNS_API_TOKEN}", "HTTPREQ_ENDPOINT: http://10.59.0.1:8099/cgi-bin",
	"198.51.100.0/24", "10.59.0.1/32",
)

// mergeYAML adds to lists and to mappings.
func mergeYAML(into, more any) any {
	switch old := into.(type) {
	case map[string]any:
		for key, value := range more.(map[string]any) {
			old[key] = mergeYAML(old[key], value)
		}
		return old
	case []any:
		return append(old, more.([]any)...)
	}
	return more
}

// addBlock merges YAML into a file. For ringside.yaml, it goes into the service.
func (b bareServers) addBlock(file, block string) {
	b.Helper()
	path := filepath.Join(b.dir, file)
	text, err := os.ReadFile(path)
	if os.IsNotExist(err) {
		text = []byte("{}")
	}

	whole, more := map[string]any{}, map[string]any{}
	if err := yaml.Unmarshal([]byte(block), &more); err != nil {
		b.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &whole); err != nil {
		b.Fatal(err)
	}

	if file == "ringside.yaml" {
		mergeYAML(whole["services"].([]any)[0], more)
	} else {
		mergeYAML(whole, more)
	}
	text, err = yaml.MarshalWithOptions(whole, yaml.JSON())
	if err == nil {
		err = os.WriteFile(path, text, 0o600)
	}
	if err != nil {
		b.Fatal(err)
	}
}

// followDomainsGuide adds the blocks of some of its sections.
func (b bareServers) followDomainsGuide(headings ...string) {
	b.Helper()
	page, err := os.ReadFile("../../docs/guides/domains.md")
	if err != nil {
		b.Fatal(err)
	}

	for _, heading := range headings {
		_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		blocks := regexp.MustCompile("(?s)`([\\w.]+)`(, under `traefik:`)?:\n\n```yaml\n(.*?)```\n").FindAllStringSubmatch(section, -1)
		if blocks == nil {
			b.Fatalf("the guide has no block under %q", heading)
		}
		for _, m := range blocks {
			block := inTheLab.Replace(m[3])
			if m[2] != "" {
				block = "    traffic:\n      traefik:\n" + block
			}
			b.addBlock(m[1], block)
		}

		if addUser := regexp.MustCompile(`(?m)^mkdir .*`).FindString(section); addUser != "" {
			b.shell("yes hunter2 | setsid -w sh -c '" + addUser + "'")
		}
	}
}

// expectDomains checks all that the guide has set up.
func (b bareServers) expectDomains(release string) {
	b.Helper()
	const (
		status = `curl -sS -o /dev/null -w '%{http_code} %{redirect_url}' `
		login  = "curl -sS -u team:hunter2 "
		own    = "--cacert private/partner.pem "
		office = "-H 'X-Forwarded-For: 192.0.2.7' "
	)
	b.shell("curl -sS -o /dev/null --retry 120 --retry-delay 1 --retry-all-errors https://any.shop.example https://admin.shop.example")

	for _, site := range []string{"https://shop.example", "https://store.example", "https://any.shop.example", own + "https://partner.example"} {
		b.expect(login+site, "release "+release)
		b.expect(login+site+"/cable/", "cable")
		b.expect(status+site, "401")
		b.expect(status+site+"/cable/", "401")
	}
	b.expect(status+"'https://www.shop.example/a?b=c'", "301 https://shop.example/a?b=c")
	b.expect("openssl s_client -connect any.shop.example:443 </dev/null 2>/dev/null | openssl x509 -noout -ext subjectAltName", "DNS:*.shop.example")

	b.expect(login+"https://admin.shop.example", "Forbidden")
	b.expect(status+office+"https://admin.shop.example", "401")
	b.expect(login+office+"https://admin.shop.example", "admin")
	b.expect(login+office+"https://shop.example/cgi-bin/visitor", "192.0.2.7, 10.59.0.1")
}

// Promise (gate): A site's names, password and certificates outlast deploys and a rollback, and a new server gets them from the repository.
func TestRealSiteDomains(t *testing.T) {
	needsAllTests(t)
	b := startBareServers(t, 1)
	b.addCompose()
	b.shell(routedShop)
	b.shell(dnsProvider)

	const deploy = "ringside --read-timeout 1m deploy shop --swap --start-missing --yes --accept none"
	b.shell("ringside init --host ops@server --domain shop.example --domain www.shop.example --web web --route /cable=cable:8000 --yes")
	b.addBlock("ringside.yaml", "{verify: 1s, gate: {within: 20s}}")
	b.shell(deploy + " && cp ringside.yaml plain.yaml")

	b.followDomainsGuide("A second domain", "A password", "An address list", "Your own certificate", "A wildcard", "Behind Cloudflare")
	b.shell("ringside services replace shop traefik --yes --reason test")
	b.shell("echo VERSION=2 >>.env; " + deploy)
	b.expectDomains("2")

	b.expect(`stat -c %a ../rig/server/home/ops/ringside-traefik/shop.shipped.yaml`, "600")
	b.expect(`stat -c %a ../rig/server/home/ops/ringside-traefik/users-*`, "600")
	if shown := b.onServer("curl -sf http://127.0.0.1:18080/api/rawdata"); !strings.Contains(shown, "shop-login") || strings.Contains(shown, "$apr1$") {
		t.Errorf("Traefik's API shows\n%s\nwant the login without its hashes", shown)
	}
	b.shell(`! grep -rF -e "$(cut -d: -f2 private/users)" -e "$(sed -n 2p private/partner.key)" "$XDG_STATE_HOME"`)

	// Traefik refuses the one file as a whole, and of the other only a middleware.
	b.shell("echo VERSION=3 >>.env; cp traefik.dynamic.yaml good.yaml")
	for edit, want := range map[string]string{"s/basicAuth/basicAuht/": "did not load the file", "s|192.0.2.0/24|192.0.2|": "refuses the middleware shop-office"} {
		b.expect("sed '"+edit+"' good.yaml >traefik.dynamic.yaml; ! "+deploy, want)
		b.expect("curl -sS -u team:hunter2 https://shop.example", "release 2")
	}
	b.shell("cp good.yaml traefik.dynamic.yaml; cp -r private good")
	b.shell("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=other.example -addext subjectAltName=DNS:other.example -keyout private/partner.key -out private/partner.pem")
	b.expect("! "+deploy, "users of partner.example would get a certificate error")
	b.shell("cp good/* private")
	b.expect("! CABLE_PORT=8001 "+deploy, "the route /cable gets no answer")
	b.expect("sed -i /^strict_warnings/d plain.yaml; ! ringside deploy shop --config plain.yaml --swap --yes --reason CI", "may be open to everyone")
	b.expectDomains("2")

	b.shell(deploy)
	b.shell("echo VERSION=4 >>.env; " + deploy)
	b.shell("ringside rollback shop --config plain.yaml --yes")
	b.expectDomains("3")

	b.run("down")
	b.run("up")
	b.addCompose()
	b.shell(dnsProvider)
	b.shell(deploy)
	b.expectDomains("4")
}

func TestRealSiteCanary(t *testing.T) {
	needsAllTests(t)
	b := startBareServers(t, 1)
	b.writeGuideFiles()
	b.shell("ringside init --host ops@server --domain shop.example --domain store.example")
	b.addBlock("ringside.yaml", "{verify: 1s, drain: 1s, canary: {shares: [30], responses: 20}}")
	b.shell("ringside check && ringside deploy shop --swap --start-missing --yes --accept none")

	b.shell("echo 'second release' >index.html")
	b.underLoad("ringside deploy shop --swap --yes --accept none")
	b.expect("ssh ops@server curl -sS --noproxy 127.0.0.1 127.0.0.1:18080/metrics | grep ^traefik_service_requests_total", "shop-canary-blue")
	b.expect("curl -sS https://store.example", "second release")
	b.shell("! curl -sSI https://shop.example | grep -i set-cookie")
	b.underLoad("ringside rollback shop --yes")
}
