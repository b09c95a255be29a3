package host

import (
	"cmp"
	"regexp"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet/hush"
	"ringside/backends/fleet/redact"
)

// A password in a command goes to the hosts and nowhere else. The ledger gets the masked
// command, which is enough to find its jobs again but must never start one.

// leftOver matches a mask, but not a longer row of stars.
var leftOver = regexp.MustCompile(`(^|[^*])` + regexp.QuoteMeta(hush.Masked) + `($|[^*])`)

// masked reports whether the recorded command lacks a secret.
func (p *params) masked() bool {
	return p.typed != "" && p.typed != p.Command || p.typed == "" && strings.Contains(p.Command, hush.Masked)
}

// script returns what a host has to run, or "" if that is no longer known.
func (p *params) script() string {
	switch {
	case !p.masked():
		return cmp.Or(p.typed, p.Command)
	case p.typed == "":
		return ""
	}
	return `rm -f "$0"; ` + p.typed // the host keeps a job's script otherwise
}

// hide masks the command's secrets in its output. After a resume they are unknown, and can
// only be recognised by their shape.
func (p *params) hide(output string) string {
	if !p.masked() {
		return output
	}
	for _, secret := range p.secrets {
		if len(secret) >= 4 { // a shorter one would match everywhere
			output = strings.ReplaceAll(output, secret, hush.Masked)
		}
	}
	return redact.Text(output)
}

func (p *params) secretFindings() []actions.Finding {
	if !p.masked() {
		return nil
	}
	return []actions.Finding{{Guard: "secret", Level: actions.Note, Subject: "the command",
		Text: "appears to contain a password. It is not recorded, so a resumed run cannot start the command on more hosts"}}
}
