package screen

import (
	"cmp"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/graphs"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen/summary"
)

// Answer says in short how a subject is. Its page, its preview and its "show" command begin with it.
type Answer struct {
	Points []Point  // its problems, worst first, or else one line on its state
	Vitals []string // how it is doing; they may have styles
	Facts  []Fact   // what it runs, and what depends on it
	Lately []Change // newest first

	Past []graphs.Graph // of the last hour

	Fleet *fleet.Fleet // if set, it names the containers in points, facts and changes
}

// A Point is one statement of an Answer.
type Point struct {
	Sign summary.Sign
	Text string
	Why  []string // evidence and advice, the most useful first
	Next NextStep // its Msg is nil if no key helps
}

// A Fact is a labelled line.
type Fact struct{ Label, Text string }

// RealName labels the one fact in which a generated name stays as it is.
const RealName = "Real name"

// A Change is a run, or something that happened without one.
type Change struct {
	At   time.Time
	Text string
}

// AnswerFor returns what all kinds of subject have: problems, stops, a hold and changes.
func (s *Snapshot) AnswerFor(t fleet.Target) Answer {
	a := Answer{Lately: s.listChanges(t), Fleet: s.Fleet}
	for _, group := range s.Problems {
		for _, p := range group.Singles() {
			isOfItsSite := t.Kind == fleet.KindService && p.Service == t.Name
			if isOfItsSite && p.Subject.Kind == fleet.KindEndpoint {
				p.Text = "site " + p.Subject.Name + ": " + p.Text
			}
			if isOfItsSite || isAbout(p.Subject, t) {
				p.Before = cmp.Or(p.Before, group.Before)
				p.Cause = cmp.Or(p.Cause, group.Cause)
				a.Points = append(a.Points, s.PointOf(p))
			}
		}
	}

	for _, stop := range s.Stops {
		if !isAbout(stop.Target, t) {
			continue
		}
		point := Point{Sign: summary.Off, Text: stop.Target.Name + ": " + stop.State}
		if stop.Advice != nil {
			_, verb, _ := strings.Cut(stop.Advice.Action, ".")
			point.Next = NextStep{verb, ActOn(stop.Advice)}
		}
		a.Points = append(a.Points, point)
	}

	if hold := s.HoldOn(t); hold != "" {
		a.Say(summary.Held, hold)
	}
	return a
}

// isAbout reports whether subject is the target, or a part of it.
func isAbout(subject, t fleet.Target) bool {
	if subject.Kind != t.Kind {
		subject = wholeOf(subject)
	}
	return subject.Kind == t.Kind && subject.Name == t.Name && subject.Scope == t.Scope
}

// PointOf words a problem. If another problem has caused it, the next step is that one's.
func (s *Snapshot) PointOf(p problem.Problem) Point {
	point := Point{Sign: SignOf(p), Text: p.Line(), Why: []string{p.Why, p.Before, p.Do, p.Acked}}
	if p.LastError != "" {
		point.Why = slices.Insert(point.Why, 0, p.DescribeLastError())
	}
	if p.IsFailingSite() && p.Suspect != nil {
		point.Why = []string{p.Before, p.DescribeLastError(), p.Why, p.Do, p.Acked}
	}
	if i := slices.IndexFunc(s.Problems, func(c problem.Problem) bool { return p.Cause != "" && c.ID == p.Cause }); i >= 0 {
		p = s.Problems[i]
		point.Why = slices.Insert(point.Why, 0, "cause: "+p.Subject.String()+" "+p.Text)
	}

	if next := (Systems{}).NextStep(s.Fleet, p); next.Does != Looks {
		point.Next = next
	}
	return point
}

func (s *Snapshot) listChanges(t fleet.Target) (changes []Change) {
	const most = 5
	for i := range s.Runs {
		r := &s.Runs[i]
		if watcher.OnlyLooks(r.Kind) || !slices.ContainsFunc(r.Targets, func(x fleet.Target) bool { return isAbout(x, t) }) {
			continue
		}

		text := r.Title + ", by " + r.Actor.User
		if r.Unfinished() {
			text += ": unfinished"
		} else if r.Status != actions.Succeeded {
			text += ": " + string(r.Status)
		}
		changes = append(changes, Change{r.Created, text})
	}
	for _, e := range s.Memory.OutsideChangesTo(t) {
		changes = append(changes, Change{e.At, e.Says()})
	}

	slices.SortStableFunc(changes, func(a, b Change) int { return b.At.Compare(a.At) })
	return changes[:min(len(changes), most)]
}

// Say adds a point, unless the answer has those words already.
func (a *Answer) Say(sign summary.Sign, text string, why ...string) {
	hasText := func(said string) bool { return strings.Contains(said, text) }
	isSaid := slices.ContainsFunc(a.Points, func(p Point) bool { return hasText(p.Text) || slices.ContainsFunc(p.Why, hasText) })
	if text != "" && !isSaid {
		a.Points = append(a.Points, Point{Sign: sign, Text: text, Why: why})
	}
}

// AddVitals adds a line of those parts that are not empty.
func (a *Answer) AddVitals(t *kit.Theme, parts ...string) {
	if parts = withoutEmpty(parts); len(parts) > 0 {
		a.Vitals = append(a.Vitals, strings.Join(parts, " "+t.Glyph.Bullet+" "))
	}
}

// AddFact adds a labelled line, unless its text is empty.
func (a *Answer) AddFact(label, text string) {
	if text != "" {
		a.Facts = append(a.Facts, Fact{label, text})
	}
}

func withoutEmpty(texts []string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" })
}

// findNext returns the index of the point whose next step has the key, or -1.
func (a Answer) findNext() int {
	return slices.IndexFunc(a.Points, func(p Point) bool { return p.Next.Msg != nil })
}

// TakeNextStep does what the answer offers on its key.
func (a Answer) TakeNextStep() tea.Cmd {
	if i := a.findNext(); i >= 0 {
		return Send(a.Points[i].Next.Msg)
	}
	return Notice("Ringside has no next step to suggest here")
}
