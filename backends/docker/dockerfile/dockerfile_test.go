package dockerfile

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/docker"
)

func read(text, args string) *File {
	return Read(docker.Build{Context: "/src", Dockerfile: text, Flags: strings.Fields(args), Env: []string{"FEED=plum"}})
}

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
		{"# syntax=r.example/frontend\nFROM debian:12", "", ""},
		{"FROM debian:12\nRUN <<EOF\n", "", ""},
	} {
		if got := read(c.text, "--build-arg=V=12 "+c.args).Base().Name; got != c.want {
			t.Errorf("%q with %q: %q, want %q", c.text, c.args, got, c.want)
		}
	}
}

func TestOnlyTheFinalStageCounts(t *testing.T) {
	const text = "ARG PORT=81\nFROM a AS common\nARG PORT\nEXPOSE $PORT\nFROM common AS dev\nARG TOKEN\nEXPOSE 9229\nHEALTHCHECK CMD dev\n" +
		"FROM common\nCOPY <<END /notes\nEXPOSE 1\nEND\nCOPY --from=b /x /\nEXPOSE 82 \\\n 53/udp\n"
	for args, want := range map[string]string{
		"":             `["81" "82" "53/udp"] "" ["PORT"] "a here-document" [{b } {a }]`,
		"--target dev": `["81" "9229"] "HEALTHCHECK CMD dev" ["PORT" "TOKEN"] "" [{a }]`,
	} {
		f := read(text, args)
		images, _ := f.Images()
		if got := fmt.Sprintf("%q %q %q %q %v", f.Ports(), f.HealthCheck(), f.ArgumentsInImage(), f.FindBuildKitFeature(), images); got != want {
			t.Errorf("%q: got %s, want %s", args, got, want)
		}
	}
}

func TestFilesAndSecretsOfACommandLine(t *testing.T) {
	for args, want := range map[string]string{
		"--secret id=a,src=t.txt -f Other":                       "/src/Other [/src/t.txt] []",
		`--secret=type=file,"source=/a,b",id=FEED`:               " [/a,b] []",
		"--secret id=.npmrc --secret id=FEED":                    " [/src/.npmrc] [plum]",
		"--secret id=a,env=FEED --secret type=env,id=b,src=FEED": " [] [plum plum]",
	} {
		f := read("FROM a", args).Flags
		if got := fmt.Sprint(f.File, " ", f.SecretFiles, f.SecretValues); got != want {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
}

func TestReplaceImage(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeffFROM php:latest AS x\r\nRUN php\r\n":                             "\ufeffFROM new AS x\r\nRUN php\r\n",
		"ARG B=php\nfrom \\\n# php\n ${B}":                                      "ARG B=php\nfrom \\\n# php\n new",
		"FROM php:8\nCOPY --from=\"php\" php /":                                 "FROM php:8\nCOPY --from=\"new\" php /",
		"FROM a\nRUN --mount=from=php,target=/php --mount=target=/b,from=php x": "FROM a\nRUN --mount=from=new,target=/php --mount=target=/b,from=new x",
		"FROM php AS php\nFROM a\nCOPY --from=php / /":                          "FROM new AS php\nFROM a\nCOPY --from=php / /",
		"FROM a AS php\nFROM php":                                               "",
	} {
		if got, isReplaced := read(text, "").ReplaceImage("php", "new"); isReplaced != (want != "") || isReplaced && got != want {
			t.Errorf("%q: got %q and %t, want %q", text, got, isReplaced, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add("ARG A=a\nFROM $A AS b\nCOPY --from=b . .\nRUN --mount=from=a x\nCOPY x\n")
	f.Fuzz(func(_ *testing.T, text string) {
		file := read(text, "")
		file.Base()
		file.Images()
		file.CopiedPatterns()
		file.FindBuildKitFeature()
		file.ReplaceImage("a", "b")
		TraceCopies(file, map[string]map[string]bool{"": {"/.env": true}})
	})
}
