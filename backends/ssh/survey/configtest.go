package survey

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// ConfigTest is the result of testing a daemon's configuration.
type ConfigTest struct {
	Command   string // the program that tested it; "" if there is none
	Complaint string // why the test failed; "" if it passed
	Untested  string // why the test could not be run

	LacksReload bool // false if systemd was not asked
}

// TestConfig runs the test that "units:" or the unit file names.
func (h *Host) TestConfig(ctx context.Context, u fleet.Unit, sudo bool) (t ConfigTest, err error) {
	var file unitFile
	if u.Systemd != "" {
		// A stopped daemon has nothing to lose, and its test may need what its start creates.
		const script = `[ -d "${RINGSIDE_ROOT-}/run/systemd/system" ] && systemctl -q is-active -- "$1" && systemctl cat -- "$1" &&
printf '\n[Service]\n' && systemctl show -p CanReload -- "$1"`
		r, err := h.Run(ctx, ssh.Script{Name: "unit-file", Text: script, Args: []string{u.Systemd}, Sudo: sudo})
		if err != nil {
			return t, err
		}
		file = parseUnitFile(string(r.Out), u.Systemd)
	}
	t.LacksReload = slices.Contains(file["CanReload"], "no")

	s := ssh.Script{Name: "config-test", Text: `echo ringside:; cd / && sh -c "$1" 2>&1`, Args: []string{u.Test}, Sudo: sudo}
	if t.Command = "its test"; u.Test == "" {
		s.Text = testAsUnit
		t.Command, s.Args = file.testArguments()
	}
	if t.Command == "" {
		return t, nil
	}

	r, err := h.Run(ctx, s)
	switch {
	case err != nil:
		return t, err
	case !strings.Contains(string(r.Out), "ringside:\n"):
		t.Untested = cmp.Or(short(r.Stderr), "the host did not run the test")
	case r.Code != 0:
		lines := slices.DeleteFunc(safeLines(r.Out), notOfTheTest.MatchString)
		t.Complaint = cmp.Or(short(logStamp.ReplaceAllString(strings.Join(lines[max(0, len(lines)-3):], "; "), "")), "it gave no reason")
	}
	return t, nil
}

// testAsUnit has systemd run the test, so that quotes, variables and the user mean what they do in
// the unit. The first call tells a refusal by systemd from a failed test.
const testAsUnit = `run() { systemd-run --quiet --wait --pipe --collect --no-ask-password -p TimeoutStartSec=25 "$@" true </dev/null; }
run || exit
echo ringside:
run "$@" 2>&1`

// logStamp matches times and process IDs, which would keep equal complaints from being folded.
var logStamp = lazyregexp.New(`\d{4}[/-]\d\d[/-]\d\d[ T][\d:.]+Z? |\d+#\d+: `)

var notOfTheTest = lazyregexp.New(`^\s*$|^Job for run-|^See "`)

// unitFile holds the [Service] settings of a unit, with its drop-ins applied.
type unitFile map[string][]string

func parseUnitFile(text, name string) unitFile {
	_, instance, _ := strings.Cut(strings.TrimSuffix(name, ".service"), "@")
	text = strings.NewReplacer("\\\r\n", " ", "\\\n", " ", "%i", instance).Replace(text)

	file, section := unitFile{}, ""
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(line, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		switch {
		case strings.HasPrefix(key, "["):
			section = key
		case section != "[Service]":
		case value == "":
			delete(file, key)
		default:
			file[key] = append(file[key], value)
		}
	}
	return file
}

// testCommands matches the commands that are known to do nothing but test. Others may stop the
// daemon or delete its files, as "docker stop -t 5" does.
var testCommands = lazyregexp.New(`^[+!]*(\S*/)?(` + strings.Join([]string{
	`(nginx|openresty|sshd|httpd|apache2(ctl)?|apachectl|php-fpm\S*|lighttpd|keepalived)( .*)? -tt?( |$)`,
	`haproxy( .*)? -c( |$)`,
	`squid( .*)? -k parse`,
	`(promtool|amtool|postfix) check`,
	`[\w.-]*(check-?conf|conf(ig)?-?(test|check))[\w.-]*( |$)`,
	`[\w.-]+( [^'"]*)? --?(test|check|validate|(test|check|verify)-?config|config-?(test|check))( |$)`,
	`[\w.-]+ (validate|configtest|checkconfig|check-config)( |$)`,
}, "|") + `)`)

// isTest also accepts the daemon itself with -t as its first argument.
func (f unitFile) isTest(command string) bool {
	words, daemon := strings.Fields(command), strings.Fields(strings.Join(f["ExecStart"], " "))
	testsItself := len(words) > 1 && len(daemon) > 0 && words[0] == daemon[0] && words[1] == "-t" && !slices.Contains(daemon, "-t")
	mayFail := strings.HasPrefix(command, "-")
	return !mayFail && !slices.Contains(words, ";") && (testsItself || testCommands.MatchString(command))
}

// These match the start of daemons that have a test, although their units do not run it:
//
//	/usr/sbin/php-fpm8.2 --nodaemonize --fpm-config /etc/php/8.2/fpm/php-fpm.conf
//	/usr/sbin/apachectl start
var (
	startsWithOptions = lazyregexp.New(`^\S*/(php-fpm[\d.]*|httpd)( |$)`)
	startsApache      = lazyregexp.New(`^(\S*/apache2?ctl) start$`)
)

// impliedTests returns the test of such a daemon.
func (f unitFile) impliedTests() (commands []string) {
	for _, start := range f["ExecStart"] {
		if startsWithOptions.MatchString(start) {
			commands = append(commands, start+" -t")
		} else if m := startsApache.FindStringSubmatch(start); m != nil {
			commands = append(commands, m[1]+" -t")
		}
	}
	return commands
}

// configPaths has the beginnings of the paths that a daemon's test reads, by its unit.
var configPaths = map[string][]string{
	"nginx":   {"/etc/nginx/"},
	"haproxy": {"/etc/haproxy/"},
	"apache2": {"/etc/apache2/"},
	"httpd":   {"/etc/httpd/"},
	"ssh":     {"/etc/ssh/sshd_config"},
	"sshd":    {"/etc/ssh/sshd_config"},
	"php-fpm": {"/etc/php-fpm.conf", "/etc/php-fpm.d/"},
}

var versionedPHP = lazyregexp.New(`^php([\d.]+)-fpm$`)

// ReadsConfig reports whether a file is where a well-known daemon has its configuration.
func ReadsConfig(unit, file string) bool {
	unit = strings.TrimSuffix(unit, ".service")
	if m := versionedPHP.FindStringSubmatch(unit); m != nil {
		return strings.HasPrefix(file, "/etc/php/"+m[1]+"/fpm/")
	}
	return slices.ContainsFunc(configPaths[unit], func(prefix string) bool { return strings.HasPrefix(file, prefix) })
}

// testArguments returns the test's program, and the arguments of systemd-run for it.
func (f unitFile) testArguments() (program string, args []string) {
	for _, command := range slices.Compact(slices.Concat(f["ExecStartPre"], f["ExecReload"], f.impliedTests())) {
		if f.isTest(command) {
			program = short(path.Base(strings.Fields(command)[0]))
			args = append(args, "--property=ExecStartPre="+command)
		}
	}
	for _, key := range []string{"Environment", "EnvironmentFile", "User", "Group", "SupplementaryGroups", "PermissionsStartOnly", "WorkingDirectory", "RootDirectory", "AmbientCapabilities"} {
		for _, value := range f[key] {
			args = append(args, "--property="+key+"="+value)
		}
	}

	needsItsOwnUnit := f["DynamicUser"] != nil || f["LoadCredential"] != nil || slices.ContainsFunc(args, unitOnly.MatchString)
	if needsItsOwnUnit {
		return "", nil
	}
	return program, args
}

// unitOnly matches the specifiers and variables that have a value only in the unit itself.
var unitOnly = lazyregexp.New(`%[a-zA-Z]|\$\{?(MAINPID|\w+_DIRECTORY)`)
