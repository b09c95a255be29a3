package compose

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/network"
)

func TestReadProject(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{name: shop, services: {app: {image: "a:${V}", ports: ["80", "53/udp"], depends_on: [db]}, db: {image: b, volumes: ["data:/d", "ext:/x"]}, tool: {image: c, profiles: [debug], env_file: none}},
		  volumes: {data: {}, ext: {external: true}}}`: "one-db-1 b [one_data] 0 [db one-db-1] []; one-app-1 a:4 [] 2 [app one-app-1] []; ",
		`{services: {app: {image: a, ports: ["8080:80"], container_name: shop}}}`:                                                                                  "one-app-1 a [] 1 [app shop one-app-1] []; port name ",
		`{services: {app: {image: a, profiles: [on], scale: 2}}}`:                                                                                                  "one-app-1 a [] 0 [app one-app-1] []; one-app-2 a [] 0 [app one-app-2] []; ",
		`{services: {app: {image: a, volumes: ["data:/d"]}}, volumes: {data: {name: live}}, networks: {default: {name: live}}}`:                                    "one-app-1 a [one_live] 0 [app one-app-1] []; volume network ",
		`{services: {app: {image: a, volumes: ["${PWD}/x:/x", "/y:/y", "here:/z"], user: $RINGSIDE_UNSET}}, volumes: {here: {driver_opts: {o: bind, device: .}}}}`: "one-app-1 a [] 0 [app one-app-1] []; unset copy copy ",
		`{services: {app: {image: a, networks: [proxy]}}, networks: {proxy: {external: true}, unused: {name: other}}}`:                                             "one-app-1 a [] 0 [] [one-app-1:app]; network ",
		`{services: {app: {image: a, network_mode: "container:gate"}, vpn: {image: b, container_name: gate}}}`:                                                     "one-vpn-1 b [] 0 [vpn gate one-vpn-1] []; one-app-1 a [] 0 container:one-vpn-1; name ",
		`{services: {app: {image: "a:${RINGSIDE_UNSET}"}}}`:                                                                                                        "compose.yaml:1 needs a variable: the variable RINGSIDE_UNSET is not set",
		`{services: {app: {image: "a:${RINGSIDE_UNSET:?which version}"}}}`:                                                                                         "needs a variable",
		`{services: {app: {image: a, depends_on: [db]}, db: {image: b, depends_on: [app]}}}`:                                                                       "cycle",
	} {
		p, err := ReadProject(t.Context(), write(t, text), "one", map[string]string{"V": "4", "COMPOSE_PROFILES": "on"})
		if err != nil {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s:\n%v", text, err)
			}
			continue
		}
		got := ""
		for _, m := range p.Members {
			reach := string(m.Host.NetworkMode)
			if ep := m.Networks[reach]; ep != nil {
				reach = fmt.Sprint(ep.Aliases, ep.Links)
			}
			got += fmt.Sprintf("%s %s %v %d %s; ", m.Name, m.Image, m.Volumes, len(m.Host.PortBindings), reach)
		}
		for _, n := range p.Notes {
			got += n.Key + " "
		}
		if got != want {
			t.Errorf("%s:\n%s", text, got)
		}
	}
}

func TestAllCausesAtOnce(t *testing.T) {
	t.Parallel()
	file := write(t, `services:
  app:
    build: .
    env_file: app.env
    secrets: [token]
  db:
    image: b
secrets: {token: {external: true}}
`)
	if err := os.WriteFile(filepath.Join(filepath.Dir(file), "compose.override.yml"), []byte("services:\n  db:\n    pre_stop: [{command: a}]\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, err := ReadProject(t.Context(), file, "one", nil)
	for _, want := range []string{"compose.yaml:3:5: cannot use build", "compose.yaml:4:5: cannot use env_file", "compose.yaml:5:5: cannot use secrets", "compose.override.yml:3:5: cannot use pre_stop"} {
		if err == nil || !strings.Contains(err.Error(), want) || errors.Is(err, ErrUnset) {
			t.Errorf("no %q in %v", want, err)
		}
	}
}

func TestMoves(t *testing.T) {
	t.Parallel()
	p, err := ReadProject(t.Context(), write(t, `{networks: {default: {ipam: {config: [{subnet: 10.5.0.0/24}]}}}, services: {app: {image: a, dns: 10.5.0.2,
	  networks: {default: {ipv4_address: 10.5.0.2}}, environment: {A: "10.5.0.2:53 10.5.0.20 110.5.0.2 10.5.0.2/32 10.5.0.1 10.5.0.0/24"}}}}`), "one", nil)
	if err != nil {
		t.Fatal(err)
	}
	from, moves := p.Members[0].Own["one_default"].IPAM.Config[0], Moves{}
	if moves.Add(from, network.IPAMConfig{Subnet: netip.MustParsePrefix("172.30.0.32/31")}, p.Fixed(from.Subnet)) == nil {
		t.Error("an address fits into a subnet that has none")
	}
	if err := moves.Add(from, network.IPAMConfig{Subnet: netip.MustParsePrefix("172.30.0.32/27")}, p.Fixed(from.Subnet)); err != nil {
		t.Fatal(err)
	}
	s := moves.Apply(p.Members[0].Spec)
	if got := fmt.Sprint(s.Networks["one_default"].IPAMConfig.IPv4Address, s.Host.DNS, s.Config.Env); got != "172.30.0.62 [172.30.0.62] [A=172.30.0.62:53 10.5.0.20 110.5.0.2 172.30.0.62/32 172.30.0.33 172.30.0.32/27]" {
		t.Error(got)
	}
}

func TestASandboxPrefersItsOwnNamesToThoseOfAnExternalNetwork(t *testing.T) {
	file := write(t, `{services: {app: {image: a, networks: [default, proxy]}, db: {image: b}}, networks: {proxy: {external: true}}}`)
	p, err := ReadProject(t.Context(), file, "one", nil)
	if err != nil {
		t.Fatal(err)
	}

	links := map[string][]string{}
	for _, m := range p.Members {
		links[m.Service] = m.Networks["one_default"].Links
	}
	if got, want := fmt.Sprint(links), "map[app:[one-app-1:app one-db-1:db] db:[]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
