package change

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"ringside/backends/base/bound"
	"ringside/backends/base/evidence"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Result is what a Play did, or would do, for one host.
type Result struct {
	Effects []Effect
	Users   []string // see Preview
	Err     error
	Output  []string // of the last task that failed
}

// ErrUnknown means that Ansible ended without a verdict.
var ErrUnknown = errors.New("the outcome is unknown: Ansible was killed, or this machine restarted. Check the host, then apply the change again or roll it back")

var errNoTask = errors.New("no task ran: no play targets this host, or its name in the inventory does not match its name, SSH address or ip in Ringside")

func (p Play) events() ([]event, error) {
	report, err := bound.File(p.path("report"), 8*maxReport)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return parseEvents(report)
}

// Results reads the report of a play that has ended, for each of the order's hosts.
func (p Play) Results(o Order, job ssh.JobState) map[string]Result {
	events, unread := p.events()
	return p.results(events, unread, o, job)
}

// sortedReport is a report by host. Hosts have their names in the fleet.
type sortedReport struct {
	named         map[string]fleet.Host
	byHost        map[string][]event
	local         []Effect // of plays for localhost
	root, reached map[string]bool
	targeted      map[string]bool // by a play
}

func (p Play) sortReport(events []event, o Order) sortedReport {
	s := sortedReport{named: p.store.named(), byHost: map[string][]event{}, root: map[string]bool{}, reached: map[string]bool{}, targeted: map[string]bool{}}
	for _, e := range events {
		if h, ok := s.named[e.Marked]; ok && s.named[e.Reached].Name == "" {
			s.named[e.Reached] = h
		}
		s.root[s.named[e.Root].Name] = true
		s.reached[s.named[e.Reached].Name] = true
		if e.Outline != nil {
			for _, host := range slices.Concat(e.Outline.Batches...) {
				s.targeted[host] = true
			}
		}

		if h, ok := s.named[e.Host]; ok && o.Hosts[h.Name] != "" {
			s.byHost[h.Name] = append(s.byHost[h.Name], e)
		} else if x, changes := e.effect(); isLocal(e.Host) && changes && !e.Failed {
			x.Host = cmp.Or(s.named[e.On].Name, e.On, "localhost")
			x.Lost, x.Once = x.Lost || x.Kind == File && !x.Bare, true
			s.local = append(s.local, x)
		}
	}
	return s
}

// explainIdle returns why a host has run no task, or nil if the tags have only chosen those of other hosts.
func (s sortedReport) explainIdle(host string, o Options) error {
	switch {
	case o.Selection() == "" || !s.targeted[host]:
		return errNoTask
	case len(s.byHost) == 0:
		return errors.New("no task ran: " + o.Selection() + " leaves none for these hosts")
	}
	return nil
}

// resultOf returns a host's effects, with an error if one was made where no marker had been read.
func (s sortedReport) resultOf(host string) (r Result) {
	for _, e := range s.byHost[host] {
		if user := clip(e.User); user != "" && !slices.Contains(r.Users, user) {
			r.Users = append(r.Users, user)
		}
		x, changes := e.effect()
		if e.Reboots && !changes && r.Effects != nil {
			r.Effects[len(r.Effects)-1].MayReboot = true
		}
		if !changes || e.Failed {
			continue
		}

		there := s.named[e.On]
		if e.On != "" && there.Name != host {
			x.Host = cmp.Or(there.Name, e.On)
			x.Lost = x.Lost || x.Kind == File && !x.isNewDirectory() && there.SSH == nil
		}
		machine := cmp.Or(x.Host, host)
		x.Become = x.Become || s.root[machine]
		r.Effects = append(r.Effects, x)

		loggedIn := x.Kind != Other && x.Kind != Command && (x.Host == "" || there.SSH != nil && !isLocal(e.On))
		if loggedIn && !s.reached[machine] {
			r.Err = Declined("the marker of " + cmp.Or(x.Host, "the host") + " cannot be read through Ansible's connection")
		}
	}
	return r
}

func (p Play) results(events []event, unread error, o Order, job ssh.JobState) map[string]Result {
	if job.Phase == ssh.Exited && !o.Preview { // a preview's is removed
		p.redactAll(events)
	}

	report := p.sortReport(events, o)
	ended := slices.ContainsFunc(events, func(e event) bool { return e.End })

	out, hostsChange := map[string]Result{}, false
	for host := range o.Hosts {
		r, mine := report.resultOf(host), func(name string) bool { return report.named[name].Name == host }
		if host == ThisMachine {
			r.Effects, mine = report.local, isLocal
		}

		r.Output = p.readFailedTask(events, mine)
		switch failed := verdict(events, mine); {
		case !ended && job.Phase != ssh.Exited, !ended && job.Code > 128:
			r.Err = ErrUnknown
		case !ended && events == nil && bytes.Contains(job.Output, []byte("no hosts to target")):
			r.Err = errNoTask
		case !ended && job.Code != 0 && !reported(failed):
			r.Err = complaint(job)
		case unread != nil, failed != nil:
			r.Err = cmp.Or(unread, failed)
		case report.byHost[host] == nil && !o.Paced:
			r.Err = report.explainIdle(host, o.Options)
		}
		out[host], hostsChange = r, hostsChange || r.Effects != nil
	}

	for host, r := range out {
		showsLocal := r.Effects != nil || (o.Preview && !hostsChange)
		if showsLocal && host != ThisMachine {
			r.Effects = append(r.Effects, report.local...)
			slices.SortStableFunc(r.Effects, func(a, b Effect) int { return cmp.Compare(a.Play, b.Play) })
		}
		r.Effects, r.Err = tidy(r.Effects, r.Err, host)
		out[host] = r
	}
	return out
}

func (p Play) readFailedTask(events []event, mine func(host string) bool) (lines []string) {
	for _, e := range events {
		if !e.Failed || !mine(e.Host) {
			continue
		}
		lines = nil // of a task that was rescued
		if e.Output != "" {
			lines = evidence.Split(p.redactFile(filepath.Base(e.Output)))
		}
	}
	return lines
}

// Delegates returns the fleet's hosts that effects are delegated to, with those effects as each
// host itself would have them.
func (b *Store) Delegates(effects []Effect) map[string][]Effect {
	out := map[string][]Effect{}
	for _, e := range effects {
		if host := e.Host; host != "" && slices.ContainsFunc(b.Fleet, func(h fleet.Host) bool { return h.Name == host && h.SSH != nil }) {
			e.Host = ""
			out[host] = append(out[host], e)
		}
	}
	return out
}
