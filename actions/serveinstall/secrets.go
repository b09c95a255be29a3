package serveinstall

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/bound"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// need is a secret that serve reads from a file.
type need struct {
	Credential   string `json:"credential"`
	File         string `json:"file"`
	IsOfReceiver bool   `json:"of_receiver,omitempty"`
}

func listReceiverCredentials(f *fleet.Fleet) (names []string) {
	for _, r := range f.Receivers {
		names = append(names, r.URLFrom, r.Credential)
	}
	if f.Heartbeat != nil {
		names = append(names, f.Heartbeat.URLFrom, f.Heartbeat.Credential)
	}
	for _, a := range fleet.Alertmanagers.Of(f) {
		names = append(names, a.Credential)
	}
	return names
}

// listCredentials returns those of everything that serve watches or runs. Some names are "".
func listCredentials(f *fleet.Fleet) []string {
	names := listReceiverCredentials(f)
	if f.Team != nil {
		names = append(names, f.Team.Credential)
	}
	for _, r := range f.Registries {
		names = append(names, r.Credential)
	}
	for _, h := range f.Hosts {
		if h.BMC != nil {
			names = append(names, h.BMC.Credential)
		}
	}
	for _, c := range f.Clusters {
		if c.Auth != nil {
			names = append(names, c.Auth.TempAuth)
		}
	}
	for _, s := range f.Services {
		if offsite := s.Backups.Offsite; offsite != nil && s.Backups.Schedule != "" {
			names = slices.AppendSeq(append(names, offsite.PasswordFrom), maps.Values(offsite.EnvFrom))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func (r *Request) listNeeds() (needs []need) {
	receivers := listReceiverCredentials(r.fleet)
	for _, name := range listCredentials(r.fleet) {
		if file := r.fleet.Credentials[name].Password.StoredFile(); file != "" {
			needs = append(needs, need{Credential: name, File: r.moveToHome(file), IsOfReceiver: slices.Contains(receivers, name)})
		}
	}
	return needs
}

// moveToHome corrects a path that began with ~, which this process has read as its own home.
func (r *Request) moveToHome(path string) string {
	own, err := os.UserHomeDir()
	if rest, isInHome := strings.CutPrefix(path, own+"/"); isInHome && err == nil && !bytes.Contains(r.text, []byte(path)) {
		return filepath.Join(fleet.ServeHome, rest)
	}
	return path
}

func (n need) isStored() bool {
	info, err := os.Stat(n.File)
	return err == nil && info.Size() > 0
}

// Needs reports whether serve reads a credential's secret from a file that can be written.
func (r *Request) Needs(credential string) bool {
	return slices.ContainsFunc(r.listNeeds(), func(n need) bool { return n.Credential == credential })
}

// ListMissing returns the credentials whose secrets are neither stored nor in Secrets.
func (r *Request) ListMissing() (names []string) {
	for _, n := range r.listNeeds() {
		if r.Secrets[n.Credential] == "" && !n.isStored() {
			names = append(names, n.Credential)
		}
	}
	return names
}

func (x *installer) planSecrets() (found []actions.Finding) {
	for _, n := range x.listNeeds() {
		isGiven := x.Request.Secrets[n.Credential] != ""
		if n.isStored() && (!isGiven || n.has(x.Request.Secrets[n.Credential])) {
			continue
		}
		x.params.Secrets = append(x.params.Secrets, n)

		if !isGiven && !x.WillAsk {
			f := actions.NewFinding("serve/no-secret", actions.Block, n.Credential, fmt.Sprintf("has no secret in %s; run this at a terminal, or add --secret %s=FILE", n.File, n.Credential))
			f.Firm = true
			found = append(found, f)
		}
	}
	return found
}

func (n need) has(secret string) bool {
	stored, err := bound.File(n.File, maxFile)
	return err == nil && strings.TrimRight(string(stored), "\r\n") == secret
}

// storeScript writes its input to the file $1, as the account that runs it, for the owner $2.
const storeScript = `mkdir -p "${1%/*}"; umask 077; rm -f "$1.new"; set -C; cat >"$1.new"; chown "$2" "$1.new"; sync "$1.new"; mv -f "$1.new" "$1"`

func (x *installer) storeSecret(n need) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, _ actions.Progress) error {
		secret := x.Request.Secrets[n.Credential]
		switch {
		case secret == "" && n.isStored():
			return nil
		case secret == "":
			return advice.Errorf("a resume has no secrets; run %s", advice.Command("serve install", x.File))
		}

		writer := root
		if strings.HasPrefix(n.File, fleet.ServeHome+"/") { // root follows no link that the account has made
			writer = serve
		}
		_, err := writer.runScript(ctx, secret, storeScript, n.File, fleet.ServeAccount)
		return err
	}
}
