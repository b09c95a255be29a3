package change

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/records"
	"ringside/backends/base/redact"
	"ringside/backends/base/secrets"
)

const (
	echoedFile     = "echoed" // written by note_echoes in callback.py
	shortestSecret = 6        // a shorter one would mask parts of plain words
)

// redactAll masks the secrets in what a job has printed, once it has ended.
func (j localJob) redactAll(events []event) {
	names := map[string]bool{"output": true}
	for _, e := range events {
		if e.Output != "" {
			names[filepath.Base(e.Output)] = true
		}
	}

	for name := range names {
		j.redactFile(name)
	}
	_ = os.Remove(j.path(echoedFile)) // most jobs have none
}

// redactFile masks the secrets in a file of the job that is complete, and returns its text.
func (j localJob) redactFile(name string) string {
	echoed := j.readEchoed() // first, since the list is removed once the text is masked
	text, err := bound.File(j.path(name), 8*maxReport)
	if err != nil {
		return ""
	}

	lines := redact.Lines(strings.Split(echoed.Replace(string(text)), "\n"))
	for i, line := range lines {
		if quotedLines := strings.Split(line, `\n`); len(quotedLines) > 1 { // Ansible prints results as JSON
			lines[i] = strings.Join(redact.Lines(quotedLines), `\n`)
		}
	}

	masked := strings.Join(lines, "\n")
	if masked != string(text) {
		_ = records.Save(j.path(name), records.Text(masked)) // it is private either way
	}
	return masked
}

// readEchoed returns what masks the secrets that tasks have printed from their environment.
func (j localJob) readEchoed() *strings.Replacer {
	list, _ := bound.File(j.path(echoedFile), 8*maxReport) // most jobs have none
	found := redact.InVariables(strings.Split(string(list), "\x00"))
	slices.SortFunc(found, func(a, b string) int { return len(b) - len(a) }) // one may begin with another

	var pairs []string
	for _, secret := range found {
		if secret = strings.TrimSpace(secret); len(secret) >= shortestSecret {
			quoted := strconv.Quote(secret)
			pairs = append(pairs, quoted[1:len(quoted)-1], secrets.Masked, secret, secrets.Masked)
		}
	}
	return strings.NewReplacer(pairs...)
}
