package compose

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestEveryChangedInputIsSeen(t *testing.T) {
	const web = "services: {web: {image: a, environment: {A: VALUE}}}"
	for name, c := range map[string]struct{ compose, file, text string }{
		"the file":    {"", "compose.yaml", web},
		"an override": {web, "compose.override.yaml", web},
		".env":        {"services: {web: {image: a, environment: {A: $OURS}}}", ".env", "OURS=VALUE"},
		"env_file":    {"services: {web: {image: a, env_file: web.env}}", "web.env", "A=VALUE"},
		"extends":     {"services: {web: {extends: {file: base.yaml, service: web}}}", "base.yaml", web},
		"include":     {"include: [base.yaml]", "base.yaml", web},
	} {
		dir := filepath.Dir(write(t, c.compose))
		for _, value := range []string{"one", "two", "one"} {
			if err := os.WriteFile(filepath.Join(dir, c.file), []byte(strings.Replace(c.text, "VALUE", value, 1)), 0o644); err != nil {
				t.Fatal(err)
			}

			got, err := Read(t.Context(), Source{File: dir, Service: "web"})
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if !slices.Contains(got.Config.Env, "A="+value) {
				t.Errorf("%s: got %q, want A=%s", name, got.Config.Env, value)
			}
		}
	}
}

func TestUnchangedInputIsParsedOnce(t *testing.T) {
	src := Source{File: write(t, "services: {web: {image: a, command: [run], environment: {A: $NEVER_SET}}}"), Service: "web"}
	first, err := Read(t.Context(), src)
	if err != nil {
		t.Fatal(err)
	}
	r, _ := open(src, false)
	if _, known := recent.get(r.sumInput(r.env, true)); !known {
		t.Error("the project was not kept")
	}

	for range 2 {
		again, err := Read(t.Context(), src)
		if err != nil || !reflect.DeepEqual(again, first) {
			t.Fatalf("got %+v, %v; want %+v", again, err, first)
		}
		again.Config.Cmd[0] = "changed by the caller"
	}
}

func TestUnsupportedKeyIsRefusedEveryTime(t *testing.T) {
	src := Source{File: write(t, "services: {web: {image: a, credential_spec: {file: b}}}"), Service: "web"}
	for range 2 {
		if _, err := Read(t.Context(), src); err == nil || !strings.Contains(err.Error(), "cannot use credential_spec") {
			t.Errorf("got %v, want a refusal of credential_spec", err)
		}
	}
}
