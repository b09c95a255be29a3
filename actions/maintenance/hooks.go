package maintenance

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// runHook runs one of the user's depool, check and repool commands on the host. A resume may repeat
// it. It does nothing if the command is empty.
func (h *host) runHook(ctx context.Context, flag, command string) error {
	if command == "" {
		return nil
	}
	if _, err := h.facts(ctx, h.name()); err != nil { // it may be another machine
		return fmt.Errorf("--%s: %w", flag, err)
	}

	ctx, cancel := context.WithTimeout(ctx, h.Timeout)
	defer cancel()
	script := ssh.Script{Name: "command", Text: `command=$1; shift; eval "$command" </dev/null`, Args: []string{command}, Sudo: h.sudo(), Limit: 16 << 20}
	if _, err := h.shells[h.name()].Output(ctx, script); err != nil {
		return fmt.Errorf("--%s failed: %s", flag, fleet.Reason(err))
	}
	return nil
}

func (h *host) depool(ctx context.Context, pr actions.Progress) error {
	if err := h.mayGo(ctx, pr, h.name(), false); err != nil {
		return actions.NothingDone(err)
	}

	findFailing := h.watchSharedSites(ctx)
	if err := h.runHook(ctx, "depool", h.Depool); err != nil {
		return err
	}
	if site := findFailing(ctx); site != "" {
		return describeReturn(site, errors.Join(h.repool(ctx, pr), h.undrain(ctx, pr)))
	}
	return nil
}

func (h *host) repool(ctx context.Context, _ actions.Progress) error {
	if h.earlier()[h.name()].done() {
		return nil
	}
	return h.runHook(ctx, "repool", h.Repool)
}

// runCheck returns why the user's check does not pass yet.
func (h *host) runCheck(ctx context.Context, _ *before, _ time.Time) (string, error) {
	if err := h.runHook(ctx, "check", h.Check); err != nil {
		return "your check: " + err.Error(), nil
	}
	return "", nil
}

// describeHooks shows the commands to whoever confirms or approves the plan.
func (b *builder) describeHooks() {
	if b.Command != "" {
		b.say("command", actions.Note, "", "before the reboot, Ringside runs there: %q", b.Command)
	}
	for _, hook := range []struct{ flag, command string }{{"depool", b.Depool}, {"check", b.Check}, {"repool", b.Repool}} {
		if hook.command != "" {
			b.say(hook.flag, actions.Note, "", "to %s a host, Ringside runs there: %q", hook.flag, hook.command)
		}
	}
}
