package fleet

import (
	"fmt"
	"strings"
	"testing"
)

const ofMachines = `clouds: [{name: hv, libvirt: "qemu:///system", environment: production}]
builds: [{name: web, packer: web.json}]
services:
  - name: web
    machines: {cloud: hv, build: web, count: 2, size: 2c-4g, port: 80}
    traffic: {haproxy: {socket: /s, map: /m, key: web, blue: b, green: g, state: /state}}
`

func TestServiceOfMachines(t *testing.T) {
	s := parse(t, ofMachines).Services[0]
	equal(t, "machines", *s.Machines, Machines{Cloud: "hv", Build: "web", Count: 2, Size: "2c-4g", Port: 80, Boot: defaultBoot})
	equal(t, "environment", s.Environment, "production")
	equal(t, "stop_old", s.StopOld, false)
	if err := validate(compileSchema(t), []byte(ofMachines)); err != nil {
		t.Errorf("the schema refuses it: %v", err)
	}
}

func TestHAProxyMayHaveSeveralFiles(t *testing.T) {
	for config, want := range map[string][]string{"/a.cfg": {"/a.cfg"}, "[/a.cfg, /conf.d]": {"/a.cfg", "/conf.d"}} {
		s := parse(t, strings.Replace(ofMachines, "state: /state", "state: /state, config: "+config, 1)).Services[0]
		equal(t, config, s.Traffic[0].HAProxy.Config, want)
	}
}

func TestMachinesRefuseByName(t *testing.T) {
	const haproxy = "{haproxy: {socket: /s, map: /m, key: web, blue: b, green: g, state: /state}}"
	adding := func(key string) [2]string { return [2]string{"    traffic:", "    " + key + "\n    traffic:"} }
	for want, change := range map[string][2]string{
		`"engines" is for containers`:          adding("engines: [e]"),
		`"ports" is for containers`:            adding("ports: {blue: 1, green: 2}"),
		`"roles" is for containers`:            adding("roles: {w: worker}"),
		`"keep_images" is for containers`:      adding("keep_images: 3"),
		`the strategy in-place cannot be used`: adding("strategy: in-place"),
		`"stop_old" cannot be used`:            adding("stop_old: true"),
		"caddy cannot be the proxy":            {haproxy, "{caddy: {admin: /a, id: x, blue: a, green: b}}"},
		"traefik cannot be the proxy":          {haproxy, "{traefik: {file: /f, service: x}}"},
		`needs a value for "state"`:            {", state: /state", ""},
		`needs a value for "traffic"`:          {"    traffic: " + haproxy, ""},
		`there is no cloud "other"`:            {"cloud: hv", "cloud: other"},
		`there is no build "other"`:            {"build: web", "build: other"},
		"is POOL/VOLUME":                       {"build: web", "image: web.qcow2"},
		"a size on KVM":                        {"2c-4g", "large"},
		`"key_pair" does not apply to KVM`:     {"port: 80", "port: 80, key_pair: k"},
		"boot must be longer":                  {"port: 80", "port: 80, boot: 0s"},
	} {
		_, err := Parse("ringside.yaml", []byte(strings.Replace(ofMachines, change[0], change[1], 1)))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v; want %s", err, want)
		}
	}
}
