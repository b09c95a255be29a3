package changes

import (
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
)

func TestSecretArgsAreNoted(t *testing.T) {
	for args, want := range map[string]bool{
		"-e|db_password=hunter2222":                                    true,
		`-e|{"api_token": "hunter2222"}`:                               true,
		"--extra-vars|a={{ b }} db_password=hunter2222":                true,
		"-e|db_password={{ vault_db }}":                                false,
		`-e|{"api_token": "{{ vault_api }}"}`:                          false,
		"-e|@secrets.yml|--tags|passwords":                             false,
		"--vault-password-file|.vault|--private-key|deploy.pem|-u|ops": false,
		"--become-password-file|.become|-e|version=1.2":                false,
	} {
		got := noteLimits(&change.Facts{Change: fleet.Change{Playbook: "site.yml", Args: strings.Split(args, "|")}}, nil)
		if isNoted := len(got) == 1 && got[0].Leads; isNoted != want {
			t.Errorf("%s: got %v, want a note: %v", args, got, want)
		}
	}
}

func TestHiddenAgentLockIsNoted(t *testing.T) {
	f := &change.Facts{Records: map[string]change.Record{
		"h1": {Preview: &change.Preview{}},
		"h2": {Preview: &change.Preview{HoldHidden: true}},
	}}
	if got := noteLimits(f, []string{"h1", "h2"}); len(got) != 1 || got[0].Subject != "h2" || !got[0].NoMeans {
		t.Errorf("got %+v, want a note on h2 that the verdict repeats", got)
	}
}
