package screen

import (
	"ringside/actions/monitoring/notices"
	"ringside/actions/problem"
	"ringside/views/screen/summary"
)

// SignOf returns the sign that every screen shows for a problem.
func SignOf(p problem.Problem) summary.Sign {
	if p.Planned != "" {
		return summary.Busy
	}
	if p.Severity == problem.Critical {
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
func SignOfNotice(n notices.Notice) summary.Sign {
	switch n.Kind {
	case notices.Hidden:
		return summary.Held
	case notices.Unread:
		return summary.Unknown
	}
	return summary.Off
}
