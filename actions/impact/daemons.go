package impact

import (
	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/ssh/survey"
)

// DescribeDaemons returns the notes on what goes down with a host, and on what a boot leaves down.
func DescribeDaemons(host string, f *survey.Facts) (notes []actions.Finding) {
	if daemons := f.Daemons(); daemons != nil {
		notes = append(notes, actions.NewFinding("daemons/running", actions.Note, host, "runs "+human.Few(daemons, 8)))
	}

	var containers []string
	for _, c := range f.Containers.Items {
		if c.Lasts() {
			containers = append(containers, c.Name)
		}
	}
	if containers != nil {
		notes = append(notes, actions.NewFinding("daemons/containers", actions.Note, host, "runs in Docker: "+human.Few(containers, 8)))
	}

	var byHand []string
	for _, s := range f.Services.Items {
		if s.Runs() && s.Nature == survey.Daemon && !s.AtBoot {
			byHand = append(byHand, s.Name)
		}
	}
	if byHand != nil {
		notes = append(notes, actions.NewFinding("daemons/not-enabled", actions.Note, host, "not enabled, so a boot may not start: "+human.Few(byHand, 8)))
	}
	return notes
}
