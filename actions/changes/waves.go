package changes

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/planning/peers"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
)

// pacing lists the arguments that all actions share.
var pacing = []actions.Arg{
	{Name: "wave", Help: "hosts per wave after the canaries (default: 10, or fewer if Swift or peers require it)", Check: positive},
	{Name: "max-failures", Default: "3", OnlyIfGiven: true, Help: "stop after this many hosts have failed; unless you set it, the first broken host pauses the run", Check: positive},
}

func positive(text string) error {
	if n, err := strconv.Atoi(text); err != nil || n < 1 {
		return errors.New("it must be a number, at least 1")
	}
	return nil
}

// budget returns how many failures stop a run, and whether the user has chosen that.
func budget(args actions.Args) (failures int, chosen bool) {
	n, err := strconv.Atoi(args["max-failures"])
	return cmp.Or(n, 3), err == nil
}

// pace returns waves that begin with the first host alone.
func pace(env *actions.Env, hosts []fleet.Host, args actions.Args, stopsDaemons bool) [][]string {
	tooLarge := func(wave []string) bool { return stopsDaemons && harmsSwift(env, wave) }
	return append([][]string{{hosts[0].Name}}, paceRest(hosts[1:], args, tooLarge)...)
}

// paceByPreview returns waves that begin with the canaries, one by one. A host is a canary if an earlier
// run broke it, or if no host before it has one of its kinds of effects. A peer that is out of service for
// another reason would prove nothing.
func (p *params) paceByPreview(env *actions.Env, hosts []fleet.Host, args actions.Args, effectsOn func(host string) []change.Effect) (waves [][]string, canaries int) {
	isBroken := func(h fleet.Host) bool { return slices.Contains(p.broken, h.Name) }
	hasSoundCanary := slices.ContainsFunc(hosts, func(h fleet.Host) bool { return !p.peers.IsOut(h.Name) && len(effectsOn(h.Name)) > 0 })
	var rest []fleet.Host
	tried := map[string]bool{}
	for _, h := range append(among(hosts, p.broken), slices.DeleteFunc(slices.Clone(hosts), isBroken)...) {
		if hasSoundCanary && p.peers.IsOut(h.Name) && !isBroken(h) {
			rest = append(rest, h)
			continue
		}

		known, kinds := len(tried), kindsOf(effectsOn(h.Name), h.Name)
		for _, kind := range kinds {
			tried[kind] = true
		}

		if len(tried) > known || (isBroken(h) && kinds != nil) {
			waves = append(waves, []string{h.Name})
		} else {
			rest = append(rest, h)
		}
	}
	if waves == nil && rest != nil { // nothing changes, so there is nothing to pace
		return [][]string{namesOf(rest)}, 0
	}

	having := func(wave []string, matches func(change.Effect) bool) []string {
		return slices.DeleteFunc(slices.Clone(wave), func(host string) bool { return !slices.ContainsFunc(effectsOn(host), matches) })
	}
	tooLarge := func(wave []string) bool {
		unsure := having(wave, mayReboot)
		return len(having(wave, reboots)) > 1 || harmsSwift(env, append(having(wave, takesDown), unsure...))
	}
	goesDown := func(host string) bool {
		return slices.ContainsFunc(effectsOn(host), interrupts) || p.drainRule.takesOutOfPool(host, effectsOn(host))
	}
	return append(waves, partPeers(p.peers, paceRest(rest, args, tooLarge), args, goesDown)...), len(waves)
}

// partPeers leaves half of each group of peers up, unless the user has chosen the waves.
func partPeers(groups peers.Groups, waves [][]string, args actions.Args, goesDown func(host string) bool) [][]string {
	if args["wave"] != "" {
		return waves
	}
	return groups.Part(waves, goesDown)
}

func reboots(e change.Effect) bool   { return e.Reboot && e.Host == "" }
func mayReboot(e change.Effect) bool { return reboots(e) || e.MayReboot }

// interrupts reports whether an effect may keep its host from serving.
func interrupts(e change.Effect) bool {
	stopsDaemon := takesDown(e) && !e.Reload && e.Host == ""
	return mayReboot(e) || (stopsDaemon && peers.MayServe(e.Name))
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

// kindsOf returns the kinds of a host's effects and some more, each once.
func kindsOf(effects []change.Effect, host string, more ...string) []string {
	kinds := slices.Clone(more)
	for _, e := range effects {
		kinds = append(kinds, kindOf(e, host))
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// describeWaves says in which order hosts go. waves includes those of the canaries.
func describeWaves(canaries []string, waves int) string {
	text := canaries[0] + " is changed first"
	if len(canaries) > 1 {
		text = human.Few(canaries, 5) + " are changed first and alone, as canaries: one for each kind of change"
	}
	if rest := waves - len(canaries); rest > 0 {
		text += ", then the rest in " + human.Count(rest, "wave")
	}
	return text
}

// harmsSwift reports whether Swift is unreadable while hosts restart their daemons.
func harmsSwift(env *actions.Env, hosts []string) bool {
	losses := impact.Outage{DaemonHosts: hosts}.DaemonLoss(env.Fleet, env.State(), env.Now())
	return slices.ContainsFunc(losses, func(l impact.Loss) bool { return l.Level == "block" })
}

// paceRest chooses the largest waves that are safe.
func paceRest(hosts []fleet.Host, args actions.Args, tooLarge func(wave []string) bool) [][]string {
	if size, err := strconv.Atoi(args["wave"]); err == nil {
		return split(hosts, size)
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
