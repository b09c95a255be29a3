package ssh

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
)

func TestRealServers(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"h001", "dropbear", "busybox"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec := sshtest.Real(t).Host(name)
			h := connect(t, spec)
			testEndless(t, h)
			testFiles(t, h)
			testJobs(t, spec)
		})
	}
}

func TestRealStopUnderSudo(t *testing.T) {
	t.Parallel()
	rig := sshtest.Systemd(t)
	rig.Reset("s001")
	rig.In("s001", "echo 'guest ALL=(ALL) NOPASSWD: /usr/bin/sh tree' >/etc/sudoers.d/guest")
	for name, command := range map[string]string{
		"sudo":    "sudo -n sh tree",
		"use_pty": "script -qc 'sudo -n sh tree' /dev/null",
		"su":      "sudo -n su -c 'sh tree'",
		"timeout": "sudo -n timeout 600 sh tree",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testStop(t, connect(t, rig.As("ops", "s001")), command)
		})
	}
	t.Run("not allowed", func(t *testing.T) {
		t.Parallel()
		h := connect(t, rig.As("guest", "s001"))
		job, dir := startTree(t, h, "sudo -n sh tree")
		deaf := sh(t, h, "cat "+dir+"/deaf")
		for range 2 {
			if err := job.stop(t.Context(), 0); err == nil || !strings.Contains(err.Error(), "("+deaf+")") {
				t.Fatalf("process %s of root is not reported: %v", deaf, err)
			}
		}
		rig.In("s001", "echo 'guest ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/guest")
		if err := job.stop(t.Context(), 0); err != nil || lives(t, h, dir+"/deaf") {
			t.Errorf("once it is allowed: %v", err)
		}
	})
}

func TestRealJumpHost(t *testing.T) {
	t.Parallel()
	spec := sshtest.Real(t).Host("dropbear")
	spec.SSH.Config = tempFile(t, "Host dropbear\n  ProxyJump h001\nHost *\nInclude "+spec.SSH.Config+"\n")
	h := connect(t, spec)
	if testRun(t, h); h.Way().Via != "h001" {
		t.Errorf("got the way %+v, want h001", h.Way())
	}
}

// An existing connection keeps working through each of these faults.
func TestRealFaults(t *testing.T) {
	t.Parallel()
	rig := sshtest.Real(t)
	rig.ExpectsFailedLogins = true
	const hup = "; kill -HUP $(cat /run/sshd.pid)"
	for want, fault := range map[fleet.Trouble]string{
		ChangedKey: "cd /etc/ssh; rm key; ssh-keygen -q -t ed25519 -N '' -f key" + hup,
		Denied:     "rm /root/.ssh/authorized_keys",
		Refused:    "kill $(cat /run/sshd.pid)",
		Mute:       "kill -STOP $(cat /run/sshd.pid)",
	} {
		rig.Reset("h002")
		h := connect(t, rig.Host("h002"))
		testRun(t, h)
		rig.In("h002", fault)
		sshtest.Until(t, string(want), func() bool {
			if want == Mute {
				return fleet.TroubleOf(h.Verify(expired(t), 0)) == want
			}
			return fleet.TroubleOf(h.Verify(t.Context(), 0)) == want
		})
		testRun(t, h)
	}

	rig.Reset("h002")
	rig.In("h002", "cat /dev/zero >/var/log/big 2>/dev/null || true")
	job := Job{connect(t, rig.Host("h002")), "full"}
	if err := job.Start(t.Context(), "rm /var/log/big && echo removed", nil); err != nil {
		t.Fatalf("on a full disk: %v", err)
	}
	if s := await(t, job, Exited); string(s.Output) != "removed\n" {
		t.Errorf("on a full disk: %q", s.Output)
	}
}

// BenchmarkTrue runs "true" on the hosts from ".ci/hosts up DIR 100", including logins, and
// compares the time with that of pssh using the same key exchange and cipher. The "first"
// case starts without the "ssh -G" cache.
func BenchmarkTrue(b *testing.B) {
	rig := sshtest.Real(b)
	var specs []fleet.Host
	args := []string{"-p", "64", "-t", "0", "-x", "-F " + rig.Dir + "/config", "-O", "KexAlgorithms=curve25519-sha256", "-O", "Ciphers=aes128-gcm@openssh.com"}
	addresses, _ := os.ReadFile(rig.Dir + "/addresses")
	for i := range strings.Count(string(addresses), "\nh") {
		specs = append(specs, rig.Host(fmt.Sprintf("h%03d", i+1)))
		args = append(args, "-H", specs[i].Name)
	}
	ours := func(cache string) float64 {
		began, p := time.Now(), NewPool(specs, cache)
		var wg sync.WaitGroup
		for _, h := range p.All() {
			wg.Go(func() {
				if _, err := h.Output(b.Context(), Script{Name: "test", Text: "true"}); err != nil {
					b.Error(err)
				}
			})
		}
		wg.Wait()
		p.Close()
		return time.Since(began).Seconds()
	}
	var first, cached, pssh float64
	for b.Loop() {
		cache := b.TempDir()
		first += ours(cache)
		cached += ours(cache)
		began := time.Now()
		if out, err := exec.Command("parallel-ssh", append(args, "true")...).CombinedOutput(); err != nil {
			b.Fatalf("parallel-ssh: %v\n%s", err, out)
		}
		pssh += time.Since(began).Seconds()
	}
	b.ReportMetric(float64(len(specs)), "hosts")
	b.ReportMetric(cached/float64(b.N), "s-ours")
	b.ReportMetric(pssh/float64(b.N), "s-pssh")
	b.ReportMetric(cached/pssh, "of-pssh")
	b.ReportMetric(first/pssh, "of-pssh-first")
}
