package ledger

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions"
)

// A key and certificate from ssh-keygen, in the format that sshd writes.
const (
	sshKey  = "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBF/6zWI4cfVs7CZbWNt3MbomssGLGQrbuXHKOKTQnLPqqSDKPI773l4L3GV+CeVk2Dk32bXPAZZzJm+6Ok55694="
	sshCert = "ecdsa-sha2-nistp256-cert-v01@openssh.com AAAAKGVjZHNhLXNoYTItbmlzdHAyNTYtY2VydC12MDFAb3BlbnNzaC5jb20AAAAghKxpHawFiVWtGQR0XABcbTxEAtMH/tPd2L0IU0V2m68AAAAIbmlzdHAyNTYAAABBBF/6zWI4cfVs7CZbWNt3MbomssGLGQrbuXHKOKTQnLPqqSDKPI773l4L3GV+CeVk2Dk32bXPAZZzJm+6Ok55694AAAAAAAAAAAAAAAEAAAALbWlrYS50YW5ha2EAAAAHAAAAA29wcwAAAAAAAAAA//////////8AAAAAAAAAggAAABVwZXJtaXQtWDExLWZvcndhcmRpbmcAAAAAAAAAF3Blcm1pdC1hZ2VudC1mb3J3YXJkaW5nAAAAAAAAABZwZXJtaXQtcG9ydC1mb3J3YXJkaW5nAAAAAAAAAApwZXJtaXQtcHR5AAAAAAAAAA5wZXJtaXQtdXNlci1yYwAAAAAAAAAAAAAAMwAAAAtzc2gtZWQyNTUxOQAAACB2WO45Dp+lz9PyRuLDwfzkC2nmlA1zs11Nm62nOrhGEQAAAFMAAAALc3NoLWVkMjU1MTkAAABATnrBZ8Sr70K3Uofaq5SzclcvmLlQQ1ywPGTGK190r9tb+V1jRu7J0oyNimmLQuJsLe37CPj7stGx5OGz5kOcAw=="
)

func TestPerson(t *testing.T) {
	for _, tt := range []struct {
		name, auth, known string
		env               map[string]string
		want              string // display name of the account ops
	}{
		{name: "nobody says", want: "ops"},
		{name: "says so", env: map[string]string{"RINGSIDE_USER": "mika", "SUDO_USER": "aoi"}, want: "ops (mika)"},
		{name: "sudo", env: map[string]string{"SUDO_USER": "aoi"}, want: "ops (aoi)"},
		{name: "key with a comment", auth: "publickey " + sshKey, known: "ssh-rsa AAAA other\nfrom=\"10.0.0.1\" " + sshKey + " mika@laptop\n", want: "ops (mika@laptop)"},
		{name: "the account's own key", auth: "publickey " + sshKey, known: sshKey + " ops@laptop\n", want: "ops"},
		{name: "unknown key", auth: "password\npublickey " + sshKey, known: "# " + sshKey + " mika\n", want: "ops (key SHA256:TC/sAJHGRUK4G6fb)"},
		{name: "certificate", auth: "publickey " + sshCert, want: "ops (mika.tanaka)"},
		{name: "broken certificate", auth: "publickey " + sshCert[:len("ecdsa-sha2-nistp256-cert-v01@openssh.com ")+80], want: "ops (key SHA256:WFrsruE+fo+yKw80)"},
		{name: "password", auth: "password", want: "ops"},
		{name: "bad name", env: map[string]string{"RINGSIDE_USER": "\x1b[31mroot) on prod (" + strings.Repeat("x", 500)}, want: "ops (root on prod " + strings.Repeat("x", 27) + ")"},
	} {
		dir := t.TempDir()
		os.Mkdir(filepath.Join(dir, ".ssh"), 0o700)
		auth := filepath.Join(dir, "auth")
		for path, text := range map[string]string{auth: tt.auth, filepath.Join(dir, ".ssh", "authorized_keys"): tt.known} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		got := actions.Named("ops", person(func(name string) string {
			if name == "SSH_USER_AUTH" {
				return auth
			}
			return tt.env[name]
		}, dir))
		if got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}
