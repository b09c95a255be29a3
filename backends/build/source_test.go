package build

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func TestDockerfileBase(t *testing.T) {
	t.Setenv("FROM_THE_SHELL", "alpine:3")
	const stages = "FROM debian:12 AS Release\nFROM golang AS debug\n"
	for _, c := range []struct{ text, args, want string }{
		{"FROM debian:12\nRUN true", "", "debian:12"},
		{"from golang AS b\nFROM --platform=linux/amd64 \\\n alpine:3", "", "alpine:3"},
		{"FROM debian:12 AS Base\nFROM golang AS b\nFROM base", "", "debian:12"},
		{"ARG V=11\nARG R=\"debian\"\nFROM ${R}:$V\nARG R=x\nFROM ${R}:$V", "", "debian:12"},
		{"FROM scratch", "", "scratch"},
		{"FROM python:3\nCOPY <<EOF app.py\nfrom flask import Flask\nEOF\n", "", "python:3"},
		{"FROM debian:12\r\nENV QUERY select name \\\r\n  from customers\r\n", "", "debian:12"},
		{"# escape=`\nFROM debian:12\nRUN echo `\n from here", "", "debian:12"},
		{"\ufeffFROM \\\n# a comment\n debian:12", "", "debian:12"},
		{"# syntax=docker/dockerfile:1\nARG REG=r.example N=base\nARG IMG=${REG}/$N\nFROM ${IMG}:${TAG:-1}", "", "r.example/base:1"},
		{"ARG V\nFROM debian:$V", "--build-arg=V=13", "debian:13"},
		{"ARG FROM_THE_SHELL=debian\nFROM $FROM_THE_SHELL", "--build-arg FROM_THE_SHELL", "alpine:3"},
		{stages, "--target release", "debian:12"},
		{stages, "--no-cache --target=Release", "debian:12"},
		{stages, "--build-context golang:latest=docker-image://golang:1.26", "golang:1.26"},
		{"FROM a AS on-amd64\nFROM b AS on-arm64\nFROM on-$TARGETARCH", "--platform linux/amd64", "a"},

		{"FROM debian:$UNSET", "", ""},
		{"FROM debian:$V", "", ""}, // V is not declared
		{"ARG BUILDARCH\nARG A=${BUILDARCH:-amd64}\nFROM $A/debian", "", ""},
		{stages, "--target other", ""},
		{stages, "--build-context debug=./dir", ""},
		{stages, "-f Otherfile", ""},
		{"# syntax=r.example/frontend\nFROM debian:12", "", ""},
		{"FROM debian:12\nRUN <<EOF\n", "", ""},
	} {
		if got := dockerfileBase([]byte(c.text), readDockerFlags(fleet.Build{Variables: []string{"V=12"}, Args: strings.Fields(c.args)})); got != c.want {
			t.Errorf("%q with %q: %q, want %q", c.text, c.args, got, c.want)
		}
	}
}

func TestTemplateBase(t *testing.T) {
	t.Parallel()
	for text, want := range map[template]string{
		`{"image": "debian:12", "disk_image": "x"}`:  "debian:12",
		"source {\n  image  = \"debian:12\"\n}":      "debian:12",
		"{\"image\": \"{{user `base`}}\"}":           "",
		`[{"image": "debian"}, {"image": "alpine"}]`: "",
		"image = var.base\nimage = \"debian\"":       "",
	} {
		if got := text.base(); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func write(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestStrippedPaths(t *testing.T) {
	t.Parallel()
	for made, want := range map[string]string{
		"out/disk":          filepath.Join("out", "disk") + " 5 2cf24dba5fb0",
		"out/disk tmp/disk": "turn off strip_path",
		"out/other":         "no such file",
	} {
		source := t.TempDir()
		write(t, source, map[string]string{"x.pkr.hcl": "strip_path = true", "in/disk": "input"})
		os.Chtimes(filepath.Join(source, "in/disk"), time.Time{}, time.Unix(1e9, 0))
		a, err := NewStore(&fleet.Fleet{}, t.TempDir(), nil).Begin(fleet.Build{Name: "x", Packer: source}, "1", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		_, dir, err := a.prepare(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		for name := range strings.FieldsSeq(made) {
			write(t, dir, map[string]string{name: "hello", "packer-manifest.json": `{"builds": [{"files": [{"name": "disk", "size": 5}]}]}`})
		}
		if r, err := a.Result(t.Context()); !strings.Contains(fmt.Sprint(r, err), want) {
			t.Errorf("%s: %v, %v", made, r, err)
		}
	}
}
