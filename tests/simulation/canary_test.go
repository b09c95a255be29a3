package simulation

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"ringside/backends/lab/labtest"
)

// firstShare is the first stage of every canary here.
const firstShare = 25

const canaryDeploy = "deploy web {3|4|bad-pages} --swap"

func init() {
	addAnnex("canary", func(w *world) annex { return &canaries{w: w} }, map[string]string{
		"canary:service.deploy":   canaryDeploy,
		"canary:service.swap":     "swap web{|| --canary 25}",
		"canary:service.rollback": "rollback web",
		"canary:service.retire":   "retire web",
		"canary:service.promote":  "services promote web",
		"canary:service.abort":    "services abort web",
	}, theme{[]string{"canary:", "canary:service.swap", "canary:service.deploy", "container.stop"}, "e1", canaryDeploy, []int{20, 60, 60},
		[]string{"{silent|slow} {e1|haproxy|haproxy-2}", "heal", "reload {haproxy|haproxy-2}", "crash {e1|e2}/{BLUE|GREEN}", "wait {2s|5s}",
			"{aoi|ben}$ ringside services {promote|abort} web"}})
}

// canaries makes every swap of web a canary.
type canaries struct {
	w       *world
	excused bool // an operator has promoted a canary, or the live colour may have had errors too
}

func (c *canaries) settings() settings {
	return settings{services: fmt.Sprintf("    canary: {shares: [%d, 50, 100], responses: 20, timeout: 15s}\n", firstShare)}
}

// share returns the largest share that a proxy sends away from its live colour.
func (c *canaries) share() (colour string, most int) {
	for _, name := range proxies {
		if backend, percent := c.w.proxy(name).Canary("web.example"); percent > most && backend != c.w.proxy(name).Live("web.example") {
			colour, most = strings.TrimPrefix(backend, "be_web_"), percent
		}
	}
	return colour, most
}

func (c *canaries) accident(string, string) bool { return false }
func (c *canaries) close()                       {}

// requested fails if a canary loses a container to a plan that gave no warning. Promote and abort
// are meant to act beside a running swap, so the rule about taking turns does not apply to them.
func (c *canaries) requested(p *process, server, request string) bool {
	if found := containerRequest.FindStringSubmatch(request); found != nil && strings.Contains(request, "/stop") {
		colour, percent := c.share()
		if x := c.w.container(server, found[1]); x != nil && percent > 0 && x.State == "running" && x.Labels["ringside.colour"] == colour &&
			!p.overrides() && !p.warned(`\bweb\b`) && c.w.alone(p) {
			c.w.fail("canary", "%v stopped %s, which has %d %% of users", p, x.Name, percent)
		}
	}
	if !slices.Contains(proxies, server) || p.run != nil && p.run.kind != "service.promote" && p.run.kind != "service.abort" {
		return false
	}
	c.excused = c.excused || p.run != nil && p.run.kind == "service.promote"
	return true
}

// look fails if a release whose pages all fail gets past the first stage.
func (c *canaries) look() {
	colour, percent := c.share()
	if percent == 0 {
		return
	}
	live := map[string]string{"blue": "green", "green": "blue"}[colour]
	c.excused = c.excused || len(c.w.serving[live]) < 2*len(engines) || c.bad(live)
	if percent > firstShare && c.bad(colour) && !c.excused {
		c.w.fail("canary", "a bad release in %s has %d %% of users", colour, percent)
	}
}

func (c *canaries) bad(colour string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.w.things)), func(t *thing) bool {
		return slices.Contains(c.w.serving[colour], t.ID) && strings.HasSuffix(t.Labels["ringside.image"], ":bad-pages")
	})
}

func (c *canaries) succeeded(p *process, claim func(bool, string, ...any)) bool {
	if p.family() == "service" && p.run.kind != "service.promote" && !p.overrides() {
		colour, percent := c.share()
		claim(percent == 0, "%s still has %d %% of users", colour, percent)
	}
	return false
}

// repair fails unless a canary that was left behind shows in the status, and ends with a rollback,
// even while engines are silent.
func (c *canaries) repair() {
	w := c.w
	w.finish()
	colour, percent := c.share()
	if percent == 0 || w.failed() {
		return
	}
	w.mu.Lock()
	maps.DeleteFunc(w.trouble, func(server, _ string) bool { return slices.Contains(proxies, server) })
	w.mu.Unlock()
	if p := w.command("aoi", "status"); !strings.Contains(p.output.String(), fmt.Sprintf("%d %% of users", percent)) {
		w.fail("canary", "%s has %d %% of users, and the status does not say so:\n%s", colour, percent, p.output.String())
	}
	w.command("aoi", "rollback web")
	if colour, percent := c.share(); percent > 0 {
		w.fail("no way back", "%s still has %d %% of users after a rollback", colour, percent)
	}
}

// Chance seldom steers a canary while it runs.
func TestCanaries(t *testing.T) {
	labtest.Slow(t)
	const running = "add canary\naoi$ ringside swap web # meanwhile 1\nwait 4s\n"
	sample := labtest.OneIn(3)
	for _, text := range []string{
		"add roles\naoi$ ringside deploy web 3 --swap\nadd canary\naoi$ ringside deploy web bad-pages --swap\naoi$ ringside deploy web 4 --swap\nit succeeded",
		running + "ben$ ringside services abort web\nit succeeded",
		running + "ben$ ringside services promote web\nit succeeded",
		running + "silent e1\nsilent e2\naoi$ ringside rollback web\nit succeeded",
		"add canary\naoi$ ringside deploy web bad-pages --swap\naoi$ ringside deploy web 3 --swap\nit succeeded",
	} {
		if sample.Skips() {
			continue
		}
		if o := play(t, lines(text)); len(o.broken) > 0 {
			t.Errorf("%s\n\n%s\n\n%s", text, o.broken[0], strings.Join(o.log, "\n"))
		}
	}
	first, last := 13, 13 // just after the first share
	if os.Getenv("RINGSIDE_TEST_ALL") == "1" {
		first, last = 8, 56
	}
	for moment := first; moment <= last && !t.Failed(); moment++ {
		for _, then := range []string{"", "aoi$ ringside runs resume LAST", "aoi$ ringside runs rollback LAST"} {
			if sample.Skips() {
				continue
			}
			text := fmt.Sprintf("add canary\naoi$ ringside swap web # kill-after %d\n%s", moment, then)
			if o := play(t, lines(text)); len(o.broken) > 0 {
				t.Errorf("%s\n\n%s\n\n%s", text, o.broken[0], strings.Join(o.log, "\n"))
			}
		}
	}
}
