package changes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/evidence"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
)

// readUnits reads a host as if "units:" listed just these.
func (s *Set) readUnits(ctx context.Context, host string, units []fleet.Unit) (*survey.Facts, error) {
	return s.hosts[host].Facts(ctx, survey.Detail{Units: units})
}

// journalMargin allows for the time that a request takes to reach the host.
const journalMargin = 10 * time.Second

// withJournal logs the units' last lines since an attempt began, and adds to a failure how to read more.
func (s *Set) withJournal(ctx context.Context, host string, units []fleet.Unit, began time.Time, progress actions.Progress, failure error) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()

	logged := ""
	for _, u := range units {
		if u.Systemd == "" {
			continue
		}
		lines, _, _ := s.hosts[host].Journal(ctx, survey.JournalQuery{Unit: u.Systemd, Lines: evidence.MaxLines, Since: time.Since(began) + journalMargin, Bare: true}) // the failure matters more
		evidence.Keep(ctx, evidence.Output{Source: u.Name + " on " + host, Lines: lines})
		for _, line := range lines[max(0, len(lines)-5):] {
			logged = u.Name
			progress.Log("%s | %s", u.Name, line)
		}
	}

	if logged == "" {
		return failure
	}
	return advice.Errorf("%w; to see why: %s", failure, advice.Command("units logs", host+"/"+logged))
}

// statesOf picks some units from a host's facts.
func statesOf(facts *survey.Facts, units []fleet.Unit) []survey.Unit {
	return slices.DeleteFunc(slices.Clone(facts.Units), func(u survey.Unit) bool {
		return !slices.ContainsFunc(units, func(spec fleet.Unit) bool { return spec.Name == u.Name })
	})
}

// spoken is a unit's status as it follows "is".
func spoken(u survey.Unit) string {
	if u.Active == "failed" {
		return "stopped (systemd reports " + u.Result + ")"
	}
	return u.Status()
}

// possible refuses to reload a stopped unit, because some init scripts would start it.
func (v unitVerb) possible(units []survey.Unit) error {
	for _, u := range units {
		if v == reload && u.State == survey.Stopped {
			return fmt.Errorf("cannot reload %s: it is %s", u.Name, spoken(u))
		}
	}
	return nil
}

// command returns the shell command that applies the verb to units.
func (v unitVerb) command(units []fleet.Unit, facts *survey.Facts, sudo bool) string {
	var commands []string
	add := func(command string) {
		if sudo {
			command = "sudo -n " + command
		}
		commands = append(commands, command)
	}
	states := statesOf(facts, units)
	if v != stop && slices.ContainsFunc(states, func(u survey.Unit) bool { return u.DaemonReloadDue }) {
		add("systemctl daemon-reload")
	}
	for _, u := range units {
		switch {
		case u.Systemd != "":
			add(shellquote.Join("systemctl", v.verb, u.Systemd))
		case v == start && slices.ContainsFunc(states, func(s survey.Unit) bool { return s.Name == u.Name && s.Life() != 0 }):
			commands = append(commands, "true") // an init script may start a second daemon
		default:
			add(fmt.Sprintf(`"${RINGSIDE_ROOT-}"/etc/init.d/%s %s`, u.Name, v.verb))
			if v == reload && !u.Workers { // nothing else records the time of the reload
				add(shellquote.Join("touch", "-c", u.PIDFile))
			}
		}
	}
	return strings.Join(commands, " && ")
}

// commandFailure picks the reason from a failed command's output. systemctl ends with advice.
func commandFailure(output string) error {
	reason := "the command failed"
	for line := range strings.Lines(sanitize.Lines(output)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "See ") {
			reason = line
		}
	}
	if strings.Contains(reason, "Access denied") || strings.Contains(reason, "authentication required") {
		reason = strings.TrimSuffix(reason, ".") + `; set "sudo: true" in the host's ssh settings`
	}
	return errors.New(reason)
}

// reached reports whether a unit shows the verb's effect. Starting a unit that already runs
// does not make it read its files.
func (v unitVerb) reached(u survey.Unit) bool {
	switch {
	case v == stop:
		return u.State == survey.Stopped && u.Active != "activating" && u.Active != "deactivating"
	case u.State == survey.Stale:
		return v == start
	}
	return u.Life() != 0 && u.State != survey.Frozen
}

// await returns the units' states once they show the verb's effect.
func (v unitVerb) await(ctx context.Context, s *Set, host string, units []fleet.Unit) ([]survey.Unit, error) {
	for try := 1; ; try++ {
		facts, err := s.readUnits(ctx, host, units)
		if err != nil {
			return nil, errors.New(why(err))
		}
		states := statesOf(facts, units)
		i := slices.IndexFunc(states, func(u survey.Unit) bool { return !v.reached(u) })
		if i < 0 {
			return states, nil
		}
		u := states[i]
		if u.Active != "failed" && try < 10 && retry.Rest(ctx, s.patience/60, nil) {
			continue
		}
		switch {
		case u.State == survey.Unknown:
			return nil, fmt.Errorf("the command succeeded, but %s cannot be checked: %s", u.Name, u.Why)
		case u.Active == "failed": // in the judge's words, since either may see it first
			return nil, fmt.Errorf("the command succeeded, but %s has failed (%s)", u.Name, u.Result)
		case u.State == survey.Stale && v == reload:
			return nil, fmt.Errorf("the command succeeded, but %s still uses an old configuration; check its files, then restart it", u.Name)
		}
		return nil, fmt.Errorf("the command succeeded, but %s is %s", u.Name, spoken(u))
	}
}

// checkWorkersReplaced finds a rejected reload of a daemon that has no files to go by.
func (s *Set) checkWorkersReplaced(ctx context.Context, host string, units []fleet.Unit, before []survey.Unit) error {
	for i, u := range units {
		if !u.Workers || u.Files != nil || u.Systemd == "" || before[i].Started.IsZero() {
			continue
		}
		facts, err := s.readUnits(ctx, host, units)
		if err != nil {
			return err
		}

		// Both times come from the kernel's ticks, so their distance is the same in every reading.
		if was, is := before[i], facts.Units[i]; was.PID == is.PID && was.Loaded.Sub(was.Started) == is.Loaded.Sub(is.Started) {
			return fmt.Errorf("the command succeeded, but %s has kept its old workers, and so its old configuration", u.Name)
		}
	}
	return nil
}
