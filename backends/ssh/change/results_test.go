package change

import (
	"fmt"
	"testing"

	"ringside/backends/base/ownfile"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// finished returns a play for h1 and h2 that left one file.
func finished(t *testing.T, file, text string) Play {
	p := Play{localJob: localJob{t.TempDir()}, store: &Store{Fleet: []fleet.Host{{Name: "h1"}, {Name: "h2"}}}}
	if err := ownfile.Replace(p.path(file), []byte(text)); err != nil {
		t.Fatal(err)
	}
	return p
}

// ansible_become and ansible_user give a task rights that the task itself does not show.
func TestBackupHasAnsiblesRights(t *testing.T) {
	p := finished(t, "report", `{"host":"h1","reached":"h1"}
{"host":"h1","root":"h1"}
{"host":"h1","changed":true,"path":"/etc/a"}
{"host":"h1","changed":true,"path":"/etc/b","on":"h2"}
{"end":true,"verdict":true}
`)
	r := p.Results(Order{Hosts: map[string]string{"h1": "h1"}}, ssh.JobState{Phase: ssh.Exited})["h1"]
	if r.Err != nil || len(r.Effects) != 2 || !r.Effects[0].Become || r.Effects[1].Become {
		t.Errorf("got %+v, want root on h1 only", r)
	}
}

func TestFactsOfThePlaybooksHostsOnly(t *testing.T) {
	const listed = "\nplaybook: site.yml\n\n  play #1 (web): web\tTAGS: []\n    pattern: ['web']\n    hosts (3):\n      db\n      h1\n      localhost\n\n" +
		"  play #2 (none): none\tTAGS: []\n    pattern: ['none']\n    hosts (0):\n"
	for _, c := range []struct {
		output string
		code   int
		want   string
	}{{listed, 0, "[db]"}, {"ERROR! undefined", 4, "[h2]"}} {
		got := finished(t, "output", c.output).Others(Order{Hosts: map[string]string{"h1": "h1"}}, ssh.JobState{Phase: ssh.Exited, Code: c.code})
		if fmt.Sprint(got) != c.want {
			t.Errorf("got %v, want %s", got, c.want)
		}
	}
}

func TestFailureOnLocalhostCounts(t *testing.T) {
	p := finished(t, "report", `{"host":"h1","task":"deploy"}
{"host":"localhost","task":"smoke test","failed":true,"message":"503"}
{"end":true,"verdict":true,"bad":["localhost"]}
`)
	r := p.Results(Order{Hosts: map[string]string{"h1": "h1"}}, ssh.JobState{Phase: ssh.Exited, Code: 2})["h1"]
	if want := "smoke test on localhost: 503"; fmt.Sprint(r.Err) != want {
		t.Errorf("got %v, want %s", r.Err, want)
	}
}

func TestUnreadFactsAreNamed(t *testing.T) {
	const (
		report = `{"host":"good","module":"setup"}
{"host":"down","unreachable":true}
{"host":"broken","module":"setup","failed":true}
{"host":"foreign","refused":"its marker says production"}
{"host":"foreign","unreachable":true}
`
		end = `{"end":true,"verdict":true}` + "\n"
	)
	for text, want := range map[string]string{
		report + end:  "[down broken]",
		report:        "[down broken absent]",
		report + `{"`: "[down broken absent]",
		"":            "[good down broken foreign absent]",
	} {
		if got := finished(t, "report", text).Unread([]string{"good", "down", "broken", "foreign", "absent"}); fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s, from %q", got, want, text)
		}
	}
}

func TestRollbackNamesServicesThatItDoesNotCheck(t *testing.T) {
	effects := []Effect{{Kind: File, Name: "/etc/ntp.conf"}, {Kind: Start, Name: "ntp"}, {Kind: Restart, Name: "swiftd"}}
	files, others := Lasting(Run{}.Lasting(effects, nil, nil), []fleet.Unit{{Name: "swiftd"}})
	if files != nil || fmt.Sprint(others) != "["+effects[1].Label()+"]" {
		t.Errorf("got %v and %v, want only the start of ntp", files, others)
	}
}
