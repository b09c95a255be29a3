package serveinstall

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

func TestTheUnitIsThatOfThePackages(t *testing.T) {
	if want, err := os.ReadFile("../../scripts/ringside.service"); err != nil || string(want) != unitText {
		t.Errorf("copy scripts/ringside.service here (%v)", err)
	}
}

func TestAPlanWarnsOfWhatServeNoLongerLooksAfter(t *testing.T) {
	withBackups := func(name, schedule string) fleet.Service {
		s := fleet.Service{Name: name}
		s.Backups.Schedule = schedule
		return s
	}
	old := &fleet.Fleet{Services: []fleet.Service{withBackups("kept", "@daily"), withBackups("gone", ""), withBackups("unsaved", "@daily")}}
	now := &fleet.Fleet{Services: []fleet.Service{withBackups("kept", "@hourly"), withBackups("unsaved", ""), withBackups("new", "")}}

	var got []string
	for _, f := range compareServices(old, now) {
		got = append(got, f.Guard+"/"+f.Key)
	}
	if want := []string{"serve/unmonitored", "serve/no-backup"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAPlanWarnsOfWhatTheNewFileLacks(t *testing.T) {
	const (
		phone = "notify: [{name: phone, type: command, command: [cat]}]\n"
		pager = "alertmanagers: [{name: prod, url: \"http://am.example:9093\"}]\n"
		rest  = `environment: production
hosts: [{name: web1, ssh: {address: web1.example, watch: true}}]
endpoints: [{name: www, url: "https://www.example/"}]
credentials: {beat: {password: {env: BEAT}}}
heartbeat: {url_from: beat}
`
	)
	for _, c := range []struct{ old, from, to, want string }{
		{phone, "", "", ""},
		{phone, "name: phone", "name: mobile", ""},
		{phone, "name: www", "name: home", ""},
		{phone, "production", "prod", ""},
		{phone, phone, "", "last-receiver lost-receiver"},
		{pager, pager, "", "last-receiver lost-receiver"},
		{phone, phone, pager, "lost-receiver"},
		{phone + pager, pager, "", "lost-receiver"},
		{phone, "[cat]", "[cat], only_critical: true", "lost-receiver"},
		{phone, "[cat]", "[cat], environment: staging", "last-receiver lost-receiver"},
		{phone, "heartbeat:", "#", "lost-heartbeat"},
		{phone, "endpoints:", "#", "unmonitored"},
		{phone, "hosts:", "#", "unmonitored"},
		{phone, ", watch: true", "", "unmonitored"},
		{phone, "environment:", "#", "lost-production"},
		{phone, "name: www", "name: www, environment: staging", "lost-production"},
	} {
		old, oldErr := fleet.Parse("old", []byte(c.old+rest))
		now, err := fleet.Parse("new", []byte(strings.Replace(c.old+rest, c.from, c.to, 1)))
		if oldErr != nil || err != nil {
			t.Fatal(oldErr, err)
		}

		var got []string
		for _, f := range compareFiles(old, now) {
			got = append(got, f.Key)
			if needsKey := new(actions.Plan).NeedsKey(f); needsKey != (f.Key == "last-receiver") {
				t.Errorf("%s: got %t for whether --yes needs its key", f.Key, needsKey)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q in place of %q: got %q, want %q", c.to, c.from, got, c.want)
		}
	}
}

func TestARepeatedInstallationKeepsThePreviousFile(t *testing.T) {
	const install = `install() { echo "$1" >new; (set -- new installed previous; ` + keepScript + `) >/dev/null; mv new installed; }
install first; install second; install second; cat previous`
	cmd := exec.Command("sh", "-ec", install)
	cmd.Dir = t.TempDir()
	if got, err := cmd.CombinedOutput(); err != nil || string(got) != "first\n" {
		t.Errorf("got %q (%v), want the first file", got, err)
	}
}

func TestAFailedLoginToTheTeamIsNotDone(t *testing.T) {
	x := &installer{Request: &Request{fleet: &fleet.Fleet{Team: &fleet.Team{}}}, checked: []result{{Kind: "team", OK: true}}}
	if err := x.checkTeam(t.Context(), nil); err != nil {
		t.Errorf("with a login: got %v", err)
	}

	x.checked = []result{{Kind: "team", Detail: actions.ErrNoTeam.Error() + ": password authentication failed"}}
	err := x.checkTeam(t.Context(), nil)
	for _, want := range []string{"no backup", "authentication failed", "/var/lib/ringside/.pgpass"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAnAddressThatServeCannotHaveIsBlocked(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()

	now := &fleet.Fleet{Listen: taken.Addr().String()}
	if found := checkListen(now, now); found != nil {
		t.Errorf("the port of serve itself: got %v", found)
	}
	for _, address := range []string{now.Listen, "127.0.0.1:80"} {
		if found := checkListen(&fleet.Fleet{}, &fleet.Fleet{Listen: address}); len(found) != 1 {
			t.Errorf("%s: got %v, want a block", address, found)
		}
	}
}

func TestOnlyTheSecretsOfServeAreNeeded(t *testing.T) {
	t.Setenv("HOME", "/home/ops")
	file := filepath.Join(t.TempDir(), "ringside.yaml")
	text := `hosts: [{name: web1, ssh: {address: web1.example}}]
credentials:
  phone: {password: {file: ~/phone}}
  beat: {password: {env: BEAT}}
  chat: {password: {file: /home/ops/chat}}
  unused: {password: {file: /etc/unused}}
notify:
  - {name: phone, type: ntfy, url_from: phone}
  - {name: chat, type: slack, url_from: chat}
heartbeat: {url_from: beat}
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := Read(file)
	if err != nil {
		t.Fatal(err)
	}

	want := []need{{"beat", "/etc/ringside/secrets/BEAT", true}, {"chat", "/home/ops/chat", true}, {"phone", "/var/lib/ringside/phone", true}}
	if got := r.listNeeds(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAuthorizingKeepsEveryOtherKey(t *testing.T) {
	const (
		line   = `from="::1" ssh-ed25519 OURS ringside-serve` + "\n"
		other  = "ssh-ed25519 THEIRS ops@laptop\n"
		edited = `restrict ssh-ed25519 OURS mine` + "\n"
	)
	for name, c := range map[string]struct{ before, want string }{
		"empty":           {"", line},
		"no last newline": {other[:len(other)-1], other + line},
		"done":            {line + other, line + other},
		"by hand":         {"ssh-ed25519 OURS ringside@server\n" + other, other + line},
		"old address":     {`from="10.0.0.1" ssh-ed25519 OURS ringside-serve` + "\n" + other, other + line},
		"edited":          {edited + other, edited + other},
	} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			cmd := exec.Command("sh", "-ec", `mkdir ~/.ssh; printf %s "$3" >~/.ssh/authorized_keys; (`+authorizeScript+`); cat ~/.ssh/authorized_keys`, "sh", "OURS", line[:len(line)-1], c.before)
			cmd.Env = append(os.Environ(), "HOME="+home)
			if got, err := cmd.CombinedOutput(); err != nil || string(got) != c.want {
				t.Errorf("got %q (%v), want %q", got, err, c.want)
			}
		})
	}
}

func TestAPlanSaysHowToUpgradeAServeOfAnotherBuild(t *testing.T) {
	dir := t.TempDir()
	write := func(name, build string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(build), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	own, same, old := write("own", "2"), write("same", "2"), write("old", "1")

	if found := comparePrograms(t.Context(), own, same, same); found != nil {
		t.Errorf("a copy of this build: got %v", found)
	}
	for installed, want := range map[string]string{old: "run sudo install " + own + " " + old, own: "run sudo systemctl restart"} {
		if found := comparePrograms(t.Context(), own, installed, old); len(found) != 1 || !strings.Contains(found[0].Text, want) {
			t.Errorf("got %v, want %q", found, want)
		}
	}
}

func TestTheAccountIsMadeThoughItsGroupWasLeft(t *testing.T) {
	const groupExists = `id() { false; }
groupadd() { case "$*" in *--force*) ;; *) exit 9; esac; }
useradd() { case "$*" in *"--gid ringside"*) echo made;; *) exit 9; esac; }
`
	got, err := exec.Command("sh", "-ec", groupExists+accountScript, "sh", "ringside", t.TempDir()).CombinedOutput()
	if err != nil || string(got) != "made\n" {
		t.Errorf("got %q (%v)", got, err)
	}
}
