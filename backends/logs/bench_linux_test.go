package logs

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"ringside/backends/ssh"
	"ringside/backends/ssh/sshtest"
)

// BenchmarkAFileOf300MB reports the CPU time that a search costs its host, as a share of grep -F over the
// whole file. One line in a hundred matches.
func BenchmarkAFileOf300MB(b *testing.B) {
	h, now := startHost(b), time.Now()
	path := h.dir + "/app.log"
	writeDay(b, path, 300<<20, now)

	childrenTime := func() time.Duration { return readCPU(syscall.RUSAGE_CHILDREN) }
	for name, length := range map[string]time.Duration{"last hour": time.Hour, "whole": 24 * time.Hour} {
		b.Run(name, func(b *testing.B) {
			var ours, grep time.Duration
			for b.Loop() {
				before := childrenTime()
				if a := searchIn(b, Query{Text: "timeout", Since: now.Add(-length), Until: now}, h.files()); a.Matches == 0 || a.Gaps != nil {
					b.Fatalf("got %d matches and the gaps %v", a.Matches, a.Gaps)
				}
				between := childrenTime()
				if _, err := exec.Command("grep", "-F", "timeout", path).Output(); err != nil {
					b.Fatal(err)
				}
				ours += between - before
				grep += childrenTime() - between
			}
			b.ReportMetric(ours.Seconds()*1000/float64(b.N), "host-ms")
			b.ReportMetric(float64(ours)/float64(grep), "of-grep")
		})
	}
}

// BenchmarkAHundredHosts compares a search with "pssh grep" over the same file of 100 MB on each host, logins
// included. The hosts share this machine, so both the time and the CPU time are those of all sides.
func BenchmarkAHundredHosts(b *testing.B) {
	if _, err := exec.LookPath("parallel-ssh"); err != nil {
		b.Skip("needs pssh")
	}
	var names []string
	for i := range 100 {
		names = append(names, fmt.Sprintf("web%03d", i))
	}
	farm, now, path := sshtest.Start(b, names...), time.Now(), b.TempDir()+"/app.log"
	writeDay(b, path, 100<<20, now)
	pssh := []string{"-p", "64", "-t", "0", "-i", "-x", "-F " + farm.Config(""), "-O", "KexAlgorithms=curve25519-sha256", "-H", strings.Join(names, " ")}

	for name, q := range map[string]Query{
		"last hour": {Text: "timeout", Since: now.Add(-time.Hour), Until: now},
		"whole":     {Text: "order 00400000", Since: now.Add(-24 * time.Hour), Until: now},
	} {
		b.Run(name, func(b *testing.B) {
			var ours, theirs cost
			var first time.Duration
			for b.Loop() {
				ours.add(func() { first += searchFarm(b, farm, q, path) })
				theirs.add(func() {
					if err := exec.Command("parallel-ssh", append(pssh, "grep -F '"+q.Text+"' "+path)...).Run(); err != nil {
						b.Fatal(err)
					}
				})
			}
			b.ReportMetric(ours.wall.Seconds()/float64(b.N), "s-ours")
			b.ReportMetric(first.Seconds()/float64(b.N), "s-first-host")
			b.ReportMetric(float64(ours.wall)/float64(theirs.wall), "of-pssh")
			b.ReportMetric(ours.cpu.Seconds()/float64(b.N), "cpu-s-ours")
			b.ReportMetric(float64(ours.cpu)/float64(theirs.cpu), "of-pssh-cpu")
		})
	}
}

// searchFarm returns how long the first host has taken to answer.
func searchFarm(b *testing.B, farm *sshtest.Farm, q Query, path string) (first time.Duration) {
	began, pool := time.Now(), ssh.NewPool(farm.Hosts, "")
	defer pool.Close()
	var sources []Source
	for _, h := range pool.All() {
		sources = append(sources, Host{Shell: h, Files: []string{path}})
	}

	f, _ := q.Compile()
	found := NewResults(q, 10_000, sync.OnceFunc(func() { first = time.Since(began) }))
	found.Search(b.Context(), f, sources, 64, 10*time.Minute)
	if a := found.Answer(); a.Matched != len(sources) || a.Gaps != nil {
		b.Fatalf("got matches on %d hosts and the gaps %v", a.Matched, a.Gaps)
	}
	return first
}

// cost is what some work takes, in this process and in its children.
type cost struct{ wall, cpu time.Duration }

func (c *cost) add(work func()) {
	used := func() time.Duration { return readCPU(syscall.RUSAGE_SELF) + readCPU(syscall.RUSAGE_CHILDREN) }
	began, before := time.Now(), used()
	work()
	c.wall += time.Since(began)
	c.cpu += used() - before
}

func readCPU(who int) time.Duration {
	var usage syscall.Rusage
	syscall.Getrusage(who, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// writeDay writes a day of syslog, which is three times as busy at its end as at its start.
func writeDay(b *testing.B, path string, size int, end time.Time) {
	file, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	out := bufio.NewWriter(file)
	defer out.Flush()

	lines := size / 122
	for i := range lines {
		left := 1 - float64(i)/float64(lines)
		at := end.Add(-time.Duration((left + left*left) / 2 * float64(24*time.Hour)))
		word := "request"
		if i%100 == 0 {
			word = "timeout"
		}
		fmt.Fprintf(out, "%s web1 shop[%d]: %s for the order %08d of the customer %06d, after some time at the till\n", at.Format(time.Stamp), 1000+i%9000, word, i, i*7%999983)
	}
}
