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
		if got := Text(line); strings.Contains(got, "Zq") || strings.Contains(got, "madeup") {
			t.Errorf("got %s, want no secret", got)
		}
	}
}

func TestCausesOfErrorsStayReadable(t *testing.T) {
	for _, line := range readLines(t, "testdata/harmless.txt") {
		if got := Text(line); got != line {
			t.Errorf("got %s, want %s", got, line)
		}
	}
}
