package simulation

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet"
)

// reported compares a finished command's claims with the lab. It returns the ID of a container
// that was reported as restored.
func (w *world) reported(p *process) (restored string) {
	output := p.output.String()
	for _, secret := range w.secrets {
		if strings.Contains(output, secret) {
			w.fail("secret", "%v printed one", p)
		}
	}
	if p.code == 70 {
		w.fail("crash", "%v crashed", p)
	}
	if p.code == 0 && p.args[0] == "hold" && p.args[1] == "add" && !w.swapped {
		target := strings.TrimPrefix(p.args[2], "instance:")
		if c := w.container("e1", strings.TrimPrefix(target, "e1/")); c != nil {
			target = c.ID
		}
		w.holds[target] = time.Now()
	}
	if p.run == nil || w.unjudged {
		return ""
	}
	args, kind := p.run.first.args, p.run.kind
	if p.family() == "sandbox" {
		if by := map[string]time.Duration{"sandbox.up": 3 * time.Hour, "sandbox.extend": 5 * time.Hour}[kind]; by > 0 && p.code == 0 && p.run.first == p && !p.disturbed && (kind != "sandbox.up" || w.made(p.run)) {
			w.leases[args[map[string]int{"sandbox.up": 4, "sandbox.extend": 2}[kind]]] = p.started.Add(by)
		}
	}
	if !w.alone(p) {
		return ""
	}
	claim := func(ok bool, format string, args ...any) {
		if !ok {
			w.fail("untrue", "%v succeeded, but %s", p, fmt.Sprintf(format, args...))
		}
	}
	var c *thing
	if p.family() == "container" {
		engine, name, _ := strings.Cut(args[2], "/")
		c = w.container(engine, name)
	}
	if kind == "container.recreate" && strings.Contains(output, "was restored") && strings.Contains(p.run.plans, "stop the old container") && c != nil {
		return c.ID
	}
	if p.code != 0 || p.args[0] == "runs" && (p.args[1] == "rollback" || p.family() != "install") { // the world may have moved on from a resumed step
		return ""
	}
	w.staysDown(p, claim)
	for _, a := range w.annexes {
		if a.succeeded(p, claim) {
			return ""
		}
	}
	switch state := map[string]string{"container.start": "running", "container.restart": "running", "container.unpause": "running", "container.pause": "paused", "container.stop": "exited"}[kind]; {
	case state != "" && !strings.Contains(args[2], "web-"): // a bad release exits by itself
		claim(c != nil && c.State == state, "the container is not %s", state)
	case kind == "container.remove":
		claim(c == nil, "the container exists")
	case (kind == "power.on" || kind == "power.off" || kind == "power.force") && !w.swapped:
		power := w.lab.BMC(args[2]).Power()
		claim((power == "On") == (kind == "power.on"), "the power is %s", power)
	case kind == "install.run" && p.run.first == p:
		for _, host := range hosts {
			if slices.Contains(args[3:], host) {
				claim(w.up(host) && w.machine(host).netboots > 0, "%s runs no new system", host)
				claim(w.bmcs[host].BootedEFI(), "%s was installed in legacy mode", host)
				w.used[host] = true
			}
		}
	case kind == "service.swap", kind == "service.rollback", kind == "service.deploy" && p.has("--swap"):
		for _, name := range proxies {
			saved, _ := os.ReadFile(w.proxy(name).MapFile())
			claim(w.live[name] == w.live[proxies[0]] && strings.Contains(string(saved), w.live[name]), "%s runs with %s, and has saved %q", name, w.live[name], saved)
			version := w.version(w.live[name])
			claim(kind != "service.deploy" || version == args[2], "users get version %q", version)
			claim(kind == "service.rollback" || !strings.HasPrefix(version, "bad") || p.overrides() || strings.Contains(output, "checked") || w.badBefore, "version %s is live", version)
		}
		if old := map[string]string{"blue": "green", "green": "blue"}[w.live[proxies[0]]]; kind != "service.rollback" && !p.overrides() && w.good(old) &&
			!slices.ContainsFunc(w.containersOf(w.live[proxies[0]]), (*thing).contracts) {
			w.back, w.swapper = slices.Sorted(slices.Values(w.serving[old])), p
		}
	}
	return ""
}

func (w *world) made(r *run) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(w.things)), func(t *thing) bool { return t.kind == "volume" && slices.Contains(t.makers, r) })
}

// good reports whether a colour runs a good release on every engine.
func (w *world) good(colour string) bool {
	version := w.version(colour)
	return len(w.serving[colour]) == 2*len(engines) && !strings.HasPrefix(version, "bad") && version != ""
}

// version returns the release that runs in a colour, or "" if there is none or several.
func (w *world) version(colour string) string {
	found := map[string]bool{}
	for _, t := range w.things {
		if slices.Contains(w.serving[colour], t.ID) {
			if res, err := w.client.Head("http://" + w.fleet.Services[0].Ports.Engines[t.engine].Address(fleet.Colour(colour)) + "/healthz"); err == nil {
				found[res.Header.Get("X-Version")] = true
			}
		}
	}
	if len(found) != 1 {
		return ""
	}
	return slices.Collect(maps.Keys(found))[0]
}
