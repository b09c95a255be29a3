package build

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"ringside/backends/docker"
)

func TestOnlyAnOutageAllowsTheEnginesCopy(t *testing.T) {
	for text, want := range map[string]bool{
		`Get "https://r.test/v2/": dial tcp 192.0.2.1:443: connect: connection refused`:    false,
		`failed to do request: Head "https://r.test/v2/": lookup r.test: no such host`:     false,
		`received unexpected HTTP status: 503 Service Unavailable`:                         false,
		`unexpected status from HEAD request to https://r.test/v2/: 429 Too Many Requests`: false,
		`error parsing HTTP 429 response body: unexpected end of JSON input`:               false,
		`unexpected status from HEAD request to https://r.test/v2/: 401 Unauthorized`:      true,
		`unexpected status from HEAD request to https://r.test/v2/: 403 Forbidden`:         true,
		`unauthorized: authentication required`:                                            true,
		`manifest for r.test/base:1 not found: manifest unknown`:                           true,
		`x509: certificate signed by unknown authority`:                                    true,
	} {
		if got := isRefusal(errors.New(text)); got != want {
			t.Errorf("%s: got a refusal: %t, want %t", text, got, want)
		}
	}
}

func TestTheChecksumOfSourcesCoversWhatABuildReads(t *testing.T) {
	sum := func(dockerfile, changed string) string {
		dir := t.TempDir()
		files := map[string]string{"Dockerfile": dockerfile, ".dockerignore": "*.log", "init.sql": "1", "README": "1", "a.log": "1", changed: "2"}
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		got, _ := SumSources(docker.Build{Context: dir, Flags: []string{"--file=" + filepath.Join(dir, "Dockerfile")}})
		return got
	}

	for _, c := range []struct {
		line, changed string
		differs       bool
	}{
		{"COPY init.sql /", "init.sql", true},
		{"COPY init.sql /", "README", false},
		{"COPY . /", "README", true},
		{"COPY . /", "a.log", false},
		{"COPY $FILE /", "README", true},
		{"RUN --mount=target=/src make", "README", true},
	} {
		text := "FROM base\n" + c.line
		if got := sum(text, c.changed) != sum(text, "other.log"); got != c.differs {
			t.Errorf("%s, after a change to %s: got another checksum: %t, want %t", c.line, c.changed, got, c.differs)
		}
	}
}
