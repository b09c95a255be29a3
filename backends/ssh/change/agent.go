package change

import (
	"cmp"
	"context"
	"encoding/json"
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

// AgentHold returns the hold that a disabled agent puts on a change with Puppet, or "". puppet apply
// would ignore it. isHidden means that this login may not look where the lock would be.
func (r Run) AgentHold(ctx context.Context) (hold string, isHidden bool, _ error) {
	if r.Change.Puppet == "" {
		return "", false, nil
	}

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
