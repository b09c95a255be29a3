package logs

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// BenchmarkAFileOf300MB reports the CPU time that a search costs its host, as a share of grep -F over the
// whole file. One line in a hundred matches.
func BenchmarkAFileOf300MB(b *testing.B) {
	h, now := startHost(b), time.Now()
	path := h.dir + "/app.log"
	writeDay(b, path, 300<<20, now)

	childrenTime := func() time.Duration {
		var usage syscall.Rusage
		syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage)
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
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
