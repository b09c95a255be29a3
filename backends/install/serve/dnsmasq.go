package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/proc"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/install"
)

// dnsmasq provides boot options alongside the site's DHCP server, which still assigns the
// addresses.
type dnsmasq struct {
	program string
	args    []string
	log     io.Writer

	leash io.Closer     // closing it stops dnsmasq
	ended chan struct{} // nil unless it is started
	said  *bound.Output
}

func newDnsmasq(p *install.Profile) (*dnsmasq, error) {
	program, err := exec.LookPath("dnsmasq")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/dnsmasq"); err != nil {
			return nil, errors.New("the boot service needs dnsmasq; install it (on Debian, the package is dnsmasq-base)")
		}
	}
	at, _ := netip.ParseAddrPort(p.Serve) // validated when the file was read
	cards, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	for _, card := range cards {
		addresses, _ := card.Addrs() // on error, the interface is skipped
		for _, a := range addresses {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil && prefix.Addr() == at.Addr() {
				return &dnsmasq{program: program, args: options(p, card.Name, at.Addr())}, nil
			}
		}
	}
	return nil, fmt.Errorf("no interface of this machine has the address %s", at.Addr())
}

// options returns the dnsmasq options that let firmware load iPXE over TFTP and point iPXE
// to our boot script.
func options(p *install.Profile, card string, ip netip.Addr) []string {
	args := []string{"--keep-in-foreground", "--conf-file=" + os.DevNull, "--pid-file=", "--leasefile-ro", "--log-facility=-", "--log-dhcp", "--port=0",
		"--interface=" + card, "--except-interface=lo", "--bind-interfaces", "--dhcp-range=" + ip.String() + ",proxy",
		"--enable-tftp", "--tftp-root=" + p.Files, "--dhcp-match=set:ipxe,175", "--dhcp-ignore=tag:!plan"}
	for _, arch := range [][2]string{{"x86PC", "undionly.kpxe"}, {"X86-64_EFI", "ipxe.efi"}, {"BC_EFI", "ipxe.efi"}} {
		args = append(args, fmt.Sprintf("--pxe-service=tag:plan,tag:!ipxe,%s,Install,%s", arch[0], arch[1]),
			fmt.Sprintf("--pxe-service=tag:plan,tag:ipxe,%s,Install,http://%s%s", arch[0], p.Serve, firstScript))
	}
	return args
}

// leashed is a script that runs a program until the script's standard input is closed, so
// that dnsmasq stops even if Ringside is killed.
const leashed = `exec 3<&0; "$@" & pid=$!; (read -r _ <&3; kill $pid) >/dev/null 2>&1 & wait $pid`

// start restarts dnsmasq for the given machines, because dnsmasq cannot reload the list.
func (d *dnsmasq) start(macs []string) (err error) {
	d.stop()
	c := proc.Command(context.Background(), "sh", append([]string{"-c", leashed, "sh", d.program}, d.args...)...)
	for _, mac := range macs {
		c.Args = append(c.Args, "--dhcp-mac=set:plan,"+mac)
	}
	d.said = bound.NewOutput(4 << 10)
	c.Stderr = io.MultiWriter(d.log, d.said)
	if d.leash, err = c.StdinPipe(); err != nil {
		return err
	}
	if err := c.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	d.ended = ended
	safe.Go("dnsmasq", func() {
		_ = c.Wait() // lastWords says why
		close(ended)
	})
	return nil
}

func (d *dnsmasq) stop() {
	if d.ended != nil {
		d.leash.Close()
		<-d.ended
		d.ended = nil
	}
}

// lastWords returns the end of dnsmasq's startup output, since dnsmasq normally fails at
// startup, if at all.
func (d *dnsmasq) lastWords() string {
	lines := strings.Split(strings.TrimSpace(sanitize.Lines(d.said.String())), "\n")
	return strings.Join(lines[max(0, len(lines)-2):], "; ") + " (it needs root, and exclusive use of ports 67, 69 and 4011)"
}
