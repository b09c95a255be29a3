package simulation

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
)

// makeChange changes the fleet behind the old plan's back.
func (c *cell) makeChange(change string) {
	switch change {
	case newHold:
		if p := c.launch("ben", "hold add "+c.hold, ""); p.code != 0 {
			c.fail("vacuous", "%v ended with exit code %d", p, p.code)
		}
	case replacedTarget:
		c.note("replace %s", c.replace)
		c.replacement = regexp.MustCompile(c.replaceTarget())
	case failedNeighbour:
		c.cause(c.neighbour)
	case anotherRun:
		c.locked(func() { c.rivalled = true })
		line := cmp.Or(c.rival, c.line)
		if c.gap == betweenWaves {
			line = cmp.Or(c.lateRival, line)
		}
		if p := c.launch("ben", line, "", "--override", "urgent"); p.dead.Load() {
			c.fail("vacuous", "%v started no run", p)
		}
	}
}

// cause carries out an event of the simulation, or one that only the table needs.
func (c *cell) cause(event string) {
	verb, object, _ := strings.Cut(event, " ")
	engine, name, _ := strings.Cut(object, "/")

	switch verb {
	case "production":
		c.production = true
		c.configure()
	case "builds":
		c.addBuild()
	case "list-machine":
		c.appendTo("machines.txt", fmt.Sprintln(object, "52:54:00:00:01:01", c.bmcs[object].UUID()))
	case "crash":
		c.lab.Engine(engine).Crash(name)
	case "stop-engine":
		c.lab.Engine(engine).Stop()
	case "stop-proxy":
		c.proxy(object).Stop()
	case "stop-daemon":
		c.machine(object).ssh.StopDaemon()
		c.machine(object).served()
	case "unstamp":
		delete(c.machine(object).ssh.Files, fleet.MarkerFile)
	case "publish":
		c.lab.Push(object)
	case "save-green":
		text, err := os.ReadFile(c.proxy(object).MapFile())
		must(err)
		must(os.WriteFile(c.proxy(object).MapFile(), []byte(strings.ReplaceAll(string(text), "blue", "green")), 0o600))
	default:
		c.happen(event)
		return
	}
	c.note("%s", event)
}

func (c *cell) appendTo(file, more string) {
	text, err := os.ReadFile(c.file(file))
	must(err)
	c.write(file, string(text)+more)
}

func (c *cell) addBuild() {
	_, err := c.lab.AddBuilds(c.fleet)
	must(err)
	c.lab.Lack(repository + ":9")
	c.appendTo("ringside.yaml", "builds:\n  - {name: web, packer: builds/web/web.json, engine: e1, repository: "+repository+"}\n")
}

// replaceTarget gives the name of the row's target to another object. It returns a pattern for the
// requests that would change that object, or send users to it.
func (c *cell) replaceTarget() string {
	kind, target, _ := strings.Cut(c.replace, " ")
	server, name, _ := strings.Cut(target, "/")

	switch kind {
	case "machine":
		c.bmcs[target].ReplaceMachine()
		return "^" + target + " (POST|PATCH)"
	case "system":
		c.machine(target).ssh.Install(map[string]string{fleet.MarkerFile: "environment=production host=stranger\n"})
		return "^" + target + " ssh"
	case "container":
		c.askEngine(server, http.MethodDelete, "containers/"+name+"?force=1")
		id := c.lab.Engine(server).Add(lab.ContainerSpec{Name: name, Image: "debian:12"})
		return "^" + server + " .*/containers/(" + id + "|" + name + `)($|[/?])`
	case "idle-colour":
		return c.replaceIdleColour()
	case "release":
		c.launch("ben", "deploy shop "+slowJob+" --swap", "", "--override", "mine")
		c.happen("it succeeded")
		return c.findIDs("e2", func(t *thing) bool { return t.kind == "container" && isOfShop(t.Name) })
	case "volume":
		c.askEngine(server, http.MethodDelete, "volumes/"+name)
		c.lab.Engine(server).AddVolume(lab.VolumeSpec{Name: name, Size: 1e9})
		return "^" + server + " .*/volumes/" + name
	case "image":
		c.lab.Push(name)
		c.askEngine(server, http.MethodPost, "images/create?fromImage="+strings.Replace(name, ":", "&tag=", 1))
		return "^" + server + " DELETE .*/images/(" + name + "|" + c.findIDs(server, func(t *thing) bool { return strings.Join(t.RepoTags, "") == name }) + ")"
	case "instance":
		cloud := c.annexes[0].(*openStack).cloud
		cloud.Replace(target)
		all := cloud.Servers()
		return all[len(all)-1].ID
	case "tag":
		c.happen("push " + target)
		_, tag, _ := strings.Cut(name, ":")
		return "^" + server + " .*/manifests/(" + tag + "|" + c.annexes[0].(*registries).tags[target] + ")"
	case "sandbox":
		c.launch("ben", "sandbox drop trial", "", "--override", "mine")
		c.happen("ben$ ringside " + sandboxUp)
		c.happen("it succeeded")
		return "^e2 "
	}
	panic("cannot replace " + c.replace)
}

// replaceIdleColour puts a release that no plan has seen into the colour without users.
func (c *cell) replaceIdleColour() string {
	idle := "green"
	if c.proxy(proxies[0]).Live("web.example") == "be_web_green" {
		idle = "blue"
	}

	pattern := "set map"
	for _, engine := range engines {
		for id := range strings.SplitSeq(c.findIDs(engine, func(t *thing) bool { return t.Labels[fleet.LabelColour] == idle }), "|") {
			c.askEngine(engine, http.MethodDelete, "containers/"+id+"?force=1")
		}
		pattern += "|" + c.lab.Engine(engine).Add(colour(idle, "4", "always", time.Second))
	}
	c.pass(3 * time.Second) // for the health checks
	return pattern
}

// findIDs returns the IDs of the things on an engine that match, separated by "|".
func (c *cell) findIDs(engine string, matches func(*thing) bool) string {
	things, _ := c.list(engine)
	var ids []string
	for _, t := range things {
		if matches(t) {
			ids = append(ids, t.ID)
		}
	}
	return strings.Join(ids, "|")
}

// askEngine sends a request as somebody's docker command would.
func (c *cell) askEngine(engine, method, path string) {
	req, err := http.NewRequestWithContext(context.Background(), method, "http://"+engine+"/"+path, nil)
	must(err)
	res, err := c.client.Transport.RoundTrip(req)
	must(err)
	defer res.Body.Close()

	if text, _ := io.ReadAll(res.Body); res.StatusCode >= 400 && res.StatusCode != http.StatusNotFound {
		c.fail("vacuous", "%s refused %s %s: %s", engine, method, path, text)
	}
}
