package changes

import (
	"errors"
	"slices"
	"strconv"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/fleet"
)

// pacing lists the arguments that all actions share.
var pacing = []actions.Arg{
	{Name: "wave", Help: "hosts per wave after the first host (default: 10, or fewer if Swift requires it)", Check: positive},
	{Name: "max-failures", Default: "3", Help: "stop after this many hosts have failed in the whole run", Check: positive},
}

func positive(text string) error {
	if n, err := strconv.Atoi(text); err != nil || n < 1 {
		return errors.New("it must be a number, at least 1")
	}
	return nil
}

func budget(args actions.Args) int {
	n, _ := strconv.Atoi(args["max-failures"])
	return n
}

// pace chooses the largest waves that leave Swift readable while their hosts restart their daemons.
func pace(env *actions.Env, hosts []fleet.Host, args actions.Args, restarts func(host string) bool) [][]string {
	if size, err := strconv.Atoi(args["wave"]); err == nil {
		return split(hosts, size)
	}

	tooLarge := func(wave []string) bool {
		down := slices.DeleteFunc(slices.Clone(wave), func(host string) bool { return !restarts(host) })
		losses := impact.Outage{DaemonHosts: down}.DaemonLoss(env.Fleet, env.State(), env.Now())
		return slices.ContainsFunc(losses, func(l impact.Loss) bool { return l.Level == "block" })
	}
	for _, size := range []int{10, 5, 2} {
		if waves := split(hosts, size); !slices.ContainsFunc(waves, tooLarge) {
			return waves
		}
	}
	return split(hosts, 1)
}

// split divides hosts into a canary followed by waves, each within a single rack.
func split(hosts []fleet.Host, size int) (waves [][]string) {
	waves = [][]string{{hosts[0].Name}}
	open := map[[2]string]int{} // the wave being filled for each rack
	for _, h := range hosts[1:] {
		rack := [2]string{h.Site, h.Rack}
		if i := open[rack]; i == 0 || len(waves[i]) == size {
			open[rack], waves = len(waves), append(waves, nil)
		}
		waves[open[rack]] = append(waves[open[rack]], h.Name)
	}
	return waves
}
