// Package serveinstall sets up "ringside serve" under systemd, on the machine where it runs. Every step can be
// repeated, so a second run changes the configuration, or finishes a run that was killed.
package serveinstall

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"ringside/actions"
	"ringside/actions/monitoring/engineholds"
	"ringside/backends/base/bound"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// ID is that of the action, and the kind of its runs.
const ID = "serve.install"

const maxFile = 64 << 20

// Target returns the unit on this machine.
func (r *Request) Target() fleet.Target {
	host, _ := os.Hostname() // it is only shown
	return fleet.Target{Kind: fleet.KindUnit, Scope: host, Name: unitName, Environment: r.fleet.Environment}
}

// params holds what a resume needs. It has no secret.
type params struct {
	File string `json:"file"`
	Sum  string `json:"sum"`

	Program string  `json:"program"`           // that the unit runs
	Source  string  `json:"source,omitempty"`  // the binary to copy there
	IsNew   bool    `json:"new,omitempty"`     // there is no unit yet
	Logins  []login `json:"logins,omitempty"`  // to this machine
	Others  []login `json:"others,omitempty"`  // to hosts that show another key, or none
	Secrets []need  `json:"secrets,omitempty"` // those to store

	HasNewReceivers bool `json:"new_receivers,omitempty"`
}

// Request is a configuration to install.
type Request struct {
	text  []byte
	fleet *fleet.Fleet // as serve will read it
	file  string

	// Secrets has the values to store, by credential.
	Secrets map[string]string
	// WillAsk is for a dry run at a terminal, which asks for no secret.
	WillAsk bool
}

// Read reads the configuration.
func Read(path string) (*Request, error) {
	file, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	text, err := bound.File(file, maxFile)
	if err != nil {
		return nil, err
	}
	if _, err := fleet.Parse(path, text); err != nil { // its errors name the user's file
		return nil, err
	}

	f, err := fleet.Parse(fleet.ServeFile, text)
	return &Request{text: text, fleet: f, file: file, Secrets: map[string]string{}}, err
}

func (r *Request) sum() string { return fmt.Sprintf("%x", sha256.Sum256(r.text)) }

// Action returns the action. Secrets are no arguments, so request gives what the command line has read.
func Action(request func() *Request) actions.Action {
	return actions.Action{
		ID:    ID,
		Verb:  "install",
		Title: "Install serve",
		Help:  "Set up serve on this machine, under systemd.",
		Takes: "serve",
		Build: func(ctx context.Context, _ *actions.Env, _ []fleet.Target, _ actions.Args) (*actions.Plan, error) {
			return request().plan(ctx)
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, _ *actions.Env, p params) (*actions.Plan, error) {
			r, err := Read(p.File)
			if err == nil && r.sum() != p.Sum {
				err = errors.New("it has changed")
			}
			if err != nil {
				return nil, advice.Errorf("%w: %s: %w; instead, run %s", actions.ErrNoWay, p.File, err, advice.Command("serve install", p.File))
			}
			return (&installer{Request: r, params: p}).assemble()
		}),
	}
}

func (r *Request) plan(ctx context.Context) (*actions.Plan, error) {
	x := &installer{Request: r, params: params{File: r.file, Sum: r.sum()}}
	findings, err := x.readUnit(ctx)
	if err != nil {
		return nil, err
	}

	old := readInstalled()
	findings = slices.Concat(findings, compareFiles(old, r.fleet), checkListen(old, r.fleet), x.planSecrets(), x.planLogins(ctx))

	if engineholds.NotifiesAnybody(r.fleet) || r.fleet.Heartbeat != nil {
		_, err := os.Stat(untestedMark)
		isUntested := err == nil
		hasNewSecret := slices.ContainsFunc(x.params.Secrets, func(n need) bool { return n.IsOfReceiver })
		x.HasNewReceivers = old == nil || isUntested || hasNewSecret || !hasSameReceivers(old, r.fleet)
	}
	isWarnedOf := old != nil && engineholds.NotifiesAnybody(old)
	if !engineholds.NotifiesAnybody(r.fleet) && !isWarnedOf {
		findings = append(findings, actions.NewFinding("serve/no-receiver", actions.Note, unitName, `tells nobody of problems, since the file has no "notify:"`))
	}

	plan, err := x.assemble()
	if err == nil {
		plan.Findings = findings
	}
	return plan, err
}

// readInstalled returns nil if there is no file, or a broken one, which monitors nothing.
func readInstalled() *fleet.Fleet {
	text, err := bound.File(fleet.ServeFile, maxFile)
	if err != nil {
		return nil
	}
	old, _ := fleet.Parse(fleet.ServeFile, text)
	return old
}

// HasStrictWarnings reports whether the new file or the installed one sets strict_warnings.
func (r *Request) HasStrictWarnings() bool {
	old := readInstalled()
	return r.fleet.StrictWarnings || (old != nil && old.StrictWarnings)
}

func hasSameReceivers(old, now *fleet.Fleet) bool {
	describe := func(f *fleet.Fleet) []any {
		all := []any{f.Receivers, f.Heartbeat, fleet.Alertmanagers.Of(f)}
		for _, name := range listReceiverCredentials(f) {
			all = append(all, f.Credentials[name].Username, f.Credentials[name].Password)
		}
		return all
	}
	return reflect.DeepEqual(describe(old), describe(now))
}

func (x *installer) assemble() (*actions.Plan, error) {
	raw, err := json.Marshal(x.params)
	return &actions.Plan{
		Kind:     ID,
		Title:    "install serve with " + x.File,
		Outcome:  "Users are not affected. Under the account " + fleet.ServeAccount + ", serve runs on this machine with that file, also after a reboot.",
		Params:   raw,
		Targets:  []fleet.Target{x.Target()},
		Parallel: 1,
		Harmless: true,
		Steps:    x.listSteps(),
	}, err
}
