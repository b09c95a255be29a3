package sshd

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// chatter is a line that a host's journal gets again and again. Each # in it becomes a number.
type chatter struct {
	Unit  string // "" for the kernel
	Text  string // with its tag: "sshd[#]: Accepted publickey"
	Every time.Duration
}

// journalReach bounds the work for a long range.
const journalReach = 14 * 24 * time.Hour

// serveLogs answers a search's requests. The host has a journal, and no log files.
func (h *Host) serveLogs(mark string, requests *bufio.Reader, out io.Writer) int {
	end := "\n" + mark + " end\n"
	answer := end
	for {
		if _, err := io.WriteString(out, answer); err != nil {
			return 1
		}
		request, err := requests.ReadString('\n')
		if err != nil {
			return 0
		}

		answer = ""
		calls := strings.Split(request, "; end; ")
		for _, call := range calls[:len(calls)-1] {
			function, _, _ := strings.Cut(call, " ")
			answer += h.answerLogs(function, splitArgs(call[len(function):])) + end
		}
	}
}

func (h *Host) answerLogs(function string, args []string) string {
	h.mu.Lock()
	defer h.mu.Unlock()

	option := func(name string) string {
		for _, arg := range args {
			if value, isSet := strings.CutPrefix(arg, name); isSet {
				return value
			}
		}
		return ""
	}
	timeOf := func(name string) time.Time {
		unix, _ := strconv.ParseInt(option(name), 10, 64)
		return time.Unix(unix, 0)
	}

	switch {
	case function == "clock":
		return fmt.Sprint(time.Now().Unix(), " +0000")
	case function == "journal_start":
		return fmt.Sprint("persistent\n__CURSOR=s=0;i=2;\n__REALTIME_TIMESTAMP=", time.Now().Add(-journalReach).UnixMicro())
	case function == "journal" && option("--unit=") != "":
		return h.printJournal(option("--unit="), time.Now().Add(-time.Hour), time.Now())
	case function == "scan_journal":
		return h.printJournal(option("--unit="), timeOf("--since=@"), timeOf("--until=@"))
	}
	return ""
}

// listChatter returns what any host logs, and what its faults add.
func (h *Host) listChatter() []chatter {
	all := []chatter{
		{Unit: "ssh", Text: "sshd[#]: Accepted publickey for monitor from 10.0.0.9 port # ssh2", Every: 20 * time.Minute},
		{Unit: "cron", Text: "CRON[#]: (root) CMD (run-parts --report /etc/cron.hourly)", Every: time.Hour},
	}

	if !h.Plain && !h.Started.IsZero() {
		all = append(all, chatter{Unit: daemon, Text: daemon + "[812]: replication pass done: # partitions, 0 failures", Every: 5 * time.Minute})
	}
	if h.LegDown {
		all = append(all, chatter{Text: "kernel: bond0: (slave eth1): link status definitely down, disabling slave", Every: 30 * time.Minute})
	}
	if h.Disk >= 90 {
		all = append(all, chatter{Unit: "rsyslog", Text: fmt.Sprintf("rsyslogd[498]: WARNING /var/log is %d %% full", h.Disk), Every: 10 * time.Minute})
	}
	if h.FailedDisks != nil {
		for _, disk := range h.FailedDisks() {
			all = append(all,
				chatter{Text: "kernel: XFS (" + disk + "): metadata I/O error at daddr # len 32 error 5", Every: 4 * time.Minute},
				chatter{Unit: daemon, Text: "object-replicator: WARNING Skipping: /srv/node/" + disk + " is not mounted", Every: time.Minute})
		}
	}
	return all
}

// printJournal gives the same lines for the same range, whenever it is asked.
func (h *Host) printJournal(unit string, since, until time.Time) string {
	now := time.Now()
	since = slices.MaxFunc([]time.Time{since, now.Add(-journalReach)}, time.Time.Compare)

	var lines []string
	add := func(at time.Time, text string) {
		lines = append(lines, fmt.Sprintf("%d.%06d %s %s\n", at.Unix(), at.Nanosecond()/1000, h.Name, text))
	}
	if h.LogUploads != nil && unit == "" {
		h.LogUploads(h.Name, since, slices.MinFunc([]time.Time{until, now}, time.Time.Compare), add)
	}
	for _, c := range h.listChatter() {
		if unit != "" && unit != c.Unit+".service" {
			continue
		}
		phase := time.Duration(crc32.ChecksumIEEE([]byte(h.Name+c.Text))) * time.Millisecond % c.Every
		for at := since.Truncate(c.Every).Add(phase); at.Before(until) && at.Before(now); at = at.Add(c.Every) {
			if !at.Before(since) {
				add(at, strings.ReplaceAll(c.Text, "#", fmt.Sprint(1024+at.UnixMilli()%50021)))
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// wholeJournal has the lines that a search finds, for the last day or since a cursor.
func (h *Host) wholeJournal(args []string) string {
	now := time.Now()
	since := now.Add(-24 * time.Hour)
	for _, arg := range args {
		var cursor int64
		if _, err := fmt.Sscanf(arg, "--after-cursor=%d", &cursor); err == nil {
			since = time.Unix(0, cursor)
		} else if span, isSet := strings.CutPrefix(arg, "--since="); isSet {
			back, _ := time.ParseDuration(span)
			since = now.Add(back)
		}
	}

	var out strings.Builder
	for line := range strings.Lines(h.printJournal("", since, now)) {
		stamp, rest, _ := strings.Cut(line, " ")
		unix, _ := strconv.ParseFloat(stamp, 64)
		out.WriteString(time.Unix(int64(unix), 0).Format("2006-01-02T15:04:05-0700 ") + rest)
	}
	return fmt.Sprintf("ringside:\n%s-- cursor: %d\n", &out, now.UnixNano())
}
