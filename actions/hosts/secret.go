package hosts

import (
	"cmp"
	"regexp"
	"strings"

	"ringside/actions"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/base/secrets"
	"ringside/backends/ssh"
)

// A password in a command is sent only to the hosts. The ledger stores the masked command,
// which is enough to find existing jobs but must never be used to start one.

// leftOver matches a mask, but not a longer run of asterisks.
var leftOver = lazyregexp.New(`(^|[^*])` + regexp.QuoteMeta(secrets.Masked) + `($|[^*])`)

// masked reports whether a secret was masked in the recorded command.
func (p *params) masked() bool {
	return p.typed != "" && p.typed != p.Command || p.typed == "" && strings.Contains(p.Command, secrets.Masked)
}

// script returns the script to run on a host, or "" if it is no longer known.
func (p *params) script(sudo bool) string {
	script := cmp.Or(p.typed, p.Command)
	if sudo {
		script = ssh.AsRoot(script)
	}
	switch {
	case !p.masked():
		return script
	case p.typed == "":
		return ""
	}
	return `rm -f "$0"; ` + script // otherwise the script would stay on the host
}

// hide masks the command's secrets in its output. After a resume the secrets are unknown,
// and can be recognised only by pattern.
func (p *params) hide(output string) string {
	if !p.masked() {
		return output
	}
	for _, secret := range p.secrets {
		if len(secret) >= 4 { // a shorter secret would match too often
			output = strings.ReplaceAll(output, secret, secrets.Masked)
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
