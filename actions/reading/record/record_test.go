package record

import (
	"cmp"
	"strings"
	"testing"

	"ringside/backends/docker"
)

func TestSealWithholdsSecrets(t *testing.T) {
	t.Parallel()
	define := func(queue string) (s docker.Spec) {
		s.Config.Env = []string{"QUEUE=" + queue, "THREADS=4", "DB_PASSWORD=spelled-out", "INNOCENT=from-dot-env", "URL=postgres://app:in-a-url@db/app"}
		s.Config.Cmd = []string{"worker", "--password", "on-the-line"}
		s.Files = []docker.File{{Target: "/run/secrets/key", Content: "abc1"}}
		return s
	}
	sealed := Seal(define("invoices"), "run", "invoices spelled-out postgres://app:in-a-url@db/app worker --password on-the-line")
	for _, secret := range []string{"spelled-out", "from-dot-env", "in-a-url", "on-the-line", `"abc1"`} {
		if strings.Contains(string(sealed), secret) {
			t.Errorf("the record has %s: %s", secret, sealed)
		}
	}

	if got, err := Unseal(sealed, "run", define("changed-since"), nil); err != nil || got.Sum("") != define("invoices").Sum("") {
		t.Errorf("got %+v, %v; want the settings as deployed", got, err)
	}
	if _, err := Unseal(sealed, "run", docker.Spec{}, nil); err == nil || !strings.Contains(err.Error(), "DB_PASSWORD") {
		t.Errorf("without any source: %v, want the variable's name", err)
	}
}

func TestRecordChoosesNoLocalFile(t *testing.T) {
	t.Parallel()
	sealed := Seal(docker.Spec{Files: []docker.File{{Target: "/conf", Source: "/elsewhere"}}}, "run", "")
	got, err := Unseal(sealed, "run", docker.Spec{Files: []docker.File{{Target: "/conf", Source: "/project/conf"}}}, nil)
	if err != nil || got.Files[0].Source != "/project/conf" {
		t.Errorf("got %+v, %v; want the Compose file's source", got.Files, err)
	}
}

func TestFailure(t *testing.T) {
	t.Parallel()
	for outcomes, want := range map[string]Trial{ // newest first; a and b have one digest
		"a-gate": Gate, "a+gate a-gate": "", "a+gate a-canary": Canary, "a+watch a-watch": "",
		"a+gate b-watch": Watch, "b-gate a+watch": "", "c-watch": "", "a-watch a+watch": Watch,
	} {
		h := History{Releases: []Release{{Run: "a", Digest: "1"}, {Run: "b", Digest: "1"}, {Run: "c", Digest: "2"}}}
		for o := range strings.FieldsSeq(outcomes) {
			h.Outcomes = append(h.Outcomes, Outcome{Release: o[:1], Failed: o[1] == '-', Trial: Trial(o[2:])})
		}
		if got := cmp.Or(h.Failure("a", "1"), &Outcome{}).Trial; got != want {
			t.Errorf("%s: got %q, want %q", outcomes, got, want)
		}
	}
}

func TestContractSurvivesTrimming(t *testing.T) {
	t.Parallel()
	h := History{Releases: []Release{{Run: "3"}, {Run: "2"}, {Run: "1", Contract: true}}}
	got, err := Parse(h.Trimmed(1, func(Release) bool { return false }).Label())
	if err != nil || len(got.Releases) != 2 || got.Contract() == nil {
		t.Errorf("got %+v, %v; want releases 3 and 1", got, err)
	}
}

func TestDamagedLabels(t *testing.T) {
	t.Parallel()
	for _, label := range []string{"", "{}", History{}.Label()[:12], History{Releases: []Release{{By: "\x1b[2J"}}}.Label()} {
		if h, err := Parse(label); err == nil {
			t.Errorf("%q was read as %+v", label, h)
		}
	}
}
