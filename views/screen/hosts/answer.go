package hosts

import (
	"fmt"
	"strings"

	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/planning/impact"
	"ringside/actions/reading/vms"
	"ringside/actions/store/series"
	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// Meters are the shares of a host that are in use, in percent; negative if unknown.
var Meters = []struct {
	Key, Title string
	Read       func(*survey.Facts) int
}{
	{"", "CPU LOAD", func(f *survey.Facts) int {
		if f.CPUs == 0 || f.Load == nil {
			return -1
		}
		return int(100 * f.Load[0] / float64(f.CPUs))
	}},
	{"", "MEMORY", func(f *survey.Facts) int {
		available := max(f.Headroom.Bytes, f.MemoryAvailable)
		if f.Memory == 0 || (available == 0 && !f.Headroom.Known) {
			return -1
		}
		return int(100 - 100*available/f.Memory)
	}},
	{"disk", "DISK", func(f *survey.Facts) int {
		if len(f.Disks) == 0 {
			return -1
		}
		return f.Disks[0].Full()
	}},
}

// AnswerFor says how a host is, by its BMC and by its own report, which may be nil.
func AnswerFor(t *kit.Theme, snap *screen.Snapshot, h Host, r *hostrules.Report) screen.Answer {
	a := snap.AnswerFor(h.Spec.Target())
	addHardware(&a, h)
	if r != nil {
		addFindings(&a, r)
	}

	var facts *survey.Facts
	if r != nil && r.Entry.Err == nil {
		facts = r.Facts
	}
	switch {
	case a.Points != nil:
	case facts != nil:
		a.Say(summary.Good, "It answers over SSH, and reports no problem.")
	case h.DescribeStart(snap.Now) != "":
		a.Say(summary.Busy, "It is "+h.DescribeStart(snap.Now)+". Its BMC reports a self-test.")
	case h.Facts != nil && h.Status.Kind == Off:
		a.Say(summary.Off, "Its power is off.")
	case h.Facts != nil && h.Status.Readable():
		a.Say(summary.Good, "Its power is "+h.Status.Word+". Only its BMC was read.")
	default:
		a.Say(summary.Unknown, "There is no current data for it.")
	}

	addVitals(t, &a, h, facts)
	a.Past = snap.PastOf(h.Spec.Target(), series.HostCPU, series.HostMemory, series.DiskLatency, series.LinkTraffic)
	a.AddFact("Runs", human.Few(listWorkloads(snap, h.Spec.Name, facts), 8))
	return a
}

// addHardware adds what no problem says: a hold hides it, or it is one for a whole rack.
func addHardware(a *screen.Answer, h Host) {
	if err := h.Entry.Err; err != nil {
		a.Say(summary.Unknown, fleet.Reason(err))
	}
	if h.Facts != nil {
		for _, fault := range h.Facts.Faults {
			a.Say(summary.Warn, fault)
		}
	}
}

func addFindings(a *screen.Answer, r *hostrules.Report) {
	signs := map[survey.Level]summary.Sign{survey.Note: summary.Off, survey.Warning: summary.Warn, survey.Critical: summary.Bad}
	for _, f := range r.Findings {
		a.Say(signs[f.Level], f.Text, f.Detail, f.Fix())
	}
}

func addVitals(t *kit.Theme, a *screen.Answer, h Host, f *survey.Facts) {
	var meters, rest []string
	if f != nil {
		for _, m := range Meters {
			if percent := m.Read(f); percent >= 0 {
				name := strings.ToLower(strings.TrimPrefix(m.Title, "CPU "))
				meters = append(meters, t.Dim.Paint(name)+" "+t.Meter(percent, 5, fmt.Sprintf("%d%%", percent)).String())
			}
		}
		if f.Uptime > 0 {
			rest = append(rest, "up "+kit.Age(f.Uptime))
		}
		rest = append(rest, f.Kernel)
	}

	if b := h.Facts; b != nil && h.Status.Readable() {
		if b.Health == bmcstate.OK && h.Status.Health == "" {
			rest = append(rest, "hardware ok")
		}
		if b.Watts > 0 {
			rest = append(rest, fmt.Sprintf("%.0f W", b.Watts))
		}
		if b.Identify {
			rest = append(rest, "identify light on")
		}
		if b.Insecure != "" {
			rest = append(rest, "BMC not verified: "+b.Insecure)
		}
	}
	a.AddVitals(t, meters...)
	a.AddVitals(t, rest...)
}

func listWorkloads(snap *screen.Snapshot, host string, f *survey.Facts) []string {
	workloads := impact.RunsOn(snap.Fleet, snap.Clusters, host)
	if guests := vms.GuestsOf(snap.Fleet, snap.State, host); guests != nil {
		workloads = append(workloads, human.Count(len(guests), "guest"))
	}
	if f == nil {
		return workloads
	}

	if workloads == nil {
		workloads = f.Systems()
	}
	for _, u := range f.Units {
		if u.State == survey.Running {
			workloads = append(workloads, u.Name)
		}
	}
	return workloads
}
