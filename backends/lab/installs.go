package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/sshd"
)

// The demo's new servers. One hangs on its first boot because its switch port is in the
// wrong VLAN.
const firstNew, lastNew, hangs = 121, 132, 127

const burnIn = "1..4\nok 1 - 24 disks answer\nok 2 - memory matches the order\nok 3 - both links are up\nok 4 - swiftd listens\n"

// AddInstalls turns twelve of the demo's hosts into new, powered-off servers, and adds the
// profile and the change used to install them.
func (l *Lab) AddInstalls(f *fleet.Fleet) error {
	dir := filepath.Join(l.opts.Dir, "install")
	log, machines := filepath.Join(dir, "boot.log"), ""
	for i := range f.Hosts {
		h, n := &f.Hosts[i], 0
		if _, err := fmt.Sscanf(h.Name, "sw%d", &n); err != nil || n < firstNew || n > lastNew {
			continue
		}
		h.Tags, h.Environment = append(slices.Clone(h.Tags), "new"), "verification"
		mac := fmt.Sprintf("3c:ec:ef:07:00:%02x", n)
		machines += h.Name + " " + mac + " " + l.BMC(h.Name).UUID() + "\n"
		if _, boots := l.BMC(h.Name).Booted(); boots == 0 {
			startSSH := func() {}
			if n == hangs { // a retry needs the host's own word that it has no system
				var err error
				if h.SSH, startSSH, err = l.sshd.Booting(h.Name); err != nil {
					return err
				}
			}
			l.BMC(h.Name).Unbox(func(attempt int) []bmc.Moment {
				return l.netboot(log, *h, n, mac, n == hangs && attempt == 1, startSSH)
			})
		}
	}
	fleet.Changes.Set(f, append(fleet.Changes.Of(f), fleet.Change{Name: "base", Hosts: []string{"tag:new"}, Environment: "verification", Directory: filepath.Join(dir, "base"), Puppet: "site.pp", Settle: "1s"})...)
	fleet.Profiles.Set(f, fleet.Profile{Name: "storage", Machines: filepath.Join(dir, "machines.txt"), Logs: []string{log}, Report: "/report",
		AnswersWithin: 12 * time.Second, Change: "base", Tests: "cat /var/log/burn-in.tap"})
	return errors.Join(os.MkdirAll(filepath.Join(dir, "base"), 0o700), os.WriteFile(log, nil, 0o600), os.WriteFile(filepath.Join(dir, "machines.txt"), []byte(machines), 0o600),
		os.WriteFile(filepath.Join(dir, "base", "site.pp"), []byte("# new hosts\n"+sshd.Manifest), 0o600))
}

// netboot simulates one boot of a new server, as seen by its console, dnsmasq and nginx.
func (l *Lab) netboot(log string, h fleet.Host, n int, mac string, hang bool, startSSH func()) []bmc.Moment {
	network := "10.30.7"
	if hang {
		network = "10.31.7"
	}
	ip, own := fmt.Sprint(network, ".", n), time.Duration(n*7%12)*250*time.Millisecond
	logs := func(layout, format string, args ...any) func(time.Time) {
		return func(at time.Time) {
			if f, err := os.OpenFile(log, os.O_APPEND|os.O_WRONLY, 0); err == nil { // the log is removed when the lab closes
				fmt.Fprintf(f, format+"\n", append([]any{at.Format(layout)}, args...)...)
				f.Close()
			}
		}
	}
	get := func(path string) func(time.Time) {
		return logs("02/Jan/2006:15:04:05 -0700", `%[2]s - - [%[1]s] "GET %[3]s HTTP/1.1" 200 512 "-" "-"`, ip, path)
	}
	boot := []bmc.Moment{
		{After: time.Second + own, Console: "iPXE 1.21.1\r\nConfiguring (net0 " + mac + ")... ok", Do: logs(time.Stamp, "%s dnsmasq-dhcp[812]: DHCPACK(bond0) %s %s", ip, mac)},
		{After: 1500 * time.Millisecond, Console: "vmlinuz... ok\r\ninitrd.gz... ok", Do: get("/debian/vmlinuz")},
		{After: time.Second, Console: "[    0.00] Linux version 6.1.0-42-amd64\r\n[    2.13] 24 disks found\r\n[    4.81] ixgbe 0000:3b:00.0 eth0: link is up, 10 Gbps\r\n" +
			"Address " + ip + "/24 from DHCP, gateway " + network + ".1\r\nGetting http://10.30.0.5/ks/" + h.Name + " ..."},
	}
	if hang {
		return append(boot, bmc.Moment{After: 2 * time.Second, Console: "wget: can't connect to remote host (10.30.0.5): No route to host"})
	}
	return append(boot,
		bmc.Moment{After: time.Second, Console: "Partitioning /dev/md0\r\nInstalling the base system", Do: get("/ks/" + h.Name)},
		bmc.Moment{After: 4*time.Second + 2*own, Console: "Installation complete; rebooting", Do: get("/report")},
		bmc.Moment{After: 1500 * time.Millisecond, Console: h.Name + " login:", Up: true, Do: func(time.Time) {
			l.systems[h.Name].Install(map[string]string{fleet.MarkerFile: string(fleet.Marker("").For(h)) + "\n", "/var/log/burn-in.tap": burnIn})
			startSSH()
		}})
}
