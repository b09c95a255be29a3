// Package install tracks hosts that are being installed over the network. It reads the logs
// of DHCP and web servers, reports each host's progress, and explains why a host is stuck.
package install

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"ringside/backends/fleet"
)

// Profile is a configured profile with its defaults filled in and its paths resolved.
type Profile struct {
	fleet.Profile
	Limits [Done]time.Duration // per stage; the Change stage uses the change's own limit
	Served string              // where "install serve" keeps its logs

	otherKernel string // what else a kernel may be called, if the profile names none
}

// Paths served by "install serve".
const (
	ServedAnswers = fleet.DefaultAnswers
	ServedReport  = "/report"
	ServedFailed  = "/failed"
)

func newProfile(f *fleet.Fleet, spec fleet.Profile, dir string) *Profile {
	p := &Profile{Profile: spec, Limits: [Done]time.Duration{
		Power: time.Minute, DHCP: cmp.Or(spec.DHCPWithin, 10*time.Minute), Kernel: cmp.Or(spec.KernelWithin, 2*time.Minute),
		Answers: cmp.Or(spec.AnswersWithin, 5*time.Minute), Installed: cmp.Or(spec.InstallWithin, 45*time.Minute),
		SSH: cmp.Or(spec.SSHWithin, 10*time.Minute), Tests: cmp.Or(spec.TestsWithin, 30*time.Minute)}}
	if spec.Kernel == "" {
		p.otherKernel = "/linux" // as in Debian's installer
	}
	p.Kernel, p.Answers, p.Logs = cmp.Or(p.Kernel, fleet.DefaultKernel), cmp.Or(p.Answers, fleet.DefaultAnswers), append([]string(nil), p.Logs...)
	paths := []*string{&p.Machines, &p.Files, &p.BootScript, &p.AnswerFile}
	for i := range p.Logs {
		paths = append(paths, &p.Logs[i])
	}
	for _, path := range paths {
		if *path != "" && !filepath.IsAbs(*path) {
			*path, _ = filepath.Abs(filepath.Join(filepath.Dir(f.File), *path)) // if this fails, reading the file fails too
		}
	}
	if p.Serve != "" {
		p.Served, p.Answers = filepath.Join(dir, "served", p.Name), ServedAnswers
		p.Failed = cmp.Or(p.Failed, ServedFailed)
		p.Logs = append(p.Logs, p.ServedLog())
	}
	return p
}

// ServedLog returns the log file of "install serve" and its dnsmasq.
func (p *Profile) ServedLog() string { return filepath.Join(p.Served, "log") }

// Has reports whether the profile has anything to do at a stage.
func (p *Profile) Has(s Stage) bool {
	return (s != Change || p.Change != "") && (s != Tests || p.Tests+p.LocalTests+p.Probes != "")
}

// Machines maps MAC addresses and UUIDs, in the form returned by ID, to hosts.
type Machines map[string]string

// ID returns the canonical form of a MAC address or UUID, or "" if text is neither.
func ID(text string) string {
	text = strings.ToLower(text)
	if len(text) == 20 { // pxelinux prepends the hardware type
		text = strings.TrimPrefix(text, "01-")
	}
	if mac, err := net.ParseMAC(text); err == nil && len(mac) == 6 {
		return mac.String()
	}
	if len(text) == 36 && strings.Count(text, "-") == 4 && strings.Trim(text, "0123456789abcdef-") == "" {
		return text
	}
	return ""
}

// MACs returns the MAC addresses of each host.
func (m Machines) MACs() map[string][]string {
	out := map[string][]string{}
	for id, host := range m {
		if strings.Contains(id, ":") {
			out[host] = append(out[host], id)
		}
	}
	return out
}

// CheckLogs returns an error unless the site's logs can be read.
func (p *Profile) CheckLogs() error {
	for _, path := range p.Logs {
		if p.Serve != "" && path == p.ServedLog() {
			continue
		}
		if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
			return fmt.Errorf("%s is not a regular file", path)
		}
		f, err := os.Open(path)
		if err != nil {
			return fmt.Errorf("cannot read the boot logs: %w", err)
		}
		f.Close()
	}
	return nil
}
