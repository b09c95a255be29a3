package cli

import (
	"strings"
	"testing"
)

func TestAShownNameCanBeTypedBack(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"AUTH_a/\x00versions\x00c/\x00100% o\x008200901168.20855", "AUTH_a/c/o%00", "AUTH_a"} {
		if got := parseShownName(showName(name)); got != name {
			t.Errorf("got %q, want %q", got, name)
		}
	}
}

func TestAURLOfAnOldVersionIsNotTakenForTheCurrentOne(t *testing.T) {
	t.Parallel()
	name, err := parseObjectURL("https://swift.example/v1/AUTH_a/c/o?version-id=1700000000.00000&temp_url_sig=secret")
	if err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %q and %v, want an error without the signature", name, err)
	}
}

func TestANameIsAlsoReadAsLogsWriteIt(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"AUTH_a/c/sommer%2520x": "AUTH_a/c/sommer%20x|AUTH_a/c/sommer x",
		"d2/2/AUTH_a/c/p%201":   "d2/2/AUTH_a/c/p 1|AUTH_a/c/p%201|AUTH_a/c/p 1",
		"AUTH_a/c/100%":         "",
	} {
		if got := strings.Join(listLoggedReadings(name), "|"); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
