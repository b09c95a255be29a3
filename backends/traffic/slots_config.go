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

	"ringside/backends/base/human"
	"ringside/backends/base/proxyconf"
	"ringside/backends/base/sanitize"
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
		text, files, err := h.readConfig(ctx)
		if err != nil {
			return err
		}

		config := readSlotSettings(text, h.Backend(c))
		switch {
		case slots != nil && !config.hasBackend:
			return &reason{why: sanitize.Line(fmt.Sprintf("backend %s is not in %s", h.Backend(c), human.Some(files))), hint: nameConfigHint}
		case config.doubt != "":
			return &reason{why: sanitize.Line("cannot tell what HAProxy makes of " + config.doubt)}
		}
		if !h.isStateFile(ctx, config.stateFile) {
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

// isStateFile allows for links, such as /var/run.
func (h *haproxy) isStateFile(ctx context.Context, file string) bool {
	if file == "" || file == h.State {
		return file != ""
	}
	theirs, _ := h.on.stat(ctx, file)
	ours, err := h.on.stat(ctx, h.State)
	return err == nil && theirs.path == ours.path
}

// slotSettings is what HAProxy's configuration says about the state of one backend.
type slotSettings struct {
	stateFile string
	load      string
	defaults  []string   // the words of its default-server lines
	servers   [][]string // the options of each server line, after those

	hasBackend bool
	doubt      string // a line whose effect depends on how HAProxy is started
}

// otherSections begin a section that has nothing to do with a backend's servers.
var otherSections = []string{"global", "frontend", "peers", "resolvers", "userlist", "mailers", "cache", "ring", "program", "http-errors", "log-forward"}

func readSlotSettings(text, backend string) slotSettings {
	var found slotSettings
	var file, base, globalDoubt string
	openConditions := 0
	section := new(slotSettings)
	defaults := map[string]*slotSettings{"": {}} // by name; the latest also under ""

	for _, words := range proxyconf.SplitLines(text) {
		keyword := words[0]
		argument := lastValue(words[:min(2, len(words))], keyword)
		parent := lastValue(words, "from")
		doubt := describeDoubt(words, openConditions > 0)
		switch {
		case keyword == ".if":
			openConditions++
		case keyword == ".endif":
			openConditions--
		case keyword == "defaults":
			section = new(slotSettings)
			if inherited := defaults[parent]; parent != "" && inherited != nil {
				*section = *inherited
			}
			section.doubt = cmp.Or(section.doubt, doubt)
			defaults[""] = section
			defaults[argument] = section
		case (keyword == "backend" || keyword == "listen") && argument == backend:
			found = *cmp.Or(defaults[parent], new(slotSettings))
			found.hasBackend = true
			section = &found
		case keyword == "backend", keyword == "listen", slices.Contains(otherSections, keyword):
			section = new(slotSettings)
		case keyword == "server-state-file":
			file = argument
			globalDoubt = cmp.Or(globalDoubt, doubt)
		case keyword == "server-state-base":
			base = argument
			globalDoubt = cmp.Or(globalDoubt, doubt)
		case keyword == "load-server-state-from-file":
			section.load = argument
			section.doubt = cmp.Or(section.doubt, doubt)
		case keyword == "default-server":
			section.defaults = slices.Concat(section.defaults, words)
			section.doubt = cmp.Or(section.doubt, doubt)
		case keyword == "server", keyword == "server-template":
			section.servers = append(section.servers, slices.Concat(section.defaults, words))
			section.doubt = cmp.Or(section.doubt, doubt)
		}
	}

	if found.stateFile = file; !path.IsAbs(file) && file != "" {
		found.stateFile = path.Join(base, file)
	}
	found.doubt = cmp.Or(globalDoubt, found.doubt)
	if found.doubt == "" && file != "" && !path.IsAbs(found.stateFile) {
		found.doubt = "the relative path in server-state-file; make it absolute"
	}
	return found
}

// describeDoubt returns "" for a line that means the same in any environment.
func describeDoubt(words []string, isConditional bool) string {
	value := lastValue(words, words[0])
	if slices.Contains([]string{"server", "server-template", "default-server"}, words[0]) {
		value = lastValue(words, "init-addr")
	}

	switch {
	case isConditional:
		return words[0] + " inside .if; move it out of the condition"
	case strings.Contains(value, "$"):
		return "the variable in " + words[0] + "; write its value there"
	}
	return ""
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
