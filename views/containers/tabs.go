package containers

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/shellquote"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit"
)

// tab is one page of the detail view.
type tab struct {
	title     string
	live      bool // redrawn on every tick
	processes bool // polls the process list while open
	lines     func(*detail) []string
}

var (
	tabs      []tab
	tabTitles []string
)

func init() { // set here to avoid an initialization cycle
	tabs = []tab{
		{"Overview", true, false, (*detail).overview},
		{"Env", false, false, (*detail).environment},
		{"Mounts", false, false, (*detail).mounts},
		{"Network", false, false, (*detail).network},
		{"Limits", true, false, (*detail).limits},
		{"Processes", true, true, (*detail).processList},
		{"Details", true, false, (*detail).details},
		{"Stats", true, false, (*detail).statistics},
		{"Inspect", false, false, (*detail).raw},
	}
	for _, t := range tabs {
		tabTitles = append(tabTitles, t.title)
	}
}

// sheet is a page of facts.
type sheet struct {
	kit.Sheet
	d *detail
}

func (d *detail) sheet() *sheet { return &sheet{kit.Sheet{Theme: d.s.look.Theme}, d} }

// waiting returns a tab's placeholder text until its data arrives.
func (d *detail) waiting() []string {
	if d.err != nil {
		return []string{d.s.look.Theme.Warn.Paint(fleet.Reason(d.err))}
	}
	return []string{d.s.look.Theme.Dim.Paint("loading")}
}

func (d *detail) moment(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format("2006-01-02 15:04:05") + "  " + kit.Age(d.s.now().Sub(t)) + " ago"
}

func (d *detail) details() []string {
	c, theme := d.item.c, d.s.look.Theme
	s := d.sheet()
	state := signOf(theme, d.item)
	s.Paint("state", state.glyph+" "+state.word, state.style)
	if !c.Known { // fall back on the engine's status text, even though it goes stale
		s.Add("", c.Status)
	}
	if c.Health != "" {
		s.Paint("health", string(c.Health), healthStyle(theme, c.Health))
	}
	s.Add("image", fullImage(c))
	s.Add("digest", c.Digest)
	s.Add("ID", c.ID)
	s.Add("engine", d.where())
	if c.Project != "" || c.Service != "" {
		s.Add("compose", projectService(c))
	}
	s.Add("created", d.moment(c.Created))
	if c.Known {
		s.Add("started", d.moment(c.Started))
		if !alive(c.State) {
			s.Add("exited", d.moment(c.Finished))
			if ended(c.State) || c.State == docker.Restarting {
				s.Add("exit code", d.exitCode())
			}
		}
		s.Add("restarts", strconv.Itoa(c.Restarts)+theme.Dim.Paint("  policy "+c.Policy))
	}
	f := d.shown()
	if f == nil {
		return append(s.Lines, append([]string{""}, d.waiting()...)...)
	}
	s.Add("entrypoint", words(f.Entrypoint))
	s.Add("command", words(f.Cmd))
	s.Add("user, dir", strings.TrimSuffix(strings.TrimPrefix(f.User+"  "+f.WorkDir, "  "), "  "))
	s.Add("log driver", f.LogDriver)
	if len(f.HealthTest) > 0 {
		s.Head("Health check  " + words(f.HealthTest))
		for i := len(f.HealthLog) - 1; i >= 0; i-- {
			s.probe(f.HealthLog[i])
		}
		if len(f.HealthLog) == 0 {
			s.Dim("not run yet")
		}
	}
	s.labels(f.Labels)
	return s.Lines
}

func (d *detail) where() string {
	c := d.item.c
	out := d.item.src.spec.Name
	for _, w := range []string{c.Site, c.Environment} {
		if w != "" {
			out += " " + d.s.look.Theme.Glyph.Bullet + " " + w
		}
	}
	return out
}

func (d *detail) exitCode() string {
	c := d.item.c
	out := strconv.Itoa(c.ExitCode)
	if c.OOM {
		out += "  out of memory (OOM-killed)"
	}
	return out
}

// probe adds one health check result and its output.
func (s *sheet) probe(p docker.HealthProbe) {
	theme := s.Theme
	glyph := theme.Good.Paint(theme.Glyph.Good)
	if p.ExitCode != 0 {
		glyph = theme.Bad.Paint(theme.Glyph.Bad)
	}
	took := ""
	if !p.End.IsZero() {
		took = p.End.Sub(p.Start).Round(time.Millisecond).String()
	}
	first, rest, _ := strings.Cut(strings.TrimSpace(p.Output), "\n")
	s.Text(fmt.Sprintf("%s %s  exit %d  %s  %s", glyph, p.Start.Local().Format("15:04:05"), p.ExitCode, took, first))
	if rest = strings.TrimSpace(rest); rest != "" {
		for line := range strings.SplitSeq(rest, "\n") {
			s.Dim("           " + line)
		}
	}
}

func (s *sheet) labels(labels map[string]string) {
	if len(labels) == 0 {
		return
	}
	s.Head("Labels")
	for _, k := range slices.Sorted(maps.Keys(labels)) {
		s.Text(s.Theme.Dim.Paint(k+"=") + labels[k])
	}
}

func (d *detail) mounts() []string {
	if d.facts == nil {
		return d.waiting()
	}
	theme := d.s.look.Theme
	s := d.sheet()
	for _, m := range d.facts.MountList {
		mode := "read-write"
		if m.ReadOnly {
			mode = "read-only"
		}
		source := m.Source
		if m.Name != "" {
			source = m.Name + "  " + theme.Dim.Paint(m.Source)
		}
		s.Text(theme.Strong.Paint(m.Target))
		s.Text("  " + m.Type + "  " + mode + "  " + source)
	}
	if len(s.Lines) == 0 {
		s.Dim("no mounts")
	}
	return s.Lines
}

func (d *detail) network() []string {
	if d.facts == nil {
		return d.waiting()
	}
	s := d.sheet()
	s.Add("hostname", d.facts.Hostname)
	s.Add("ports", portList(d.item.c.Ports))
	for _, n := range d.facts.NetworkList {
		s.Head(n.Name)
		s.Add("address", n.IP)
		s.Add("gateway", n.Gateway)
		s.Add("MAC", n.MAC)
		s.Add("aliases", strings.Join(n.Aliases, ", "))
	}
	if len(d.facts.NetworkList) == 0 {
		s.Head("No networks")
	}
	return s.Lines
}

func (d *detail) processList() []string {
	theme := d.s.look.Theme
	switch {
	case d.item.c.State != docker.Running:
		return []string{theme.Dim.Paint("no processes: the container is " + string(d.item.c.State))}
	case d.top == nil && d.topErr != nil:
		return []string{theme.Warn.Paint(fleet.Reason(d.topErr) + "; retrying")}
	case d.top == nil:
		return []string{theme.Dim.Paint("loading")}
	}
	age := fmt.Sprintf("%s, read %s ago", human.Count(len(d.top.Rows), "process"), kit.Age(d.s.now().Sub(d.topAt)))
	if d.topErr != nil {
		age += ", retrying: " + fleet.Reason(d.topErr)
	}
	last := len(d.top.Titles) - 1
	widths := make([]int, len(d.top.Titles))
	for _, row := range append([][]string{d.top.Titles}, d.top.Rows...) {
		for i := range min(len(row), last) {
			widths[i] = max(widths[i], min(24, kit.Width(row[i])))
		}
	}
	hide := func(s string) string { return s }
	if f := d.shown(); f != nil {
		hide = f.Hide
	}
	format := func(row []string) string {
		var b strings.Builder
		for i, cell := range row {
			if i < last {
				b.WriteString(kit.Fit(cell, widths[i], false, theme.Glyph.Ellipsis) + " ")
			} else {
				b.WriteString(hide(cell))
			}
		}
		return b.String()
	}
	out := []string{theme.Dim.Paint(age), theme.Dim.Paint(format(d.top.Titles))}
	for _, row := range d.top.Rows {
		out = append(out, format(row))
	}
	return out
}

// words joins a command's arguments, quoting them where needed.
func words(list []string) string {
	out := make([]string, len(list))
	for i, w := range list {
		out[i] = shellquote.Join(w)
	}
	return strings.Join(out, " ")
}

func (d *detail) limits() []string {
	if d.facts == nil {
		return d.waiting()
	}
	l, st := d.facts.Limits, d.item.src.stat(d.item.c.ID)
	if !alive(d.item.c.State) {
		st = nil
	}
	s := d.sheet()
	cpu, memory, pids := math.NaN(), math.NaN(), math.NaN()
	if st != nil {
		cpu, memory, pids = st.CPU/100, float64(st.Memory), float64(st.PIDs)
	}
	s.usage("CPU", cpu, float64(l.NanoCPUs)/1e9, func(f float64) string { return strconv.FormatFloat(f, 'f', 2, 64) + " cores" })
	s.usage("memory", memory, float64(l.Memory), func(f float64) string { return size(int64(f)) })
	s.usage("processes", pids, float64(l.PIDs), func(f float64) string { return strconv.Itoa(int(f)) })
	s.Head("Other limits")
	s.Add("CPU shares", number(l.CPUShares))
	s.Add("CPU set", l.CPUSet)
	s.Add("reservation", bytesOrNone(l.MemoryReservation))
	swap := bytesOrNone(l.MemorySwap)
	if l.MemorySwap < 0 {
		swap = "unlimited"
	}
	s.Add("memory+swap", swap)
	s.Add("cgroup", d.cgroup())
	return s.Lines
}

func (d *detail) cgroup() string {
	if f := d.item.src.facts; f != nil && f.CgroupVersion != "" {
		return "version " + f.CgroupVersion
	}
	return ""
}

// usage adds a line comparing usage with its limit. A limit of 0 means unlimited; NaN means
// unknown.
func (s *sheet) usage(name string, used, limit float64, format func(float64) string) {
	theme := s.Theme
	have := theme.Glyph.Unknown
	if !math.IsNaN(used) {
		have = format(used)
	}
	if limit <= 0 {
		s.Paint(name, have+" used, no limit", theme.Text)
		return
	}
	style, share := theme.Text, used/limit
	text := theme.Bar(share, 20) + "  " + have + " of " + format(limit)
	if !math.IsNaN(share) {
		text += fmt.Sprintf("  %d%%", int(share*100))
	}
	if share >= 0.9 {
		style = theme.Warn
	}
	s.Paint(name, text, style)
}

func number(n int64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatInt(n, 10)
}

func bytesOrNone(n int64) string {
	if n <= 0 {
		return ""
	}
	return size(n)
}

// raw returns the engine's inspect JSON.
func (d *detail) raw() []string {
	if d.facts == nil {
		return d.waiting()
	}
	return strings.Split(string(d.shown().Raw), "\n")
}
