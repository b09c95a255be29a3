package change

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

var playbookStore = &Store{Change: fleet.Change{Name: "shop", Playbook: "site.yml"}}

func parseOptions(t *testing.T, tags string, vars ...string) Options {
	t.Helper()
	o, err := playbookStore.ParseOptions(vars, tags, "")
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestOptionsAreShownAndStoredWithoutSecrets(t *testing.T) {
	const commit = "3f9a1c07be52d8846a0b7c19e4f5d2a3b6c8e901"
	for typed, want := range map[string]string{
		`release=2 note="two words"`:                "note=two words release=2",
		"release=" + commit:                         "release=" + commit,
		"db_password={{ vault_db }}":                "db_password={{ vault_db }}",
		"release=2 db_password='hunter2222 x'":      "db_password=******** release=2",
		`{"db": {"password": "hunter2222"}}`:        "db.password=********",
		"{ports: [80], api_token: hunter2222}":      "api_token=******** ports.0=80",
		"database=postgres://app:hunter2222@db/app": "database=postgres://app:********@db/app",
	} {
		o := parseOptions(t, "", typed)
		if got := o.String(); got != want || !slices.Equal(o.args(), []string{"--extra-vars=" + typed}) {
			t.Errorf("%s: got %q and the arguments %q, want %q and what was typed", typed, got, o.args(), want)
		}

		stored, _ := json.Marshal(o)
		if strings.Contains(string(stored)+o.key(), "hunter") {
			t.Errorf("%s: the secret is in %s or %s", typed, stored, o.key())
		}

		var read Options
		if err := json.Unmarshal(stored, &read); err != nil {
			t.Fatal(err)
		}
		if isSecret := strings.Contains(typed, "hunter"); read.AreSecretsLost() != isSecret {
			t.Errorf("%s: got lost secrets: %v, want %v", typed, read.AreSecretsLost(), isSecret)
		}
	}
}

func TestAnsibleNeverStartsWithoutItsSecrets(t *testing.T) {
	err := playbookStore.Play(playbookStore.Change, "run", "attempt2").Start(Order{Options: Options{HasSecrets: true}})
	if !errors.Is(err, ErrSecretsLost) {
		t.Errorf("got %v, want %v", err, ErrSecretsLost)
	}
}

func TestOptionsAreRefused(t *testing.T) {
	for _, c := range []struct {
		change      fleet.Change
		typed, want string
	}{
		{playbookStore.Change, "", "is empty"},
		{playbookStore.Change, "password=hunter 2222", "NAME=VALUE"},
		{playbookStore.Change, `{"password": "hunter`, "neither JSON nor YAML"},
		{playbookStore.Change, "@missing.yml", "cannot read"},
		{fleet.Change{Ansible: "site.yml"}, "password=hunter2222", "stored on each host"},
		{fleet.Change{Ansible: "site.yml"}, "@../vars.yml", "only the files in the change's directory"},
		{fleet.Change{Puppet: "site.pp"}, "release=2", "not a playbook"},
	} {
		_, err := (&Store{Change: c.change}).ParseOptions([]string{c.typed}, "", "")
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%q: got %v, want %q and no value", c.typed, err, c.want)
		}
	}
}

func TestAPreviewServesOnlyItsOwnOptions(t *testing.T) {
	file := filepath.Join(t.TempDir(), "vars.yml")
	withFile := func(text string) Options {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return parseOptions(t, "", "@"+file)
	}

	seen := map[string]bool{}
	for _, o := range []Options{{}, parseOptions(t, "app"), parseOptions(t, "", "release=1"), parseOptions(t, "", "release=2"),
		parseOptions(t, "", "token=hunter2222"), parseOptions(t, "", "token=hunter3333"), withFile("a: 1"), withFile("a: 2")} {
		key := (&Facts{Options: o}).Key()
		if seen[key] {
			t.Errorf("%s has the key of other options: %s", o, key)
		}
		seen[key] = true
	}
}

func TestStagingTestsTagsAndNamesOtherValues(t *testing.T) {
	staging := fleet.Change{Playbook: "site.yml", Environment: "staging"}
	for _, c := range []struct {
		name        string
		tested      []Options
		given       Options
		isVerified  bool
		differences string
	}{
		{"the same", []Options{parseOptions(t, "a,b", "release=2")}, parseOptions(t, "b, a", `{"release": 2}`), true, ""},
		{"another value", []Options{parseOptions(t, "", "release=2 x=1")}, parseOptions(t, "", "release=3 x=1"), true, "release is 3, tested with 2"},
		{"a missing value", []Options{parseOptions(t, "", "release=2")}, Options{}, true, "release is not given, but was in the test"},
		{"a secret", []Options{parseOptions(t, "", "token=hunter2222")}, parseOptions(t, "", "token=hunter3333"), true, "token is secret, and was not compared"},
		{"other tags", []Options{parseOptions(t, "a")}, parseOptions(t, "b"), false, ""},
		{"only a part was tested", []Options{parseOptions(t, "a")}, Options{}, false, ""},
		{"only the whole was tested", []Options{{}}, parseOptions(t, "a"), false, ""},
		{"the whole and then a part", []Options{{}, parseOptions(t, "a")}, Options{}, true, ""},
	} {
		var r Record
		for _, o := range c.tested {
			r.NoteApplied(staging, "1", o)
		}

		f := &Facts{Change: playbookStore.Change, Revision: "1", Options: c.given}
		tests := []*Facts{{Change: staging, Records: map[string]Record{"a": r}}}
		isVerified, differences := Verified(f, tests), strings.Join(CompareWithTest(f, tests), "; ")
		if isVerified != c.isVerified || differences != c.differences {
			t.Errorf("%s: got %v and %q, want %v and %q", c.name, isVerified, differences, c.isVerified, c.differences)
		}
	}
}
