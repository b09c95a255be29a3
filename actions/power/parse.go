package power

import (
	"errors"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
)

// patience is the default timeout per host. Servers take minutes to shut down, and some BMCs
// take another 30 seconds to report it.
const patience = "3m"

var timeoutArg = actions.Arg{Name: "timeout", Default: patience, Check: checkTimeout,
	Help: "how long to wait for each host, such as 5m"}

// usualStopAfter counts only failures that break nothing.
const usualStopAfter = "3"

// waveArgs returns the arguments common to all multi-host actions. Actions that start hosts
// use waves by default, to limit inrush current.
func (a act) waveArgs() []actions.Arg {
	wave, pause := "", ""
	if a.surge {
		wave, pause = strconv.Itoa(surgeOf), "10s"
	}
	help := `hosts per wave, or "" for all at once`
	if a.restarts() {
		help += "; unless you set it, half of each group of peers stays up"
	}
	return []actions.Arg{
		{Name: "wave", Default: wave, OnlyIfGiven: a.restarts(), Check: checkCount, Help: help},
		{Name: "pause", Default: pause, Check: checkPause, Help: `pause between waves, such as 30s, or "" for no pause`},
		{Name: "max-failures", Default: usualStopAfter, OnlyIfGiven: true, Check: checkCount, Help: `stop after this many failures, or with "" at the first failure`},
	}
}

// parseAll parses the action's own arguments and the wave arguments.
func (a act) parseAll(args actions.Args, p *params) error {
	var err error
	if p.Wave, err = count(args["wave"]); err != nil {
		return err
	}

	if _, isChosen := args["wave"]; !isChosen && a.restarts() && a.surge {
		p.Wave = surgeOf
	}
	stopAfter, chosen := args["max-failures"]
	if p.Tolerant = chosen; !chosen && !a.single {
		stopAfter = usualStopAfter
	}
	if p.StopAfter, err = count(stopAfter); err != nil {
		return err
	}
	if p.Pause, err = pause(args["pause"]); err != nil {
		return err
	}
	if p.Wait, err = parseWait(args["wait"]); err != nil {
		return err
	}
	if a.parse != nil {
		return a.parse(args, p)
	}
	return nil
}

func parseTimeout(a actions.Args, p *params) (err error) {
	p.Timeout, err = timeout(a["timeout"])
	return err
}

func checkTimeout(text string) error { _, err := timeout(text); return err }

// timeout parses a duration or a bare number of seconds. Empty means the default.
func timeout(text string) (time.Duration, error) {
	if text == "" {
		text = patience
	}
	d, err := duration(text)
	if err != nil || d < time.Second || d > time.Hour {
		return 0, errors.New("must be a duration from 1s to 1h, such as 5m")
	}
	return d, nil
}

func checkPause(text string) error { _, err := pause(text); return err }

func pause(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	d, err := duration(text)
	if err != nil || d < 0 || d > time.Hour {
		return 0, errors.New("must be a duration from 0s to 1h, such as 30s")
	}
	return d, nil
}

func duration(text string) (time.Duration, error) {
	if n, err := strconv.Atoi(text); err == nil && n >= 0 && n <= 3600 {
		return time.Duration(n) * time.Second, nil
	}
	return human.ParseSpan(text)
}

func checkCount(text string) error { _, err := count(text); return err }

// count parses a number of hosts or failures. Empty yields 0, meaning unset.
func count(text string) (int, error) {
	if text == "" {
		return 0, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > 100_000 {
		return 0, errors.New("must be a number, at least 1")
	}
	return n, nil
}

func checkBool(text string) error {
	if text != "true" && text != "false" {
		return errors.New("must be true or false")
	}
	return nil
}
