package containers

import (
	"fmt"
	"testing"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// crowd creates 10,000 containers on ten engines.
func crowd(b *testing.B) (*robot, []*docker.Container) {
	w := &world{store: watch.NewStore(), now: noon, fleet: &fleet.Fleet{}}
	var last []*docker.Container
	for e := range 10 {
		name := fmt.Sprintf("engine-%d", e)
		w.fleet.Engines = append(w.fleet.Engines, fleet.Engine{Name: name, Site: "tokyo"})
		last = nil
		for i := range 1000 {
			last = append(last, container(fmt.Sprintf("service-%d-replica-%04d", i%37, i), "registry.example:5000/team/web", "1.9.1", func(c *docker.Container) {
				c.ID = fmt.Sprintf("%02d%062d", e, i)
				c.Project = fmt.Sprint("project-", i%50)
			}))
		}
		w.put(name, last...)
	}
	return newRobot(b, w, nil, 80, 21), last
}

// One cursor key press and the resulting frame. Budget: 0.3 ms.
func BenchmarkKeyAndView(b *testing.B) {
	r, _ := crowd(b)
	for b.Loop() {
		r.Press("down")
		_ = r.screen.View()
	}
}

// Typing and deleting one filter character, with the frame after each.
func BenchmarkFilterKey(b *testing.B) {
	for _, c := range []struct{ name, before, key string }{{"narrower", "repl", "i"}, {"wider", "repli", "backspace"}, {"fuzzy", "~s1", "7"}, {"field", "project:", "1"}} {
		b.Run(c.name, func(b *testing.B) {
			r, _ := crowd(b)
			r.Press("/")
			for b.Loop() {
				b.StopTimer()
				r.screen.list().SetQuery(c.before)
				b.StartTimer()
				r.Press(c.key)
				_ = r.screen.View()
			}
		})
	}
}

// Opening the filter and typing its first letter, the two keys that read every row's cells.
func BenchmarkFirstFilterKeys(b *testing.B) {
	for _, timed := range []string{"/", "q"} {
		b.Run(timed, func(b *testing.B) {
			r, _ := crowd(b)
			for b.Loop() {
				for _, key := range []string{"/", "q", "esc"} {
					if key != timed {
						b.StopTimer()
					}
					r.Press(key)
					_ = r.screen.View()
					b.StartTimer()
				}
			}
		})
	}
}

// Loading the list that Go to searches, which is the longest that its index holds up a key.
func BenchmarkLoadForGoTo(b *testing.B) {
	r, _ := crowd(b)
	snap := r.world.snapshot()
	for b.Loop() {
		screen.NewRoom("containers", newScreen(nil, nil)).LoadList(0, snap)
	}
}

// One tick with no changes, and another in which one of the ten engines has new facts.
func BenchmarkRefresh(b *testing.B) {
	r, last := crowd(b)
	for _, group := range []string{"none", "project"} {
		b.Run("still/"+group, func(b *testing.B) {
			for b.Loop() {
				r.Tick()
				_ = r.screen.View()
			}
		})
		b.Run("one engine/"+group, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				b.StopTimer()
				c := *last[i%1000]
				c.Restarts++
				last[i%1000] = &c
				list := append([]*docker.Container(nil), last...)
				r.world.put("engine-9", list...)
				snap := r.world.snapshot()
				b.StartTimer()
				r.screen.Refresh(snap)
				_ = r.screen.View()
			}
		})
		r.Press("z")
	}
}

func BenchmarkRows(b *testing.B) {
	r, _ := crowd(b)
	state := r.world.store.State()
	for b.Loop() {
		Rows(state, r.world.fleet, noon)
	}
}
