package ansiblecfg

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
)

func TestReadAsAnsibleDoes(t *testing.T) {
	want := map[string]string{"defaults.remote_user": "ops", "ssh_connection.ssh_args": "-C -o ProxyJump=gate"}
	for name, text := range map[string]string{
		"continued": "[defaults]\nremote_user=ops\n[ssh_connection]\nssh_args =\n  -C\n# why\n\n\t-o ProxyJump=gate\n",
		"comments":  "[defaults] # ours\n#remote_port = 2\nremote_user: ops ; not root\n[ssh_connection]\nssh_args = -C -o ProxyJump=gate",
		"indented":  "[defaults]\r\n  Remote_User = ops\r\n[ssh_connection]\r\n    ssh_args = -C -o ProxyJump=gate\r\n",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "ansible.cfg"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := Read(dir).Values; !maps.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
