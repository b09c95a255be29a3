package fleet

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const bareService = "services:\n- {name: web, engines: ok, image: a/b, compose: {file: c}, "

func TestRoles(t *testing.T) {
	f, err := Parse("f", []byte(with(bareService+"roles: {migrate: job, mail: {kind: worker, engine: ok}}, hooks: {after_swap: 'notify a'}}")))
	if err != nil {
		t.Fatal(err)
	}
	s := f.Services[0]
	equal(t, "roles", s.Roles, []Role{{Name: "migrate", Kind: Job, Timeout: time.Hour}, {Name: "mail", Kind: Worker, Engine: "ok"}})
	equal(t, "hooks", s.Hooks, map[Hook][]string{AfterSwap: {"sh", "-c", "notify a"}})
	equal(t, "headless", s.Headless(), true)
}

func TestRoleProblems(t *testing.T) {
	const proxy = "traffic: {haproxy: {socket: /s, map: /m, key: k, blue: b, green: g}}"
	for more, want := range map[string]string{
		"drain: 1s":          `needs a value for "ports"`,
		"roles: {}":          `a service `,
		"roles: {a: job}":    "needs a worker or a singleton",
		"roles: {a: wroker}": "worker",
		"roles: {a: {kind: worker, timeout: 1m}}":                 "only a job has a timeout",
		"roles: {a: {kind: worker, engine: far}}":                 `"far" is not an engine of this service`,
		"roles: {a: worker}, ports: {blue: 1, green: 2}":          `needs a value for "traffic"`,
		"ports: {blue: 1, green: 2, count: 2}, " + proxy:          "127.0.0.1:2 on ok is already used by web blue",
		"ports: {blue: 1, green: 65535, count: 2}, " + proxy:      "ports above 65535",
		"roles: {web: job}, ports: {blue: 1, green: 2}, " + proxy: "already the web role",
	} {
		if _, err := Parse("f", []byte(with(bareService+more+"}"))); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", more, err, want)
		}
	}
}
