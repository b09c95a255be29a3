package survey

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/sshtest"
)

var swiftd = fleet.Unit{Name: "swiftd", PIDFile: "/run/swiftd.pid", Files: []string{"/etc/swift*.conf"}}

func newSource(t testing.TB, f *fleet.Fleet) *Source {
	pool := ssh.NewPool(f.Hosts, "")
	t.Cleanup(func() { pool.Close() })
	return NewSource(f, pool)
}

// texts returns the findings, except those that depend on the machine running the test.
func texts(f *Facts, ignore ...string) (out []string) {
	for _, x := range f.Findings {
		if x.Kind != KindSlow && !slices.Contains(ignore, x.Kind) {
			out = append(out, x.Text)
		}
	}
	return out
}

func TestScript(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	for file, text := range map[string]string{
		"etc/ringside/marker":                                 "environment=verification\x1b]0;title\a\nhost=h1",
		"boot/vmlinuz-999.9.0-1-amd64":                        "",
		"boot/vmlinuz-999.10.0-1-amd64":                       "",
		"sys/class/net/bond0/bonding/mode":                    "active-backup 1",
		"sys/class/net/bond0/bonding/slaves":                  "eth1 eth0",
		"sys/class/net/bond0/bonding/active_slave":            "eth0",
		"sys/class/net/eth0/bonding_slave/mii_status":         "up",
		"sys/class/net/eth1/bonding_slave/mii_status":         "down",
		"sys/class/net/eth1/bonding_slave/link_failure_count": "3",
	} {
		farm.Write("h1", file, text+"\n")
	}
	farm.Script("h1", "systemctl", fmt.Sprintf("[ $5 = gone ] && echo MainPID=0 || echo MainPID=%d", os.Getpid()))
	conf := farm.Path("h1", "etc/a b.conf")
	units := []fleet.Unit{{Name: "gone", Systemd: "gone"}, {Name: "old", Systemd: "old", Files: []string{"/nowhere", farm.Path("h1", "etc/* b.conf")}}, {Name: "fine", Systemd: "fine"}}
	h := newSource(t, &fleet.Fleet{Hosts: farm.Hosts}).Hosts[0]
	var f *Facts
	sshtest.Until(t, "a file newer than this process", func() bool {
		farm.Write("h1", "etc/a b.conf", "")
		os.Chtimes(conf, time.Unix(0, 0), time.Unix(0, 0))
		var err error
		if f, err = h.read(t.Context(), Detail{Units: units}); err != nil {
			t.Fatal(err)
		}
		return f.Units[1].State != Running
	})
	want := []string{"gone is stopped", "marker says verification, should be development", "old is using an old configuration: restart due", "old lacks /nowhere",
		"bond0 lost eth1; traffic now uses eth0", "reboot due: runs " + f.Kernel + ", has 999.10.0-1-amd64"}
	if got := texts(f, KindDisk); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	if f.Uptime <= 0 || f.Units[1].File != conf || f.Bonds[0].Legs[1] != (Leg{"eth1", false, 3}) {
		t.Errorf("%+v", f)
	}
}

func TestAReadingIdentifiesTheMachine(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	const uuid = "4c4c4544-0042-3510-8052-b4c04f4d4e32"
	for file, text := range map[string]string{
		"dmi/id/product_uuid":    uuid,
		"net/docker0/address":    "02:42:00:00:00:01",
		"net/eth0/device/vendor": "", "net/eth0/address": "3c:ec:ef:00:00:01", "net/eth0/addr_assign_type": "0",
		"net/eth1/device/vendor": "", "net/eth1/address": "3c:ec:ef:00:00:01", "net/eth1/addr_assign_type": "3", "net/eth1/bonding_slave/perm_hwaddr": "3c:ec:ef:00:00:02",
		"net/eth2/device/vendor": "", "net/eth2/address": "6a:00:00:00:00:03", "net/eth2/addr_assign_type": "1",
	} {
		farm.Write("h1", "sys/class/"+file, text+"\n")
	}
	s := newSource(t, &fleet.Fleet{Hosts: farm.Hosts})
	var got []string
	s.Learn = func(h fleet.Host, uuid string, macs []string) { got = append([]string{h.Name, uuid}, macs...) }
	r := s.Hosts[0].reading(t.Context(), Detail{})
	if want := []string{"h1", uuid, "3c:ec:ef:00:00:01", "3c:ec:ef:00:00:02"}; r.Err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, r.Err, want)
	}
}

func TestNewLinkToAnOldFileIsAChange(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	farm.Write("h1", "bin/systemctl", fmt.Sprintf("#!/bin/sh\necho MainPID=%d\n", os.Getpid()))
	os.Chmod(farm.Path("h1", "bin/systemctl"), 0o755)
	link := farm.Path("h1", "etc/enabled")
	units := []fleet.Unit{{Name: "web", Systemd: "web", Files: []string{link}}}
	h := newSource(t, &fleet.Fleet{Hosts: farm.Hosts}).Hosts[0]
	sshtest.Until(t, "a link newer than this process", func() bool {
		os.Remove(link)
		os.Symlink("/bin/sh", link)
		f, err := h.read(t.Context(), Detail{Units: units})
		return err == nil && f.Units[0].State == Stale
	})
}

func TestMissingFile(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	farm.Script("h1", "systemctl", fmt.Sprintf("echo MainPID=%d", os.Getpid()))
	units := []fleet.Unit{{Name: "web", Systemd: "web", Files: []string{"/bin/sh", "/nowhere/gone.conf", "/etc/optional*"}}}
	f, err := newSource(t, &fleet.Fleet{Hosts: farm.Hosts}).Hosts[0].read(t.Context(), Detail{Units: units})
	if err != nil {
		t.Fatal(err)
	}
	if got := texts(f, KindDisk, KindNoMarker); !slices.Equal(got, []string{"web lacks /nowhere/gone.conf"}) || f.Units[0].State != Running {
		t.Errorf("%s: %q", f.Units[0].State, got)
	}
}

func TestUnitStates(t *testing.T) {
	t.Parallel()
	// The host booted at 10:00:00, and is read 1000 s later.
	stat := func(key, name, state string, seconds int) string {
		return fmt.Sprintf("%s:7 (%s) %s%s %d\n", key, name, state, strings.Repeat(" 0", 18), seconds*100)
	}
	changed := func(at, file string) string { return "changed:2026-01-01 " + at + " +0000 " + file + "\n" }
	clock := "clock:1000.50 0\n" + changed("10:16:40.5", "/proc/self/stat")
	running := stat("process", "swiftd", "S", 100) + clock
	edited := running + changed("10:05:00.1", "/etc/swiftd.conf")
	reloaded := "systemd:ActiveState=active\nsystemd:ReloadResult=success\nsystemd:ActiveEnterTimestampMonotonic=100000000\nsystemd:StateChangeTimestampMonotonic=301000000\n"
	for name, c := range map[string]struct {
		out  string
		want UnitState
	}{
		"no process":                    {"", Stopped},
		"zombie":                        {stat("process", "swiftd", "Z", 100), Stopped},
		"frozen":                        {stat("process", "a) b", "T", 100) + clock, Frozen},
		"changed before":                {running + changed("10:01:39.999", "/etc/swiftd.conf"), Running},
		"within the rounding":           {running + changed("10:01:40.015", "/etc/swiftd.conf"), Running},
		"just after the pid file":       {running + changed("10:01:40.015", "/etc/swiftd.conf") + changed("10:01:40.005", swiftd.PIDFile), Stale},
		"pid file without fraction":     {running + changed("10:01:40.015", "/etc/swiftd.conf") + changed("10:01:40.000", swiftd.PIDFile), Running},
		"pid file of an earlier start":  {running + changed("10:01:39.5", "/etc/swiftd.conf") + changed("10:01:30.5", swiftd.PIDFile), Running},
		"changed after":                 {running + changed("10:01:40.1", "/etc/swiftd.conf"), Stale},
		"stat without fraction":         {stat("process", "swiftd", "S", 100) + "clock:1000.90 0\n" + changed("10:16:40.000000000", "/proc/self/stat") + changed("10:01:40.000000000", "/etc/swiftd.conf"), Running},
		"pid file rewritten":            {running + changed("10:05:00.1", "/etc/swiftd.conf") + changed("10:05:01.1", swiftd.PIDFile), Running},
		"workers replaced":              {running + changed("10:05:00.1", "/etc/swiftd.conf") + stat("worker", "w", "S", 302) + stat("worker", "w", "S", 301), Running},
		"one worker replaced":           {running + changed("10:05:00.1", "/etc/swiftd.conf") + stat("worker", "w", "S", 100) + stat("worker", "w", "S", 301), Stale},
		"reloaded":                      {edited + reloaded, Running},
		"reload ignored by the workers": {edited + reloaded + stat("worker", "w", "S", 100), Stale},
		"reloaded after a suspend":      {edited + strings.Replace(reloaded, "=301", "=201", 1) + "systemd:StateChangeTimestamp=Thu 2026-01-01 10:05:01 UTC\n", Running},
		"reloaded, by its command":      {edited + "systemd:ExecReload={ path=/bin/kill ; start_time=[Thu 2026-01-01 10:05:01 UTC] ; stop_time=[Thu 2026-01-01 10:05:01 UTC] ; pid=9 ; code=exited ; status=0 }\n", Running},
		"exited, not reloaded":          {edited + reloaded + "systemd:SubState=exited\nsystemd:ExecMainExitTimestampMonotonic=300999000\n", Stale},
		"a file cannot be read":         {running + changed("10:01:00.0", "/etc/swiftd.conf") + "stat: cannot statx '/etc/swift2.conf': Input/output error\n", Unknown},
		"pid reused":                    {stat("process", "vim", "S", 900) + clock + changed("10:01:40.1", swiftd.PIDFile), Stopped},
		"no file":                       {running, Unknown},
		"hidden":                        {"unknown:its process is hidden from this user\n", Unknown},
	} {
		if got := unit(swiftd, fields(c.out)); got.State != c.want {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}

const sample = `Welcome!
ringside:1
proc/sys/kernel/osrelease:6.1.0-42-amd64
proc/mounts:/dev/loop0 /snap/core squashfs ro,nodev 0 0
sys/class/net/bond1/bonding/mode:802.3ad 4
sys/class/net/bond1/bonding/slaves:eth2
sys/class/net/eth2/bonding_slave/mii_status:up
sys/class/net/bond0/bonding/mode:balance-rr 0
unit:swiftd
df:blocks
Filesystem 1024-blocks Used Available Capacity Mounted on
/dev/sda1 1000 890 110 89% /
/dev/loop0 1000 1000 0 100% /snap/core
/dev/sdb 1000 910 90 91% /srv/my disk
/dev/sdb 1000 910 90 91% /srv/my disk
/dev/sdc 1000 10 990 1% /var
df:inodes
/dev/sdc 1000 1000 0 100% /var
end:
`

func TestParse(t *testing.T) {
	f, ok := parse(sample, []fleet.Unit{swiftd})
	if !ok {
		t.Fatal("not parsed")
	}
	f.Findings = judge(fleet.Host{}, f, 2*time.Second)
	want := []string{"swiftd is stopped", "disk /var is out of inodes", "bond1 has only one member, eth2", "disk /srv/my disk is nearly full", "no marker"}
	if got := texts(f); !slices.Equal(got, want) || f.Findings[5].Kind != KindSlow {
		t.Errorf("%q", got)
	}
	if _, ok := parse(strings.TrimSuffix(sample, "end:\n"), []fleet.Unit{swiftd}); ok {
		t.Error("half an answer was accepted")
	}
}

func FuzzParse(f *testing.F) {
	f.Add(sample)
	f.Add(strings.NewReplacer("eth2", "\x1b[2J", "my disk", "\a", "unit:swiftd", "unit:x\nprocess:) (").Replace(sample))
	f.Fuzz(func(t *testing.T, out string) {
		if facts, ok := parse(out, []fleet.Unit{swiftd}); ok {
			if text := fmt.Sprint(*facts, judge(fleet.Host{}, facts, 0)); strings.ContainsAny(text, "\x1b\a\r\n") {
				t.Errorf("%q", text)
			}
		}
	})
}

// Promise (strangers): The console logs in to a host only if the configuration asks it to watch that host, or while the Hosts page shows what hosts report over SSH.
func TestUnwatchedHostsAreLeftAlone(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "watched", "other")
	farm.Hosts[0].SSH.Watch = true
	s := newSource(t, &fleet.Fleet{Hosts: farm.Hosts})
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	readings := make(chan string, 100)
	wg.Go(func() { s.Watch(ctx, func(r fleet.Reading) { readings <- r.Source }) })
	for range 3 {
		if got := <-readings; got != "ssh/watched" {
			t.Fatalf("%s was read", got)
		}
		s.Refresh()
	}
	s.Look([]string{"all"})
	for <-readings != "ssh/other" {
	}
}

func TestRealFaults(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"h004", "dropbear", "busybox"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rig := sshtest.Real(t)
			h := newSource(t, &fleet.Fleet{Hosts: []fleet.Host{rig.Host(name)}}).Hosts[0]
			const restart = "/etc/init.d/swiftd restart"
			faults := [][3]string{ // each entry is a fault, its finding and its repair
				{"/etc/init.d/swiftd stop", "swiftd is stopped", "/etc/init.d/swiftd start"},
				{"sleep 1.2; echo more >>/etc/swiftd.conf", "swiftd is using an old configuration", "echo more >>/etc/swiftd.conf; " + restart},
				{"sleep 1.2; touch -d 2014-01-01 /etc/swiftd.conf", "swiftd is using an old configuration", restart},
				{"cd /etc/ringside; sed -i s/production/verification/ marker", "marker says verification", "cd /etc/ringside; sed -i s/verification/production/ marker"},
				{"mv /etc/ringside/marker /tmp", "no marker", "mv /tmp/marker /etc/ringside"},
				{"touch /boot/vmlinuz-99$(uname -r)", "reboot due", "rm /boot/vmlinuz-99*"},
				{"touch /run/reboot-required", "reboot due", "rm /run/reboot-required"},
			}
			if name == "h004" { // the other two are also used by the tests in package ssh
				faults = append(faults, [3]string{"cat /dev/zero >/var/log/big 2>/dev/null || true", "disk / is full", "rm /var/log/big"})
			}
			for _, c := range faults {
				for _, step := range [][2]string{{c[0], c[1]}, {c[2], ""}} {
					rig.In(name, step[0])
					// If a host stalls between reading its two clocks, that one reading is wrong.
					sshtest.Until(t, fmt.Sprintf("%q after %s", step[1], step[0]), func() bool {
						f, err := h.read(t.Context(), Detail{Units: []fleet.Unit{swiftd}})
						if err != nil {
							t.Fatal(err)
						}
						got := strings.Join(texts(f), "; ")
						t.Logf("after %s: %q", step[0], got)
						return strings.HasPrefix(got, step[1]) && (step[1] != "" || got == "") && len(f.Disks) > 0
					})
				}
			}
		})
	}
}

// BenchmarkFacts reads the hosts from ".ci/hosts up DIR 100" over existing connections.
func BenchmarkFacts(b *testing.B) {
	rig, unit := sshtest.Real(b), swiftd
	unit.Hosts = []string{"h[001-250]"}
	f := &fleet.Fleet{Units: []fleet.Unit{unit}}
	addresses, _ := os.ReadFile(rig.Dir + "/addresses")
	for i := range strings.Count(string(addresses), "\nh") {
		f.Hosts = append(f.Hosts, rig.Host(fmt.Sprintf("h%03d", i+1)))
	}
	s := newSource(b, f)
	sweep := func() {
		s.Read(b.Context(), func(r fleet.Reading) {
			if r.Err != nil {
				b.Error(r.Err)
			}
		})
	}
	sweep()
	for b.Loop() {
		sweep()
	}
	b.ReportMetric(float64(len(f.Hosts)), "hosts")
}
