package sandbox

import (
	"context"
	"time"

	"ringside/backends/docker"
)

// memory returns the memory usage of the requested running containers, by ID.
func (e engine) memory(ctx context.Context, ids []string) (map[string]int64, error) {
	f, err := e.Sample(ctx, ids, 0)
	if err != nil {
		return nil, err
	}
	out := map[string]int64{}
	for id, s := range f.Stats {
		out[id] = s.Memory
	}
	return out, nil
}

func (e engine) Room(ctx context.Context) (int64, error) {
	h, err := e.Holdings(ctx, Label)
	if err != nil {
		return 0, err
	}
	promised := map[string]int64{} // memory reserved for awake sandboxes that have a limit
	for _, c := range h.Containers {
		if l, err := ParseLease(c.Labels); err == nil && !l.Awake.IsZero() {
			promised[l.ID] = l.Memory
		}
	}
	var others []string
	for _, c := range h.Containers {
		if up(c) && promised[belongs(c.Name, c.Labels)] == 0 {
			others = append(others, c.ID)
		}
	}
	used, err := e.memory(ctx, others)
	room := h.Memory
	for _, amounts := range []map[string]int64{promised, used} {
		for _, n := range amounts {
			room -= n
		}
	}
	return room, err
}

func (e engine) Measure(ctx context.Context, list []*Sandbox) map[string]Use {
	var running []string
	for _, s := range list {
		for _, p := range s.Parts {
			if p.Running {
				running = append(running, p.ID)
			}
		}
	}
	memory, unsampled := e.memory(ctx, running)
	volumes, _ := e.VolumeSizes(ctx) // on error, disk usage is unknown
	out := map[string]Use{}
	for _, s := range list {
		u, whole := Use{Memory: new(int64), Disk: new(int64), Sizes: map[string]int64{}}, true
		for _, p := range s.Parts {
			size, known := volumes[p.Name]
			switch p.Kind {
			case Network, Image: // an image shares its layers
				continue
			case Container:
				left, err := e.Left(ctx, p.ID)
				size, known = left.Written, err == nil && left.Written >= 0
				u.Last = later(u.Last, e.lastActive(ctx, p.ID))
				*u.Memory += memory[p.ID]
			}
			if whole = whole && known; known {
				u.Sizes[p.ID] = size
				*u.Disk += size
			}
		}
		if !whole {
			u.Disk = nil
		}
		if unsampled != nil {
			u.Memory = nil
		}
		out[s.ID] = u
	}
	return out
}

// lastActive returns when a container last started or logged a line. An engine records no
// other sign of use.
func (e engine) lastActive(ctx context.Context, id string) (last time.Time) {
	if c, err := e.Get(ctx, id); err == nil {
		last = c.Started
	}
	// Some log drivers do not support reading.
	_ = e.Logs(ctx, id, docker.LogOptions{Tail: 1, Stdout: true, Stderr: true}, func(l docker.LogLine) { last = later(last, l.At) })
	return last
}
