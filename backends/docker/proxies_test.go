package docker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProxiesOfConfig(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const text = `{"proxies": {"default": {"httpProxy": "http://aoi:way-out-7731@proxy.example:3128", "noProxy": "db"},
		"tcp://e1.example:2376": {"ftpProxy": "aoi:way-out-9942@e1.example:21"}, "ssh://e2.example": {"noProxy": "*"}}}`
	if err := os.WriteFile(filepath.Join(dir, "config.json"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	const usual = "NO_PROXY=own http_proxy HTTP_PROXY=http://aoi:way-out-7731@proxy.example:3128 no_proxy=db"
	for address, want := range map[string]string{
		"unix:///run/e.sock":    usual,
		"ssh://e2.example":      usual,
		"tcp://e1.example:2376": "NO_PROXY=own http_proxy FTP_PROXY=aoi:way-out-9942@e1.example:21 ftp_proxy=aoi:way-out-9942@e1.example:21",
	} {
		if got := strings.Join(withProxies(func(string) string { return dir }, address, []string{"NO_PROXY=own", "http_proxy"}), " "); got != want {
			t.Errorf("%s: %s", address, got)
		}
	}
	if got := said("it saw way-out-7731 and way-out-9942"); strings.Contains(got, "way-out") {
		t.Errorf("an error shows a proxy's password: %s", got)
	}
}
