package registries

import (
	"fmt"

	"ringside/backends/base/human"
	"ringside/backends/registry"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/report"
	"ringside/views/screen/summary"
)

// DescribeLag says in one sentence how a sync's target compares with its source.
func DescribeLag(from, to string, n registry.Counts) (summary.Sign, string) {
	switch {
	case n.Behind() > 0:
		return warn, fmt.Sprintf("%s is %s behind %s.", to, human.Count(n.Behind(), "tag"), from)
	case n.Unknown > 0:
		return unsure, human.Count(n.Unknown, "tag") + " could not be compared."
	case n.Equal == 0:
		return off, "No tag in " + from + " matches."
	}
	return good, to + " has every matching tag of " + from + "."
}

func (s *Screen) answerFor(p *pair) screen.Answer {
	a := s.snap.AnswerFor(p.Target)
	isCompared := p.Facts != nil && !p.Facts.Swept.IsZero()
	if a.Points == nil && isCompared && !s.old[p.Spec.Name] {
		a.Say(DescribeLag(p.Spec.From, p.Spec.To, p.Facts.Counts))
	}
	return a
}

func previewSync(s *Screen, p *pair, w, h int) lists.Preview {
	const mostCopyRows = 5
	answer := s.answerFor(p)
	brief := answer
	brief.Lately = nil // the last copies say more
	lines := s.drawState(p, brief, w, h)

	// The repositories and the copies each have a blank line above them.
	free := h - len(lines) - 1
	copies := s.drawLastCopies(p, w, min(mostCopyRows, free-len(s.repositories[p.Spec.Name])-2))
	if copies == nil {
		lines = s.drawState(p, answer, w, h)
		free = h - len(lines) - 1
	} else {
		free -= len(copies) + 1
	}
	return lists.Preview{Title: p.Spec.Name, Lines: report.Paragraphs(lines, s.drawRepositories(p, w, free), copies)}
}

func (s *Screen) drawState(p *pair, answer screen.Answer, w, h int) (lines []string) {
	if isCopying := len(p.Progress.Runs) > 0 || p.Flowing; !isCopying { // otherwise its transfers need the room
		lines = screen.Indent(answer.Lines(s.look, s.snap.Now, w-1, max(2, h/4)))
	}
	return append(lines, s.panelLines(p, w+1, max(1, h-len(lines)))...)
}
