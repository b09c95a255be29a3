package survey

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/crashloop"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh"
)

// Service is a systemd service that was found on a host.
type Service struct {
	Name     string `json:"name"` // without ".service"
	Nature   Nature `json:"nature"`
	Active   string `json:"active"`
	Sub      string `json:"sub"`
	Result   string `json:"result"`
	AtBoot   bool   `json:"at_boot"` // it is enabled, or another unit pulls it in
	PID      int    `json:"pid,omitempty"`
	Restarts int    `json:"restarts,omitempty"` // automatic ones, since it was last started by hand

	Listed       string `json:"listed,omitempty"`        // its name under "units:"
	FailedBefore bool   `json:"failed_before,omitempty"` // it has not worked since the host was first read

	Failures int           `json:"-"` // see crashloop.CountFailures
	Queued   bool          `json:"-"` // systemd has a job for it
	Changed  time.Duration `json:"-"` // when it last started, stopped or reloaded, after the boot
	Age      time.Duration `json:"-"` // since it started

	triggers   string // the units that start it
	socketsOff bool   // those are sockets that a boot does not open
	transient  bool   // made for one command, connection or login
	isNews     bool   // see systemd.isNews
	frozen     bool   // by SIGSTOP
	paused     bool   // by "systemctl freeze"
}

// Nature says whether a service is meant to keep running.
type Nature string

// Natures.
const (
	Daemon   Nature = "daemon"
	OnDemand Nature = "on demand" // a socket or the bus starts it, and it may end when it is idle
	Job      Nature = "job"       // it runs once, or for a timer, a connection or a login
)

// Runs reports whether the service is up and has a process.
func (s Service) Runs() bool { return s.Up() && s.Sub != "exited" }

// Up reports whether systemd calls the service active.
func (s Service) Up() bool { return s.Active == "active" || strings.HasPrefix(s.Active, "re") }

// Failed reports whether the service has failed, whether or not systemd will try again.
func (s Service) Failed() bool {
	return s.Active == "failed" || (strings.HasPrefix(s.Sub, "auto-restart") && s.Result != "success")
}

// Unit returns the service as if "units:" listed it without files.
func (s Service) Unit() Unit {
	u := Unit{Name: s.Name, State: Stopped, Active: s.Active, Sub: s.Sub, Result: s.Result, Restarts: s.Restarts, recycled: s.Restarts - s.Failures}
	if s.Up() {
		u.State, u.PID, u.Age = Running, s.PID, s.Age
	}
	if s.frozen || s.paused {
		u.State = Frozen
	}
	return u
}

// Service looks a service up by its name in systemd.
func (c *Carried) Service(name string) (Service, bool) {
	i, found := slices.BinarySearchFunc(c.Services.Items, name, func(s Service, name string) int { return strings.Compare(s.Name, name) })
	if !found {
		return Service{}, false
	}
	return c.Services.Items[i], true
}

// parseServices reads the output of "systemctl show" for several units.
func parseServices(text string, clock bootClock) (services []Service) {
	for block := range strings.SplitSeq(text, "\n\n") {
		sd := parseSystemd(strings.Split(block, "\n"))
		name, isService := strings.CutSuffix(sd.get("Id"), ".service")
		if !isService {
			continue
		}

		services = append(services, Service{
			Name: name, Nature: sd.nature(), Active: sd.get("ActiveState"), Sub: sd.get("SubState"), Result: sd.get("Result"),
			AtBoot: sd.startsAtBoot(), triggers: sd.get("TriggeredBy"),
			PID: sd.number("MainPID"), Restarts: sd.number("NRestarts"), Queued: sd.number("Job") != 0,
			Changed: sd.sinceBoot("StateChange"), Age: max(0, clock.now-sd.sinceBoot("ActiveEnter")), transient: sd.transient(),
			isNews: sd.isNews(clock), paused: sd.get("FreezerState") == "frozen",
		})
	}
	slices.SortStableFunc(services, func(a, b Service) int { return strings.Compare(a.Name, b.Name) })
	return services
}

func (sd systemd) startsAtBoot() bool {
	return sd.get("UnitFileState") == "enabled" || sd.get("WantedBy")+sd.get("RequiredBy") != ""
}

// markDisabledSockets reads the output of "systemctl show" for sockets.
func markDisabledSockets(services []Service, text string) {
	disabled := map[string]bool{}
	for block := range strings.SplitSeq(text, "\n\n") {
		sd := parseSystemd(strings.Split(block, "\n"))
		disabled[sd.get("Id")] = sd.get("UnitFileState") == "disabled" && !strings.Contains(sd.get("WantedBy"), ".target")
	}

	for i, s := range services {
		mayStart := slices.ContainsFunc(strings.Fields(s.triggers), func(unit string) bool { return !disabled[unit] })
		services[i].socketsOff = s.triggers != "" && !mayStart
	}
}

// IsStartedByHand reports whether the service is meant to run, but neither a boot nor a socket will start it.
func (s Service) IsStartedByHand() bool {
	return !s.AtBoot && (s.Nature == Daemon || s.Nature == OnDemand && s.socketsOff)
}

// perVisit matches the units of a login, and those of one connection to a socket.
var perVisit = lazyregexp.New(`^(user|user-runtime-dir|autovt|(serial-|container-)?getty)@|@\d+-[^-]+-.+`)

func (sd systemd) transient() bool {
	return sd.get("Transient") == "yes" || perVisit.MatchString(sd.get("Id"))
}

// isNews reports whether a unit's failure would be a recent event: it had worked, or was started after the
// boot. Many hosts have a unit that fails at every boot, and that nobody misses.
func (sd systemd) isNews(clock bootClock) bool {
	const lately = 24 * time.Hour

	started, ended := sd.sinceBoot("ActiveEnter"), sd.sinceBoot("StateChange")
	hasWorked := started > 0 && ended-started >= leastLife
	wasStartedLater := clock.isAfterBoot(sd.sinceBoot("InactiveExit"))
	return (hasWorked || wasStartedLater) && clock.now-ended < lately
}

// markFrozen reads the names of the stopped processes' status files.
func markFrozen(services []Service, files string) {
	for i, s := range services {
		services[i].frozen = strings.Contains(files, "proc/"+strconv.Itoa(s.PID)+"/status")
	}
}

func (sd systemd) nature() Nature {
	triggers, enabled := sd.get("TriggeredBy"), sd.get("UnitFileState") == "enabled"
	scheduled := strings.Contains(triggers, ".timer") || strings.Contains(triggers, ".path")
	runsOnce := sd.get("Type") == "oneshot" && !sd.up() // one that remains, such as a firewall, stands for what it set up

	switch {
	case sd.transient(), scheduled, runsOnce:
		return Job
	case triggers != "", sd.get("BusName") != "" && !enabled:
		return OnDemand
	}
	return Daemon
}

// markListed ties the services to their entries under "units:".
func (f *Facts) markListed(units []fleet.Unit) {
	for i, s := range f.Services.Items {
		for k, u := range units {
			samePID := s.PID != 0 && s.PID == f.Units[k].PID
			if samePID || u.Is(s.Name) {
				f.Services.Items[i].Listed = u.Name
				f.Units[k].recycled = s.Restarts - s.Failures
			}
		}
	}

	f.Inactive.Items = slices.DeleteFunc(f.Inactive.Items, func(down InactiveUnit) bool {
		return slices.ContainsFunc(units, func(u fleet.Unit) bool { return u.Is(down.Name) })
	})
}

// findings judges a service that "units:" does not list.
func (s Service) findings(h fleet.Host) []Finding {
	isMeantToRun := s.AtBoot && s.Nature != Job
	switch {
	case s.paused && isMeantToRun:
		return []Finding{{Kind: KindUnit, Key: s.Name + "/paused", Unit: s.Name, Level: Warning, Text: s.Name + " is frozen by systemd", Do: "systemctl thaw resumes it"}}
	case s.Listed != "" || s.transient:
		return nil
	case s.frozen && isMeantToRun:
		return []Finding{s.Unit().describeFreeze(Warning)}
	case s.isInCrashLoop():
		return s.Unit().crashes()
	case !s.Failed():
		return nil
	}

	f := Finding{Kind: KindUnit, Key: s.Name + "/failed", Unit: s.Name, Level: Critical, Text: s.Name + " is stopped: it failed",
		Detail: "systemd reports " + s.Result, Do: "see why", Advice: readJournalAdvice(h, s.Name)}
	switch {
	case s.FailedBefore:
		f.Key, f.Level, f.Text = s.Name+"/failed-before", Note, s.Name+" had failed before Ringside first checked this host"
	case s.Nature == Job:
		f.Key, f.Level, f.Text = s.Name+"/job-failed", Warning, "the last run of "+s.Name+" failed"
	}
	return []Finding{f}
}

func (s Service) isInCrashLoop() bool {
	return s.Nature == Daemon && s.Runs() && !s.FailedBefore && crashloop.IsLoop(s.Failures, s.Age)
}

func readJournalAdvice(h fleet.Host, unit string) *advice.Advice {
	return advice.Command("units logs", h.Name+"/"+unit)
}

// Installed names all services of the host, also the stopped ones. It is empty without systemd.
func (h *Host) Installed(ctx context.Context) (names []string, err error) {
	const script = `[ -d "${RINGSIDE_ROOT-}/run/systemd/system" ] || exit 0
systemctl list-unit-files --no-legend --full --type=service && systemctl list-units --all --plain --no-legend --full --type=service`
	out, err := h.Output(ctx, ssh.Script{Name: "services", Text: script, Limit: 2 << 20, Sudo: h.Spec().SSH.Sudo})
	for line := range strings.Lines(string(out)) {
		f := append(strings.Fields(line), "", "")
		name, isService := strings.CutSuffix(f[0], ".service")
		isReal := f[1] != "not-found" && f[1] != "alias" && !strings.HasSuffix(name, "@")
		if isService && isReal {
			names = append(names, short(name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// AllUnits returns the listed units, and then the other services that run or have failed.
func (f *Facts) AllUnits() []Unit {
	units := slices.Clone(f.Units)
	for _, s := range f.Services.Items {
		if s.Listed == "" && !s.transient {
			units = append(units, s.Unit())
		}
	}
	return units
}

// Dependants names the running services that systemd stops with a unit, because they require it.
func (h *Host) Dependants(ctx context.Context, unit string) (names []string, err error) {
	const script = `[ -d "${RINGSIDE_ROOT-}/run/systemd/system" ] || exit 0
set -f
for level in 1 2 3 4; do
	shown=$(systemctl show -p RequiredBy,BoundBy -- "$@") || exit
	set -- $(printf '%s\n' "$shown" | cut -d= -f2-)
	[ $# -gt 0 ] || break
	for unit; do ! systemctl -q is-active -- "$unit" || printf '%s\n' "$unit"; done
done`
	out, err := h.Output(ctx, ssh.Script{Name: "dependants", Text: script, Args: []string{unit}, Sudo: h.Spec().SSH.Sudo})
	for word := range strings.FieldsSeq(string(out)) {
		if name, isService := strings.CutSuffix(word, ".service"); isService {
			names = append(names, short(name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// IsEngineUnit reports whether a unit is the Docker daemon.
func IsEngineUnit(name string) bool {
	name = strings.TrimSuffix(name, ".service")
	return name == "docker" || name == "dockerd"
}
