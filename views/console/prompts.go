package console

import (
	"slices"
	"strings"
	"sync"

	"ringside/backends/base/records"
	"ringside/backends/base/redact"
	"ringside/backends/base/safe"
	"ringside/backends/base/secrets"
)

// linesKept is the length of each prompt's history.
const linesKept = 100

// prompts implements kit.Recall. It reads and writes its file in the background.
type prompts struct {
	file string // "" keeps the lines only until the console ends

	mu      sync.Mutex
	lines   map[string][]string
	unsaved [][2]string // prompt and line

	saving sync.Mutex
}

func (p *prompts) Lines(prompt string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lines[prompt]
}

func (p *prompts) Add(prompt, line string) {
	if line == "" || strings.HasPrefix(line, " ") || mayHoldSecret(line) {
		return
	}

	p.mu.Lock()
	p.lines[prompt] = withLatest(p.lines[prompt], line)
	p.unsaved = append(p.unsaved, [2]string{prompt, line})
	p.mu.Unlock()
	safe.Go("save the prompts", p.merge)
}

// merge reads the file, which other consoles write too, and adds the new lines to it. A history is
// not worth an error message.
func (p *prompts) merge() {
	if p.file == "" {
		return
	}
	p.saving.Lock()
	defer p.saving.Unlock()

	var stored map[string][]string
	if records.Load(p.file, &stored) != nil || stored == nil {
		stored = map[string][]string{}
	}

	p.mu.Lock()
	added := p.unsaved
	for _, entered := range added {
		stored[entered[0]] = withLatest(stored[entered[0]], entered[1])
	}
	for prompt, lines := range stored {
		if p.lines[prompt] == nil {
			p.lines[prompt] = lines
		}
	}
	p.unsaved = nil
	p.mu.Unlock()

	if added != nil {
		_ = records.Save(p.file, stored)
	}
}

func withLatest(lines []string, line string) []string {
	lines = append(slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return l == line }), line)
	return lines[max(0, len(lines)-linesKept):]
}

// mayHoldSecret also looks into quoted words, which may be commands themselves.
func mayHoldSecret(line string) bool {
	words, _ := splitWords(line)
	shown, _ := redact.Shell(line)
	return shown != line || secrets.Mask(redact.Text(line)) != line || !slices.Equal(maskWords(words), words)
}

// maskWords returns a command line without its passwords.
func maskWords(words []string) []string {
	inner := slices.Index(words, "--") + 1
	masked := slices.Concat(redact.Args(words[:inner]), redact.Args(words[inner:]))
	for i, word := range masked {
		masked[i], _ = redact.Shell(secrets.Mask(word))
	}
	return masked
}
