package containers

import "ringside/backends/base/logline"

// toggleRaw switches all logs between raw and formatted JSON lines.
func (s *Screen) toggleRaw() {
	s.rawLogs = !s.rawLogs
	for _, p := range s.places {
		p.restyle()
	}
}

func (s *Screen) logFormat() func(string) string {
	if s.rawLogs {
		return nil
	}
	return logline.Format
}
