// Ringside is a terminal operations console for hosts, containers, Swift clusters,
// registries and blue-green services. The command line is in views/command.
package main

import (
	"context"
	"os"
	"time"

	"ringside/backends/base/heap"
	"ringside/backends/lab"
	"ringside/views/cli"
	"ringside/views/command"
	"ringside/views/console"
	"ringside/views/demo"
)

// .goreleaser.yaml sets these with -ldflags.
var version, commit, date string

func main() {
	heap.SlowGrowth()
	os.Exit(command.Main(context.Background(), cli.Options{Args: os.Args[1:], Version: version, Commit: commit, Date: date, Extra: demo.Start(startDemo).Command}))
}

// startDemo starts the embedded lab fleet, in real time and with a random seed.
func startDemo(choice demo.Choice) (*demo.World, error) {
	l, err := lab.Start(lab.Options{Healthy: choice.Healthy, Small: choice.Small, Speed: 1, Seed: uint64(time.Now().UnixNano())})
	if err != nil {
		return nil, err
	}

	d := &demo.World{Embedded: cli.Embedded{Fleet: l.Fleet(), UUIDs: l.UUIDs()}, Close: l.Close}
	if choice.Small {
		volume, labels := demo.RecordBackup("shop", time.Now().Add(-7*time.Hour))
		l.Engine("app1").AddVolume(lab.VolumeSpec{Name: volume, Labels: labels})
		d.Builder, err = l.AddSmallSite(d.Fleet)
	} else {
		d.Held, d.Builder, err = l.AddAll(d.Fleet)
		if err == nil {
			err = addMachines(l, d)
		}
	}
	if err != nil {
		l.Close()
		return nil, err
	}

	d.Faults = &demo.Faults{
		CutPower:   func(host string) { l.BMC(host).Cut() },
		SetRunning: func(engine, container string, on bool) { l.Engine(engine).SetRunning(container, on) },
		FailUsers:  l.FailUsers,
		Unpush:     l.Unpush,
		Hurry:      l.Hurry,
		Patched:    lab.Patched(),
	}
	for _, f := range l.Faults() {
		d.Extra = append(d.Extra, console.Command{ID: "demo." + f.ID, Title: "Demo: " + f.Title, Run: f.Toggle})
	}
	return d, nil
}

// addMachines gives the demo a service of machines that is live.
func addMachines(l *lab.Lab, d *demo.World) error {
	s, err := l.AddDemoMachines(d.Fleet)
	if s == nil || err != nil {
		return err
	}
	return demo.StartMachines(d.Fleet, *s)
}
