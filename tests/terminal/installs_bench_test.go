//go:build linux

package terminal

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/views/console/ptytest"
)

// benchInstallKeys moves the cursor over 240 hosts while the same console installs them.
// Meanwhile, the console records their serial consoles and reads 800 new lines for each key from the
// DHCP log.
func benchInstallKeys(b *testing.B) {
	const hosts, linesPerKey = 240, 800
	dir, specs := b.TempDir(), bmc.Many(hosts)
	for i := range specs {
		specs[i].Off = true
	}
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{}, Hosts: specs, Seed: 1, Dir: dir})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { l.Close() })
	f, config, machines := l.Fleet(), "installs: [{name: p, machines: machines, logs: [log], report: /report}]\n", ""
	for name, c := range f.Credentials {
		config += fmt.Sprintf("credentials: {%s: {username: %q, password: {file: %q}}}\nhosts:\n", name, c.Username, c.Password.File)
	}
	for i, h := range f.Hosts {
		config += fmt.Sprintf("  - {name: n%03d, tags: [new], bmc: {address: %s, port: %d, driver: ipmi, credential: %s}, ssh: {address: 127.0.0.1, port: 1, config: none}}\n", i, h.BMC.Address, h.BMC.Port, h.BMC.Credential)
		machines += fmt.Sprintf("n%03d 52:54:00:00:00:%02x %s\n", i, i, l.BMC(h.Name).UUID())
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "machines"), []byte(machines), 0o600)
	}
	if err != nil {
		b.Fatal(err)
	}
	defer log.Close()
	replay := func(n int, format string) {
		var text []byte
		for i := range n {
			text = fmt.Appendf(text, format+"\n", i%hosts)
		}
		log.Write(text)
	}
	s := ptytest.Open(b, ptytest.Options{Env: state(b)}, binary(b), "--config", write(b, dir, config))
	for _, step := range [][]string{{"Attention", "2"}, {"Installs", "shift+tab"}, {"240 new", "E"}, {"type 240", "2", "4", "0", "tab", "x"}, {"matches", "enter"}, {"run in background", "esc"}} {
		s.See(step[0])
		time.Sleep(time.Second) // a dialog ignores keys that were typed ahead
		s.Press(step[1:]...)
	}
	for end := time.Now().Add(time.Minute); !strings.Contains(s.Screen(), "240 hosts: installing at install") && !strings.Contains(s.Screen(), "n[000-239]: installing at install"); time.Sleep(time.Second) {
		if replay(hosts, `10.0.0.%[1]d - - [] "GET /ks/52:54:00:00:00:%02[1]x HTTP/1.1" 200 1`); time.Now().After(end) {
			b.Fatalf("the hosts did not start:\n%s", s.Screen())
		}
	}
	s.Press("enter")
	s.See("n000: ")
	var took []float64
	selected := regexp.MustCompile(`n\d+: `)
	for b.Loop() {
		for i := range keyPresses {
			replay(linesPerKey, "Jan  1 00:00:00 dnsmasq-dhcp[1]: DHCPACK(br0) 10.0.0.%[1]d 52:54:00:00:00:%02[1]x")
			time.Sleep(time.Duration(60+i*7%50) * time.Millisecond)
			before, at := selected.FindString(s.Screen()), time.Now()
			s.Press([]string{"down", "down", "up"}[i%3])
			took = append(took, ms(s.Until("another host", time.Minute, func(screen string) bool { return selected.FindString(screen) != before }).Sub(at)))
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(quantile(took, .5), "p50-ms")
	b.ReportMetric(quantile(took, .99), "p99-ms")
}
