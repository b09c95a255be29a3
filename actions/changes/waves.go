package changes

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
)

// pacing lists the arguments that all actions share.
var pacing = []actions.Arg{
	{Name: "wave", Help: "hosts per wave after the canaries (default: 10, or fewer if Swift requires it)", Check: positive},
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

// pace returns waves that begin with the first host alone.
func pace(env *actions.Env, hosts []fleet.Host, args actions.Args, restarts func(host string) bool) [][]string {
	return append([][]string{{hosts[0].Name}}, paceRest(env, hosts[1:], args, restarts)...)
}

// paceByPreview returns waves that begin with the canaries, one by one. A host is a canary if no host
// before it has one of its kinds of effects.
func paceByPreview(env *actions.Env, hosts []fleet.Host, args actions.Args, effectsOn func(host string) []change.Effect) (waves [][]string, canaries int) {
	var rest []fleet.Host
	tried := map[string]bool{}
	for _, h := range hosts {
		known := len(tried)
		for _, e := range effectsOn(h.Name) {
			tried[kindOf(e, h.Name)] = true
		}

		if len(tried) > known {
			waves = append(waves, []string{h.Name})
		} else {
			rest = append(rest, h)
		}
	}
	if waves == nil && rest != nil { // nothing changes, so there is nothing to pace
		return [][]string{namesOf(rest)}, 0
	}

	restarts := func(host string) bool { return slices.ContainsFunc(effectsOn(host), takesDown) }
	return append(waves, paceRest(env, rest, args, restarts)...), len(waves)
}

func takesDown(e change.Effect) bool { return e.Kind == change.Restart || e.Kind == change.Stop }

func namesOf(hosts []fleet.Host) (names []string) {
	for _, h := range hosts {
		names = append(names, h.Name)
	}
	return names
}

var (
	numbers        = regexp.MustCompile(`[0-9a-f]*[0-9][0-9a-f]*`)
	instanceNumber = regexp.MustCompile(`@\d+`)
)

// kindOf describes an effect without what is bound to differ between hosts that get the same change.
func kindOf(e change.Effect, host string) string {
	if takesDown(e) || e.Kind == change.Start {
		return e.Verb() + " " + instanceNumber.ReplaceAllString(e.Name, "@")
	}
	return e.Verb() + " " + numbers.ReplaceAllString(strings.ReplaceAll(e.Name, host, ""), "")
}

// describeWaves says in which order hosts go. waves includes those of the canaries.
func describeWaves(canaries []string, waves int) string {
	text := canaries[0] + " goes first"
	if len(canaries) > 1 {
		text = human.Few(canaries, 5) + " are canaries and go alone, one for each kind of change"
	}
	if rest := waves - len(canaries); rest > 0 {
		text += ", then the rest in " + human.Count(rest, "wave")
	}
	return text
}

// paceRest chooses the largest waves that leave Swift readable while their hosts restart their daemons.
func paceRest(env *actions.Env, hosts []fleet.Host, args actions.Args, restarts func(host string) bool) [][]string {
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

// split divides hosts into waves, each within a single rack.
func split(hosts []fleet.Host, size int) (waves [][]string) {
	open := map[[2]string]int{} // the wave being filled for each rack
	for _, h := range hosts {
		rack := [2]string{h.Site, h.Rack}
		if i, begun := open[rack]; !begun || len(waves[i]) == size {
			open[rack], waves = len(waves), append(waves, nil)
		}
		waves[open[rack]] = append(waves[open[rack]], h.Name)
	}
	return waves
}
