package install

import (
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
)

// mentions remembers when the unrecognised lines of a log last named each machine, and each
// address in what looks like a request. It keeps no lines, so a busy log pushes nothing out.
type mentions struct {
	machines Machines
	last     map[string]time.Time // by ID or address
	request  time.Time            // the latest that named any address
	lost     time.Time            // when last was full, and was emptied
}

var likeAddress = lazyregexp.New(`\d+\.\d+\.\d+\.\d+|[0-9a-f]*::?[0-9a-f]+(:+[0-9a-f]+)+|[0-9a-f]+::[0-9a-f]+`)

func (m *mentions) scan(line string, at time.Time) {
	if len(m.machines) == 0 {
		return
	}
	line = strings.ToLower(line)
	for i := range len(line) {
		rest, id := line[i:], ""
		if len(rest) >= 17 && (rest[2] == ':' || rest[2] == '-') && rest[5] == rest[2] && rest[14] == rest[2] {
			id = ID(rest[:17])
		} else if len(rest) >= 36 && rest[8] == '-' {
			id = rest[:36]
		}
		if m.machines[id] != "" {
			m.add(id, at)
		}
	}
	if strings.Contains(line, "tftp") || strings.Contains(line, "get ") {
		for _, found := range likeAddress.FindAllString(strings.ReplaceAll(line, "::ffff:", " "), -1) {
			if ip := address(found); ip != "" {
				m.add(ip, at)
				m.request = at
			}
		}
	}
}

func (m *mentions) add(name string, at time.Time) {
	if len(m.last) == maxMentions {
		m.last, m.lost = nil, at
	}
	if m.last == nil {
		m.last = map[string]time.Time{}
	}
	if at.After(m.last[name]) {
		m.last[strings.Clone(name)] = at
	}
}
