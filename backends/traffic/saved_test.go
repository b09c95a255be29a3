package traffic

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

// A file keeps its inode as it grows and shrinks, here and over SSH.
func TestOverwrite(t *testing.T) {
	t.Parallel()
	script := func(path, text string, size int) error {
		cmd := exec.Command("sh", "-c", overwriteScript, "sh", path, strconv.Itoa(size))
		cmd.Stdin = strings.NewReader(text)
		return cmd.Run()
	}
	for name, write := range map[string]func(path, text string) error{
		"here": func(path, text string) error { return overwriteFile(path, []byte(text)) },
		"ssh":  func(path, text string) error { return script(path, text, len(text)) },
	} {
		if name == "ssh" && runtime.GOOS == "windows" {
			continue
		}
		path := filepath.Join(t.TempDir(), "colour.map")
		if err := os.WriteFile(path, []byte("web be_blue\n"), 0o640); err != nil {
			t.Fatal(err)
		}
		first, _ := os.Stat(path)
		for _, text := range []string{"web be_green\n\n", "web be_blue", "wéb %s \\n $HOME\n", strings.Repeat("a b\n", 5000), "web be_blue\n"} {
			err := write(path, text)
			got, _ := os.ReadFile(path)
			if now, _ := os.Stat(path); err != nil || string(got) != text || !os.SameFile(first, now) {
				t.Errorf("%s: %.40q: %.40q, %v", name, text, got, err)
			}
		}
		if name == "ssh" {
			err := script(path, "web be_", 13)
			if got, _ := os.ReadFile(path); err == nil || string(got) != "web be_blue\n" {
				t.Errorf("half a copy: %q, %v", got, err)
			}
		}
	}
}

// Only a change that one write cannot make atomically gets a new inode.
func TestLargeChangesAreRenamed(t *testing.T) {
	t.Parallel()
	rest := strings.Repeat("other be_other\n", 1000)
	for after, kept := range map[string]bool{"web be_gren\n" + rest: true, "web be_green\n" + rest: false} {
		path := filepath.Join(t.TempDir(), "colour.map")
		before := []byte("web be_blue\n" + rest)
		if err := os.WriteFile(path, before, 0o644); err != nil {
			t.Fatal(err)
		}
		first, _ := os.Stat(path)
		err := savedIn(here{}, path, "haproxy").write(before, []byte(after))
		got, _ := os.ReadFile(path)
		if now, _ := os.Stat(path); err != nil || string(got) != after || os.SameFile(first, now) != kept {
			t.Errorf("%.12q: %.12q, %v", after, got, err)
		}
	}
}

func TestMountIn(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]mount{
		`/srv/my\040lb/colour.map`:          mounted,
		`/my\040lb/colour.map`:              mounted, // /srv is a file system of its own
		`/@/srv/my\040lb/colour.map`:        mounted, // a btrfs subvolume
		`/srv/my\040lb/colour.map//deleted`: stale,
		`/srv/my\040lb/colour.map~`:         stale,
		`/srv/my\040lb`:                     unmounted,
		`/srv/other/colour.map//deleted`:    unmounted,
		`/`:                                 unmounted,
	} {
		if got := mountIn("1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 8:1 "+source+" /etc/haproxy/colour.map ro - ext4 /dev/sda1 rw\n", "/srv/my lb/colour.map"); got != want {
			t.Errorf("%s: %d, want %d", source, got, want)
		}
	}
}

func TestSetDials(t *testing.T) {
	t.Parallel()
	const preview = `{"upstreams": [{"dial": "a:1"}]}`
	for name, c := range map[string]struct{ text, to, want string }{
		"handler":      {`[` + preview + `, {"upstreams": [ {"dial" : "a:1", "max_requests": 9} ], "@id": "web"}]`, "a:22", `[` + preview + `, {"upstreams": [ {"dial" : "a:22", "max_requests": 9} ], "@id": "web"}]`},
		"upstream":     {`{"upstreams": [{"@id": "web", "dial": "a:1"}, {"dial": "b:1"}]}`, "a:2", `{"upstreams": [{"@id": "web", "dial": "a:2"}, {"dial": "b:1"}]}`},
		"more":         {`{"@id": "web", "upstreams": [{"dial": "a:1"}]}`, "a:2 b:2", `{"@id": "web", "upstreams": [{"dial": "a:2"}, {"dial": "b:2"}]}`},
		"fewer":        {`{"@id": "web", "upstreams": [{"dial": "a:1"}, {"dial": "b:1"}]}`, "a:2", `{"@id": "web", "upstreams": [{"dial": "a:2"}]}`},
		"nested":       {`{"@id": "web", "handle_response": [` + preview + `], "upstreams": [{"dial": "a:1"}]}`, "a:2", `{"@id": "web", "handle_response": [` + preview + `], "upstreams": [{"dial": "a:2"}]}`},
		"one for many": {`{"upstreams": [{"@id": "web", "dial": "a:1"}]}`, "a:2 b:2", ""},
		"twice":        {`[{"@id": "web", "dial": "a:1"}, {"@id": "web", "dial": "a:1"}]`, "a:2", ""},
		"no id":        {preview, "a:2", ""},
		"Caddyfile":    {"web.example {\n\treverse_proxy a:1\n}\n", "a:2", ""},
	} {
		if got, err := setDials([]byte(c.text), "web", strings.Fields(c.to)); string(got) != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
}

func FuzzCaddyFile(f *testing.F) {
	f.Add(`{"@id": "web", "upstreams": [{"dial": "a:1"}, [{"dial": "b:1", "dial": "\""}]]}`)
	f.Fuzz(func(t *testing.T, text string) {
		if out, err := setDials([]byte(text), "web", []string{"a:2"}); err == nil {
			if found, err := dialsIn(out, "web"); err != nil || len(found) != 1 || found[0].address != "a:2" {
				t.Errorf("%s: %v, %v", out, found, err)
			}
		}
	})
}

func TestStartedBy(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]started{
		"caddy run --environ --config /etc/caddy/Caddyfile": {known: true, config: "/etc/caddy/Caddyfile", adapted: true},
		"caddy run --config=sites --adapter caddyfile":      {known: true, config: "sites", adapted: true},
		"caddy run -c Caddyfile.json --resume=false":        {known: true, config: "Caddyfile.json"},
		"caddy run --resume":                                {known: true, resumes: true},
		"":                                                  {},
	} {
		if got := startedBy(strings.Fields(args)); got != want {
			t.Errorf("%s: %+v", args, got)
		}
	}
}
