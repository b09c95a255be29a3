package containers

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
)

// ParseCPUs parses a number of cores, such as "1.5", into nano-CPUs. "0" means no limit.
func ParseCPUs(text string) (int64, error) {
	f, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil || math.IsNaN(f) || f < 0 || f > 1<<16 {
		return 0, errors.New("not a number of cores: use a value like 1.5, or 0 for no limit")
	}
	n := int64(math.Round(f * 1e9))
	if n > 0 && n < 1e7 {
		return 0, errors.New("the minimum is 0.01 cores")
	}
	return n, nil
}

var memoryText = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?) ?([kmgt]?)(?:i?b)?$`)

var memoryUnits = map[string]float64{"": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40}

// ParseMemory parses an amount of memory, such as "512m", "2GiB" or "1.5g", into bytes.
// Units are powers of 1024, as in the docker CLI. "0" means no limit.
func ParseMemory(text string) (int64, error) {
	m := memoryText.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if m == nil {
		return 0, errors.New("not an amount of memory: use a value like 512m or 2GiB, or 0 for no limit")
	}
	f, err := strconv.ParseFloat(m[1], 64)
	f *= memoryUnits[m[2]]
	switch {
	case err != nil || f >= 1<<60:
		return 0, errors.New("too large")
	case f > 0 && f < 6<<20:
		return 0, errors.New("the minimum is 6 MiB")
	}
	return int64(f), nil
}

// FormatCPUs formats a CPU limit for display.
func FormatCPUs(nano int64) string {
	if nano == 0 {
		return "unlimited"
	}
	return strconv.FormatFloat(float64(nano)/1e9, 'f', -1, 64)
}

// FormatMemory formats a memory limit for display, in the largest unit that fits, with at
// most two decimals.
func FormatMemory(bytes int64) string {
	if bytes == 0 {
		return "unlimited"
	}
	f, unit := float64(bytes), 0
	for f >= 1024 && unit < 4 {
		f, unit = f/1024, unit+1
	}
	return strconv.FormatFloat(math.Round(f*100)/100, 'f', -1, 64) + " " + []string{"B", "KiB", "MiB", "GiB", "TiB"}[unit]
}

// given parses an optional argument.
func given(text string, parse func(string) (int64, error)) (*int64, error) {
	if text == "" {
		return nil, nil
	}
	n, err := parse(text)
	return &n, err
}

// checked turns a parser into a validator.
func checked(parse func(string) (int64, error)) func(string) error {
	return func(text string) error { _, err := parse(text); return err }
}

func parseTimeout(a actions.Args, p *params) error {
	if a["timeout"] == "" {
		return nil
	}
	d, err := timeout(a["timeout"])
	p.Timeout = &d
	return err
}

func checkTimeout(text string) error { _, err := timeout(text); return err }

// timeout parses a duration or, like the docker CLI, a bare number of seconds.
func timeout(text string) (time.Duration, error) {
	d, err := human.ParseSpan(text)
	if n, e := strconv.Atoi(text); e == nil {
		d, err = time.Duration(n)*time.Second, nil
	}
	if err != nil || d < 0 || d > time.Hour {
		return 0, errors.New("must be a duration from 0s to 1h, such as 30s")
	}
	return d, nil
}

var nameText = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]+$`)

// checkName applies the engine's rule for container names.
func checkName(text string) error {
	if !nameText.MatchString(text) {
		return errors.New("a name needs at least two characters: a letter or digit, then letters, digits or _ . -")
	}
	return nil
}

func checkBool(text string) error {
	if text != "true" && text != "false" {
		return errors.New("must be true or false")
	}
	return nil
}

// deadly lists the signals meant to terminate a container, whose effect can be observed.
// For other signals, only delivery can be confirmed.
var deadly = map[string]bool{"KILL": true, "TERM": true, "INT": true, "QUIT": true, "ABRT": true}

// signals maps numbers to the signal(7) names that make sense for a container.
var signals = map[int]string{1: "HUP", 2: "INT", 3: "QUIT", 6: "ABRT", 9: "KILL", 10: "USR1", 12: "USR2", 14: "ALRM", 15: "TERM", 18: "CONT", 19: "STOP", 20: "TSTP", 21: "TTIN", 22: "TTOU", 28: "WINCH"}

// signalName normalizes "9", "kill" and "SIGKILL" to KILL.
func signalName(text string) string {
	if n, err := strconv.Atoi(text); err == nil {
		return signals[n]
	}
	return strings.TrimPrefix(strings.ToUpper(text), "SIG")
}

func checkSignal(text string) error {
	name := signalName(text)
	for _, s := range signals {
		if s == name {
			return nil
		}
	}
	return fmt.Errorf("unsupported signal: use a name such as KILL, TERM, HUP, USR1")
}
