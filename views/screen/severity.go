package screen

import (
	"ringside/actions/planning/impact"
	"ringside/views/screen/summary"
)

// SignOf returns the sign that every screen shows for a problem.
func SignOf(p impact.Problem) summary.Sign {
	if p.Planned != "" {
		return summary.Busy
	}
	if p.Severity == impact.Critical {
		return summary.Bad
	}
	return summary.Warn
}

// Signs returns the sign of each subject's worst problem, by the subject's key.
func (s *Snapshot) Signs() map[string]summary.Sign {
	out := map[string]summary.Sign{}
	for _, p := range s.Problems {
		if key := p.Subject.Key(); out[key] != summary.Bad {
			out[key] = SignOf(p)
		}
	}
	return out
}

// SignOfNotice returns the sign of a quiet line.
func SignOfNotice(n impact.Notice) summary.Sign {
	switch n.Kind {
	case impact.Hidden:
		return summary.Held
	case impact.Unread:
		return summary.Unknown
	}
	return summary.Off
}
