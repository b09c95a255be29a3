package fleet

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// KindInstall is the target kind of a host's install. The target has the same name as the
// host.
const KindInstall = "install"

// Profile describes how hosts are installed from the network, and where to find evidence of
// their progress.
type Profile struct {
	Name     string   `key:"name" doc:"Name of the profile."`
	Machines string   `key:"machines" need:"yes" doc:"File with a line for each host: its name, its MAC addresses and, optionally, its UUID."`
	Logs     []string `key:"logs" doc:"Log files of the DHCP and web servers: dnsmasq, Kea, nginx, Apache or Caddy."`
	Kernel   string   `key:"kernel" doc:"End of the kernel's path in those logs. Default: vmlinuz or /linux."`
	Answers  string   `key:"answers" doc:"End of the answer file's path or, with a trailing slash, its directory. Default: /ks/."`
	Report   string   `key:"report" doc:"Path, if any, that the installer requests when it is done."`
	Failed   string   `key:"failed" doc:"Path, if any, that the installer requests when it has failed."`
	Legacy   bool     `key:"legacy" doc:"Boot in legacy BIOS mode, not EFI."`

	Change     string `key:"change" doc:"The change to apply once the marker is correct."`
	Tests      string `key:"tests" use:"command" doc:"Shell command to run on each host. It must print subunit, TAP, JUnit or go test -json."`
	LocalTests string `key:"local_tests" use:"command" doc:"Like \"tests\", but runs on this machine, with RINGSIDE_HOST and RINGSIDE_ADDRESS set."`
	Probes     string `key:"probes" doc:"Swift cluster that must pass \"swift probe --daemons\" and \"swift settled\" after the other tests."`

	TestsAtLeast      int `key:"tests_at_least" doc:"How many tests \"tests\" must report. Set it for JUnit and go test -json, which do not say what was planned."`
	LocalTestsAtLeast int `key:"local_tests_at_least" doc:"The same for \"local_tests\"."`

	DHCPWithin    time.Duration `key:"dhcp_within" doc:"Time allowed from power-on to getting an address. Default: 10m."`
	KernelWithin  time.Duration `key:"kernel_within" doc:"Time allowed from getting an address to fetching the kernel. Default: 2m."`
	AnswersWithin time.Duration `key:"answers_within" doc:"Time allowed from fetching the kernel to fetching the answer file. Default: 5m."`
	InstallWithin time.Duration `key:"install_within" doc:"Time allowed from fetching the answer file to the report or, without one, to a login. Default: 45m."`
	SSHWithin     time.Duration `key:"ssh_within" doc:"Time allowed from the end of the install to logging in and reading the marker. Default: 10m."`
	TestsWithin   time.Duration `key:"tests_within" doc:"Time allowed for the tests on one host. Default: 30m."`

	Serve      string `key:"serve" doc:"IPv4 address and port of this machine, for ringside install serve."`
	Files      string `key:"files" doc:"For \"serve\": directory with the kernel, the initrd, and iPXE as undionly.kpxe and ipxe.efi."`
	BootScript string `key:"boot_script" doc:"For \"serve\": template of the iPXE script."`
	AnswerFile string `key:"answer_file" doc:"For \"serve\": template of the kickstart, preseed or autoinstall file."`
	Build      string `key:"build" doc:"For \"serve\": the build whose newest machine image the templates get as {{image}} and {{checksum}}."`
}

// Profiles is the section of the configuration file that declares install profiles.
var Profiles = NewSection[Profile]("installs", "How new hosts are installed from the network.", `installs:
  - {name: storage, machines: machines.txt, logs: [/var/log/dnsmasq.log, /var/log/nginx/access.log]}`)

// check enforces the rules that struct tags cannot express.
func (p Profile) check(d *decoder, v *value) {
	p.checkPaths(d, v)
	if p.TestsAtLeast != 0 && p.Tests == "" || p.LocalTestsAtLeast != 0 && p.LocalTests == "" {
		d.add(v.at, "", `"tests_at_least" needs "tests", and "local_tests_at_least" needs "local_tests"`)
	}
	at, err := netip.ParseAddrPort(p.Serve)
	switch {
	case p.Serve == "" && p.Logs == nil:
		d.add(v.at, "", `a profile needs "logs" to track the install, or "serve"`)
	case p.Build != "" && (p.Serve == "" || !slices.ContainsFunc(Builds.Of(d.fleet), func(b Build) bool { return b.Name == p.Build })):
		d.add(v.get("build").at, "", `"build" needs "serve", and a build of that name under "builds:"`)
	case p.Serve == "":
	case err != nil || !at.Addr().Is4() || at.Addr().IsUnspecified():
		d.add(v.get("serve").at, "such as 10.30.0.5:8080", "serve needs an IPv4 address of this machine and a port")
	case slices.Contains([]string{p.Files, p.BootScript, p.AnswerFile}, ""):
		d.add(v.at, "", `"serve" needs "files", "boot_script" and "answer_file"`)
	}
}

// Defaults for the paths in the boot logs.
const (
	DefaultKernel  = "vmlinuz"
	DefaultAnswers = "/ks/"
)

// PathMatches reports whether a path in a boot log matches a profile's kernel, answers,
// report or failed.
func PathMatches(pattern, path string) bool {
	return pattern != "" && (strings.HasSuffix(path, pattern) || strings.HasSuffix(pattern, "/") && strings.Contains(path, pattern))
}

// checkPaths rejects a path that would hide the requests of another stage. A request counts
// for the latest stage that it matches.
func (p Profile) checkPaths(d *decoder, v *value) {
	paths := [][2]string{{"failed", p.Failed}, {"report", p.Report}, {"answers", cmp.Or(p.Answers, DefaultAnswers)}, {"kernel", cmp.Or(p.Kernel, DefaultKernel)}}
	for i, x := range paths {
		at := cmp.Or(v.get(x[0]), v).at
		if x[1] == "/" {
			d.add(at, "use a longer path", "%q matches every request", x[0])
			continue
		}
		for _, earlier := range paths[i+1:] {
			if PathMatches(x[1], "/"+earlier[1]) {
				d.add(at, "give each stage a path of its own", "%q also matches the requests for %q", x[0], earlier[0])
			}
		}
	}
}
