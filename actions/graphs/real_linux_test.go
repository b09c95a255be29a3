package graphs

import (
	"bufio"
	"fmt"
	"math"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"ringside/actions/store/series"
	"ringside/backends/fleet"
	"ringside/backends/lab/amtest"
	"ringside/backends/lab/labtest"
	"ringside/backends/ssh/sshtest"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// sender fills a link of its own network namespace with 600 kB a second, until its input ends. Nothing receives that.
const sender = `ip link add eth0 type veth peer name sink && ip link set sink up && ip link set eth0 arp off up && ip address add 192.0.2.1/24 dev eth0 &&
{ [ -z "$1" ] || tc qdisc add dev eth0 root tbf rate "$1" burst 4000 limit 100000; } && exec 3>/dev/udp/192.0.2.2/9 && echo ready || exit
while read -rt 0.25; [ $? -gt 128 ]; do printf '%150000s' '' >&3; done`

// startLink returns the /proc/net of a namespace with a busy link. limit is "" or a rate for tc.
func startLink(t *testing.T, limit string) string {
	c := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--net", "bash", "-c", sender, "sender", limit)
	c.Env = append(os.Environ(), "PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin")
	_, err := c.StdinPipe()
	must(t, err)
	out, err := c.StdoutPipe()
	must(t, err)
	c.Stderr = c.Stdout
	must(t, c.Start())
	t.Cleanup(func() { _ = c.Wait() })

	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "ready\n" {
		t.Skipf("needs network namespaces, veth and tbf: %s", line)
	}
	return fmt.Sprintf("/proc/%d/net", c.Process.Pid)
}

// startExporter returns the address of a node_exporter that reads the same /proc as Ringside does on that host.
func startExporter(t *testing.T, proc string) string {
	address := amtest.Address(t)
	c := exec.CommandContext(t.Context(), amtest.Need(t, "prometheus-node-exporter"), "--web.listen-address="+address, "--web.disable-exporter-metrics",
		"--path.procfs="+proc, "--collector.disable-defaults", "--no-collector.netdev.netlink",
		"--collector.cpu", "--collector.meminfo", "--collector.diskstats", "--collector.netdev", "--collector.filesystem", "--collector.uname")
	must(t, c.Start())
	t.Cleanup(func() { _ = c.Wait() })
	sshtest.Until(t, "node_exporter", func() bool {
		res, err := http.Get("http://" + address)
		return err == nil && res.Body.Close() == nil
	})
	return address
}

// runDisk writes the counters of a disk with 100 requests a second, of 8 ms each. This machine's own disk has
// bursts, of which the two sources would see different parts.
func runDisk(t *testing.T, file string) {
	write := func() {
		requests := time.Now().UnixMilli() / 10 % 1e9
		text := fmt.Sprintf("   8 0 sda %d 0 0 %d %d 0 0 %d 0 0 0 0 0 0 0 0 0\n", requests/2, 3*requests, requests/2, 5*requests)
		if os.WriteFile(file+".new", []byte(text), 0o644) == nil {
			_ = os.Rename(file+".new", file)
		}
	}
	write()

	ended := make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		for ; t.Context().Err() == nil; time.Sleep(200 * time.Millisecond) {
			write()
		}
	}()
}

// Ten hosts share this machine's processors, memory and file systems. Each has its own link, and that of web7 is throttled.
func TestRealPrometheusAgreesWithTheStore(t *testing.T) {
	if !labtest.Exhaustive() {
		t.Skip("takes three minutes; set RINGSIDE_TEST_ALL=1")
	}
	amtest.Need(t, "prometheus-node-exporter")
	names, _ := fleet.Expand("web[0-9]")
	farm, disk := sshtest.Start(t, names...), t.TempDir()+"/diskstats"
	runDisk(t, disk)

	var scrapes []string
	for _, name := range names {
		proc := farm.Path(name, "proc")
		must(t, os.Remove(proc)) // a link to this machine's
		must(t, os.MkdirAll(proc, 0o755))
		links := map[string]string{"diskstats": disk, "net": startLink(t, map[string]string{"web7": "400kbit"}[name]), "1": "/proc/self"}
		for _, file := range []string{"stat", "meminfo", "uptime", "sys", "mounts", "cpuinfo"} {
			links[file] = "/proc/" + file
		}
		for file, target := range links {
			must(t, os.Symlink(target, proc+"/"+file))
		}
		scrapes = append(scrapes, fmt.Sprintf("{targets: [%q], labels: {instance: '%s.example:9100'}}", startExporter(t, proc), name))
	}
	server := amtest.PrometheusWith(t, "scrape_configs: [{job_name: node, scrape_interval: 2s, static_configs: ["+strings.Join(scrapes, ", ")+"]}]")
	sshtest.Until(t, "a scrape of each host", func() bool {
		var found struct{ Data []any }
		server.Get("/api/v1/series?match[]=node_uname_info", &found)
		return len(found.Data) == len(names)
	})

	own := newRig(t, &fleet.Fleet{Hosts: farm.Hosts})
	within := recordTwoMinutes(t, own)
	withPrometheus := &fleet.Fleet{Hosts: append(farm.Hosts, fleet.Host{Name: "unscraped"})}
	fleet.GraphSources.Set(withPrometheus, fleet.GraphSource{Prometheus: server.URL})
	scraped := newRig(t, withPrometheus)

	compareSources(t, own.read(t, within, "web3", "web7"), scraped.read(t, within, "web3", "web7"))
	for _, r := range []rig{own, scraped} {
		ranking, err := r.Rank(t.Context(), within)
		must(t, err)
		if want := (series.Key{Subject: "host:web7", Metric: series.LinkTraffic, Part: "eth0"}); len(ranking.Ranks) == 0 || ranking.Ranks[0].Key != want {
			t.Errorf("from %s, the ranking is %+v, want %v first", ranking.From, ranking.Ranks, want)
		}
	}

	if a := scraped.read(t, within, "unscraped"); len(a.Graphs) > 0 || !strings.Contains(fmt.Sprint(a.Notes), "unscraped: no series") {
		t.Errorf("a host without series has %d graphs and the notes %q, want none and a note", len(a.Graphs), a.Notes)
	}
	var metrics []string
	for _, m := range series.Metrics {
		metrics = append(metrics, m.Name)
	}
	now := time.Now()
	if _, err := scraped.Source.Read(t.Context(), series.Query{Range: series.NewRange(now.Add(-series.Keep), now, now, 60), Metrics: metrics}); err != nil {
		t.Errorf("not every query is valid over 14 days: %v", err)
	}
}

func recordTwoMinutes(t *testing.T, r rig) series.Range {
	hosts, readings := survey.NewSource(r.Fleet, r.pool).Hosts, watch.NewStore()
	recorder := Recorder{Sources: r.sources, Meter: &Meter{Fleet: r.Fleet}, IsServe: true, State: readings.State}
	survey.ReadAll(t.Context(), hosts, readings.Put) // so that no login delays a later reading

	first := time.Now().Truncate(time.Minute).Add(time.Minute)
	for i := range 3 {
		at := first.Add(time.Duration(i) * time.Minute)
		time.Sleep(time.Until(at))
		survey.ReadAll(t.Context(), hosts, readings.Put)
		must(t, recorder.recordMinute(t.Context(), at))
	}
	return series.Range{Since: first, Step: time.Minute, Columns: 2}
}

func compareSources(t *testing.T, own, scraped Answer) {
	index := func(a Answer) map[series.Key]series.Series {
		all := map[series.Key]series.Series{}
		for _, g := range a.Graphs {
			for _, s := range g.Parts {
				all[s.Key] = s
			}
		}
		return all
	}
	ours, theirs := index(own), index(scraped)

	parts := map[string]string{series.HostCPU: "", series.HostMemory: "", series.DiskLatency: "sda", series.DiskSpace: "/", series.LinkTraffic: "eth0", series.LinkErrors: "eth0"}
	for _, host := range []string{"host:web3", "host:web7"} {
		for metric, part := range parts {
			key := series.Key{Subject: host, Metric: metric, Part: part}
			a, b := ours[key].Mean, theirs[key].Mean
			t.Logf("%v: recorded %.4g, scraped %.4g", key, a, b)
			if len(a) != 2 || len(b) != 2 {
				t.Errorf("%v is missing from a source", key)
				continue
			}

			// The sources read at different seconds, in which other tests may take or leave a processor.
			allowed := max(a[0]+a[1], b[0]+b[1]) / 2 / 10
			if metric == series.HostCPU || metric == series.HostMemory {
				allowed = max(allowed, 5)
			}
			if difference := math.Abs(a[0]+a[1]-b[0]-b[1]) / 2; !(difference <= allowed) {
				t.Errorf("%v: the means differ by %g, want at most %g", key, difference, allowed)
			}
		}
	}
}
