package serve

import (
	"time"

	"ringside/backends/install"
)

// installer is what the service has seen of one boot. A record shows no progress once its run has ended.
type installer struct {
	began    time.Time // as in the record
	address  string    // where its answer file went
	hasEnded bool
}

func (s *Server) findInstaller(r *install.Record) installer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := s.installers[r.Host]; known.began.Equal(r.Began) {
		return known
	}
	return installer{began: r.Began}
}

// noteServed takes a request that has got its answer.
func (s *Server) noteServed(route string, q request) {
	seen := s.findInstaller(&q.record)
	switch route {
	case "ks":
		seen.address = q.ip
	case "report", "failed":
		seen.hasEnded = true
	default:
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.installers == nil {
		s.installers = map[string]installer{}
	}
	s.installers[q.host.Name] = seen
}

// mayBeInstalling reports whether a host has its answer file, and may still need its files.
func (s *Server) mayBeInstalling(r *install.Record) bool {
	if r.Profile != s.Profile.Name || r.Aside || r.Stage > install.Installed {
		return false
	}

	seen := s.findInstaller(r)
	hasAnswers := r.Stage == install.Installed || seen.address != ""
	isOverdue := time.Since(r.Since) > 2*s.Profile.Limits[install.Installed]
	return hasAnswers && !seen.hasEnded && !isOverdue
}

// isFromInstaller reports whether a request comes from such a host itself.
func (s *Server) isFromInstaller(q request) bool {
	hasItsAddress := q.ip == q.record.Address || q.ip == s.findInstaller(&q.record).address || s.isMachine(q)
	return hasItsAddress && s.mayBeInstalling(&q.record)
}
