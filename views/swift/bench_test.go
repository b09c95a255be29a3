package swift

import (
	"fmt"
	"testing"

	"ringside/backends/lab/swift"
	"ringside/backends/swift/ring"
)

// One cursor key press and the resulting frame, with 200 nodes of 10 disks each. Budget:
// 0.3 ms.
func BenchmarkKeyAndView(b *testing.B) {
	for _, page := range []int{nodesPage, disksPage} {
		for _, size := range sizes {
			b.Run(fmt.Sprintf("%s/%dx%d", titles[page], size.w, size.h), func(b *testing.B) {
				r := newRobot(b, calm(b, 200, 10), size.w, size.h).page(page)
				for b.Loop() {
					r.Press("down")
					_ = r.screen.View()
				}
			})
		}
	}
}

// Marking one item and drawing the resulting frame. The what-if runs in the background and
// is not included.
func BenchmarkMarkAndView(b *testing.B) {
	r := newRobot(b, calm(b, 200, 10), 80, 21).page(nodesPage)
	r.Hold = true
	for b.Loop() {
		r.Press("space")
		_ = r.screen.View()
		r.Held = r.Held[:0]
	}
}

// One filter keystroke and the resulting frame, with 2,000 disks.
func BenchmarkFilterKey(b *testing.B) {
	r := newRobot(b, calm(b, 200, 10), 80, 21).page(disksPage).Press("/").Text("sw0")
	for b.Loop() {
		r.Press("1", "backspace")
		_ = r.screen.View()
	}
}

// One tick with a new overview of the same 200 nodes, excluding the Join.
func BenchmarkRefresh(b *testing.B) {
	w := calm(b, 200, 10)
	r := newRobot(b, w, 80, 21).page(nodesPage)
	snap := w.snapshot()
	for b.Loop() {
		r.screen.Refresh(snap)
		_ = r.screen.View()
	}
}

// The what-if computation: all rings' figures with the marked nodes down, and the effect of
// each additional node.
func BenchmarkAnswer(b *testing.B) {
	small := calm(b, 120, 5)
	big := calm(b, 120, 5)
	for i, x := range []struct {
		power    int
		replicas float64
	}{{14, 3}, {14, 3}, {18, 3}, {15, 6}} {
		made, err := swift.MakeRing(swift.RingSpec{Devices: swift.Servers(120, 5, 4, func(s int) (string, int) { return address(s), 6200 }), Replicas: x.replicas, PartPower: x.power, Version: 1, Seed: 1})
		if err != nil {
			b.Fatal(err)
		}
		spec := ring.Spec{PartPower: x.power, Version: 1, Rows: made.Rows}
		for _, d := range made.Devices {
			spec.Devices = append(spec.Devices, &ring.Device{ID: d.ID, Region: d.Region, Zone: d.Zone, IP: d.IP, Port: d.Port, ReplicationIP: d.IP, ReplicationPort: d.Port, Name: d.Name, Weight: d.Weight})
		}
		if big.rings.Rings[i].Ring, err = ring.New(spec); err != nil {
			b.Fatal(err)
		}
	}
	for name, w := range map[string]*world{"rings of 2^9": small, "a ring of 2^18": big} {
		b.Run(name, func(b *testing.B) {
			q := question{o: w.overview(), nodes: []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}, next: true}
			for b.Loop() {
				answer(q)
			}
		})
	}
}
