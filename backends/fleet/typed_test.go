package fleet

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, u)
	}
	return string(b)
}

// Each way to type a fleet gives the same fleet as the careful one, and passes the schema.
func TestAsTyped(t *testing.T) {
	const clean = `hosts: [{name: "007", rack: "1.10", tags: ["2024"], ssh: {address: 東京, port: 22, watch: true, sudo: false}}]`
	schema, want := compileSchema(t), normal(parse(t, clean))
	for name, src := range map[string]string{
		"numbers":       "hosts: [{name: 007, rack: 1.10, tags: [2024], ssh: {address: 東京, port: 022, watch: true}}]",
		"yes and one":   "hosts:\n  name: 007\n  rack: 1.10\n  tags: 2024\n  ssh: {address: 東京, port: 22, watch: Yes, sudo: off}",
		"merge":         "x-a: &a {rack: 1.10, tags: [no]}\ndefaults:\n  ssh: &s {port: 22, watch: on}\nhosts:\n- <<: *a\n  name: 007\n  tags: 2024\n  ssh: {address: 東京, <<: *s}",
		"first merge":   "x-a: &a {rack: 1.10}\nx-b: &b {<<: *a, tags: 2024}\nx-c: &c {rack: other, name: 007}\nhosts:\n- ssh: {address: 東京, port: 22, watch: yes}\n  <<: [*b, *c]",
		"directive":     "# mine\n%YAML 1.2\n---\n" + clean,
		"BOM after ---": "---\n\ufeff# mine\r\n" + clean,
		"closing ...":   clean + "\n...\n# end\n",
		"closing ---":   clean + "\n---\n",
		"UTF-16":        inUTF16(binary.LittleEndian, "\ufeff"+clean+"\r\n"),
		"UTF-16 BE":     inUTF16(binary.BigEndian, "\ufeff"+clean),
	} {
		f, err := Parse("f", []byte(src))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		equal(t, name, normal(f), want)
		if name == "numbers" || name == "yes and one" || name == "merge" {
			if err := validate(schema, []byte(src)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestPointedOut(t *testing.T) {
	bomb := "x-0: &a0 {rack: r}\n"
	for i := range 60 {
		bomb += fmt.Sprintf("x-%d: &a%d {<<: [*a%d, *a%d]}\n", i+1, i+1, i, i)
	}
	for src, want := range map[string]string{
		"environment: “production”\nhosts: [{name: a}]":                          "f:1:14: environment has curly quotes, which YAML takes as part of the value\n    1 | environment: “production”",
		"hosts: [{name: a, ssh: {address: b, port: ‘22’}}]":                      "port has curly quotes",
		"hosts:\n- name: a\n  rack: ${RACK}":                                     "rack has a variable, which Ringside does not expand here\n    3 |   rack: ${RACK}",
		"hosts: [{name: a, rack: ${RACK}}]":                                      "expands ${NAME} only in commands and templates",
		eng("address: 'tcp://h:1', tls: {ca: $HOME/ca}"):                         "ca has a variable",
		"hosts:\n- name: a\n  tags: gpu, ssd":                                    "write [a, b] for several values",
		"theme:\u00a0dark\nhosts: [{name: a}]":                                   "a special space (U+00A0)",
		"```yaml\nhosts: [{name: a}]\n```":                                       "which are Markdown",
		"hosts: {a: {rack: b}}":                                                  "hosts must be a list, not a mapping",
		"hosts: [{name: a, ssh: {address: b, watch: maybe}}]":                    "watch must be true or false",
		"hosts: [{name: a, bmc: {address: b, timeout: 90}}]":                     "timeout: 90}}]",
		"defaults: {rack: a}\nhosts: [{name: a}]":                                "put shared values under x-NAME",
		"x-a: &a {rack: a}\nhosts:\n- name: a\n  <<: *a\n  <<: *a":               "<< is set twice",
		"hosts: [{name: a}]\n...\nenvironment: production":                       "remove the ...",
		"hosts:\n  - name: a\n    rack:b\n    site: c":                           "a space after its colon",
		"hosts:\n  -name: a\n   rack: b":                                         "a space after its dash",
		inUTF16(binary.LittleEndian, "hosts: [{name: a}]\n"):                     "UTF-16",
		inUTF16(binary.BigEndian, "theme: dark\nhosts:\n- name: a\n"):            "UTF-16",
		"hosts: [{name: a}]\n" + inUTF16(binary.LittleEndian, "theme: dark\r\n"): "UTF-16",
		"hosts: [{name: a}]\ninclude: 'a/**/*.yaml'":                             "list each depth",
		"hosts: [{name: a, bmc: {address: b, timeout: 2 Seconds}}]":              "in lower case",
		"hosts:\n  – name: a\n    rack: b":                                       "starts with a hyphen",
		"hosts: [{name: a, <<: b}]":                                              "<< needs a mapping",
		bomb + "hosts: [{name: a, <<: *a60}]":                                    "aliases expand to more than",
		"hosts:\n- name: a\n  tags:\n  - ok\n  - [b]":                            "5 |   - [b]",
		"hosts: [{name: a, bmc: {credential: b, port: 0}}] #c":                   "credential: …, port: 0}}] …",
	} {
		if _, err := Parse("f", []byte(src)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n got %v\nwant %s", src, err, want)
		}
	}
	f := parse(t, "sites:\n  a:\n    note: “ring twice”\nhosts_from: {command: 'list ${ZONE}'}\nsandboxes: [{name: a, cloud: c, size: s, image: 'debian-${V}'}]")
	equal(t, "notices", f.Notices, []string{"/etc/ringside.yaml:3:11: note has curly quotes, which YAML takes as part of the value"})
}

func TestProductionAsTyped(t *testing.T) {
	for _, name := range []string{"ｐｒｏｄｕｃｔｉｏｎ", "production."} {
		if f := parse(t, with("environment: "+name)); !IsProduction(f.Engines[0].Environment) || len(f.Notices) != 1 {
			t.Errorf("%s: %q, %q", name, f.Engines[0].Environment, f.Notices)
		}
	}
}

// The first range past the limit ends the reading.
func TestHostLimitIsReportedOnce(t *testing.T) {
	src := "hosts:\n"
	for i := range 2000 {
		src += fmt.Sprintf("- name: r%dn[1-9000]\n", i)
	}
	if _, err := Parse("f", []byte(src)); err == nil || strings.Count(err.Error(), "over the limit") != 1 {
		t.Error(err)
	}
}

func writeFiles(t *testing.T, files map[string]string) (main string) {
	dir := filepath.Join(t.TempDir(), "a[1]")
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, FileName)
}

func TestInclude(t *testing.T) {
	main := writeFiles(t, map[string]string{
		FileName:      "include: ['*.yaml', d]\nenvironment: production\nsites: {a: {}}\nhosts: [{name: h1, site: b}]",
		"b.yaml":      "sites: {b: {}}\nhosts: [{name: h2, site: a}]",
		"d/e.yml":     "\nengines: [{name: e, host: h2, address: 'tcp://h:1', tls: {ca: ca.pem}}]",
		"d/empty.yml": "# later",
		"d/README":    "not YAML: [",
		".#b.yaml":    "[",
	})
	f, err := Load(t.Context(), main)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "fleet", []any{len(f.Sites), len(f.Hosts), f.Hosts[1].Environment, f.Engines[0].Origin, f.Engines[0].TLS.CA},
		[]any{2, 2, "production", "e.yml:2", filepath.Join(filepath.Dir(main), "ca.pem")})

	stamp, added := f.Stamp(), filepath.Join(filepath.Dir(main), "d", "new.yaml")
	if err := os.WriteFile(added, nil, 0o600); err != nil || f.Stamp() == stamp {
		t.Errorf("a new file went unnoticed: %v", err)
	}
	if err := os.Chmod(added, 0o666); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(t.Context(), main); runtime.GOOS != "windows" && (err == nil || !strings.Contains(err.Error(), "new.yaml was not read")) {
		t.Errorf("a file that others can write to: %v", err)
	}
}

func TestIncludeProblems(t *testing.T) {
	for more, want := range map[string]string{
		"hosts: [{name: h}]":          "b.yaml:1:16: host \"h\" is already defined on line 2 of DIR/ringside.yaml\n    1 | hosts: [{name: h}]",
		"sites: {a: {}}":              `b.yaml:1:9: "a" is set twice; first on line 3 of`,
		"theme: light":                `b.yaml:1:1: "theme" is set twice`,
		"environment: development":    "b.yaml:1:1: environment is the default of the whole fleet",
		"include: ringside.yaml":      "b.yaml:1:1: an included file cannot include others",
		"hosts: [":                    "b.yaml:1:8: invalid YAML",
		strings.Repeat("x", maxBytes): "b.yaml: is larger than 4 MiB, together with the files before it",
	} {
		main := writeFiles(t, map[string]string{FileName: "include: b.yaml\nhosts: [{name: h}]\nsites: {a: {}}\ntheme: dark", "b.yaml": more})
		if _, err := Load(t.Context(), main); err == nil || !strings.Contains(strings.ReplaceAll(err.Error(), filepath.Dir(main), "DIR"), want) {
			t.Errorf("%.40s\n got %v\nwant %s", more, err, want)
		}
	}
	main := writeFiles(t, map[string]string{FileName: "include: sites/*.yaml\nhosts: [{name: h}]"})
	if _, err := Load(t.Context(), main); err == nil || !strings.Contains(err.Error(), "no file matches") {
		t.Error(err)
	}
}

func TestOtherEnding(t *testing.T) {
	main := writeFiles(t, map[string]string{"ringside.yml": with("")})
	t.Chdir(filepath.Dir(main))
	if path, _, err := Find("", func(string) string { return "" }); path != "ringside.yml" {
		t.Errorf("found %q, %v", path, err)
	}
	f, err := Load(t.Context(), writeFiles(t, map[string]string{"ringside.yml": with(""), FileName: with("")}))
	if err != nil || len(f.Notices) != 1 || !strings.Contains(f.Notices[0], "ringside.yml is not read") {
		t.Errorf("with both files: %v, %v", f, err)
	}
}

func TestColonsInAListInsideBraces(t *testing.T) {
	f := parse(t, `hosts: [{name: h, tags: [role:db, 22:22, a:b:c, 'q:1', 10:20 ]}]
registries: {r: {address: "127.0.0.1:1", names: [reg.invalid:5000]}}
clusters: [{name: c, rings: /etc/swift, proxy: [http://127.0.0.1:1, http://127.0.0.1:2]}]`)
	equal(t, "tags", f.Hosts[0].Tags, []string{"role:db", "22:22", "a:b:c", "q:1", "10:20"})
	equal(t, "names", f.Registries[0].Names, []string{"reg.invalid:5000"})
	if _, err := Parse("f", []byte("hosts: [{name: h, tags: [role: db]}]")); err == nil {
		t.Error("with a space, it is a mapping")
	}
}

func TestSlipsThatGetANotice(t *testing.T) {
	for src, want := range map[string]string{
		eng("address: 'ssh://$USER@h'"):                "address has a variable",
		"hosts: [{name: a, tags: [swift gpu]}]":        `"swift gpu" is one tag`,
		"hosts: [{name: a, tags: [swift，gpu]}]":        "is one tag",
		"hosts:\n- name: a\n  tags: swift\u00a0":       `"swift\u00a0" is one tag`,
		"environment: '{{ env }}'\nhosts: [{name: a}]": "a template that was not filled in",
	} {
		if got := parse(t, src).Notices; len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s: %q", src, got)
		}
	}
}

func TestNumbersWithLeadingZeros(t *testing.T) {
	for typed, want := range map[string]int{"08": 8, "022": 22, "0099": 99, "0x16": 22} {
		equal(t, typed, parse(t, "hosts: [{name: a, ssh: {address: b, port: "+typed+"}}]").Hosts[0].SSH.Port, want)
	}
}
