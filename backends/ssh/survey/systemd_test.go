package survey

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
)

const systemdUnits = `cd /etc/systemd/system
printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecReload=/bin/true\n' >once.service
printf '[Service]\nType=forking\nPIDFile=/run/forks.pid\nExecStart=/bin/sh -c "sleep infinity & echo $! >/run/forks.pid"\n' >forks.service
printf '[Service]\nExecStart=/bin/sleep infinity\nRestart=always\nRestartSec=0\n' >again.service
printf '[Service]\nExecStart=/bin/false\nRestart=always\nRestartSec=1h\n' >waits.service
mkdir -p swiftd.service.d /etc/app.d /srv/1 /srv/2 /srv/secret
touch /etc/app.d/a.conf /etc/app.d/b.conf /etc/app.d/c.conf /srv/1/conf /srv/2/conf /srv/secret/conf
ln -s 1 /srv/current
ln -s ../srv/current/conf /etc/release.conf
ln -s /srv/secret/conf /etc/secret.conf
systemctl daemon-reload
systemctl restart swiftd`

func TestRealSystemd(t *testing.T) {
	t.Parallel()
	rig := sshtest.Systemd(t)
	rig.Reset("s002")
	rig.In("s002", systemdUnits)
	root := rig.As("ops", "s002")
	root.SSH.Sudo = true
	hosts := newSource(t, &fleet.Fleet{Hosts: []fleet.Host{rig.As("guest", "s002"), root}}).Hosts
	const same, other, none = "the same life", "another life", "no life"
	const old, edit, restart = "is using an old configuration", "echo more >>/etc/swiftd.conf; ", "systemctl restart swiftd"
	lives := map[string]int{}
	for _, c := range []struct {
		unit, do, want, life string
		sudo                 bool
	}{
		{unit: "swiftd", life: other},
		{unit: "swiftd", do: edit, want: old, life: same},
		{unit: "swiftd", do: edit + "systemctl reload swiftd", life: same},
		{unit: "swiftd", do: "systemctl daemon-reload", life: same},
		{unit: "swiftd", do: "echo invalid >/etc/swiftd.conf; ! systemctl reload swiftd", want: old, life: same},
		{unit: "swiftd", do: "echo crash >/etc/swiftd.conf; " + restart, want: "is stopped: it failed", life: none},
		{unit: "swiftd", do: "echo >/etc/swiftd.conf; " + restart, life: other},
		{unit: "swiftd", do: "printf '[Service]\\nNice=1\\n' >/etc/systemd/system/swiftd.service.d/a.conf; " + restart, want: old, life: other},
		{unit: "swiftd", do: "systemctl daemon-reload; " + restart, life: other},
		{unit: "swiftd", do: "echo Nice=2 >>/etc/systemd/system/swiftd.service.d/a.conf; systemctl daemon-reload; systemctl reload swiftd", want: old, life: same},
		{unit: "swiftd", do: restart, life: other},
		{unit: "swiftd", do: "touch /etc/app.d/.a.conf.swp; rm /etc/app.d/.a.conf.swp", want: "may have lost a file", life: same},
		{unit: "swiftd", do: "touch /etc/app.d/README", want: "may have lost a file", life: same},
		{unit: "swiftd", do: "rm /etc/app.d/a.conf", want: "may have lost a file", life: same},
		{unit: "swiftd", do: restart, life: other},
		{unit: "swiftd", do: "mv /etc/app.d/b.conf /etc/app.d/b.conf.off", want: "may have lost a file", life: same},
		{unit: "swiftd", do: restart, life: other},
		{unit: "swiftd", do: "ln -sfn 2 /srv/current", want: old, life: same},
		{unit: "swiftd", do: "chmod 711 /etc/app.d; " + restart, want: "cannot check swiftd: this user cannot read /etc/app.d", life: other},
		{unit: "swiftd", sudo: true, life: same},
		{unit: "swiftd", do: "chmod 755 /etc/app.d; chmod 700 /srv/secret; " + restart, want: "Permission denied", life: other},
		{unit: "once", want: "once is stopped", life: none},
		{unit: "once", do: "systemctl start once", life: other},
		{unit: "once", do: "touch /etc/swiftd.conf", want: old, life: same},
		{unit: "once", do: "systemctl reload once", life: same},
		{unit: "once", do: "systemctl restart once", life: other},
		{unit: "forks", do: "systemctl start forks", life: other},
		{unit: "again", do: "systemctl start again", life: other},
		{unit: "again", do: "systemctl kill -s KILL again", want: "was restarted by systemd", life: other},
		{unit: "again", do: "systemctl kill -s KILL again", want: "keeps restarting", life: other},
		{unit: "waits", do: "systemctl start waits", want: "waits to be restarted", life: none},
		{unit: "swfitd", want: "is not found", life: none},
	} {
		spec, h := fleet.Unit{Name: c.unit, Systemd: c.unit, Files: []string{"/etc/swiftd.conf"}}, hosts[0]
		if c.unit == "swiftd" {
			spec.Files = append(spec.Files, "/etc/app.d/*.conf", "/etc/release.conf", "/etc/secret.conf")
		}
		if c.sudo {
			h = hosts[1]
		}
		rig.In("s002", "sleep 0.1; "+c.do) // longer than clockError
		var u Unit
		sshtest.Until(t, fmt.Sprintf("%q and %s after %s", c.want, c.life, c.do), func() bool {
			f, err := h.read(t.Context(), Detail{Units: []fleet.Unit{spec}})
			if err != nil {
				t.Fatal(err)
			}
			u = f.Units[0]
			got, life := strings.Join(texts(f), "; "), other
			if u.Life() == 0 {
				life = none
			} else if u.Life() == lives[c.unit] {
				life = same
			}
			return strings.Contains(got, c.want) && (c.want != "" || got == "") && life == c.life
		})
		if pid := strings.TrimSpace(rig.In("s002", "systemctl show --value -p MainPID "+c.unit)); pid != "0" && pid != fmt.Sprint(u.Life()) {
			t.Errorf("after %s: life %d, but process %s", c.do, u.Life(), pid)
		}
		lives[c.unit] = u.Life()
	}
}
