package build

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/docker"
	"ringside/backends/docker/dockerfile"
)

func writeContext(t *testing.T, files map[string]string) docker.Build {
	all := map[string]string{".env": "export DB_PASSWORD='a b'\r\n", ".env.example": "DB_PASSWORD=x\n", "Dockerfile": "FROM x\nCOPY . /app\n"}
	maps.Copy(all, files)

	dir := t.TempDir()
	for name, text := range all {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return docker.Build{Context: dir, Flags: []string{"--file=" + filepath.Join(dir, "Dockerfile")}, SecretFiles: []string{filepath.Join(dir, "s", "pay")}}
}

func TestFindLeaks(t *testing.T) {
	const builder = "FROM x AS Make\nENV A=1 DIR=/src\nWORKDIR $DIR\nCOPY . .\n"
	const backup = "backups/shop-20260102-030405-abcd/"
	type files = map[string]string
	for name, c := range map[string]struct {
		files files
		want  string
	}{
		"everything is copied": {files{"s/pay": "x", "tls.pem": "BEGIN PRIVATE KEY", "ca.pem": "CERTIFICATE"}, "/app/.env /app/s/pay /app/tls.pem"},
		"no secret in it":      {files{".env": "VERSION=2\n# PASSWORD=x\nTOKEN=\n"}, ""},
		"old line ends":        {files{".env": "A=1\rTOKEN=abc\r"}, "/app/.env"},
		"a key and a token":    {files{".env": "", "deploy": "-----BEGIN OPENSSH PRIVATE KEY-----", ".git/config": "url = https://a:b@git.example"}, "/app/.git/config /app/deploy"},
		"ignored":              {files{".dockerignore": "\ufeff# secrets\r\n/.env*\r\n"}, ""},
		"ignored only on top":  {files{".dockerignore": ".env\n", "api/.env": "TOKEN=abc"}, "/app/api/.env"},
		"let in again":         {files{".dockerignore": "*\n!s/pay\n", "s/pay": "x"}, "/app/s/pay"},
		"other files":          {files{"Dockerfile": "FROM x\nCOPY src *.json /app/\n"}, ""},
		"by name":              {files{"Dockerfile": "FROM x\nWORKDIR /app\nADD [\".env\", \"./\"]\n"}, "/app/.env"},
		"excluded":             {files{"Dockerfile": "FROM x\nCOPY --exclude=.env . /app\n"}, ""},
		"left in the builder":  {files{"Dockerfile": builder + "FROM y\nCOPY --from=make /src/dist /www\n"}, ""},
		"taken from it":        {files{"Dockerfile": builder + "FROM y\nCOPY --from=0 /src /www\n"}, "/www/.env"},
		"built on it":          {files{"Dockerfile": builder + "FROM make\n"}, "/src/.env"},
		"a backup":             {files{".env": "", backup + "backup.json": "{}", backup + "SHA256SUMS": ""}, "/app/" + backup + "backup.json"},
	} {
		var paths []string
		ignoring := c.files[".dockerignore"]
		for _, leak := range mustFindLeaks(t, writeContext(t, c.files)).Files {
			paths = append(paths, leak.Path)
			ignoring += leak.IgnoreLine() + "\n"
		}
		if got := strings.Join(paths, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}

		c.files[".dockerignore"] = ignoring
		if left := mustFindLeaks(t, writeContext(t, c.files)).Files; left != nil {
			t.Errorf("%s: the advice %q leaves %v", name, ignoring, left)
		}
	}
}

func TestATrackedFileIsNotPrivate(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	b := writeContext(t, map[string]string{".env.local": "TOKEN=abc"})
	for _, args := range [][]string{{"init"}, {"add", "-f", ".env"}} {
		if _, err := Checkout(b.Context).git(t.Context(), args...); err != nil {
			t.Fatal(err)
		}
	}
	if got := strings.Join(mustFindLeaks(t, b).Names(), " "); got != ".env.local" {
		t.Errorf("got %q, want only .env.local", got)
	}
}

func mustFindLeaks(t *testing.T, b docker.Build) Leaks {
	t.Helper()
	leaks, err := FindLeaks(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	return leaks
}

func TestACancelledSearchForLeaksFails(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if leaks, err := FindLeaks(ctx, writeContext(t, nil)); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v and %v, want it cancelled", leaks, err)
	}
}

func TestSecretsComeFromTheFinalCommandLine(t *testing.T) {
	b := writeContext(t, map[string]string{".env": "", "feed.txt": "zebraquux\r\nsecond-line\r\n",
		"Dockerfile": "FROM x AS make\nARG EARLY_TOKEN\nFROM x\nARG NPM_TOKEN VERSION UNSET_TOKEN\nCOPY . /app\n"})
	b.Flags = append(b.Flags, strings.Fields("--secret id=t,src=./feed.txt --build-arg EARLY_TOKEN=fig-4711 --build-arg NPM_TOKEN=nut-0815 --build-arg VERSION=2.1.4")...)

	leaks := mustFindLeaks(t, b)
	if got := fmt.Sprint(leaks.Names(), leaks.Arguments); got != "[feed.txt] [NPM_TOKEN]" {
		t.Errorf("got %s, want feed.txt and NPM_TOKEN", got)
	}

	var l log
	l.hide(listSecrets(dockerfile.Read(b).Flags))
	l.add([]byte("SecretsUsedInArgOrEnv: Do zebraquux second-line fig-4711 2.1.4"))
	if got, want := l.why(), "SecretsUsedInArgOrEnv - Do ******** ******** ******** 2.1.4"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPrivateFilesComeFromASibling(t *testing.T) {
	sibling := writeContext(t, nil)
	for text, want := range map[string]int{"FROM php": 1, "FROM x\nCOPY --from=php /app /www": 1, "FROM x\nCOPY --from=php /app/public /www": 0} {
		b := writeContext(t, map[string]string{"Dockerfile": text})
		b.Siblings = []docker.Sibling{{Name: "php", Build: sibling}}
		if got := mustFindLeaks(t, b).Files; len(got) != want || want > 0 && filepath.Dir(got[0].IgnoreFile) != sibling.Context {
			t.Errorf("%q: got %v, want %d of the sibling's", text, got, want)
		}
	}
}

func TestPrivateFilesComeFromANamedContext(t *testing.T) {
	for ignored, want := range map[string]int{"": 1, ".env": 0} {
		sources := writeContext(t, map[string]string{".dockerignore": ignored}).Context
		b := writeContext(t, map[string]string{"Dockerfile": "FROM x\nCOPY --from=src . /app"})
		b.Flags = append(b.Flags, "--build-context=src="+sources)
		if got := mustFindLeaks(t, b).Files; len(got) != want || want > 0 && filepath.Dir(got[0].IgnoreFile) != sources {
			t.Errorf("with %q ignored: got %v, want %d of that context's", ignored, got, want)
		}
	}
}
