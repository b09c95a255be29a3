package change

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"slices"

	"ringside/backends/base/bound"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Result is what a Play did, or would do, for one host.
type Result struct {
	Effects []Effect
	Once    []string // see Preview
	Err     error
}

// ErrUnknown means that Ansible ended without a verdict.
var ErrUnknown = errors.New("the outcome is unknown: Ansible was killed, or this machine restarted. Look at the host, then apply the change again or roll it back")

var errNoTask = errors.New("no task ran: no play targets it, or the inventory lists it under a name that is not its name, SSH address or ip in Ringside")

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
	named, ended := p.store.named(), slices.ContainsFunc(events, func(e event) bool { return e.End })
	by, once := map[string][]event{}, map[int][]string{} // by host; by play
	var local []Effect                                   // of plays for localhost, which every wave repeats
	root := map[string]bool{}
	for _, e := range events {
		if h, ok := named[e.Marked]; ok && named[e.Reached].Name == "" {
			named[e.Reached] = h
		}
		if h, ok := named[e.Root]; ok {
			root[h.Name] = true
		}
		x, changes := e.effect()
		if h, ok := named[e.Host]; ok && o.Hosts[h.Name] != "" {
			by[h.Name] = append(by[h.Name], e)
		} else if isLocal(e.Host) && changes && !e.Failed {
			x.Host, x.Lost, x.Once = cmp.Or(e.On, "localhost"), x.Lost || x.Kind == File && !x.Bare, true
			local = append(local, x)
		}
		if changes && e.Once {
			once[e.Play] = append(once[e.Play], clip(e.Task))
		}
	}
	out := map[string]Result{}
	for host := range o.Hosts {
		r := Result{Err: verdict(events, func(name string) bool { return named[name].Name == host })}
		reached := false
		for _, e := range by[host] {
			reached = reached || named[e.Reached].Name == host
			r.Once = append(r.Once, once[e.Play]...)
			x, changes := e.effect()
			if !changes || e.Failed {
				continue
			}
			if there, known := named[e.On]; e.On != "" && there.Name != host {
				x.Host = cmp.Or(there.Name, e.On)
				x.Lost = x.Lost || x.Kind == File && !x.Bare && (!known || there.SSH == nil)
			}
			x.Become = x.Become || root[cmp.Or(x.Host, host)]
			r.Effects = append(r.Effects, x)
		}
		switch {
		case !ended && job.Phase != ssh.Exited, !ended && job.Code > 128:
			r.Err = ErrUnknown
		case !ended && events == nil && bytes.Contains(job.Output, []byte("no hosts to target")):
			r.Err = errNoTask
		case !ended && job.Code != 0 && !reported(r.Err):
			r.Err = complaint(job)
		case unread != nil:
			r.Err = unread
		case r.Err != nil:
		case by[host] == nil:
			r.Err = errNoTask
		case !reached && slices.ContainsFunc(r.Effects, func(x Effect) bool { return x.Host == "" && x.Kind == File }):
			r.Err = Declined("its marker cannot be read through Ansible's connection")
		}
		if r.Effects != nil { // they alone are no reason to apply
			for _, x := range local {
				r.Effects, r.Once = append(r.Effects, x), append(r.Once, clip(x.Label()))
			}
		}
		r.Once = slices.Compact(slices.Sorted(slices.Values(r.Once)))
		r.Effects, r.Err = tidy(r.Effects, r.Err, host)
		out[host] = r
	}
	return out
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
