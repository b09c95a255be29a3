package fleet

import (
	"slices"
	"strings"
	"testing"
)

func TestEnginesFollowTheInventory(t *testing.T) {
	f, err := Parse("f", []byte(`
environment: development
hosts_from: {command: list}
engines: [{hosts: "web[1-2]"}, {hosts: web1, name: own, environment: qa}]
services: [{name: jobs, engines: web1, image: a, compose: {file: c}, roles: {a: worker}}]`))
	if err != nil {
		t.Fatal(err)
	}

	login := &SSH{Address: "10.0.0.1", User: "ops", Sudo: true, Extra: "ProxyJump=gate\n"}
	with := f.With([]Host{{Name: "web1", Environment: "production", SSH: login}})
	if e := with.Engines[0]; e.Address != "ssh://ops@10.0.0.1" || e.Login.SSH != login || !e.Sudo {
		t.Errorf("got %+v, want the login of web1", e)
	}
	got := []string{with.Engines[0].Environment, with.Engines[2].Environment, with.Services[0].Environment, f.Services[0].Environment}
	if want := []string{"production", "qa", "production", "development"}; !slices.Equal(got, want) {
		t.Errorf("got the environments %q, want %q", got, want)
	}
	if e := with.Engines[1]; !e.LacksLogin() || e.Address != "ssh://" {
		t.Errorf("got %+v, want no way to a host that is not listed", e)
	}
}

func TestMistakesInEnginesOnHosts(t *testing.T) {
	for entries, want := range map[string]string{
		`{hosts: web3}`:                      `"web3"`,
		`{hosts: bare}`:                      "has no SSH address",
		`{hosts: "web[1-2]", name: x}`:       "would have the same name",
		`{hosts: "web[1-2]"}, {hosts: web2}`: "already defined",
		`{hosts: web1, plain: true}`:         "only for tcp://",
		`{address: "ssh://web1"}`:            `needs a value for "name"`,
	} {
		_, err := Parse("f", []byte(`hosts: [{name: "web[1-2]", ssh: {address: "{name}"}}, {name: bare}]`+"\nengines: ["+entries+"]"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", entries, err, want)
		}
	}
}
