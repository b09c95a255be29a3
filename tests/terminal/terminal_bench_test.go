//go:build linux

package terminal

// The budgets of the terminal, measured on the real binary in a pseudo-terminal:
//
//	go test -run '^$' -bench Terminal -benchtime 1x ./tests/terminal
//
// Engines are served by the lab from this process over unix sockets, so that CPU
// and memory are those of the console alone.

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/views/console/ptytest"
)

func BenchmarkTerminal(b *testing.B) {
	b.Run("first frame/240 hosts, all silent", benchFirstFrame)
	for _, size := range [][2]int{{80, 24}, {200, 60}} {
		name := fmt.Sprintf("10000 rows %dx%d", size[0], size[1])
		b.Run("keys/"+name, func(b *testing.B) { benchKeys(b, size) })
		b.Run("keys with marker/"+name, func(b *testing.B) { benchKeys(b, size, "SSH_TTY=/dev/pts/0") })
	}
	for _, n := range []int{240, 1000} {
		b.Run(fmt.Sprintf("power keys/%d hosts", n), func(b *testing.B) { benchPowerKeys(b, n) })
		b.Run(fmt.Sprintf("power keys with marker/%d hosts", n), func(b *testing.B) { benchPowerKeys(b, n, "SSH_TTY=/dev/pts/0") })
	}
	b.Run("power keys/1000 hosts 200x60", func(b *testing.B) {
		s := showHosts(b, 1000)
		s.Resize(200, 60)
		time.Sleep(time.Second)
		pressKeys(b, s)
	})
	b.Run("install keys/240 hosts", benchInstallKeys)
	b.Run("still screen/an empty Bubble Tea program", func(b *testing.B) {
		s := ptytest.Open(b, ptytest.Options{Env: []string{emptyEnv + "=1"}}, os.Args[0])
		s.See("nothing happens here")
		still(b, s)
	})
	b.Run("still screen/240 hosts", benchStillPower)
	b.Run("still screen/home, 5 engines", func(b *testing.B) { benchStill(b, nil, "1") })
	b.Run("still screen/40 rows", func(b *testing.B) { benchStill(b, nil, "3") })
	b.Run("still screen/10000 rows", func(b *testing.B) { benchStill(b, crowd(), "3") })
	b.Run("500 sources at 1 Hz", benchSources)
	b.Run("500 sources at 1 Hz, link of 1 kB a second", benchSlowLink)
	b.Run("output stalled for 10 s", benchStalled)
}

// benchFirstFrame uses engines that accept connections but never answer, and hosts that
// exist only in the configuration.
func benchFirstFrame(b *testing.B) {
	dir := b.TempDir()
	config := &strings.Builder{}
	config.WriteString("environment: production\nsites: {tokyo: {}}\nhosts:\n  - {name: \"sw[001-240]\", site: tokyo}\nengines:\n")
	for i := range 10 {
		sock := filepath.Join(dir, fmt.Sprintf("e%d.sock", i))
		l, err := net.Listen("unix", sock)
		if err != nil {
			b.Fatal(err)
		}
		defer l.Close()
		fmt.Fprintf(config, "  - {name: e%d, site: tokyo, address: \"unix://%s\"}\n", i, sock)
	}
	file := write(b, dir, config.String())
	var all []float64
	for b.Loop() {
		for range 10 {
			s := ptytest.Open(b, ptytest.Options{Env: state(b)}, binary(b), "--config", file)
			all = append(all, ms(s.See("Attention", "e9").Sub(s.Start)))
			s.Press("q")
			s.Exit(60 * time.Second)
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(quantile(all, .5), "p50-ms")
	b.ReportMetric(quantile(all, 1), "max-ms")
}

func benchKeys(b *testing.B, size [2]int, env ...string) {
	pressKeys(b, show(b, crowd(), ptytest.Options{Width: size[0], Height: size[1], Env: env}))
}

// benchPowerKeys moves the cursor over hosts; the map follows the cursor.
func benchPowerKeys(b *testing.B, n int, env ...string) { pressKeys(b, showHosts(b, n, env...)) }

// showHosts opens the power screen on the lab's hosts, and waits until all have been read.
func showHosts(b *testing.B, n int, env ...string) *ptytest.Session {
	_, file := poweredHosts(b, n, "")
	s := ptytest.Open(b, ptytest.Options{Env: append(env, state(b)...)}, binary(b), "--config", file)
	seeHosts(s, n)
	return s
}

func seeHosts(s *ptytest.Session, n int) {
	s.See("Attention")
	s.Press("2")
	s.Until("all hosts", 5*time.Minute, func(screen string) bool {
		return strings.Contains(strings.ReplaceAll(screen, ",", ""), fmt.Sprintf("■ %d on", n))
	})
}

// poweredHosts starts a lab of hosts with IPMI, and writes a configuration that ends with more.
func poweredHosts(b *testing.B, n int, more string) (*lab.Lab, string) {
	dir := b.TempDir()
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{}, Hosts: bmc.Many(n), Seed: 1, Dir: dir})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { l.Close() })
	f, config := l.Fleet(), &strings.Builder{}
	for name, c := range f.Credentials {
		fmt.Fprintf(config, "credentials: {%s: {username: %q, password: {file: %q}}}\nsites: {tokyo: {}}\nhosts:\n", name, c.Username, c.Password.File)
	}
	for i, h := range f.Hosts {
		fmt.Fprintf(config, "  - {name: %s, site: tokyo, rack: r%02d, bmc: {address: %s, port: %d, driver: ipmi, credential: %s}}\n", h.Name, i/20+1, h.BMC.Address, h.BMC.Port, h.BMC.Credential)
	}
	return l, write(b, dir, config.String()+more)
}

// benchStillPower polls 240 BMCs every few seconds while nothing changes.
func benchStillPower(b *testing.B) {
	s := showHosts(b, 240)
	time.Sleep(50 * time.Second) // by then every BMC has been polled, and its parts have been read
	still(b, s)
}

// still measures the cost of an idle screen for a whole minute, in which the clock ticks once and
// every engine is listed once.
func still(b *testing.B, s *ptytest.Session) {
	for b.Loop() {
		before := s.Screen()
		bytes, cpu, at := s.Bytes(), s.CPU(), time.Now()
		time.Sleep(time.Minute)

		clock := 0
		for _, w := range s.Since(at) {
			if isNewMinute := w.At.Second() < 3; isNewMinute && clock == 0 {
				clock = w.Bytes
			}
		}
		for line := range strings.Lines(s.Screen()) {
			if !strings.Contains(before, line) {
				b.Logf("changed: %s", line)
			}
		}

		b.ReportMetric(float64(clock), "clock-B")
		b.ReportMetric(float64(s.Bytes()-bytes-clock)/time.Since(at).Seconds(), "B/s")
		b.ReportMetric(100*(s.CPU()-cpu).Seconds()/time.Since(at).Seconds(), "%cpu")
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(s.PeakMemory())/(1<<20), "peak-MiB")
}

// keyPresses is enough for a p99 that one or two slow keys do not decide.
const keyPresses = 400

func pressKeys(b *testing.B, s *ptytest.Session) {
	var first, bytes []float64
	cpu := s.CPU()
	for b.Loop() {
		for i := range keyPresses {
			key := "down"
			if i%4 == 3 {
				key = "up"
			}
			time.Sleep(time.Duration(60+i*7%50) * time.Millisecond) // stay out of phase with the frame clock
			at := time.Now()
			s.Press(key)
			w := settle(s, at)
			if len(w) == 0 {
				b.Fatalf("%s changed nothing; the screen is:\n%s", key, s.Screen())
			}
			n := 0
			for _, x := range w {
				n += x.Bytes
			}
			first, bytes = append(first, ms(w[0].At.Sub(at))), append(bytes, float64(n))
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(quantile(first, .5), "p50-ms")
	b.ReportMetric(quantile(first, .99), "p99-ms")
	b.ReportMetric(quantile(bytes, .5), "B/key")
	b.ReportMetric(ms(s.CPU()-cpu)/float64(len(first)), "cpu-ms/key") // includes the frame clock's overhead
}

func benchStill(b *testing.B, engines []lab.EngineOptions, place string) {
	s := show(b, engines, ptytest.Options{})
	s.Press(place)
	calm(b, s)
	still(b, s)
}

func benchSources(b *testing.B) {
	s := ptytest.Open(b, ptytest.Options{Env: append(state(b), sourcesEnv+"=500")}, os.Args[0])
	s.See("c0000")
	var first []float64
	for b.Loop() {
		cpu, at := s.CPU(), time.Now()
		time.Sleep(10 * time.Second)
		b.ReportMetric(100*(s.CPU()-cpu).Seconds()/time.Since(at).Seconds(), "%cpu")
		for i := range keyPresses {
			at := time.Now()
			s.Press([]string{"down", "down", "up"}[i%3])
			if w := settle(s, at); len(w) > 0 {
				first = append(first, ms(w[0].At.Sub(at)))
			}
			time.Sleep(time.Duration(60+i*7%50) * time.Millisecond)
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(quantile(first, .5), "p50-ms")
	b.ReportMetric(quantile(first, .99), "p99-ms")
}

// benchSlowLink runs a 200x60 console over SSH while everything on the screen changes
// constantly.
func benchSlowLink(b *testing.B) {
	s := ptytest.Open(b, ptytest.Options{Width: 200, Height: 60, Rate: 1000, Env: append(state(b), sourcesEnv+"=500", "SSH_TTY=/dev/pts/0")}, os.Args[0])
	s.Until("rows", 60*time.Second, func(screen string) bool { return strings.Contains(screen, "c0000") })
	time.Sleep(10 * time.Second) // the first frame has arrived and the link is at its usual load
	var visible []float64
	for b.Loop() {
		for i := range 60 {
			before := cursorLine(s.Screen())
			at := time.Now()
			s.Press([]string{"down", "down", "up"}[i%3])
			t := s.Until("cursor on another line", 60*time.Second, func(screen string) bool {
				now := cursorLine(screen) // empty while a frame is in transit
				return now != "" && now != before
			})
			visible = append(visible, ms(t.Sub(at)))
			time.Sleep(time.Duration(200+i*37%150) * time.Millisecond)
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(quantile(visible, .5), "p50-ms")
	b.ReportMetric(quantile(visible, .9), "p90-ms")
}

// benchStalled checks that the engines are still polled as usual while nothing reads the
// terminal.
func benchStalled(b *testing.B) {
	l, file := served(b, nil)
	s := ptytest.Open(b, ptytest.Options{Env: state(b)}, binary(b), "--config", file)
	s.See("Attention")
	calls := func() (n int) {
		for _, name := range l.Engines() {
			for _, c := range l.Engine(name).Calls() {
				n += c
			}
		}
		return
	}
	for b.Loop() {
		from := calls()
		time.Sleep(10 * time.Second)
		flowing := calls() - from
		s.Stall(true)
		from = calls()
		time.Sleep(10 * time.Second)
		b.ReportMetric(float64(flowing)/10, "calls/s-flowing")
		b.ReportMetric(float64(calls()-from)/10, "calls/s-stalled")
		s.Stall(false)
	}
	b.ReportMetric(0, "ns/op")
}

// crowd returns 10,000 containers on five engines. They have been up for days, because an
// uptime in minutes would keep changing the screen.
func crowd() []lab.EngineOptions {
	const engines, each = 5, 2000
	parts := []string{"web", "api", "worker", "db", "cache", "queue"}
	out := make([]lab.EngineOptions, engines)
	for i := range out {
		out[i] = lab.EngineOptions{Name: fmt.Sprintf("many-%d", i+1), Site: []string{"tokyo", "shanghai"}[i%2], CPUs: 64, Memory: 512 << 30}
		for n := i * each; n < (i+1)*each; n++ {
			project, service := fmt.Sprintf("stack-%04d", n/len(parts)), parts[n%len(parts)]
			out[i].Containers = append(out[i].Containers, lab.ContainerSpec{Name: project + "-" + service + "-1", Project: project, Service: service,
				Image: fmt.Sprintf("team/%s:1.%d", service, n%20), Age: 40 * 24 * time.Hour, Up: 30 * 24 * time.Hour})
		}
	}
	return out
}

// show opens the containers screen on an idle lab, and waits until the screen settles.
func show(b *testing.B, engines []lab.EngineOptions, o ptytest.Options) *ptytest.Session {
	_, file := served(b, engines)
	o.Env = append(o.Env, state(b)...)
	s := ptytest.Open(b, o, binary(b), "--config", file)
	s.See("Attention")
	s.Press("3")
	s.See("sorted by")
	calm(b, s)
	return s
}

// calm waits until all containers have been inspected, which takes minutes by design. It
// returns after three seconds with no output and almost no CPU use.
func calm(b *testing.B, s *ptytest.Session) {
	const window = 3 * time.Second
	for end := time.Now().Add(5 * time.Minute); ; {
		cpu := s.CPU()
		time.Sleep(window)
		if len(s.Since(time.Now().Add(-window))) == 0 && s.CPU()-cpu < window/20 {
			return
		}
		if time.Now().After(end) {
			b.Fatalf("the screen never came to rest:\n%s", s.Screen())
		}
	}
}

func served(b testing.TB, engines []lab.EngineOptions) (*lab.Lab, string) {
	l, err := lab.Start(lab.Options{Engines: engines, Seed: 1})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { l.Close() })
	config := &strings.Builder{}
	config.WriteString("environment: development\nengines:\n")
	for _, e := range l.Fleet().Engines {
		fmt.Fprintf(config, "  - {name: %s, address: %q}\n", e.Name, e.Address)
	}
	return l, write(b, b.TempDir(), config.String())
}

// settle waits for the repaint after a key press, and returns its writes once there has
// been no output for 30 ms.
func settle(s *ptytest.Session, at time.Time) []ptytest.Write {
	for end := at.Add(600 * time.Millisecond); time.Now().Before(end); time.Sleep(500 * time.Microsecond) {
		if w := s.Since(at); len(w) > 0 && time.Since(w[len(w)-1].At) > 30*time.Millisecond {
			return w
		}
	}
	return s.Since(at)
}

// cursorLine identifies the line that the cursor is on, or returns "" if there is none.
func cursorLine(screen string) string {
	for l := range strings.SplitSeq(screen, "\n") {
		if strings.Contains(l, "▌") {
			return strings.Fields(l + " .")[0] + firstName(l)
		}
	}
	return ""
}

func firstName(line string) string {
	for f := range strings.FieldsSeq(line) {
		if strings.HasPrefix(f, "c") && strings.ContainsAny(f, "0123456789") {
			return f
		}
	}
	return ""
}

func write(b testing.TB, dir, config string) string {
	file := filepath.Join(dir, "ringside.yaml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		b.Fatal(err)
	}
	return file
}

func state(b testing.TB) []string {
	dir := b.TempDir()
	return []string{"XDG_STATE_HOME=" + dir, "RINGSIDE_SHARED=" + dir, "XDG_CONFIG_HOME=" + dir, "DOCKER_CONFIG=" + dir, "HOME=" + dir}
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func quantile(v []float64, q float64) float64 {
	v = slices.Sorted(slices.Values(v))
	return v[min(len(v)-1, int(q*float64(len(v))))]
}
