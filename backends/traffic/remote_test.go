package traffic_test

import (
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/sshtest"
	"ringside/backends/traffic"
	"ringside/backends/traffic/traffictest"
)

// The proxies run on a host whose files and processes are not visible from this machine.
func TestRealOverSSH(t *testing.T) {
	const host = "h003"
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			hosts := sshtest.Real(t)
			pool := ssh.NewPool([]fleet.Host{hosts.Host(host)}, "")
			defer pool.Close()
			r := &rig{blue: traffictest.StartApp(t, "blue", "127.0.0.1:0"), green: traffictest.StartApp(t, "green", "127.0.0.1:0")}
			r.real = traffictest.StartProxiesIn(t, hosts.Command(host), r.blue.Address, r.green.Address, kind)
			spec := r.real.Traffic(kind)
			if spec.SSH = host; spec.Nginx != nil {
				spec.Nginx.Tells = "" // so that it has to inspect the processes
			}
			r.Proxy = traffic.New(fleet.Service{Name: "demo", Gate: fleet.Gate{Path: "/healthz"}}, spec, pool.All()...)
			until(t, "blue live and both colours ready", func() bool {
				v := r.look(t)
				return v.Live == fleet.Blue && v.Blue.Serves() && v.Green.Serves()
			})

			load := traffictest.Standard(spec.URL).Start(t)
			load.Warm(t)
			for _, to := range []fleet.Colour{fleet.Green, fleet.Blue, fleet.Green} {
				r.must(t, r.Switch(soon(t), to.Other(), to))
				if v := r.look(t); v.Live != to || !v.Agrees() || v.Unseen != "" {
					t.Fatalf("after the switch to %s: %+v", to, v)
				}
				before := load.Result().By[string(to)]
				until(t, "requests for "+string(to), func() bool { return load.Result().By[string(to)] > before+20 })
			}
			if v := r.look(t); kind != "caddy" && v.Blue.Sessions <= 0 {
				t.Errorf("the streams that are still on blue were not counted: %+v", v)
			}
			if v := r.look(t); kind != "caddy" && (v.Green.Requests < 20 || v.Green.Errors != 0) {
				t.Errorf("green's responses were not counted: %+v", v)
			}
			if res := load.Stop(); res.Unexpected(kind, 3) > 0 {
				t.Errorf("%d of %d requests failed, the first: %s", res.Failed, res.Requests, res.First)
			}

			if kind == "nginx" {
				hosts.In(host, "echo nonsense >>"+spec.Nginx.Config)
				err := r.Switch(soon(t), fleet.Green, fleet.Blue)
				if v := r.look(t); err == nil || !strings.Contains(err.Error(), "nginx.conf") || v.Kept != fleet.Green || v.Live != fleet.Green {
					t.Errorf("with a broken configuration: %v, %+v", err, v)
				}
			}
			if kind == "haproxy" {
				hosts.In(host, "grep be_green "+spec.HAProxy.File+"; rm "+spec.HAProxy.Socket)
				if _, err := r.Look(soon(t)); err == nil || !strings.Contains(err.Error(), "host h003") {
					t.Errorf("without its socket: %v", err)
				}
			}
		})
	}
}
