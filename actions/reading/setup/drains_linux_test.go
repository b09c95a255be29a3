package setup

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
)

// balancerShell answers as a host whose HAProxy has two servers, and a socket of some level.
type balancerShell struct{ config, level, secondServer string }

func (balancerShell) Spec() fleet.Host { return fleet.Host{SSH: &fleet.SSH{}} }

func (b balancerShell) Output(ctx context.Context, script ssh.Script) ([]byte, error) {
	const mark = "ringside:answers\n"
	switch script.Name {
	case "web-servers":
		return []byte(mark + "haproxy haproxy -f " + b.config + "\n"), nil
	case "web-pools", "web-balancer":
		return []byte(mark + b.level + " /run/sock\n" +
			"shop,a,0,0,9,0,0,UP,0,9,9,0,0,0\nshop a 10.0.0.1 2 0 1 6 - 80\n" +
			"shop,b,0,0,9,0,0,UP,0,9,9,0,0,0\nshop b " + b.secondServer + " 2 0 1 6 - 81\n"), nil
	}
	return exec.CommandContext(ctx, "sh", append([]string{"-c", script.Text, script.Name}, script.Args...)...).Output()
}

func TestDrainIsProposedWhereTheSocketAllowsIt(t *testing.T) {
	for _, c := range []struct {
		shell balancerShell
		want  bool
		says  string
	}{
		{shell: balancerShell{level: "admin", secondServer: "10.0.0.2"}, want: true},
		{shell: balancerShell{level: "read-only", secondServer: "10.0.0.2"}, says: "level admin"},
		{shell: balancerShell{level: "admin", secondServer: "10.0.0.1"}},
	} {
		c.shell.config = writeHAProxyConfig(t)
		r := emptyHosts("lb")
		r[0].shell = c.shell
		r[0].Facts.Services.Items = []survey.Service{{Name: "haproxy"}}
		if got := propose(t, r, nil, "qa", c.says).Hosts[0].Drain; got != c.want {
			t.Errorf("%+v: got drain %t, want %t", c.shell, got, c.want)
		}
	}
}

func writeHAProxyConfig(t *testing.T) (path string) {
	path = filepath.Join(t.TempDir(), "haproxy.cfg")
	text := "global\n stats socket /run/sock\nlisten shop\n server a 10.0.0.1:80\n server b 10.0.0.2:81\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
