package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/proxyconf"
	"ringside/backends/fleet"
)

// CheckSlots returns what must change before a colour can have that many machines, and keep them over a restart.
// Each entry has the line to add. The socket shows the slots, but only the configuration shows what a new
// process would load.
func (p *Proxy) CheckSlots(ctx context.Context, c fleet.Colour, machines, port int) (faults []string, err error) {
	err = p.withSlots(ctx, "check the slots of "+string(c), func(h *haproxy) error {
		slots, _, err := h.readSlots(ctx, c)
		if err != nil {
			return err
		}
		text, err := h.on.read(ctx, h.Config, maxFile)
		if err != nil {
			return &reason{why: "cannot read " + h.Config + ": " + err.Error(), hint: `set "config" to the path of HAProxy's configuration`, err: err}
		}

		config := readSlotSettings(string(text), h.Backend(c))
		if config.stateFile != h.State {
			faults = append(faults, fmt.Sprintf("in the global section, add: server-state-file %s", h.State))
		}
		if config.load != "global" {
			faults = append(faults, fmt.Sprintf("in backend %s, add: load-server-state-from-file global", h.Backend(c)))
		}

		// HAProxy ignores the saved address of a slot without a name, and refuses to set that of one without an address.
		isUnfit := func(s slot) bool { return !s.isNamed || s.host == "-" || s.host == "0.0.0.0" }
		if len(slots) < machines || slices.ContainsFunc(slots, isUnfit) || !config.keepsAddresses() {
			faults = append(faults, fmt.Sprintf("in backend %s, have no other servers than: server-template vm %d unset.invalid:%d check disabled init-addr last,%s",
				h.Backend(c), max(machines, len(slots)), port, SpareHost))
		}
		if _, err := h.state.read(ctx); errors.Is(err, fs.ErrNotExist) {
			faults = append(faults, "create the state file, and let this account write to it: echo 1 > "+h.State)
		} else if err != nil {
			return err
		}
		return nil
	})
	return faults, err
}

// slotSettings is what HAProxy's configuration says about the state of one backend.
type slotSettings struct {
	stateFile string
	load      string
	defaults  []string   // the words of its default-server lines
	servers   [][]string // the options of each server line, after those
}

// otherSections begin a section that has nothing to do with a backend's servers.
var otherSections = []string{"global", "frontend", "peers", "resolvers", "userlist", "mailers", "cache", "ring", "program", "http-errors", "log-forward"}

func readSlotSettings(text, backend string) slotSettings {
	var found slotSettings
	var file, base string
	section := new(slotSettings)
	defaults := map[string]*slotSettings{"": {}} // by name; the latest also under ""

	for _, words := range proxyconf.SplitLines(text) {
		keyword := words[0]
		argument := lastValue(words[:min(2, len(words))], keyword)
		parent := lastValue(words, "from")
		switch {
		case keyword == "defaults":
			section = new(slotSettings)
			if inherited := defaults[parent]; parent != "" && inherited != nil {
				*section = *inherited
			}
			defaults[""] = section
			defaults[argument] = section
		case (keyword == "backend" || keyword == "listen") && argument == backend:
			found = *cmp.Or(defaults[parent], new(slotSettings))
			section = &found
		case keyword == "backend", keyword == "listen", slices.Contains(otherSections, keyword):
			section = new(slotSettings)
		case keyword == "server-state-file":
			file = argument
		case keyword == "server-state-base":
			base = argument
		case keyword == "load-server-state-from-file":
			section.load = argument
		case keyword == "default-server":
			section.defaults = slices.Concat(section.defaults, words)
		case keyword == "server", keyword == "server-template":
			section.servers = append(section.servers, slices.Concat(section.defaults, words))
		}
	}

	if found.stateFile = file; !path.IsAbs(file) && file != "" {
		found.stateFile = path.Join(base, file)
	}
	return found
}

// keepsAddresses reports whether every server takes its saved address first, and no resolver replaces it.
func (s slotSettings) keepsAddresses() bool {
	losesIt := func(options []string) bool {
		return !strings.HasPrefix(lastValue(options, "init-addr"), "last,") || slices.Contains(options, "resolvers")
	}
	return s.servers != nil && !slices.ContainsFunc(s.servers, losesIt)
}

// lastValue returns the word after the last occurrence of an option, or "".
func lastValue(words []string, option string) (value string) {
	for i := 1; i < len(words); i++ {
		if words[i-1] == option {
			value = words[i]
		}
	}
	return value
}
