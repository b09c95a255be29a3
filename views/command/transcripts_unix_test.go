//go:build unix

package command

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/creack/pty"

	"ringside/actions/services/propose"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
)

const (
	guidesDir         = "../../docs/guides/"
	transcriptColumns = 80
)

// transcriptBlock matches a command after its prompt, and its output.
var transcriptBlock = regexp.MustCompile("(?s)```console\n\\$ ([^\n]+)\n(.*?)```")

// TestTranscripts checks that each console block in the guides shows what its command prints in
// a terminal. To add one, write the block with only its command, give its guide a fleet below, and
// run the test with -update.
func TestTranscripts(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for guide, options := range smallFleets {
		t.Run(guide, func(t *testing.T) {
			t.Parallel()
			checkTranscripts(t, guide, newScene(t, startLab(t, options), guide))
		})
	}

	// The demo runs without its faults. A server that hangs would need short time limits, and on
	// a busy machine the healthy ones would miss those too.
	t.Run("demo", func(t *testing.T) {
		t.Parallel()
		demo := startLab(t, lab.Options{Healthy: true})
		for _, guide := range demoGuides {
			t.Run(guide, func(t *testing.T) { checkTranscripts(t, guide, newScene(t, demo, guide)) })
		}
	})
}

func TestDocsHaveNoUncheckedTranscripts(t *testing.T) {
	t.Parallel()
	for path, page := range pages(t) {
		guide, _ := strings.CutPrefix(filepath.ToSlash(path), guidesDir)
		_, isSmall := smallFleets[guide]
		isChecked := isSmall || slices.Contains(demoGuides, guide)
		if hasTranscript := strings.Contains(page, "```console"); hasTranscript != isChecked {
			t.Errorf("%s has a transcript: %t; it is in smallFleets or demoGuides: %t", path, hasTranscript, isChecked)
		}
	}
}

// demoGuides share one demo fleet, in this order. The last leaves a host off.
var demoGuides = []string{"plans.md", "swift.md", "maintenance.md", "hosts.md", "changes.md", "registries.md", "images.md", "builds.md", "instances.md", "power.md"}

// smallFleets are for the guides that need only one server.
var smallFleets = map[string]lab.Options{
	"first-deploy.md":         withShop(lab.ServiceOptions{}),
	"services.md":             withShop(lab.ServiceOptions{Rate: 30, Roles: shopRoles}),
	"migration-and-worker.md": withShop(lab.ServiceOptions{Roles: shopRoles}),
	"backups.md":              withShop(lab.ServiceOptions{Compose: "    volumes: [\"uploads:/uploads\"]\nvolumes: {uploads: {}}\n"}),
	"containers.md":           withContainers(wikiWeb, wikiDatabase),
	"projects.md":             withContainers(wikiWeb, wikiDatabase),
	"on-call.md": withContainers(wikiWeb, wikiDatabase,
		lab.ContainerSpec{Name: "billing-report-1", State: "exited", ExitCode: 137, OOM: true, Up: 12 * time.Minute},
		lab.ContainerSpec{Name: "billing-mailer-1", State: "exited", Policy: "unless-stopped", Up: 3 * time.Hour, Age: 4 * time.Hour}),
}

var (
	shopRoles = []fleet.Role{{Name: "migrate", Kind: fleet.Job, Timeout: time.Hour}, {Name: "worker", Kind: fleet.Worker}}

	wikiDatabase = lab.ContainerSpec{Name: "wiki-db-1", Project: "wiki", Service: "db", Image: "postgres:16.4"}
	wikiWeb      = lab.ContainerSpec{Name: "wiki-web-1", Project: "wiki", Service: "web", Labels: map[string]string{"com.docker.compose.depends_on": "db:service_started:false"}}
)

func withContainers(containers ...lab.ContainerSpec) lab.Options {
	return lab.Options{Engines: []lab.EngineOptions{{Name: "tokyo-1", Environment: "production", Containers: containers}}}
}

// withShop returns an empty server, on which the service shop is configured.
func withShop(s lab.ServiceOptions) lab.Options {
	s.Name, s.Image, s.Engines = "shop", "team/shop", []string{"server"}
	s.Health, s.Verify, s.Drain = 50*time.Millisecond, 2*time.Second, 100*time.Millisecond
	s.Gate = fleet.Gate{Times: 2, Within: time.Minute}
	return lab.Options{
		Engines:  []lab.EngineOptions{{Name: "server", Environment: "production", PullTakes: time.Millisecond}},
		Services: []lab.ServiceOptions{s},
		Releases: map[string]lab.Release{"team/shop:1.2": {JobFails: true}},
	}
}

func startLab(t *testing.T, options lab.Options) *lab.Lab {
	options.Speed, options.Seed = 1, 1
	l, err := lab.Start(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// scene is a lab as one guide's commands find it.
type scene struct {
	cli.Embedded
	home string
}

func newScene(t *testing.T, l *lab.Lab, guide string) *scene {
	s := &scene{home: t.TempDir()}
	s.Embedded = cli.Embedded{Fleet: l.Fleet(), Command: "ringside", Dir: filepath.Join(s.home, "state"), UUIDs: l.UUIDs()}
	for i := range s.Fleet.Clusters {
		s.Fleet.Clusters[i].Recon.Timeout = time.Minute
	}
	for i := range s.Fleet.Services {
		s.Fleet.Services[i].Backups.Directory = filepath.Join(s.home, "ringside-backups")
	}

	var err error
	switch guide {
	case "services.md", "migration-and-worker.md":
		t.Log(s.runInTerminal(t, "deploy", "shop", "1.0", "--swap"))
	case "backups.md":
		t.Log(s.runInTerminal(t, "deploy", "shop", "1.0", "--swap"))
		l.Engine("server").Store("shop_uploads", "/photo.jpg", 2e6)
	case "builds.md":
		s.Builder, err = l.AddBuilds(s.Fleet)
	case "changes.md":
		_, err = l.AddChanges(s.Fleet)
	case "images.md":
		l.AddStock(s.Fleet)
	case "instances.md":
		err = l.AddClouds(s.Fleet)
	case "registries.md":
		l.Unpush("shanghai", "team/web", "1.9.2")
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// checkTranscripts runs a guide's commands in order.
func checkTranscripts(t *testing.T, guide string, s *scene) {
	path := guidesDir + guide
	page := pages(t)[path]
	fresh := page
	for _, m := range transcriptBlock.FindAllStringSubmatch(page, -1) {
		block, command, shown := m[0], m[1], m[2]
		var printed string
		if command == "cat "+fleet.FileName {
			printed = proposeConfiguration(t, page)
		} else {
			printed = s.runInTerminal(t, words(command)[1:]...)
		}

		if !slices.Equal(stableWords(shown), stableWords(printed)) {
			fresh = strings.Replace(fresh, block, "```console\n$ "+command+"\n"+printed+"```", 1)
			if !*update {
				t.Errorf("%s is stale: go test ./views/command -run Transcripts -update\n$ %s\n%s\nThe guide shows:\n%s", path, command, printed, shown)
			}
		}
		for line := range strings.SplitSeq("$ "+command+"\n"+printed, "\n") {
			if ansi.StringWidth(line) > transcriptColumns {
				t.Errorf("%s: wider than %d columns: %s", path, transcriptColumns, line)
			}
		}
	}

	if *update && fresh != page {
		if err := os.WriteFile(path, []byte(fresh), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// varying matches what differs between two runs of a command. A guide keeps the values of the run
// that wrote it.
var varying = regexp.MustCompile(strings.Join([]string{
	`\b[0-9][0-9a-z]{12}\b`,             // a run's ID
	`\b\d{8}-\d{6}-\w+`,                 // a backup's
	`sha256:[0-9a-f ]{64,65}`,           // a built image, whose labels have the time
	`\b\d\d:\d\d(:\d\d)?\b`,             // a time of day
	`127\.0\.0\.1:\d+`,                  // the lab's ports
	`(\b\d[\d.]* ?(ms|s|m|min|h)\b ?)+`, // a duration
	`(healthy|stayed up) for .*`,        // depends on how many requests the watch has seen
}, "|"))

// stableWords returns the words of a transcript, whatever its line breaks.
func stableWords(text string) []string {
	oneLine := strings.Join(strings.Fields(text), " ")
	return strings.Fields(varying.ReplaceAllString(oneLine, " … "))
}

// question matches the prompts that confirm a plan.
var question = regexp.MustCompile(`(?:type (\S+) to continue: |(\[y/N\]) |ctrl-c to cancel )$`)

// runInTerminal runs a command, confirms its plan, and returns the screen.
func (s *scene) runInTerminal(t *testing.T, args ...string) string {
	keyboard, terminal, err := pty.Open()
	if err == nil {
		defer keyboard.Close()
		err = pty.Setsize(terminal, &pty.Winsize{Cols: transcriptColumns, Rows: 24})
	}
	if err != nil {
		t.Fatal(err)
	}

	screen := make(chan string)
	go func() { screen <- readAndConfirm(keyboard) }()

	env := map[string]string{"XDG_STATE_HOME": s.home, "HOME": s.home, "TERM": "dumb"}
	a := newApp(cli.Options{
		Args:    append([]string{"--read-timeout", "1m"}, args...),
		In:      terminal,
		Out:     terminal,
		Err:     terminal,
		Getenv:  func(name string) string { return env[name] },
		Signals: make(chan os.Signal),
	})
	a.Embedded = &s.Embedded
	code := execute(t, a)
	fmt.Fprint(terminal, string(endOfOutput))
	printed := <-screen
	terminal.Close()

	if code == cli.ExitUsage || code == cli.ExitCrash || code == cli.ExitCancelled {
		t.Fatalf("%q: exit %d:\n%s", args, code, printed)
	}
	return render(strings.ReplaceAll(printed, s.home, "~"))
}

// endOfOutput ends the reading of a terminal. Closing it would not, while a read of its input waits.
const endOfOutput = '\x00'

// readAndConfirm returns all that a terminal shows, and answers each question with yes.
func readAndConfirm(keyboard *os.File) string {
	var shown strings.Builder
	for r := bufio.NewReader(keyboard); ; {
		c, err := r.ReadByte()
		if err != nil || c == endOfOutput {
			return shown.String()
		}
		shown.WriteByte(c)

		text := shown.String()
		switch m := question.FindStringSubmatch(text[strings.LastIndexByte(text, '\n')+1:]); {
		case m == nil:
		case m[2] != "":
			fmt.Fprintln(keyboard, "y")
		default:
			fmt.Fprintln(keyboard, m[1])
		}
	}
}

// render lays out text as a terminal does. Progress lines are overwritten, and long lines wrap.
func render(printed string) string {
	var screen strings.Builder
	for line := range strings.SplitSeq(strings.TrimSpace(printed), "\r\n") {
		line = line[strings.LastIndexByte(line, '\r')+1:]
		if strings.HasPrefix(line, "ringside: still ") { // printed only on a slow machine
			continue
		}
		for row := range strings.SplitSeq(ansi.Hardwrap(ansi.Strip(line), transcriptColumns, true), "\n") {
			screen.WriteString(strings.TrimRight(row, " ") + "\n")
		}
	}
	return screen.String()
}

// proposeConfiguration returns what init writes at a terminal, for the application on a page and
// a server that has only Docker.
func proposeConfiguration(t *testing.T, page string) string {
	dir := filepath.Join(t.TempDir(), "shop")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile("(?s)`([^`\n]+)`:\n\n```[a-z]*\n(.*?)```\n").FindAllStringSubmatch(page, -1) {
		write(t, filepath.Join(dir, m[1]), m[2])
	}
	outline, err := compose.ReadOutline(t.Context(), dir, compose.StandIns("shop", "latest"))
	if err != nil {
		t.Fatal(err)
	}
	hosts, err := fleet.NamedHosts([]string{"ops@server"})
	if err != nil {
		t.Fatal(err)
	}

	site := &propose.Site{
		Name:    "shop",
		Domain:  "shop.example",
		File:    "compose.yaml",
		Servers: []propose.Server{{Host: hosts[0], Home: "/home/ops"}},
	}
	site.App, err = propose.ChooseApp(outline, propose.Answers{}, func(q propose.Question) (string, error) { return q.Proposal, nil })
	if err == nil {
		err = site.Place()
	}
	if err != nil {
		t.Fatal(err)
	}
	return site.Config()
}
