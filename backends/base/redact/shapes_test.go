package redact

import (
	"os"
	"strings"
	"testing"
)

func readLines(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(strings.ReplaceAll(string(text), "\r", "")), "\n")
}

// Each secret in the file contains "Zq" or "madeup".
func TestSecretsInLogLinesAreMasked(t *testing.T) {
	for _, line := range readLines(t, "testdata/secrets.txt") {
		if got := Log(line); strings.Contains(got, "Zq") || strings.Contains(got, "madeup") {
			t.Errorf("got %s, want no secret", got)
		}
	}
}

func TestCausesOfErrorsStayReadable(t *testing.T) {
	for _, line := range readLines(t, "testdata/harmless.txt") {
		if got := Log(line); got != line {
			t.Errorf("got %s, want %s", got, line)
		}
	}
}

func TestTheFieldAfterASecretStaysReadable(t *testing.T) {
	for line, want := range map[string]string{
		`{"password": "Json-pw-11", "request_id": "r1"}`:         `{"password": "********", "request_id": "r1"}`,
		`{'Cookie': 'sid=a; csrftoken=b', 'X-Request-Id': 'r1'}`: `{'Cookie': '********', 'X-Request-Id': 'r1'}`,
	} {
		if got := Log(line); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func BenchmarkLog(b *testing.B) {
	lines := []string{
		`10.0.0.1 - - [10/Jan/2027:05:00:00 +0000] "GET /orders/8812?page=2 HTTP/1.1" 200 5120 "-" "Mozilla/5.0 (X11; Linux x86_64)"`,
		`sshd[812]: Failed password for invalid user admin from 10.0.0.5 port 22 ssh2`,
		`INFO  request completed  method=GET  path=/cart  request_id=550e8400-e29b-41d4-a716-446655440000  status=200`,
	}
	for b.Loop() {
		LogLines(lines)
	}
}
