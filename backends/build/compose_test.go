package build

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func TestResolveCompose(t *testing.T) {
	dir := t.TempDir()
	const file = `services:
  web: {build: {context: ., dockerfile: Other, target: live, args: {V: "${RINGSIDE_TAG}", NPM_TOKEN: x7Gq2LmZ90}}}
  far: {build: "https://git.example/web.git"}
  db: {image: postgres}`
	for name, text := range map[string]string{"compose.yaml": file, "Other": "FROM scratch"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	for service, want := range map[string]string{
		"web": "Other --build-arg=NPM_TOKEN --build-arg=V=7 --target=live] [NPM_TOKEN=x7Gq2LmZ90] <nil>",
		"far": "cannot build from a URL",
		"db":  "has no build section",
	} {
		b, err := resolve(t.Context(), &fleet.Fleet{File: filepath.Join(dir, fleet.FileName)}, fleet.Build{Name: service, Compose: "compose.yaml", Tag: "7"})
		if got := fmt.Sprintln(b.Flags, b.Env, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %swant %s", service, got, want)
		}
	}
}
