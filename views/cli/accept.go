package cli

import (
	"errors"
	"slices"
	"strings"

	"ringside/actions"
)

// AcceptFlag is --accept: the keys of the warnings that a script expects.
type AcceptFlag struct {
	given bool
	keys  []string
}

func (f *AcceptFlag) Type() string { return "stringSlice" }

func (f *AcceptFlag) String() string { return strings.Join(f.keys, ",") }

func (f *AcceptFlag) Set(text string) error {
	if strings.HasPrefix(text, "-") {
		return errors.New(`give the keys of warnings, or "none"; if you used a shell variable, check that it is set`)
	}

	f.given = true
	for key := range strings.SplitSeq(text, ",") {
		f.add(key)
	}
	return nil
}

func (f *AcceptFlag) add(key string) {
	if key = actions.SpellKey(key); key != "" && key != "none" && !slices.Contains(f.keys, key) {
		f.keys = append(slices.Clip(f.keys), key)
	}
}

// IsStrict reports whether only --accept passes a warning.
func (a *App) IsStrict() bool {
	return a.Flags.Accept.given || (a.Flags.Yes && a.Fleet != nil && a.Fleet.StrictWarnings)
}

// isStrictWith is IsStrict for one plan. A leak or a loss makes any script strict. The setting alone never
// keeps users on a bad release, and never stops a backup.
func (a *App) isStrictWith(p *actions.Plan) bool {
	if a.Flags.Yes && slices.ContainsFunc(p.Findings, p.NeedsKey) {
		return true
	}
	isExempt := p.TakesUsersBack() || p.IsBackup()
	return a.Flags.Accept.given || (a.IsStrict() && !isExempt)
}

// CheckAccepted stops a plan with a warning that the script does not expect, and prints the flag
// that would accept it.
func (a *App) CheckAccepted(p *actions.Plan) error {
	if !a.isStrictWith(p) {
		return nil
	}

	needed := a.Flags.Accept
	needed.keys = slices.DeleteFunc(slices.Clone(needed.keys), func(key string) bool { return key == "all" }) // no warning has that key
	given := len(needed.keys)
	for _, f := range p.Findings {
		key := actions.SpellKey(f.ID())
		if f.Level == actions.Warn && !f.Accepted && !slices.Contains(a.Flags.Accept.keys, key) {
			a.Complain("warn [%s]: %s", key, f.Line())
			needed.add(key)
		}
	}

	if len(needed.keys) == given {
		return nil
	}
	return Exitf(ExitBlocked, "nothing was started, because a warning is not accepted; to go ahead, use: --accept %s", &needed)
}
