package fleet

import (
	"strings"
	"testing"
)

const withHook = "hosts: [{name: a}]\ncredentials: {hook: {password: {env: HOOK}}}\n"

func TestReceiversSurviveTheStarter(t *testing.T) {
	want, err := Parse("f", []byte(withHook+`environment: staging
heartbeat: {url_from: hook}
notify:
  - {name: phone, type: ntfy, url_from: hook, only_critical: yes, environment: prod}
  - {name: bot, type: telegram, credential: hook, chat: -1001234567890}
  - {name: mail, type: email, url: "smtps://mail.example", from: "Ops <a@example.com>", to: b@example.com}
  - {name: log, type: command, command: "cat >>log"}`))
	if err != nil {
		t.Fatal(err)
	}
	got, err := Parse("f", Starter(want))
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "receivers", got.Receivers, want.Receivers)
	equal(t, "heartbeat", got.Heartbeat, &Destination{URLFrom: "hook"})
	equal(t, "chat", got.Receivers[1].Chat, "-1001234567890")

	phone := got.Receivers[0]
	for environment, wanted := range map[string]bool{"Production": true, "prod-eu": true, "": true, "staging": false} {
		equal(t, "critical in "+environment, phone.Wants(environment, true), wanted)
		equal(t, "warning in "+environment, phone.Wants(environment, false), false)
		equal(t, "no filter in "+environment, got.Receivers[1].Wants(environment, false), true)
	}
}

func TestBadReceiversAreExplainedWithoutTheirSecrets(t *testing.T) {
	for text, want := range map[string]string{
		`notify: [{name: a, type: slack, url: "https://chat.example/hush"}]`:                   "url_from:",
		"notify:\n- name: a\n  type: slack\n  url_from: https://chat.example/hush":             "name of a credential",
		`notify: [{name: a, type: ntfy}]`:                                                      `needs a value for "url_from"`,
		`notify: [{name: a, type: ntfy, url: "ntfy.example/hush"}]`:                            "must start with https://",
		`notify: [{name: a, type: ntfy, url: "https://u:hush@ntfy.example/a"}]`:                "has a login",
		`notify: [{name: a, type: ntfy, url: "https://ntfy.example/a", url_from: hook}]`:       "use only one",
		`notify: [{name: a, type: ntfy, url_from: hook, chat: 1}]`:                             "does not apply",
		`notify: [{name: a, type: ntfy, url_from: hook, environment: stagign}]`:                "unknown environment",
		`notify: [{name: a, type: telegram, credential: "12:hush", chat: 1}]`:                  "unknown credential",
		`notify: [{name: a, type: email, url: "smtp://m", from: a@b, to: "a@b, c@d"}]`:         "one e-mail address",
		`notify: [{name: a, type: command, command: a}, {name: a, type: command, command: b}]`: "already defined",
		`heartbeat: https://beat.example/hush`:                                                 "url_from",
		`heartbeat: {url: "https://beat.example/hush"}`:                                        "url_from",
	} {
		_, err := Parse("f", []byte(withHook+text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: got %v, want %q and no secret", text, err, want)
		}
	}
}
