package inventory

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mattn/go-shellwords"

	"ringside/backends/base/ansiblecfg"
	"ringside/backends/fleet"
)

// loginSetting is a setting of Ansible's ssh connection.
type loginSetting struct {
	variables   []string // the first one that is set counts
	environment string
	key         string // in ansible.cfg
}

var loginSettings = map[string]loginSetting{
	"connection": {variables: []string{"ansible_connection"}},
	"address":    {variables: []string{"ringside_host", "ansible_ssh_host", "ansible_host"}},
	"port":       {[]string{"ringside_port", "ansible_ssh_port", "ansible_port"}, "ANSIBLE_REMOTE_PORT", "defaults.remote_port"},
	"user":       {[]string{"ringside_user", "ansible_ssh_user", "ansible_user"}, "ANSIBLE_REMOTE_USER", "defaults.remote_user"},
	"key":        {[]string{"ansible_ssh_private_key_file", "ansible_private_key_file"}, "ANSIBLE_PRIVATE_KEY_FILE", "defaults.private_key_file"},
	"args":       {[]string{"ansible_ssh_args"}, "ANSIBLE_SSH_ARGS", "ssh_connection.ssh_args"},
	"common":     {[]string{"ansible_ssh_common_args"}, "ANSIBLE_SSH_COMMON_ARGS", "ssh_connection.ssh_common_args"},
	"extra":      {[]string{"ansible_ssh_extra_args"}, "ANSIBLE_SSH_EXTRA_ARGS", "ssh_connection.ssh_extra_args"},
}

// What a shell command may do before it starts Ansible.
var (
	changesDirectory = regexp.MustCompile(`\bcd ['"]?([^\s'";&]+)`)
	choosesConfig    = regexp.MustCompile(`\bANSIBLE_CONFIG=['"]?([^\s'";&]+)`)
)

func (s *source) commandLine() string { return strings.Join(s.from.Command, " ") }

// ansibleDir returns the directory in which the command starts Ansible.
func (s *source) ansibleDir() string {
	if m := changesDirectory.FindStringSubmatch(s.commandLine()); m != nil {
		return resolvePath(s.dir, m[1])
	}
	return s.dir
}

// readDefaults returns the login settings in Ansible's environment and configuration.
func (s *source) readDefaults() map[string]string {
	if !strings.Contains(s.commandLine(), ansibleInventory) {
		return nil
	}

	config := ansiblecfg.Active(s.ansibleDir())
	if m := choosesConfig.FindStringSubmatch(s.commandLine()); m != nil {
		config = ansiblecfg.Read(resolvePath(s.ansibleDir(), m[1]))
	}

	defaults := map[string]string{}
	for name, setting := range loginSettings {
		value := config.Values[setting.key]
		if last := len(value) - 1; last > 0 && value[0] == value[last] && strings.ContainsAny(value[:1], `'"`) {
			value = value[1:last]
		}
		defaults[name] = cmp.Or(os.Getenv(setting.environment), value)
	}
	defaults["key"] = os.ExpandEnv(defaults["key"])
	return defaults
}

func resolvePath(dir, path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		home, _ := os.UserHomeDir()
		return filepath.Join(home, rest)
	}
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

// login returns a host's SSH settings, or nil if it is reached in another way. A default never
// stands in for a value that cannot be read, since it could lead to another machine.
func (s *source) login(name string, v vars, defaults map[string]string) (*fleet.SSH, error) {
	var unread error
	read := func(setting string) string {
		value, err := v.need(loginSettings[setting].variables...)
		unread = cmp.Or(unread, err)
		return value
	}
	readOrDefault := func(setting string) string { return cmp.Or(read(setting), defaults[setting]) }

	by := cmp.Or(read("connection"), "ssh")
	if by != "smart" && !strings.Contains(by, "ssh") && !strings.Contains(by, "paramiko") {
		return nil, nil
	}

	ssh := s.from.SSH
	ssh.Address = cmp.Or(read("address"), name)
	ssh.User = cmp.Or(read("user"), ssh.User, defaults["user"])
	port := read("port")
	if ssh.Port == 0 {
		port = cmp.Or(port, defaults["port"])
	}

	// A key in hosts_from replaces Ansible's, and an ssh_config there replaces its general arguments.
	var key, line string
	if ssh.Identity == "" {
		key = readOrDefault("key")
	}
	if ssh.Config == "" || ssh.Config == fleet.NoSSHConfig {
		line = readOrDefault("args") + " " + readOrDefault("common") + " " + readOrDefault("extra")
	} else {
		line = read("common") + " " + read("extra")
	}
	if unread != nil {
		return nil, unread
	}

	args, err := shellwords.Parse(line)
	if err != nil {
		return nil, errors.New("its ssh arguments cannot be read")
	}
	if key != "" {
		args = append(args, "-i", key)
	}
	addArguments(&ssh, args, s.ansibleDir())

	if port != "" {
		if ssh.Port, err = strconv.Atoi(port); err != nil || ssh.Port < 1 || ssh.Port > 65535 {
			return nil, errors.New("its port is not a number from 1 to 65535")
		}
	}
	return &ssh, nil
}

// The options of ssh that decide which machine it reaches, and as whom. The others shape a session,
// or would switch the check of host keys off.
var (
	routeOptions = []string{"proxyjump", "proxycommand", "hostname", "hostkeyalias", "port", "user", "identitiesonly", "identityagent",
		"bindaddress", "bindinterface", "addressfamily", "gssapiauthentication", "pkcs11provider",
		"kexalgorithms", "ciphers", "macs", "hostkeyalgorithms", "pubkeyacceptedalgorithms", "pubkeyacceptedkeytypes"}
	fileOptions = []string{"identityfile", "certificatefile", "userknownhostsfile"}

	optionOfFlag = map[string]string{"-o": "", "-F": "", "-J": "ProxyJump=", "-i": "IdentityFile=", "-l": "User=", "-p": "Port=", "-b": "BindAddress="}
	optionSyntax = regexp.MustCompile(`^\s*(\w+)[\s=]+(.+)$`)
)

// addArguments adds what matters of Ansible's arguments for ssh, whose paths are relative to dir.
func addArguments(ssh *fleet.SSH, args []string, dir string) {
	for i := 0; i < len(args); i++ {
		flag := args[i][:min(2, len(args[i]))]
		prefix, takesValue := optionOfFlag[flag]
		if !takesValue {
			continue
		}
		value := args[i][2:]
		if value == "" && i+1 < len(args) {
			i++
			value = args[i]
		}

		switch option := optionSyntax.FindStringSubmatch(prefix + value); {
		case flag == "-F" && value == fleet.NoSSHConfig:
			ssh.Config = cmp.Or(ssh.Config, value)
		case flag == "-F":
			ssh.Config = cmp.Or(ssh.Config, resolvePath(dir, value))
		case option == nil, option[2] == "/dev/null":
		case slices.Contains(fileOptions, strings.ToLower(option[1])):
			ssh.Extra += option[1] + `="` + resolvePath(dir, strings.Trim(option[2], `"`)) + "\"\n"
		case slices.Contains(routeOptions, strings.ToLower(option[1])):
			ssh.Extra += option[1] + "=" + option[2] + "\n"
		}
	}
}
