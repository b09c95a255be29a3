//go:build unix

package swap_test

import (
	"os"
	"strings"
	"testing"
)

func TestWebAndWorkersReturnAfterAReboot(t *testing.T) {
	t.Parallel()
	_, _, r := roleLab(t, roleOptions(shape{}), nil)
	text, err := os.ReadFile(r.s.Compose.File)
	if err == nil {
		err = os.WriteFile(r.s.Compose.File, []byte(strings.NewReplacer("restart: unless-stopped", "", "restart: always", "").Replace(string(text))), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	r.done(t, "service.deploy", release("2"))

	at := r.look(t).Green.Engines[0]
	got := map[string]string{"web": at.Container.Policy}
	for _, role := range at.Roles {
		got[role.Called()] = role.Policy
	}
	for part, want := range map[string]string{"web": "unless-stopped", "worker": "unless-stopped", "cron": "unless-stopped", "migrate": "no"} {
		if got[part] != want {
			t.Errorf("%s has the restart policy %q, want %q", part, got[part], want)
		}
	}
}
