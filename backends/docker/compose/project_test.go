package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadProject(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{name: shop, services: {app: {image: "a:${V}", ports: ["80", "53/udp"], depends_on: [db]}, db: {image: b, volumes: ["data:/d", "ext:/x"]}, tool: {image: c, profiles: [debug]}},
		  volumes: {data: {}, ext: {external: true}}}`: "db b [one_data] 0 [db]; app a:4 [] 2 [app]; ",
		`{services: {app: {image: a, ports: ["8080:80"]}}}`:                                                            "two sandboxes cannot both publish 8080",
		`{services: {app: {image: a, container_name: app}}}`:                                                           "container_name in service app: two sandboxes need different names",
		`{services: {app: {image: a}, db: {image: b, build: .}}}`:                                                      "cannot use build in service db: a sandbox needs a pushed image",
		`{services: {app: {image: a, volumes: ["data:/d"]}}, volumes: {data: {name: live}}}`:                           "every sandbox would use the volume data",
		`{services: {app: {image: a}}, networks: {default: {name: live}}}`:                                             "every sandbox would use the network default",
		`{services: {app: {image: a}}, networks: {default: {ipam: {config: [{subnet: 10.0.0.0/24}]}}}}`:                "has fixed addresses",
		`{services: {app: {image: "a:${RINGSIDE_UNSET}"}}}`:                                                            "needs a variable: the variable RINGSIDE_UNSET is not set",
		`{services: {app: {image: "a:${RINGSIDE_UNSET:?which version}"}}}`:                                             "needs a variable",
		`{services: {app: {image: a, depends_on: [db]}, db: {image: b, depends_on: [app]}}}`:                           "cycle",
		`{services: {app: {image: a, networks: [proxy]}}, networks: {proxy: {external: true}, unused: {name: other}}}`: "app a [] 0 []; ",
	} {
		file := filepath.Join(t.TempDir(), "compose.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		members, err := ReadProject(t.Context(), file, "one", map[string]string{"V": "4"})
		got := ""
		for _, m := range members {
			got += fmt.Sprintln(m.Service, m.Image, m.Volumes, len(m.Host.PortBindings), m.Networks[m.NetworkNames()[0]].Aliases)
		}
		if got = strings.ReplaceAll(got, "\n", "; "); err != nil && !strings.Contains(err.Error(), want) || err == nil && got != want {
			t.Errorf("%s:\n%s%v", text, got, err)
		}
	}
}
