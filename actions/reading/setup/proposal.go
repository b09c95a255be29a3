package setup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
)

// Proposal is a configuration, and what the user still has to add to it.
type Proposal struct {
	Fleet fleet.Fleet

	readings []*Reading
	tasks    []task
}

// task is something that is left to fill in.
type task struct{ subject, text string }

func (p *Proposal) leave(r *Reading, text string) { p.tasks = append(p.tasks, task{r.Host.Name, text}) }

// Propose makes a configuration of the readings, and completes their hosts. environment is for the
// hosts that have none. It fetches Swift's rings, so the pool must still be open.
func Propose(ctx context.Context, s *Sources, readings []*Reading, environment string) *Proposal {
	p := &Proposal{readings: readings}
	p.noteUnread(s)
	p.proposeLogins(s)
	p.proposeEnvironments(environment)
	p.proposeEngines()
	p.proposeBMCs(s.Listed.BMCs)
	p.proposeClusters(ctx)
	p.proposeDrains(ctx)
	p.listHosts(s)
	return p
}

func (p *Proposal) noteUnread(s *Sources) {
	for _, warning := range s.warnings {
		p.tasks = append(p.tasks, task{"left out", warning})
	}
	for _, failure := range Failures(p.readings) {
		p.tasks = append(p.tasks, task{"not read", failure})
	}
	if len(s.Listed.Skipped) > 0 {
		p.tasks = append(p.tasks, task{"not read", "the inventory has no usable name or login for " + human.Few(s.Listed.Skipped, 5)})
	}
}

// proposeLogins has every host monitored, and allows sudo where it works. The hosts of an inventory
// share that setting.
func (p *Proposal) proposeLogins(s *Sources) {
	named := byName(s.Named)
	for _, r := range p.readings {
		_, ownEntry := named[r.Host.Name]
		r.Host.SSH = new(*r.Host.SSH)
		r.Host.SSH.Watch, r.Host.SSH.Sudo = true, ownEntry && r.Sudo && !r.Root
	}

	for i, from := range s.Inventories {
		var with, without []*Reading
		listed := byName(s.lists[i].Hosts)
		for _, r := range p.readings {
			switch _, isListed := listed[r.Host.Name]; {
			case !isListed, r.Err != nil, r.Root && r.Sudo:
			case r.Sudo:
				with = append(with, r)
			default:
				without = append(without, r)
			}
		}

		from.SSH.Watch, from.SSH.Sudo = true, with != nil && without == nil
		p.Fleet.HostsFrom = append(p.Fleet.HostsFrom, from)
		for _, r := range with {
			r.Host.SSH.Sudo = r.Host.SSH.Sudo || from.SSH.Sudo
		}
		if with != nil && without != nil {
			p.tasks = append(p.tasks, task{foldNames(without), "no sudo, so sudo is off for the whole inventory. Once sudo -n works there, add sudo: true to ssh:"})
		}
	}
}

func (p *Proposal) proposeEngines() {
	firstName := map[string]string{}
	for _, r := range p.readings {
		if r.DockerInstalled && r.Sockets == nil {
			p.leave(r, "Docker is installed, but has no socket. Once it runs, add the host to engines:")
		}

		for _, socket := range r.Sockets {
			identity := r.identify(socket)
			switch first := firstName[identity]; {
			case first != "":
				p.leave(r, "the same machine as "+first+", so its engine is listed only once")
				continue
			case !socket.Open && !r.Sudo:
				p.leave(r, "the SSH user cannot open Docker's socket. Add that user to the group docker")
			}
			firstName[identity] = r.Host.Name
			p.Fleet.Engines = append(p.Fleet.Engines, r.engineAt(socket))
		}
	}
}

// identify returns a key that is the same under all names of a socket's host.
func (r *Reading) identify(socket survey.Socket) string {
	if r.Facts.BootID == "" || socket.Inode == "" {
		return r.Host.Name + " " + socket.Path
	}
	return r.Facts.BootID + " " + socket.Inode
}

const usualSocket = "/var/run/docker.sock"

func (r *Reading) engineAt(socket survey.Socket) fleet.Engine {
	e := fleet.Engine{Name: r.Host.Name, Host: r.Host.Name, Sudo: !socket.Open && r.Sudo && !r.Host.SSH.Sudo}
	if socket.Path != usualSocket {
		e.Socket = socket.Path
	}
	if socket.Rootless && len(r.Sockets) > 1 {
		e.Name += "-rootless"
	}
	return e
}

// listHosts lists an inventory's host only to add what the inventory lacks.
func (p *Proposal) listHosts(s *Sources) {
	named, listed := byName(s.Named), byName(s.Listed.Hosts)
	for _, r := range p.readings {
		h := r.Host
		if _, ownEntry := named[h.Name]; ownEntry {
			p.Fleet.Hosts = append(p.Fleet.Hosts, h)
			continue
		}

		h.SSH = nil
		inherited := h.Environment == cmp.Or(listed[h.Name].Environment, p.Fleet.Environment)
		if inherited && p.Fleet.Environment == "" {
			h.Environment = ""
		}
		if !inherited || h.BMC != nil || h.IPs != nil || h.Drain {
			p.Fleet.Hosts = append(p.Fleet.Hosts, h)
		}
	}
}

// DropDefault moves the environment from the top of the file into the hosts' entries, which are to be
// copied into a file with a default of its own.
func (p *Proposal) DropDefault() {
	if p.Fleet.HostsFrom == nil { // an inventory's hosts have no entries
		p.Fleet.Environment = ""
	}
}

// Left returns what is left to fill in, with one line for each cause.
func (p *Proposal) Left() (lines []string) {
	for _, alike := range fleet.GroupBy(p.tasks, func(t task) string { return t.text }) {
		var subjects []string
		for _, t := range alike {
			subjects = append(subjects, t.subject)
		}
		lines = append(lines, sanitize.Line(fleet.Fold(subjects)+": "+alike[0].text))
	}
	return lines
}

// Found returns a summary, as pairs of a label and its hosts.
func (p *Proposal) Found() (rows [][2]string) {
	addHosts := func(label string, has func(*Reading) bool) {
		if hosts := slices.DeleteFunc(slices.Clone(p.readings), func(r *Reading) bool { return !has(r) }); len(hosts) > 0 {
			rows = append(rows, [2]string{label, foldNames(hosts)})
		}
	}

	for _, alike := range p.byEnvironment() {
		rows = append(rows, [2]string{"hosts", foldNames(alike) + " (" + cmp.Or(alike[0].Host.Environment, "environment unknown") + ")"})
	}
	addHosts("with sudo", func(r *Reading) bool { return r.Host.SSH.Sudo })
	engines := enginesByPlace(&p.Fleet)
	addHosts("engines", func(r *Reading) bool { return engines[r.Host.Name] != nil })
	addHosts("HAProxy", func(r *Reading) bool { return r.Host.Drain })
	addHosts("BMCs", func(r *Reading) bool { return r.Host.BMC != nil })
	for _, c := range p.Fleet.Clusters {
		rows = append(rows, [2]string{"cluster", c.Name + ", with the rings of " + c.Rings.SSH})
	}
	return rows
}

// Text returns the configuration for a file in dir, which is absolute.
func (p *Proposal) Text(dir string) []byte {
	f := p.Fleet
	f.HostsFrom = slices.Clone(f.HostsFrom)
	for i, from := range f.HostsFrom {
		f.HostsFrom[i].Directory = Relative(dir, from.Directory)
		if from.Directory == dir {
			f.HostsFrom[i].Directory = ""
		}
	}

	head := fmt.Sprintf("# %q tests this file, and lists what was added or removed.\n", advice.Command("check"))
	if left := p.Left(); left != nil {
		head += "#\n# Left to fill in:\n# - " + strings.Join(left, "\n# - ") + "\n"
	}
	return append([]byte(head), fleet.Compact(&f)...)
}
