//go:build linux

package terminal

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/views/console/ptytest"
)

var pictures = flag.String("pictures", "", "record the README's pictures into this `directory`; see scripts/pictures")

// camera records a demo. Its pauses only let the screen settle; each picture also waits for
// the text that its README caption describes.
type camera struct {
	*ptytest.Session
	t      *testing.T
	frames []ptytest.Frame
}

// expect waits for texts, ignoring case. If one is missing the test fails, but the
// recording continues, so that one run shows everything that needs fixing.
func (c *camera) expect(texts ...string) {
	c.t.Helper()
	end := time.Now().Add(30 * time.Second)
	for _, text := range texts {
		for !strings.Contains(strings.ToLower(c.Screen()), strings.ToLower(text)) {
			if time.Now().After(end) {
				c.t.Errorf("no %q on this screen:\n%s", text, c.Screen())
				return
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
}

// shoot adds the current screen to the recording, to be shown for the given time.
func (c *camera) shoot(shown time.Duration, texts ...string) {
	c.expect(texts...)
	time.Sleep(300 * time.Millisecond)
	c.frames = append(c.frames, c.Frame(shown))
}

func (c *camera) save(name, title string) {
	if err := os.WriteFile(filepath.Join(*pictures, name+".svg"), []byte(ptytest.SVG(title, c.frames...)), 0o644); err != nil {
		c.t.Fatal(err)
	}
	c.frames = nil
}

func (c *camera) still(name, title string, texts ...string) {
	c.expect(texts...)
	time.Sleep(time.Second)
	c.shoot(0)
	c.save(name, title)
}

func (c *camera) write(text string) { c.Press(strings.Split(text, "")...) }

// escape presses esc on its own, so that it does not join the next key as alt+key.
func (c *camera) escape() {
	c.Press("esc")
	time.Sleep(500 * time.Millisecond)
}

func TestPictureOfASmallSite(t *testing.T) {
	if *pictures == "" {
		t.Skip("run scripts/pictures")
	}
	c := &camera{t: t, Session: ptytest.Open(t, ptytest.Options{Env: append(state(t), "TZ=UTC")}, binary(t), "demo", "--small")}
	c.See("Try this")
	time.Sleep(time.Second)
	c.Press("n")
	time.Sleep(20 * time.Second) // for the graphs to fill
	c.still("site", "Home of a small site: its problems, services and servers", "91%", "backup", "req/s")
}

func TestPictureOfWhy(t *testing.T) {
	if *pictures == "" {
		t.Skip("run scripts/pictures")
	}
	c := &camera{t: t, Session: ptytest.Open(t, ptytest.Options{Env: append(state(t), "TZ=UTC")}, binary(t), "demo")}
	c.See("Try this", "all OK")
	c.Press("#")
	presentUntil(c.Session, "Changed just before")
	c.still("why", "Why a site fails: the deploy just before, and a new error in its log", "timeout after 5s", "As before")
}

func TestPictures(t *testing.T) {
	if *pictures == "" {
		t.Skip("run scripts/pictures")
	}
	c := &camera{t: t, Session: ptytest.Open(t, ptytest.Options{Env: append(state(t), "TZ=UTC")}, binary(t), "demo")}
	c.See("RINGSIDE")
	time.Sleep(time.Second)
	c.Press("n")                 // the fleet with problems
	time.Sleep(20 * time.Second) // wait for silent BMCs to time out and graphs to fill
	c.still("home", "Home: the fleet's problems, and a pane for each system", "crash loop", "118 of 120")

	c.Press("2")
	c.still("machines", "Machines: a map and a list of 240 servers", "shanghai", "silent")
	c.Press("/")
	c.write("sw[003,014,151]")
	c.Press("enter", "*", "X")
	c.still("plan", "A plan to shut down three hosts is blocked, because a service would go down", "BLOCKED", "✗ down", "quorum")
	c.escape()

	c.Press("3")
	c.still("containers", "Containers of five engines in one list", "tokyo-2", "running", "panic")

	c.Press("4")
	c.still("swift", "Swift: zones, rings, disks by fill, and what is wrong", "lack a copy", "quorum")

	c.Press("5")
	c.still("registries", "Registries: missing and moved tags between two sites", "tyo-sha", "moved")

	c.Press("1", ":")
	c.write("sw089.tyo.example:9100")
	c.still("palette", "The palette finds a host from the address in an alert", "9100", "storage node")
	c.escape()

	c.Press("6", "enter")
	c.expect("BLUE", "GREEN")
	time.Sleep(6 * time.Second) // some traffic on blue
	c.shoot(1500 * time.Millisecond)
	c.Press("s")
	c.shoot(2500*time.Millisecond, "type", "1.9.2")
	time.Sleep(time.Second) // a new plan ignores keys at first
	for _, key := range []string{"w", "e", "b"} {
		c.Press(key)
		c.shoot(250 * time.Millisecond)
	}
	c.Press("enter")
	const done = "Users are on GREEN"
	for end := time.Now().Add(2 * time.Minute); !strings.Contains(c.Screen(), done) && time.Now().Before(end); {
		c.shoot(200 * time.Millisecond)
	}
	for range 30 { // some traffic on green
		c.shoot(100 * time.Millisecond)
	}
	c.shoot(4*time.Second, done, " 0 failed", "kept")
	c.save("swap", "A blue-green swap under load: traffic moves from blue to green and no request fails")
}
