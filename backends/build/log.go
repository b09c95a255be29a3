package build

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"ringside/backends/base/bound"
	"ringside/backends/base/evidence"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/docker/dockerfile"
	"ringside/backends/fleet"
)

// Limits on a build's output.
const (
	longestLine = 16 << 10 // bytes; a longer line is omitted, because truncating it could split a secret
	shownLine   = 500      // bytes kept per line after masking
	keptLines   = evidence.MaxLines

	shortestSecret = 4
	longestSecret  = 500 << 10 // BuildKit refuses a larger file
)

// splitter passes whole lines to its "each" callback, which must not retain them.
type splitter struct {
	each   func(line []byte)
	line   []byte
	length int
}

func (s *splitter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		part, after, whole := bytes.Cut(rest, []byte("\n"))
		if s.length += len(part); s.length <= longestLine {
			s.line = append(s.line, part...)
		}
		if rest = after; whole {
			s.flush()
		}
	}
	return len(p), nil
}

// flush ends the current line.
func (s *splitter) flush() {
	if s.length > longestLine {
		s.line = fmt.Appendf(s.line[:0], "(a line of %d KB was omitted)", s.length>>10)
	}
	if len(s.line) > 0 {
		s.each(s.line)
	}
	s.line, s.length = s.line[:0], 0
}

// log holds the last megabyte of a build's output. Lines are cleaned only when read, so a flood
// of output costs little.
type log struct {
	packer bool                  // the lines are in Packer's machine-readable format
	masks  []func(string) string // see hide

	mu          sync.Mutex
	lines       []string
	size        int // of lines, in bytes
	total, read int
}

func (l *log) add(line []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, string(line))
	l.size += len(line)
	l.total++

	for len(l.lines) > keptLines || l.size > evidence.MaxSize {
		l.size -= len(l.lines[0])
		l.lines[0] = "" // frees it
		l.lines = l.lines[1:]
	}
}

// raw returns the last n lines, and the number of lines before them.
func (l *log) raw(n int) (lines []string, before int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines = slices.Clone(l.lines[max(0, len(l.lines)-n):])
	return lines, l.total - len(lines)
}

// news returns the lines that arrived since the last call, or only the latest ones if there
// are too many.
func (l *log) news() []string {
	lines, before := l.raw(50)
	skip := max(0, l.read-before)
	l.read = before + len(lines)
	return l.shown(lines[skip:])
}

// all returns the end of the log.
func (l *log) all() []string {
	lines, before := l.raw(keptLines)
	out := l.shown(lines)
	before += max(0, len(out)-keptLines)
	if out = out[max(0, len(out)-keptLines):]; before > 0 {
		out = slices.Insert(out, 0, fmt.Sprintf("(%s left out)", human.Count(before, "earlier line")))
	}
	return out
}

func (l *log) shown(raw []string) (out []string) {
	for _, text := range raw {
		if kind, data := l.decode(text); kind == "ui" || kind == "" {
			out = append(out, safeLines(data)...)
		}
	}
	return out
}

// why returns the best explanation of a failure: Packer's error, or else the last line.
func (l *log) why() string {
	lines, _ := l.raw(100)
	for _, text := range lines {
		if kind, data := l.decode(text); kind == "error" {
			return brief(safeLines(data))
		}
	}
	for _, text := range slices.Backward(lines) {
		if shown := l.shown([]string{text}); len(shown) > 0 {
			return brief(shown)
		}
	}
	return "no output"
}

func brief(lines []string) string {
	return strings.Join(strings.Fields(strings.Join(lines[:min(4, len(lines))], " ")), " ")
}

var unescape = strings.NewReplacer("%!(PACKER_COMMA)", ",", `\n`, "\n", `\r`, "\r")

// decode parses Packer's "time,target,type,data" format. For other lines, kind is empty.
func (l *log) decode(line string) (kind, data string) {
	fields := strings.SplitN(line, ",", 4)
	if !l.packer || len(fields) < 4 || strings.Trim(fields[0], "0123456789") != "" {
		return "", l.mask(line)
	}
	if kind, data = fields[2], fields[3]; kind == "ui" {
		_, data, _ = strings.Cut(data, ",") // say, message or error
	}
	// Packer does not escape backslashes, so a secret that contains \n is masked before decoding.
	return kind, unescape.Replace(l.mask(secrets.Mask(strings.ReplaceAll(data, "%!(PACKER_COMMA)", ","))))
}

// hide masks secrets in this log. Declared ones are masked even if they are a plain word or number.
func (l *log) hide(declared, suspected []string) {
	slices.SortFunc(declared, func(a, b string) int { return len(b) - len(a) }) // one may contain another
	var pairs []string
	for _, secret := range declared {
		pairs = append(pairs, secret, secrets.Masked)
	}
	l.masks = slices.Insert(l.masks, 0, secrets.Own(slices.Concat(declared, suspected)), strings.NewReplacer(pairs...).Replace)
}

func (l *log) mask(text string) string {
	text = secrets.Mask(text)
	for _, mask := range l.masks {
		text = mask(text)
	}
	return text
}

// lintRule begins a warning of BuildKit. With a colon after it, the next word would be masked as its value.
const lintRule = "SecretsUsedInArgOrEnv"

// safeLines returns the non-blank lines of text, without control sequences or secrets.
func safeLines(text string) (out []string) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		line = sanitize.Line(line[strings.LastIndexByte(line, '\r')+1:]) // keep only the final state of a progress bar
		line = strings.Replace(line, lintRule+": ", lintRule+" - ", 1)
		if line = redact.Text(line[:min(len(line), 2*shownLine)]); len(line) > shownLine {
			line = strings.ToValidUTF8(line[:shownLine], "") + "..."
		}
		if strings.TrimSpace(line) != "" {
			out = append(out, line)
		}
	}
	return out
}

// learnSecrets registers the secrets that a build could print: the declared ones, and
// variables whose names suggest a secret. It returns the declared secrets that have at
// least 4 characters.
func learnSecrets(spec fleet.Build) (declared []string) {
	for _, v := range slices.Concat(os.Environ(), spec.Variables) {
		name, value, _ := strings.Cut(v, "=")
		if !slices.Contains(spec.Secrets, name) && redact.Value(name, value, false) != secrets.Masked {
			continue
		}
		for line := range strings.Lines(value) { // a multiline key is printed line by line
			if secret := secrets.Add(cmp.Or(strings.TrimSpace(line), value)); len(secret) >= shortestSecret && slices.Contains(spec.Secrets, name) {
				declared = append(declared, secret)
			}
		}
	}
	return declared
}

// listSecrets returns what a command line passes with --secret, and its arguments that look like secrets.
func listSecrets(flags dockerfile.Flags) (declared, suspected []string) {
	values := slices.Clone(flags.SecretValues)
	for _, file := range flags.SecretFiles {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() { // reading would empty a pipe
			text, _ := bound.File(file, longestSecret)
			values = append(values, string(text))
		}
	}

	for _, value := range values {
		suspected = append(suspected, redact.InFile(value)...)
		for _, line := range evidence.Split(value) {
			if line = strings.TrimSpace(line); len(line) >= shortestSecret {
				declared = append(declared, line)
				suspected = append(suspected, redact.Parts(line, redact.Text(line))...)
			}
		}
	}

	for name, value := range flags.Arguments {
		for _, secret := range redact.InVariables([]string{name + "=" + value}) {
			suspected = append(suspected, evidence.Split(secret)...)
		}
	}
	return declared, suspected
}
