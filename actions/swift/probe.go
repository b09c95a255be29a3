// Package swift implements the Swift probe, which checks that a cluster accepts data by
// writing an object, reading it back and deleting it. Optionally, it also checks the
// expirer and the auditors.
//
// The object's name is chosen at planning time and stored in Params, so that a killed run
// can find its object again. The content is derived from the name.
package swift

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// Cluster is the Swift interface that plans use. It is implemented by *swift.Cluster.
type Cluster interface {
	Spec() fleet.Cluster
	Ping(ctx context.Context) (*swift.API, error)
	HasTest(ctx context.Context, o swift.TestObject) (bool, error)
	WriteTest(ctx context.Context, o swift.TestObject) (time.Duration, error)
	ReadTest(ctx context.Context, o swift.TestObject) (time.Duration, error)
	DeleteTest(ctx context.Context, o swift.TestObject) (time.Duration, error)
	CheckExpirer(ctx context.Context, policy string, within time.Duration) error
	CheckAuditors(ctx context.Context) error
}

// Clusters looks up clusters by name.
type Clusters interface {
	Cluster(name string) (Cluster, bool)
}

// Probe is the action's ID.
const Probe = "swift.probe"

// stepLimit is the step timeout. A proxy tries several nodes, each with its own timeout.
const stepLimit = 60 * time.Second

// params holds a plan's parameters as stored in the ledger.
type params struct {
	fleet.Target
	swift.TestObject
	Daemons time.Duration `json:"daemons,omitempty"` // how long to wait for the expirer; 0 skips the daemon checks
}

// Actions returns the cluster actions.
func Actions(c Clusters) []actions.Action {
	return []actions.Action{{
		ID: Probe, Verb: "probe", Title: "Write a test object", Takes: fleet.KindCluster,
		Help: "Write a 4 KiB object, read it back, verify it and delete it.",
		Args: []actions.Arg{{Name: "storage-policy", Help: "storage policy to use; empty: the default policy"},
			{Name: "daemons", Help: "also check the auditors, and wait this long for the expirer, such as 15m", Check: checkWait}},
		Build: func(ctx context.Context, _ *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			cluster, ok := c.Cluster(targets[0].Name)
			if !ok {
				return nil, fmt.Errorf("unknown cluster %q", targets[0].Name)
			}
			findings, err := look(ctx, cluster, args["storage-policy"])
			if err != nil {
				return nil, err
			}
			wait, _ := human.ParseSpan(args["daemons"]) // already validated
			plan, err := params{targets[0], swift.NewTestObject(args["storage-policy"]), wait}.plan(cluster)
			if err != nil {
				return nil, err
			}
			plan.Findings = findings
			return plan, nil
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, _ *actions.Env, p params) (*actions.Plan, error) {
			cluster, ok := c.Cluster(p.Target.Name)
			if !ok {
				return nil, fmt.Errorf("cluster %s is not in the fleet any more", p.Target.Name)
			}
			return p.plan(cluster)
		}),
	}}
}

func checkWait(text string) error {
	if d, err := human.ParseSpan(text); err != nil || d <= 0 {
		return errors.New("it must be a duration, such as 15m")
	}
	return nil
}

// look queries the proxy's capabilities, so that a missing or refused login is reported
// before anything is recorded.
func look(ctx context.Context, c Cluster, policy string) ([]actions.Finding, error) {
	name := c.Spec().Name
	if c.Spec().Auth == nil {
		return nil, fmt.Errorf("cluster %s: no login configured: add auth: {tempauth: CREDENTIAL} or auth: {cloud: NAME}", name)
	}
	api, err := c.Ping(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, p := range api.Policies {
		names = append(names, p.Name)
	}
	known := slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, policy) })
	if policy != "" && len(names) > 0 && !known {
		return nil, &actions.ArgumentError{Err: fmt.Errorf("probe: cluster %s has no policy %q; available: %s", name, policy, strings.Join(names, ", "))}
	}
	return []actions.Finding{{Guard: "data", Key: "test-object", Level: actions.Note, Subject: name,
		Text: fmt.Sprintf("creates container %s in account %s if it is missing; the test object expires within an hour", swift.NewTestObject(policy).Container, api.Account)}}, nil
}

// plan builds the plan from its parameters alone. The steps form one group, so the object is
// deleted even if the run ends early.
func (p params) plan(c Cluster) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	plan := &actions.Plan{Kind: Probe, Params: raw, Targets: []fleet.Target{p.Target}, Harmless: true, Title: "write and delete a test object in " + p.Target.Name}
	if p.Policy != "" {
		plan.Title += " with policy " + p.Policy
	}
	for i, s := range []actions.Step{p.write(c), p.read(c), p.remove(c)} {
		s.Target, s.Stage, s.Timeout, s.Together = p.Target, i, stepLimit, "object"
		plan.Steps = append(plan.Steps, s)
	}
	if p.Daemons > 0 {
		plan.Steps = append(plan.Steps, p.daemons(c)...)
	}
	return plan, nil
}

func (p params) write(c Cluster) actions.Step {
	return actions.Step{
		Key: "write", Name: "write " + p.Path(), Done: p.there(c, true),
		Do:   timed("written", p.TestObject, c.WriteTest),
		Undo: timed("deleted", p.TestObject, c.DeleteTest),
	}
}

func (p params) read(c Cluster) actions.Step {
	return p.check("read", "read it back and compare it", timed("read back", p.TestObject, c.ReadTest))
}

// daemons returns the steps that check the auditors and the expirer, which a round trip
// does not test.
func (p params) daemons(c Cluster) []actions.Step {
	auditors := p.check("auditors", "check the auditors on every node", func(ctx context.Context, _ actions.Progress) error { return c.CheckAuditors(ctx) })
	expirer := p.check("expirer", "wait for the expirer to remove an expired object", func(ctx context.Context, _ actions.Progress) error {
		return c.CheckExpirer(ctx, p.Policy, p.Daemons)
	})
	auditors.Stage, auditors.Timeout = 3, stepLimit
	expirer.Stage, expirer.Timeout = 4, stepLimit+p.Daemons
	return []actions.Step{auditors, expirer}
}

// check returns a step that leaves nothing behind and is safe to repeat.
func (p params) check(key, name string, do func(context.Context, actions.Progress) error) actions.Step {
	passed := false // Done and Do run in the same lane
	return actions.Step{
		Target: p.Target, Key: key, Name: name, Undo: nothing, Undone: always,
		Done: func(context.Context) (bool, error) { return passed, nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			err := do(ctx, pr)
			passed = err == nil
			return err
		},
	}
}

func (p params) remove(c Cluster) actions.Step {
	return actions.Step{
		Key: "delete", Name: "delete it", Done: p.there(c, false), Undo: nothing, Undone: always,
		Do: timed("deleted", p.TestObject, c.DeleteTest),
	}
}

// RoundTrip performs a probe as part of another plan. If that run is killed, the object
// expires on its own.
func RoundTrip(ctx context.Context, c Cluster) error {
	if _, err := look(ctx, c, ""); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*stepLimit)
	defer cancel()
	o := swift.NewTestObject("")
	if _, err := c.WriteTest(ctx, o); err != nil {
		return err
	}
	_, read := c.ReadTest(ctx, o)
	_, deleted := c.DeleteTest(ctx, o)
	return cmp.Or(read, deleted)
}

// nothing is a no-op undo, since reads and deletes leave nothing to undo.
func nothing(context.Context, actions.Progress) error { return nil }
func always(context.Context) (bool, error)            { return true, nil }

// there returns a check that the object exists or, if want is false, that it does not.
func (p params) there(c Cluster, want bool) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		is, err := c.HasTest(ctx, p.TestObject)
		switch {
		case err != nil:
			return false, err
		case is == want:
			return true, nil
		case is:
			return false, actions.Observed("the object exists")
		}
		return false, actions.Observed("the object does not exist")
	}
}

// timed wraps act as a step function that logs how long it took.
func timed(what string, o swift.TestObject, act func(context.Context, swift.TestObject) (time.Duration, error)) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		took, err := act(ctx, o)
		if err == nil {
			pr.Log("%s in %s", what, milliseconds(took))
		}
		return err
	}
}

func milliseconds(d time.Duration) string {
	if d < 10*time.Second {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

// Result describes a probe's outcome: "policy gold: written in 12 ms, read back in 3 ms,
// deleted in 4 ms", or the reason it failed.
func Result(run actions.RunRecord) string {
	var p params
	policy := "the default policy"
	if err := json.Unmarshal(run.Params, &p); err == nil && p.Policy != "" {
		policy = "policy " + p.Policy
	}
	var said []string
	for _, s := range run.Steps {
		if s.Status == actions.Failed {
			return policy + ": " + s.Error
		}
		if n := len(s.Output); n > 0 {
			said = append(said, s.Output[n-1])
		}
	}
	if len(said) == 0 {
		return policy + ": " + cmp.Or(run.Error, string(run.Status))
	}
	return policy + ": " + strings.Join(said, ", ")
}
