package hosts

import (
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// commandEffects is what a shell command is seen to do.
type commandEffects struct {
	reboots, powersOff bool
	stops, restarts    []string // units
	unknown            bool     // it does more than that
}

// readCommand recognises the plain ways to take a host or a daemon down, also as one part of a
// longer command. It is no shell: what a script or a variable hides stays unknown.
func readCommand(command string) (c commandEffects) {
	parts, err := listSimpleCommands(command)
	c.unknown = err != nil
	for _, part := range parts {
		c.readSimpleCommand(skipWrappers(part.words))
	}
	return c
}

func (c *commandEffects) add(more commandEffects) {
	c.reboots = c.reboots || more.reboots
	c.powersOff = c.powersOff || more.powersOff
	c.unknown = c.unknown || more.unknown
	c.stops = append(c.stops, more.stops...)
	c.restarts = append(c.restarts, more.restarts...)
}

// wrappers come before the name of the program that does the work.
var wrappers = []string{"sudo", "doas", "env", "exec", "nohup", "setsid", "timeout", "time", "nice", "ionice", "stdbuf", "runuser"}

// wrapperValue matches a wrapper's duration, priority or signal.
var wrapperValue = lazyregexp.New(`^([0-9][0-9.]*[smhd]?|(SIG)?(HUP|INT|KILL|TERM))$`)

func skipWrappers(words []string) []string {
	for len(words) > 0 {
		switch word := words[0]; {
		case word == "-u" && len(words) > 1:
			words = words[2:]
		case slices.Contains(wrappers, path.Base(word)), strings.HasPrefix(word, "-"), strings.Contains(word, "="), wrapperValue.MatchString(word):
			words = words[1:]
		default:
			return words
		}
	}
	return nil
}

func (c *commandEffects) readSimpleCommand(words []string) {
	if words == nil {
		return
	}
	program := path.Base(words[0])
	operands := slices.DeleteFunc(slices.Clone(words[1:]), func(word string) bool { return strings.HasPrefix(word, "-") })
	has := func(options ...string) bool {
		return slices.ContainsFunc(words[1:], func(word string) bool { return slices.Contains(options, word) })
	}

	if isShell := program == "sh" || program == "bash"; isShell && has("-c") && len(operands) > 0 {
		c.add(readCommand(operands[0]))
		return
	}
	if (program == "systemctl" || program == "init") && len(operands) > 0 {
		program, operands = program+" "+operands[0], operands[1:]
	}

	powersOff := slices.Contains([]string{"poweroff", "halt", "shutdown", "systemctl poweroff", "systemctl halt", "init 0"}, program)
	reboots := slices.Contains([]string{"reboot", "systemctl reboot", "systemctl kexec", "init 6"}, program)
	disables := program == "systemctl disable" || program == "systemctl mask"

	switch {
	case has("--help", "--dry-run", "--show", "--user", "-c", "-k", "-w", "--wtmp-only"): // these take no system down
		c.unknown = true
	case reboots, powersOff && has("-r", "--reboot"):
		c.reboots = true
	case powersOff:
		c.powersOff = true
	case program == "systemctl stop", disables && has("--now"):
		c.stops = append(c.stops, operands...)
	case program == "systemctl restart", program == "systemctl try-restart":
		c.restarts = append(c.restarts, operands...)
	case program == "service" && len(operands) == 2 && operands[1] == "stop":
		c.stops = append(c.stops, operands[0])
	case program == "service" && len(operands) == 2 && operands[1] == "restart":
		c.restarts = append(c.restarts, operands[0])
	case program == "swift-init" && slices.Contains(operands, "restart"):
		for _, server := range slices.DeleteFunc(operands, func(word string) bool { return word == "restart" }) {
			c.restarts = append(c.restarts, "swift-"+server)
		}
	default:
		c.unknown = true
	}
}

// MayCarryOthers reports whether Swift or containers may depend on a unit. listed holds the units
// that the configuration gives to its host.
func MayCarryOthers(listed []fleet.Unit, name string) bool {
	name = strings.TrimSuffix(name, ".service")
	isListed := slices.ContainsFunc(listed, func(u fleet.Unit) bool { return u.Name == name || strings.TrimSuffix(u.Systemd, ".service") == name })
	return isListed || strings.Contains(name, "swift") || survey.IsEngineUnit(name)
}

// effectsOn returns the command's effects on a host. An exit code does not prove them.
func (c commandEffects) effectsOn(host fleet.Target, listed []fleet.Unit) (effects []actions.Effect) {
	switch {
	case c.powersOff:
		effects = append(effects, actions.Effect{Verb: actions.TakesDown, Target: host, Unproven: true})
	case c.reboots:
		effects = append(effects, actions.Effect{Verb: actions.TakesDown, Target: host, Manner: actions.ByRestart, Unproven: true})
	}

	unknown := c.unknown
	takeDown := func(name string, manner actions.Manner) {
		if !MayCarryOthers(listed, name) {
			unknown = true
			return
		}
		unit := fleet.Target{Kind: fleet.KindUnit, Scope: host.Name, Name: strings.TrimSuffix(name, ".service"), Site: host.Site, Environment: host.Environment}
		effects = append(effects, actions.Effect{Verb: actions.TakesDown, Target: unit, Manner: manner, Unproven: true, DespiteHold: true})
	}
	for _, name := range c.stops {
		takeDown(name, "")
	}
	restart := &impact.Restart{Host: host}
	for _, name := range c.restarts {
		if survey.IsEngineUnit(name) { // it takes its containers along
			takeDown(name, actions.ByRestart)
		} else {
			unknown = true
			restart.Units = append(restart.Units, strings.TrimSuffix(name, ".service"))
		}
	}

	if unknown {
		effects = append(effects, actions.Effect{Verb: actions.RunsCommand, Target: host, Detail: restart})
	}
	return effects
}
