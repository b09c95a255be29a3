package docker

import "context"

// UsageMeter measures containers between one call and the next, whether or not they are on screen. The zero
// value is ready to use.
type UsageMeter struct{ last map[string]sample }

// Next polls each container once, and returns the results by ID. One that was not polled last time, or has
// restarted since, has no rates. With an error, some containers are missing.
func (m *UsageMeter) Next(ctx context.Context, e *Engine, containers []*Container) (map[string]*Stats, error) {
	earlier := m.last
	m.last = nil
	cl, err := e.open()
	if err != nil {
		return nil, err
	}

	ids := make([]string, len(containers))
	for i, c := range containers {
		ids[i] = c.ID
	}
	m.last, err = e.sample(ctx, cl, ids)

	stats := make(map[string]*Stats, len(m.last))
	for _, c := range containers {
		was := earlier[c.ID]
		if c.Started.After(was.at) { // its new counters may have passed the old ones already
			was = sample{}
		}
		if is, hasAnswered := m.last[c.ID]; hasAnswered {
			stats[c.ID] = rates(was, is)
		}
	}
	return stats, err
}
