package traffictest

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// addCanary adds what a section of docs/reference/canary.md prints to the files of an example.
func addCanary(t testing.TB, section string, files map[string]string) {
	var blocks []string
	for _, m := range regexp.MustCompile("(?s)\n```[a-z]*\n(.*?\n)```").FindAllStringSubmatch(manual(t, "docs/reference/canary.md", section), -1) {
		blocks = append(blocks, m[1])
	}
	edit := func(path, pattern, by string) {
		at := regexp.MustCompile(pattern).FindStringSubmatchIndex(files[path])
		if at == nil {
			t.Fatalf("%s has no %s", path, pattern)
		}
		files[path] = files[path][:at[2]] + by + files[path][at[3]:]
	}
	switch section {
	case "HAProxy":
		edit("/etc/haproxy/haproxy.cfg", `()  use_backend %`, blocks[0])
		files["/etc/haproxy/canary.map"] = blocks[1]
		return
	case "nginx":
		files["/etc/nginx/up-web.conf"] += blocks[0]
		edit("/etc/nginx/conf.d/web.conf", `\n(map .*\n)`, blocks[1])
		edit("/etc/nginx/conf.d/web.conf", `()    add_header`, blocks[2])
	case "Caddy":
		edit("/etc/caddy/caddy.json", `()  \{"match": \[\{"host"`, blocks[0])
	case "Traefik":
		edit("/etc/traefik/dynamic/web.yaml", `service: (web)`, "web-split")
		files["/etc/traefik/dynamic/web-split.yaml"] = blocks[0]
	}
	files["ringside.yaml"] += blocks[len(blocks)-1]
}

// manual returns a section of one of the repository's documents.
func manual(t testing.TB, name, section string) string {
	path, _ := inRepository(name) // reading it fails too
	doc, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(doc), "\n### "+section+"\n")
	text, _, _ = strings.Cut(text, "\n##")
	return text
}
