package proc

import (
	"os"
	"os/signal"
)

// Notify is like signal.Notify, but a signal that is ignored, as under nohup, stays so.
func Notify(to chan<- os.Signal, signals ...os.Signal) {
	for _, s := range signals {
		if !signal.Ignored(s) {
			signal.Notify(to, s)
		}
	}
}
