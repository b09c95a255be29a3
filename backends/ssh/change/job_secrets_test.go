package change

import (
	"os"
	"strings"
	"testing"
)

func TestAnEndedJobKeepsNoSecret(t *testing.T) {
	j := localJob{t.TempDir()}
	for name, text := range map[string]string{
		echoedFile: "API_TOKEN=hunter\"2\x00STAGE=production\x00",
		"output":   `fatal: {"stdout": "production refused hunter\"2\nmysql -uroot -phunter3\nERROR 1045"}`,
		"failed-1": `production refused hunter"2`,
	} {
		if err := os.WriteFile(j.path(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	j.redactAll([]event{{Output: "failed-1"}})
	for _, name := range []string{"output", "failed-1"} {
		text, _ := os.ReadFile(j.path(name))
		if got := string(text); strings.Contains(got, "hunter") || !strings.Contains(got, "production refused") {
			t.Errorf("%s has %q, want only its secrets masked", name, got)
		}
	}
	if _, err := os.Stat(j.path(echoedFile)); err == nil {
		t.Error("the list of variables is still there")
	}
}
