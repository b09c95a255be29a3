package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/views/cli"
)

var showCells = flag.Bool("show", false, "show all that happens in the cells of the table that pass")

// cell is a world in which aoi's plan waits in a gap, while ben or an accident changes the fleet.
type cell struct {
	*world
	row
	action, gap string

	team        *requestStore  // nil unless the next commands need approval
	requestID   string         // of the approved request
	replacement *regexp.Regexp // matches the requests that would change a replaced target
	release     chan struct{}  // closed when the gap ends
	over        chan struct{}  // closed when the cell ends

	// Guarded by the world's lock.
	old      *process // the latest command that carries the old plan
	rivalled bool     // ben's next run stands still once it has its locks
	watching bool     // the set-up is over
	waiting  *process // the latest command that came to stand still
	runID    string
	steps    []actions.StepRecord
	status   actions.Status
	message  string
	locks    []string // the IDs of lock containers
	searched int      // how much of the record findLocks has seen
}

// inCell sets a row's fleet up, and reports what the test finds broken in it.
func inCell(t *testing.T, action string, r row, test func(*cell)) {
	defer watchForStall([]string{t.Name()})()
	var o outcome
	synctest.Test(t, func(*testing.T) {
		time.Sleep(time.Until(firstDay))
		c := &cell{world: newWorld(), row: r, action: action, release: make(chan struct{}), over: make(chan struct{})}
		c.unjudged, c.prepare = true, c.attach
		defer c.close()
		defer c.end()

		c.copyEmptyLedgers()
		for _, event := range r.setup {
			c.cause(event)
		}
		c.locked(func() { c.watching = true })
		test(c)

		c.verdict.Lock()
		defer c.verdict.Unlock()
		o = outcome{broken: slices.Clone(c.broken), log: slices.Clone(c.log)}
	})
	if len(o.broken) > 0 || *showCells {
		show(t, o)
	}
}

// emptyLedger is the file of a ledger without runs. Copying it is much faster than creating one.
var emptyLedger []byte

func (c *cell) copyEmptyLedgers() {
	if emptyLedger == nil {
		c.launch("aoi", "hold list", "")
		var err error
		emptyLedger, err = os.ReadFile(c.file("aoi/ringside/ledger.db"))
		must(err)
	}
	for _, account := range accounts {
		must(os.MkdirAll(c.file(account+"/ringside"), 0o700))
		c.write(account+"/ringside/ledger.db", string(emptyLedger))
	}
}

func (c *cell) end() {
	for _, p := range c.processes {
		p.kill()
	}
	close(c.over)
}

func (c *cell) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// attach lets the cell stop a command. Only an embedded fleet can have the lab's Packer or a team in
// memory; it keeps the ledger that the command has already opened.
func (c *cell) attach(p *process, a *cli.App) {
	a.Stores.SharedLedger = gapLedger{a.Stores.SharedLedger, c, p}
	if c.team == nil && !strings.HasPrefix(c.action, "build.") {
		return
	}

	f, err := fleet.Load(context.Background(), filepath.Join(p.link, "ringside.yaml"))
	must(err)
	a.Embedded = &cli.Embedded{Fleet: f, Dir: a.StateDir(), Command: "ringside", Builder: &lab.Packer{Engine: c.lab.Engine("e1")}}
	if c.team != nil && p.account == "aoi" {
		f.Team = &fleet.Team{Approvals: []fleet.ApprovalRule{{Actions: []string{c.action}}}}
		a.Embedded.Team = member{c.team, p.account}
	}
}

// launch runs a command until it ends, stands still, or has a fault.
func (c *cell) launch(account, line, fault string, flags ...string) *process {
	args := withFlags(strings.Fields(line), flags...)
	for i, word := range args {
		args[i] = strings.ReplaceAll(word, "+", " ")
		if word == "BACKUP" {
			args[i] = c.firstBackup()
		}
	}
	c.note("%s$ ringside %s", account, strings.Join(args, " "))
	time.Sleep(time.Millisecond)

	p := c.start(account, args, fault, 0)
	c.await(func() bool { return p.buried || p.struck || c.waiting == p })
	return p
}

// await lets time pass, with a technician at hand for disks. A command that queues behind the other
// run is cancelled, since that run never ends.
func (c *cell) await(done func() bool) {
	began := time.Now()
	c.until(func() bool {
		if c.rivalled && c.old.run == nil && time.Since(began) > 30*time.Second {
			c.old.signal(os.Interrupt)
		}
		if c.action == "swift.replace" {
			c.annexes[0].(*storage).replaceDisk()
		}
		c.findLocks()
		return done()
	})
}

// findLocks notes the IDs of the containers that lock a service, since they are removed by ID.
func (c *cell) findLocks() {
	for _, r := range c.record[c.searched:] {
		if engine, _, _ := strings.Cut(r.text, " "); strings.Contains(r.text, "create?name=ringside-lock") {
			c.locks = append(c.locks, c.findIDs(engine, func(t *thing) bool { return t.Labels[fleet.LabelLock] != "" }))
		}
	}
	c.searched = len(c.record)
}

// launchUntil starts the old plan, and leaves it running once it has sent a request that matches.
func (c *cell) launchUntil(line string, sent *regexp.Regexp) {
	var first int
	c.locked(func() { first = len(c.record) })
	c.note("aoi$ ringside %s", line)

	c.old = c.start("aoi", strings.Fields(line), "", 0)
	c.await(func() bool {
		return c.old.buried || slices.ContainsFunc(c.record[first:], func(r request) bool { return sent.MatchString(r.text) })
	})
}

// launchOld starts a command of the old plan. It has an override, which covers nothing: no block
// has been shown.
func (c *cell) launchOld(line, fault string) {
	c.old = c.launch("aoi", line, fault, "--override", "unseen")
}

// openGap brings the old plan into the cell's gap.
func (c *cell) openGap() {
	switch c.gap {
	case atPrompt:
		c.launchOld(c.line, "hesitate")
	case atApproval:
		c.getApproval()
		return
	case betweenWaves:
		if c.queues {
			c.launchQueue()
		} else {
			c.launchOld(c.line, "")
		}
	case atResume:
		c.launchOld(c.line, "")
		c.launchOld("runs resume "+c.runID, "hesitate")
	case atRollback:
		if c.launchOld(c.line, ""); c.old.code != 0 {
			c.fail("false alarm", "nothing changed, but %v ended with exit code %d: %s", c.old, c.old.code, c.message)
		}
		c.pass(c.settles)
		c.launchOld("runs rollback "+c.runID, "hesitate")
	}

	if c.old.dead.Load() {
		c.fail("vacuous", "%v ended before the gap, with exit code %d", c.old, c.old.code)
	}
}

// launchQueue starts an install of two hosts, and aims the change at the one that has to wait.
func (c *cell) launchQueue() {
	c.launchUntil(c.line, regexp.MustCompile(`Reset`))
	if c.bmcs["n2"].Power() == "Off" {
		return
	}
	for _, text := range []*string{&c.hold, &c.replace, &c.remaining, &c.leftOut} {
		*text = strings.ReplaceAll(*text, "n2", "n1")
	}
}

func (c *cell) getApproval() {
	c.team = &requestStore{}
	c.launchOld(c.line, "")
	requests := member{c.team, "ben"}.State(context.Background()).Requests
	if len(requests) == 0 {
		c.fail("vacuous", "%v made no request", c.old)
		return
	}

	c.requestID = requests[0].ID
	must(member{c.team, "ben"}.Answer(context.Background(), requests[0], true, ""))
}

// closeGap lets the old plan go on, and returns the changes that it then asks for.
func (c *cell) closeGap() []string {
	return c.recordDuring(func() {
		if c.gap == betweenWaves {
			time.Sleep(3 * time.Second) // steps that only wait for a lane share a reading for two seconds
		}
		c.note("the gap ends")
		if c.gap == atApproval {
			c.launchOld("runs start "+c.requestID, "")
			return
		}
		close(c.release)
		c.confirm()
		c.await(func() bool { return c.old.buried })
	})
}

// tryAgain repeats a resume or a rollback without an override. This time, the change came before
// the command.
func (c *cell) tryAgain() []string {
	if c.gap != atResume && c.gap != atRollback {
		return nil
	}
	return c.recordDuring(func() { c.launch("aoi", "runs "+c.gap+" "+c.runID, "") })
}

// freshBlocks returns what blocks a new plan for the remaining work. The old run's own locks do not
// count. A warning about another run does, since between two of one user's runs a lock only warns.
func (c *cell) freshBlocks() (blocks []string) {
	line := c.line
	switch c.gap {
	case atRollback:
		line = cmp.Or(c.reverse, "runs rollback "+c.runID)
	case betweenWaves, atResume:
		line = cmp.Or(c.remaining, line)
	}

	for _, f := range c.dryRun(line) {
		aboutItself := c.runID != "" && strings.Contains(f.Text, c.runID)
		aboutRival := c.rivalled && c.waiting != nil && strings.Contains(f.Text, c.waiting.run.id)
		if !aboutItself && (f.Level == "block" || (f.Level == "warn" && aboutRival)) {
			blocks = append(blocks, cmp.Or(f.Key, f.Text)+" "+f.Target)
		}
	}
	return blocks
}

type finding struct{ Key, Level, Target, Text string }

var shownFinding = regexp.MustCompile(`(block|warn): (.*)`)

// dryRun returns the findings of a command's plan. The dry run of "apply" is a preview without
// them, so that command is killed at its prompt instead.
func (c *cell) dryRun(line string) (found []finding) {
	if strings.HasPrefix(line, "apply ") {
		p := c.launch("aoi", line, "hesitate")
		p.kill()
		for _, m := range shownFinding.FindAllStringSubmatch(p.output.String(), -1) {
			found = append(found, finding{Level: m[1], Text: m[2]})
		}
		return found
	}

	p := c.launch("aoi", line, "", "--dry-run", "--output", "json")
	if _, list, printed := strings.Cut("\n"+p.output.String(), "\n["); printed {
		must(json.NewDecoder(strings.NewReader("[" + list)).Decode(&found))
	}
	return found
}

// isBookkeeping reports whether a request only takes or frees a service's lock, previews a change,
// or writes the result of the gate that has just run into the release's record.
func (c *cell) isBookkeeping(text string) bool {
	freesLock := slices.ContainsFunc(c.locks, func(id string) bool { return id != "" && strings.Contains(text, id) })
	previews := strings.Contains(text, "# preview ")
	writesRecord := strings.HasSuffix(text, "/volumes/create") || strings.Contains(text, "/volumes/ringside-record-")
	recordsGate := writesRecord && c.firstWave == "gate" && c.gap == betweenWaves
	return freesLock || previews || recordsGate || strings.Contains(text, "ringside-lock")
}

// recordDuring returns the changes that reach the lab from aoi while f runs.
func (c *cell) recordDuring(f func()) (sent []string) {
	var first int
	c.locked(func() { first = len(c.record) })
	saved := c.savedColours()
	f()

	c.locked(func() {
		for _, r := range c.record[first:] {
			ours := r.by == nil || r.by.account == "aoi"
			if ours && !c.isBookkeeping(r.text) {
				sent = append(sent, r.text)
			}
		}
	})
	if c.action == "service.settle" && saved != c.savedColours() {
		sent = append(sent, "a new map file")
	}
	return sent
}

func (c *cell) savedColours() (all string) {
	for _, name := range proxies {
		text, err := os.ReadFile(c.proxy(name).MapFile())
		must(err)
		all += string(text)
	}
	return all
}

// gapLedger follows the old plan's run, and stops a run at the write that opens a gap.
type gapLedger struct {
	actions.Ledger
	c *cell
	p *process
}

func (l gapLedger) Begin(ctx context.Context, r actions.RunRecord) error {
	if err := l.Ledger.Begin(ctx, r); err != nil {
		return err
	}

	c := l.c
	var isOld, isRival bool
	c.locked(func() {
		isRival = c.rivalled && l.p.account == "ben"
		isOld = c.watching && c.runID == "" && l.p.account == "aoi" && r.Kind == c.action
		if isOld {
			c.runID, c.steps = r.ID, slices.Clone(r.Steps)
		}
	})

	switch {
	case isRival:
		l.standStill(nil)
	case isOld && c.gap == atResume && c.firstWave == "":
		l.p.kill()
	}
	return nil
}

func (l gapLedger) Step(ctx context.Context, run string, steps ...actions.StepRecord) error {
	if err := l.Ledger.Step(ctx, run, steps...); err != nil {
		return err
	}

	c := l.c
	var endsWave bool
	c.locked(func() {
		if run != c.runID {
			return
		}
		endedBefore := c.firstWaveEnded()
		for _, s := range steps {
			if c.recordsOnly && s.Status == actions.Running && c.steps[s.Index].Status != actions.Running {
				c.recordRequest(l.p, "ledger", s.Name)
			}
			c.steps[s.Index] = s
		}
		endsWave = !endedBefore && c.firstWaveEnded() && l.p.run.first == l.p
	})

	switch {
	case endsWave && c.gap == betweenWaves:
		l.standStill(c.release)
	case endsWave && c.gap == atResume:
		l.p.kill()
	}
	return nil
}

func (l gapLedger) End(ctx context.Context, run string, status actions.Status, message string, at time.Time) error {
	l.c.locked(func() {
		if run == l.c.runID && !l.p.dead.Load() {
			l.c.status, l.c.message = status, message
		}
	})
	return l.Ledger.End(ctx, run, status, message, at)
}

func (l gapLedger) standStill(until <-chan struct{}) {
	l.c.locked(func() { l.c.waiting = l.p })
	l.c.wake()
	select {
	case <-until:
	case <-l.c.over:
	}
}

func (c *cell) firstWaveEnded() bool {
	return !slices.ContainsFunc(c.steps, func(s actions.StepRecord) bool {
		inWave := s.Key == c.firstWave || s.Target.Name == c.firstWave
		return inWave && (s.Status == actions.Pending || s.Status == actions.Running)
	})
}
