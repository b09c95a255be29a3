package maintenance

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/backends/fleet"
)

// State is how far a host or a wave has got.
type State string

// States of a host, in their order. A wave is Pending, Running, Failed or Done.
const (
	Pending     State = "pending"
	Draining    State = "draining"
	Changing    State = "changing" // its change or command runs
	ByHand      State = "by hand"  // it waits for the operator to release its hold
	Rebooting   State = "rebooting"
	Checking    State = "checking"
	Replicating State = "replicating"
	Returning   State = "returning"
	Done        State = "done"
	Failed      State = "failed"
	SetAside    State = "set aside"
	RolledBack  State = "rolled back" // the run was, before the host was done
	Running     State = "running"
)

// Progress is how far a run has got.
type Progress struct {
	Run     string         `json:"run"`
	Status  actions.Status `json:"status"` // Interrupted if its process has died
	Rule    string         `json:"rule"`
	Wave    int            `json:"wave"`        // the number of the wave that has begun and is not done, or 0
	Waiting string         `json:"waiting_for"` // goes on from "waiting for"; "" if it does not wait
	Done    int            `json:"done"`        // hosts
	Waves   []Wave         `json:"waves"`       // those to come are as last planned
	Hosts   []HostProgress `json:"hosts"`
}

// Wave is hosts that go down together.
type Wave struct {
	Number int      `json:"number"` // from 1
	State  State    `json:"state"`
	Hosts  []string `json:"hosts"`
}

// HostProgress is one host of a run.
type HostProgress struct {
	Target  fleet.Target `json:"-"`
	Name    string       `json:"host"`
	Rack    string       `json:"rack"`
	Wave    int          `json:"wave"` // 0 if it is in none yet
	State   State        `json:"state"`
	Waiting string       `json:"waiting_for"`
	Error   string       `json:"error"`
	Power   string       `json:"power,omitempty"`   // if it did not come back from its reboot
	Console []string     `json:"console,omitempty"` // likewise: the last lines of its serial console
}

// lane holds the records of one host's steps, by key.
type lane map[string]actions.StepRecord

func lanesOf(steps []actions.StepRecord) map[string]lane {
	out := map[string]lane{}
	for _, s := range steps {
		if s.Target.Kind != fleet.KindHost {
			continue
		}
		if out[s.Target.Name] == nil {
			out[s.Target.Name] = lane{}
		}
		out[s.Target.Name][s.Key] = s
	}
	return out
}

func (l lane) begun() bool     { return l[keyHold].Acted }
func (l lane) mayBeDown() bool { return l[keyReboot].Acted || l[keyHandOver].Acted }

func (l lane) done() bool { return l[keyReturn].Status == actions.Succeeded }

func (l lane) wave() int {
	n, _ := strconv.Atoi(strings.Join(l[keyHold].Notes[noteWave], ""))
	return n
}

var states = []struct {
	key   string
	state State
}{{keyHold, Draining}, {keyDrain, Draining}, {keyDepool, Draining}, {keyChange, Changing}, {keyCommand, Changing}, {keyHandOver, Draining}, {keyByHand, ByHand},
	{keyReboot, Rebooting}, {keyProve, Checking}, {keyReplicate, Replicating}, {keyReturn, Returning}}

// ProgressOf returns the progress of a run. ok is false for any other kind of run.
func ProgressOf(run actions.RunRecord) (out Progress, ok bool) {
	var p params
	if run.Kind != ID || json.Unmarshal(run.Params, &p) != nil || len(run.Steps) == 0 {
		return out, false
	}
	out = Progress{Run: run.ID, Status: run.Status, Rule: string(p.Rule), Waves: []Wave{}}
	if run.Unfinished() {
		out.Status = actions.Interrupted
	}
	live, lanes, notes := out.Status == actions.Running, lanesOf(run.Steps), run.Steps[0].Notes
	at, last := map[string]int{}, 0
	for _, m := range p.Hosts {
		h := lanes[m.Name].progress(m, live)
		if slices.Contains(notes[noteAside], m.Name) {
			h.State = SetAside
		}
		at[m.Name], last = len(out.Hosts), max(last, h.Wave)
		out.Hosts = append(out.Hosts, h)
	}
	var ahead [][]string
	for _, w := range notes[noteAhead] {
		ahead = append(ahead, strings.Fields(w))
	}
	if ahead != nil { // the first has its turn, and its hosts note its number one by one
		for _, name := range ahead[0] {
			if n := lanes[name].wave(); n > 0 {
				out.number(ahead[0], at, n)
			}
		}
	}
	if len(ahead) < 2 {
		ahead = append(ahead, p.Waves...)
	}
	for _, wave := range ahead {
		if out.number(wave, at, last+1) {
			last++
		}
	}
	for n := range last {
		out.Waves = append(out.Waves, out.wave(n+1))
	}
	out.Waves = slices.DeleteFunc(out.Waves, func(w Wave) bool { return w.Hosts == nil })
	if live {
		out.Waiting = strings.Join(notes[unreverted.NoteWaiting], "")
	}
	for _, h := range out.Hosts {
		if h.State == Done {
			out.Done++
		}
		if out.Waiting == "" && h.Waiting != "" {
			out.Waiting = h.Name + ": " + h.Waiting
		}
	}
	return out, true
}

// number puts those of the hosts that are in no wave yet into wave n, and reports whether there were any.
func (p *Progress) number(hosts []string, at map[string]int, n int) (some bool) {
	for _, name := range hosts {
		if i, ok := at[name]; ok && p.Hosts[i].Wave == 0 && p.Hosts[i].State != SetAside {
			p.Hosts[i].Wave, some = n, true
		}
	}
	return some
}

// wave sums up the hosts of a wave, and notes if it is the current one.
func (p *Progress) wave(number int) Wave {
	w, count := Wave{Number: number, State: Running}, map[State]int{}
	for _, h := range p.Hosts {
		if h.Wave == number {
			w.Hosts = append(w.Hosts, h.Name)
			count[h.State]++
		}
	}
	switch {
	case count[Done]+count[SetAside] == len(w.Hosts):
		w.State = Done
	case count[Pending]+count[RolledBack] == len(w.Hosts):
		w.State = Pending
	case count[Failed] > 0:
		w.State, p.Wave = Failed, number
	default:
		p.Wave = number
	}
	return w
}

func (l lane) progress(m member, live bool) HostProgress {
	h := HostProgress{Target: m.Target, Name: m.Name, Rack: m.Rack, Wave: l.wave(), State: Done}
	for _, x := range states {
		s, has := l[x.key]
		switch {
		case !has, s.Status == actions.Succeeded && !s.Undoing:
			continue
		case l[keyReturn].Undoing: // it got to its last step, and a rollback changes nothing there
		case s.Undoing:
			h.State = RolledBack
		case s.Status == actions.Failed:
			h.State, h.Error, h.Power, h.Console = Failed, s.Why(), strings.Join(s.Notes[notePower], ""), s.Notes[noteConsole]
		case !l.begun():
			h.State = Pending
		default:
			if h.State = x.state; live {
				h.Waiting = strings.Join(s.Notes[unreverted.NoteWaiting], "")
			}
		}
		break
	}
	return h
}
