package webserver

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestUpstreamsAndLogs(t *testing.T) {
	for _, c := range []struct{ command, text, upstream, log string }{
		{"nginx", "http { access_log /srv/a.log main; upstream a { server 192.0.2.1:80; } } # server old:80;", "192.0.2.1", "/srv/a.log"},
		{"nginx", "http { access_log /dev/stdout; server { location / { fastcgi_pass [2001:db8::1]:9000; } } }", "2001:db8::1", "/var/log/nginx/access.log"},
		{"haproxy -f /x", "backend a\n server one App1:80 check\n #server two old:80", "app1", "/var/log/haproxy.log"},
		{"apache2", "ProxyPass / \"http://app1/\"\nCustomLog ${APACHE_LOG_DIR}/a.log combined", "app1", "/var/log/apache2/a.log"},
		{"caddy", "a.test {\n reverse_proxy app1:80 app2:80\n log {\n output file /srv/a.log\n }\n}", "app2", "/srv/a.log"},
	} {
		got, _ := serverWith(c.command, func(context.Context, string) ([]string, error) { return []string{c.text}, nil }).ReadSetup(t.Context())
		pools := fmt.Sprintf("%+v", got.Pools)
		if !strings.Contains(pools, "Host:"+c.upstream+" ") || strings.Contains(pools, "old") || slices.Index(got.Logs, c.log) != 0 {
			t.Errorf("%s: got %+v, want %s and %s", c.command, got, c.upstream, c.log)
		}
	}
}

func TestOnlyPortsThatGetHTTPAreLocalUpstreams(t *testing.T) {
	for _, c := range []struct{ command, text string }{
		{"nginx", "http { server { location /a { proxy_pass http://127.0.0.1:3000/; } location / { fastcgi_pass 127.0.0.1:9000; } } }"},
		{"nginx", "http { upstream app { server localhost:3000; } server { proxy_pass http://app; } } stream { server { proxy_pass 127.0.0.1:6379; } }"},
		{"nginx", "proxy_pass http://[::1]:3000; proxy_pass https://localhost:8443; proxy_pass http://other:80; # proxy_pass http://localhost:1;"},
		{"apache2", "ProxyPass / \"http://localhost:3000/\"\nProxyPass /j ajp://localhost:8009/"},
		{"caddy", "a.test {\n reverse_proxy /api/* :3000\n php_fastcgi localhost:9000\n}"},
		{"haproxy -f /x", "defaults\n mode http\nlisten db\n server a 127.0.0.1:5432\n mode tcp\nbackend b\n server a 127.0.0.1:3000 check\n server b :443 ssl"},
	} {
		got, _ := serverWith(c.command, func(context.Context, string) ([]string, error) { return []string{c.text}, nil }).ReadSetup(t.Context())
		if !slices.Equal(got.LocalPorts, []int{3000}) {
			t.Errorf("%s: got %v, want only 3000", c.text, got.LocalPorts)
		}
	}
}

func TestEachProxyNamesItsPools(t *testing.T) {
	for _, c := range []struct{ command, text string }{
		{"nginx", "http { server { location / { proxy_pass http://Shop/; } } upstream Shop { server a; server b:80; server unix:/run/x; } }"},
		{"nginx", "\ufeffstream {\r\n upstream db { server a:80; server b:80 backup; } }"},
		{"haproxy -f /x", "peers p\n server c c:1\nlisten shop\r\n server one a:80\r\n server two ipv4@b:80 check"},
		{"apache2", "<Proxy \"balancer://shop\">\nBalancerMember http://a:80\nBalancerMember http://b:80\n</Proxy>\nProxyPass / balancer://shop/"},
		{"caddy", "x.test {\n reverse_proxy @api a:80 {\n to b:80\n }\n}"},
		{"caddy", `{"handle": [{"upstreams": [{"dial": "a:80"}, {"dial": "b:80"}]}]}`},
		{"traefik", "http: {services: {shop: {loadBalancer: {servers: [{url: 'http://a:80'}, {url: 'http://b:80'}]}}}}"},
		{"traefik", "[[http.services.s.loadBalancer.servers]]\nurl = \"http://a:80\"\n[[http.services.s.loadBalancer.servers]]\nurl = \"http://b:80\""},
	} {
		setup, _ := serverWith(c.command, func(context.Context, string) ([]string, error) { return []string{c.text}, nil }).ReadSetup(t.Context())
		got := ""
		for _, pool := range setup.Pools {
			for _, m := range pool.Members {
				got += fmt.Sprint(m.Host, m.Port)
			}
			got += ";"
		}
		if got != "a80b80;" {
			t.Errorf("%s: got %q, want one pool of a and b", c.text, got)
		}
	}
}

func TestAServersStateComesFromSocketOrJournal(t *testing.T) {
	fromSocket := func(name, status string, weight int) string {
		return fmt.Sprintf("admin /run/sock\nshop,%s,0,0,9,0,0,%s,0,9,9,0,0,0\nshop %[1]s 10.0.0.1 2 0 %[3]d 6 - 80", name, status, weight)
	}
	for out, want := range map[string]MemberState{
		fromSocket("a", "UP", 1):                               Up,
		fromSocket("a", "no check", 1):                         Up,
		fromSocket("a", "UP 2/3", 1):                           Failing,
		fromSocket("a", "DOWN 1/2", 1):                         Down,
		fromSocket("a", "MAINT", 1):                            Drained,
		fromSocket("b", "UP", 1):                               Unlisted,
		fromSocket("a", "UP", 0):                               Drained,
		"journal\n":                                            Up,
		"journal\nServer shop/a is DOWN":                       Down,
		"journal\nServer shop/a is DOWN\nServer shop/a is UP":  Up,
		"journal\nServer shop/a is DOWN\nNew worker":           Up,
		"journal\nServer shop/a is going DOWN for maintenance": Drained,
		"journal\nServer shop/a is UP/READY ":                  Up,
	} {
		if states, err := parsePoolStates(out); err != nil || states.Of("shop/a") != want {
			t.Errorf("%q: got %q (%v), want %q", out, states.Of("shop/a"), err, want)
		}
	}
}

func TestAServerWithoutWeightIsOff(t *testing.T) {
	for options, want := range map[string]bool{
		"check weight 0":     true,
		"weight 0 enabled":   true,
		"disabled weight 5":  true,
		"weight 0 weight 10": false,
	} {
		var m Member
		m.applyHAProxyOptions(strings.Fields(options))
		if m.Off != want {
			t.Errorf("%s: got %t, want %t", options, m.Off, want)
		}
	}
}

func TestBackupServersAreKnown(t *testing.T) {
	for command, text := range map[string]string{
		"nginx":         "http { upstream shop { server a; server b backup; } }",
		"haproxy -f /x": "backend shop\n default-server backup\n server one a:80 no-backup\n server two b:80 check",
		"apache2":       "<Proxy balancer://shop>\nBalancerMember http://a status=-H\nBalancerMember http://b status=+H\n</Proxy>",
	} {
		setup, _ := serverWith(command, func(context.Context, string) ([]string, error) { return []string{text}, nil }).ReadSetup(t.Context())
		if m := setup.Pools[0].Members; m[0].Backup || !m[1].Backup {
			t.Errorf("%s: got %+v, want only b as a backup", command, m)
		}
	}
}

func TestHAProxysCountsAreJudgedLikeALog(t *testing.T) {
	before := Counts{Requests: 5000, Errors: 5}.Mark()
	for name, c := range map[string]struct {
		now, lastError     Counts
		isSuspect, isWorse bool
	}{
		"no new errors":          {now: Counts{5100, 5}},
		"a sixth fails":          {now: Counts{5120, 25}, lastError: Counts{5120, 25}, isSuspect: true, isWorse: true},
		"too few to tell":        {now: Counts{5004, 6}, lastError: Counts{5004, 6}, isSuspect: true},
		"a burst that has ended": {now: Counts{5100, 15}, lastError: Counts{5010, 15}},
		"a reload":               {now: Counts{30, 0}},
	} {
		r := c.now.AsLog(LogQuery{Before: before, From: before}, c.lastError.Mark())
		if r.AreSuspect() != c.isSuspect || r.AreWorse() != c.isWorse {
			t.Errorf("%s: got suspect %t and worse %t, want %t and %t", name, r.AreSuspect(), r.AreWorse(), c.isSuspect, c.isWorse)
		}
	}
}

func TestStreamsAreToldFromRequests(t *testing.T) {
	for session, want := range map[string]int{
		"tcp - - 113 3s":                  1,
		"http MSG_TUNNEL 0xcc 197 4s":     1,
		"http MSG_DATA 0x0e 176 1m26s":    1,
		"http MSG_DATA 0x0e 9000000 2d3h": 1,
		"http MSG_DATA 0x0e 400000 40s":   0,
		"http MSG_DATA 0x0d 176 1m26s":    0,
		"http MSG_RPBEFORE 0x00 0 50s":    0,
		"http MSG_DATA 0x0e - 50s":        0,
	} {
		if got := countStreams("shop/a " + session + "\n")["shop/a"]; got != want {
			t.Errorf("%s: got %d streams, want %d", session, got, want)
		}
	}
}
