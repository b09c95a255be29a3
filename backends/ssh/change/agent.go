package change

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"ringside/backends/ssh"
)

// readAgentLock prints the file that "puppet agent --disable" writes. Puppet takes seconds to say
// where that is, so it is asked only if its configuration may have moved the file.
const readAgentLock = `r=${RINGSIDE_ROOT-} moved= hidden=
if grep -Eqs '^[[:space:]]*(vardir|statedir|agent_disabled_lockfile)' "$r/etc/puppet/puppet.conf" "$r/etc/puppetlabs/puppet/puppet.conf"; then
moved=$("$1" config print --section agent agent_disabled_lockfile 2>/dev/null </dev/null)
fi
printf ringside:
lock=state/agent_disabled.lock
for f in "$moved" "$r/opt/puppetlabs/puppet/cache/$lock" "$r/var/cache/puppet/$lock" "$r/var/lib/puppet/$lock"; do
if [ -e "$f" ]; then echo disabled; head -c 4000 "$f"; exit 0; fi
while f=${f%/*}; [ "${f#/}" != "$f" ]; do [ ! -d "$f" ] || [ -x "$f" ] || hidden=hidden; done
done
printf %s "$hidden"`

// readNoop runs its arguments, which ask Puppet for its setting. That takes seconds too, so it first looks
// for the word in the usual files, and in any that the arguments name.
const readNoop = `r=${RINGSIDE_ROOT-} mentions=
for f in "$r/etc/puppet" "$r/etc/puppetlabs/puppet" "$HOME/.puppet/etc" "$HOME/.puppetlabs/etc/puppet" "$@"; do
[ ! -d "$f" ] || f=$f/puppet.conf
if grep -Eqs '^[[:space:]]*noop' -- "$f"; then mentions=yes; fi
done
noop=
[ -z "$mentions" ] || noop=$("$@" noop </dev/null) || exit
printf 'ringside:%s' "$noop"`

// PuppetHold returns the hold that a host's own Puppet puts on a change, or "". isHidden means that this
// login may not look whether its agent is disabled.
func (r Run) PuppetHold(ctx context.Context) (hold string, isHidden bool, err error) {
	if r.Change.Puppet == "" {
		return "", false, nil
	}
	hold, isHidden, err = r.agentHold(ctx)
	if hold != "" || err != nil || slices.Contains(r.Change.Args, "--no-noop") {
		return hold, isHidden, err
	}

	// Root and other users have different files, so this asks as the user who would apply the change.
	noop, err := r.Host.Answer(ctx, ssh.Script{Name: "noop", Text: readNoop, Args: printSettings(r.Change), Sudo: r.Change.Sudo})
	if string(noop) == "true" {
		return "on hold (its puppet.conf sets noop)", false, nil
	}
	return "", isHidden, err
}

// agentHold returns the hold of a disabled agent, which puppet apply would ignore.
func (r Run) agentHold(ctx context.Context) (hold string, isHidden bool, _ error) {
	out, err := r.Host.Answer(ctx, ssh.Script{Name: "agent", Text: readAgentLock, Args: []string{cmp.Or(r.Change.Program, "puppet")},
		Sudo: r.Change.Sudo || r.Host.Spec().SSH.Sudo})
	text, disabled := strings.CutPrefix(string(out), "disabled\n")
	if !disabled {
		return "", string(out) == "hidden", err
	}

	var lock struct {
		Message string `json:"disabled_message"`
	}
	_ = json.Unmarshal([]byte(text), &lock) // an empty file disables it too
	return "on hold (Puppet's agent is disabled: " + cmp.Or(clip(lock.Message), "no reason given") + ")", false, nil
}
