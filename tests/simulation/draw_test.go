package simulation

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"pgregory.net/rapid"
)

// commands has the command lines of each action. {a|b} is a choice. BLUE and GREEN are a colour's
// container, whatever its name is by then.
var commands = map[string]string{
	"service.deploy":   "deploy web {3|4|3|4|bad-health|bad-flaky|bad-start|bad-pages}{| --swap| --swap}",
	"service.swap":     "swap web",
	"service.rollback": "rollback web",
	"service.retire":   "retire web",
	"service.settle":   "services settle web",

	"contract:service.deploy": "deploy web {4|bad-pages}{| --swap| --swap} --contract-migration",

	"container.start":     "containers start " + anyContainer,
	"container.stop":      "containers stop " + anyContainer,
	"container.restart":   "containers restart " + anyContainer,
	"container.kill":      "containers kill " + anyContainer,
	"container.pause":     "containers pause " + anyContainer,
	"container.unpause":   "containers unpause " + anyContainer,
	"container.remove":    "containers remove " + anyContainer + "{| --force| --force --volumes}",
	"container.rename":    "containers rename e1/{db|cache|job} {db|cache|spare}",
	"container.limits":    "containers limits e1/db --cpus {1|2}",
	"container.recreate":  "containers recreate e1/{db|db|cache|job} --image {postgres:16.4|redis:8}",
	"container.rollback":  "containers rollback e1/{db|db|cache}",
	"container.pull":      "containers pull e1/db",
	"image.pull":          "engines pull e1 --image redis:8",
	"engines.prune-cache": "engines prune-cache e1",
	"image.remove":        "images remove e1/{debian:12|postgres:16.3|postgres:16.4}",
	"image.prune":         "images prune --all",
	"volume.remove":       "volumes remove e1/{backup|reports|db-data}",
	"volume.prune":        "volumes prune --all{| --named}",

	"power.on":             "power on " + anyHost,
	"power.off":            "power off " + anyHost + "{|| h2}",
	"power.force":          "power force " + anyHost + "{|| h2}",
	"power.cycle":          "power cycle " + anyHost,
	"power.reset":          "power reset " + anyHost,
	"power.restart":        "power restart " + anyHost,
	"power.media":          "power media h1 {--image http://192.0.2.1/a.iso|--eject}",
	"power.boot":           "power boot {n2|old} --device {pxe|pxe --always|disk|none}",
	"power.identify":       "power identify " + anyHost,
	"power.clear-sel":      "power clear-sel " + anyHost,
	"power.restore-policy": "power restore-policy h1 --policy {on|off}",
	"power.reset-bmc":      "power reset-bmc " + anyHost,

	"install.run":   "install run base {n1|n1|n1 n2 --wave 1|n1 n2 --wave 1|old|old --erase old|n1 --erase n1}",
	"install.retry": "install retry {n1|n1|n2|n1 --erase n1}",
	"install.skip":  "install skip {n1|n2}",
	"install.aside": "install aside {n1|n2}",

	"sandbox.up":     "sandbox up {eval --name trial|bound --name other} --engine e2",
	"sandbox.extend": "sandbox extend trial --for 5h",
	"sandbox.done":   "sandbox done trial",
	"sandbox.sleep":  "sandbox sleep trial",
	"sandbox.wake":   "sandbox wake trial",
	"sandbox.drop":   "sandbox drop trial",
	"sandbox.reap":   "sandbox reap --yes",
}

// outside lists the actions that the simulated fleet has no system for, or cannot see.
var outside = []string{"build.run", "build.rebuild", "hosts.custom", "container.custom", "service.custom", "power.pin",
	"rings.add", "rings.drain", "rings.remove", "serve.install"}

const (
	anyContainer = "{e1/db|e1/db|e1/cache|e1/job|e1/BLUE|e1/GREEN|e1/BLUE e2/BLUE|e1/GREEN e2/GREEN}"
	anyHost      = "{h1|h1|h2|n1|n1|n2|old}"
)

// A theme keeps a sequence to things that affect each other.
type theme struct {
	actions   []string // prefixes of IDs; a repeated one is drawn more often
	held      string
	opening   string // the first command, if any
	moments   []int  // about how many its commands have
	accidents []string
}

var themes = []theme{
	{[]string{"service.", "service.", "service.deploy", "service.swap", "contract:", "container.stop"}, "{e1|h2}", "", []int{12, 40},
		[]string{"{silent|silent|slow} {e1|e2|haproxy|haproxy-2}", "heal", "reload {haproxy|haproxy-2}", "crash {e1|e2}/{BLUE|GREEN}", "no-health-checks", "{wait 2s|wait 1h|clocks-jump}"}},
	{[]string{"service.", "container.", "power.o", "power.force", "image.prune"}, "{e1|h1|e1/db}", "", []int{4, 20},
		[]string{"{silent|slow} {e1|e2|haproxy-2|h1}", "heal", "reload {haproxy|haproxy-2}", "{cut|press} {h1|h2}", "wait {2s|20s}"}},
	{[]string{"container.", "container.recreate", "container.recreate", "container.recreate", "container.remove", "image.", "volume.", "engines."}, "{e1|h1|e1/db|e1/db}", "", []int{4, 8, 18},
		[]string{"{silent|slow} e1", "heal", "crash e1/{db|cache}", "wait {2s|20s}"}},
	{[]string{"power."}, anyHost, "", []int{4},
		[]string{"{silent|slow} " + anyHost, "heal", "{cut|press} " + anyHost, "swap-addresses", "wait {2s|20s}"}},
	{[]string{"install.", "install.run", "install.run", "install.run", "install.retry", "power.on", "power.force"}, "{n1|n2|n2}", commands["install.run"], []int{4, 10},
		[]string{"{silent|slow} {n1|n2|ssh|ssh}", "heal", "{cut|press} {n1|n2}", "swap-addresses", "untag {n1|n2|n2}", "{hangs|dawdles|loops} n1", "legacy-only {n1|n2|n2}", "{delay|rotate|copy|copy}-log", "wait {20s|70s|3m}", "{wait 70s|wait 25h|clocks-jump}"}},
	{[]string{"sandbox.", "sandbox.up", "sandbox.up", "sandbox.reap", "sandbox.reap", "sandbox.extend", "volume.prune"}, "{e2|h2}", "sandbox up {eval|bound} --name trial --engine e2", []int{4, 10},
		[]string{"{silent|slow} e2", "heal", "wait {2h|4h}", "wait {2h|4h}", "{wait 2h|wait 4h|clocks-jump}"}},
}

// scenes are beginnings that chance alone would seldom reach. Most sequences continue them in a theme.
var scenes = []struct {
	theme  int
	events []string
}{
	{0, []string{"aoi$ ringside {swap web|swap web|deploy web 3 --swap|deploy web bad-pages --swap|deploy web bad-pages --swap}", "{silent e1|silent e1|heal}", "{silent e2|silent e2|heal}"}},
	{0, []string{"aoi$ ringside deploy web {bad-flaky|bad-health|4 --contract-migration|bad-pages --contract-migration} --swap{|| # kill-after 25| # ctrl-c 30}"}},
	{2, []string{"aoi$ ringside containers recreate e1/db --image postgres:16.4 # {disconnect 2|disconnect 3|ctrl-c 6|ctrl-c 7|kill-after 7}"}},
	{2, []string{"aoi$ ringside containers recreate e1/db --image postgres:16.4{| # kill-after 11| # kill-after 13| # kill-after 15}", "ben$ ringside containers recreate e1/db --image redis:8", "ben$ ringside containers {rename e1/db spare|stop e1/db}"}},
	{3, []string{"ben$ ringside power boot old --device pxe{| --always}", "aoi$ ringside power on old", "wait 2m", "aoi$ ringside power {cycle|reset|restart|force} old"}},
	{4, []string{"aoi$ ringside install run base n1 n2 --wave 1 # meanwhile 1", "wait {20s|70s}", "{copy-log|rotate-log|untag n2|ben$ ringside hold add n2}", "wait 50s", "{copy-log|heal}"}},
	{4, []string{"{hangs|dawdles|dawdles} n1", "aoi$ ringside install run base n1", "wait 3m", "{rotate-log|rotate-log|heal}", "{silent ssh|silent ssh|heal}", "aoi$ ringside install {retry|run base} n1"}},
	{4, []string{"aoi$ ringside install run base n1", "{cut n1|aoi$ ringside power off n1}", "{rotate-log|wait 25h}", "{aoi|ben}$ ringside install run base n1"}},
	{4, []string{"{loops|loops|dawdles} n1", "aoi$ ringside install run base n1 # {kill|kill-after|ctrl-c} {7|8|9|10}", "wait {70s|2m|4m|4m}", "aoi$ ringside runs resume LAST"}},
	{5, []string{"aoi$ ringside sandbox up {eval|bound|bound} --name trial --engine e2", "{heal|aoi$ ringside sandbox sleep trial}", "{aoi|ben}$ ringside sandbox up bound --name other --engine e2"}},
}

// conditions are the accidents that matter only if they come first, such as how a machine was built
// or configured. Each of a theme's also holds from the start in a third of its sequences.
var conditions = []string{"no-health-checks", "legacy-only", "unlist-addresses", "new-disks", "unpublish"}

// mishaps are what can happen to a command. The number counts its requests for changes and its
// writes to the ledger.
var mishaps = []string{"kill N", "kill-after N", "kill-after N", "unanswered N", "disconnect N", "disk-full N", "ctrl-c N", "sigterm N", "meanwhile N", "meanwhile N", "hesitate", "hesitate"}

// number draws from [0, n) evenly; rapid's own integers favour small values.
func number(t *rapid.T, n int) (x int) {
	for range 12 {
		if x *= 2; rapid.Bool().Draw(t, "bit") {
			x++
		}
	}
	return x % n
}

func pick[T any](t *rapid.T, from []T) T { return from[number(t, len(from))] }

var choice = regexp.MustCompile(`\{[^}]*\}`)

// sequences draws the events for play.
var sequences = rapid.Custom(func(t *rapid.T) (events []string) {
	th, scene := pick(t, themes), []string(nil)
	if s := pick(t, scenes); number(t, 3) == 0 {
		th, scene = themes[s.theme], s.events
	} else if number(t, 2) == 0 {
		name := pick(t, slices.Sorted(maps.Keys(annexes)))
		th, events = annexThemes[name], []string{"add " + name}
	}
	var lines []string
	for _, prefix := range th.actions {
		for _, id := range slices.Sorted(maps.Keys(commands)) {
			if strings.HasPrefix(id, prefix) {
				lines = append(lines, commands[id])
			}
		}
	}
	add := func(event string) {
		events = append(events, choice.ReplaceAllStringFunc(event, func(all string) string { return pick(t, strings.Split(all[1:len(all)-1], "|")) }))
	}
	var story func(depth int)
	// attempt adds a command, often with a mishap, what happens next, and the operator's reaction.
	var attempt func(account, line string, depth int)
	attempt = func(account, line string, depth int) {
		if number(t, 25) == 0 {
			line += " --override sure"
		}
		mishap := pick(t, mishaps)
		if number(t, 5) < 2 || depth > 1 {
			add(account + "$ ringside " + line)
			return
		}
		add(account + "$ ringside " + line + " # " + strings.Replace(mishap, "N", fmt.Sprint(1+number(t, pick(t, th.moments))), 1))
		for range number(t, 4) {
			story(depth + 1)
		}
		switch {
		case mishap == "hesitate":
			add("confirm")
		case !strings.HasPrefix(mishap, "meanwhile") && number(t, 4) > 0:
			attempt(account, again, depth+1)
		}
	}
	story = func(depth int) {
		account := pick(t, []string{"aoi", "aoi", "aoi", "ben"})
		switch n := number(t, 100); {
		case n < 25+25*depth:
			add(pick(t, th.accidents))
		case n < 31+27*depth:
			add(account + "$ ringside hold {add|add|release} " + th.held)
		case n >= 90:
			attempt(account, again, depth)
		default:
			attempt(account, pick(t, lines), depth)
		}
	}
	for _, accident := range th.accidents {
		if verb, _, _ := strings.Cut(accident, " "); slices.Contains(conditions, verb) && number(t, 3) == 0 {
			add(accident)
		}
	}
	for _, event := range scene {
		add(event)
	}
	if scene != nil && number(t, 3) == 0 { // further events seldom leave the scene for recover to check
		return events
	}
	if th.opening != "" && scene == nil {
		attempt("aoi", th.opening, 0)
	}
	for length := 4 + number(t, 12); len(events) < length; {
		story(0)
	}
	return events
})

// again is how an operator reacts. LAST is the account's latest run and EARLIER the one before it.
// ADVICE is the command that Ringside last recommended.
const again = "{runs resume LAST|runs rollback LAST|runs resume LAST|runs rollback LAST|runs resume EARLIER|runs rollback EARLIER|ADVICE}"
