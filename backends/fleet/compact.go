package fleet

import (
	"maps"
	"slices"
	"strings"
)

// Compact returns a short configuration file for a fleet that was found on hosts. Hosts that differ
// only in their number share an entry. It writes only the settings that can be found.
func Compact(f *Fleet) []byte {
	w := &writer{}
	if f.Environment != "" {
		w.line("\nenvironment: " + quote(f.Environment))
	}

	var credentials, inventories []string
	for _, name := range slices.Sorted(maps.Keys(f.Credentials)) {
		c := f.Credentials[name]
		credentials = append(credentials, quote(name)+": "+flow(kv{"username", c.Username}, kv{"password", raw(flow(kv{"env", c.Password.Env}))}))
	}
	w.block("credentials", credentials)

	for _, from := range f.HostsFrom {
		inventories = append(inventories, item(kv{"command", from.Command}, kv{"directory", from.Directory}, kv{"environment", from.Environment}, kv{"ssh", sshText(from.SSH)}))
	}
	w.block("hosts_from", inventories)
	w.block("hosts", hostEntries(f))
	w.block("engines", EngineEntries(f.Engines))

	if len(f.Clusters) > 0 {
		w.line("\nclusters:")
	}
	for _, c := range f.Clusters {
		w.cluster(c, f)
	}
	return w.b.Bytes()
}

func (w *writer) block(key string, entries []string) {
	if len(entries) > 0 {
		w.line("\n" + key + ":\n  " + strings.ReplaceAll(strings.Join(entries, "\n"), "\n", "\n  "))
	}
}

// item returns an entry of a list, on one line if that is short.
func item(fields ...kv) string {
	const room = 96
	if line := flow(fields...); len(line) <= room {
		return "- " + line
	}

	var lines []string
	for _, f := range fields {
		if text := f.text(); text != "" {
			lines = append(lines, f.key+": "+text)
		}
	}
	return "- " + strings.Join(lines, "\n  ")
}

// EngineEntries returns the entries under "engines:" for engines that use their hosts' logins.
func EngineEntries(engines []Engine) (entries []string) {
	settings := func(e Engine) []kv {
		if e.Name == e.Host {
			e.Name = ""
		}
		return []kv{{"name", e.Name}, {"socket", e.Socket}, {"sudo", e.Sudo}}
	}

	for _, alike := range GroupBy(engines, func(e Engine) string { return flow(settings(e)...) }) {
		var hosts []string
		for _, e := range alike {
			hosts = append(hosts, e.Host)
		}
		for _, names := range foldToFit(hosts) {
			entries = append(entries, item(append([]kv{{"hosts", names}}, settings(alike[0])...)...))
		}
	}
	return entries
}

// GroupBy returns the items that have the same key together, in the order of their first ones.
func GroupBy[T any](items []T, key func(T) string) (groups [][]T) {
	position := map[string]int{}
	for _, it := range items {
		k := key(it)
		if _, known := position[k]; !known {
			position[k], groups = len(groups), append(groups, nil)
		}
		groups[position[k]] = append(groups[position[k]], it)
	}
	return groups
}

// foldToFit is like Fold, but returns several patterns if one would not fit on a line.
func foldToFit(names []string) []string {
	const room = 80
	if pattern := Fold(names); len(pattern) <= room || len(names) == 1 {
		return []string{pattern}
	}
	return append(foldToFit(names[:len(names)/2]), foldToFit(names[len(names)/2:])...)
}

// hostSettings returns all of a host's entry but its name. Each address passes through spell.
func hostSettings(f *Fleet, h Host, spell func(address string) string) (settings []kv) {
	if h.Environment != f.Environment {
		settings = append(settings, kv{"environment", h.Environment})
	}
	if h.SSH != nil {
		login := *h.SSH
		login.Address = spell(login.Address)
		settings = append(settings, kv{"ssh", sshText(login)})
	}
	if b := h.BMC; b != nil {
		settings = append(settings, kv{"bmc", raw(flow(kv{"address", spell(b.Address)}, kv{"port", b.Port}, kv{"driver", b.Driver}, kv{"credential", b.Credential}))})
	}

	var ips []string
	for _, ip := range h.IPs {
		ips = append(ips, spell(ip))
	}
	return append(settings, kv{"ip", ips}, kv{"drain", h.Drain}, kv{"drain_wait", span0(h.DrainWait)})
}

func hostEntries(f *Fleet) (entries []string) {
	uses := map[string]int{}
	for _, h := range f.Hosts {
		hostSettings(f, h, func(address string) string {
			for _, pattern := range addressPatterns(address, h.Name) {
				uses[pattern]++
			}
			return address
		})
	}
	withPatterns := func(h Host) []kv {
		return hostSettings(f, h, func(address string) string {
			patterns := addressPatterns(address, h.Name)
			if patterns == nil {
				return address
			}
			return slices.MaxFunc(patterns, func(a, b string) int { return uses[a] - uses[b] })
		})
	}

	for _, alike := range GroupBy(f.Hosts, func(h Host) string { return flow(withPatterns(h)...) }) {
		if shared := rangeEntries(f, alike, withPatterns(alike[0])); shared != nil {
			entries = append(entries, shared...)
			continue
		}
		for _, h := range alike {
			entries = append(entries, item(append([]kv{{"name", h.Name}}, hostSettings(f, h, strings.Clone)...)...))
		}
	}
	return entries
}

// rangeEntries returns the entries that hosts with the same settings share, or nil if they cannot.
func rangeEntries(f *Fleet, hosts []Host, settings []kv) (entries []string) {
	sameAddress := false
	hostSettings(f, hosts[0], func(address string) string {
		sameAddress = sameAddress || addressPatterns(address, hosts[0].Name) == nil
		return address
	})
	if len(hosts) == 1 || sameAddress {
		return nil
	}

	var names []string
	for _, h := range hosts {
		names = append(names, h.Name)
	}
	for _, pattern := range foldToFit(names) {
		// In r[1-2]n5, {n} would be the number in the brackets, and not the last one.
		all, _ := expand(pattern)
		otherNumber := slices.ContainsFunc(all, func(h numbered) bool { return h.digits != lastDigits(h.name) })
		if otherNumber && strings.Contains(flow(settings...), "n}") {
			return nil
		}
		entries = append(entries, item(append([]kv{{"name", pattern}}, settings...)...))
	}
	return entries
}

// addressPatterns returns the patterns that make an address of a host's name, the plainest first.
func addressPatterns(address, name string) (patterns []string) {
	for _, placeholder := range []string{"{name}", "{n}", "{nn}", "{nnn}", "{nnnn}"} {
		value, err := fill(placeholder, numbered{name, lastDigits(name)})
		if err != nil {
			break
		}
		for at := len(address) - len(value); at >= 0; at-- {
			if strings.HasPrefix(address[at:], value) {
				patterns = append(patterns, address[:at]+placeholder+address[at+len(value):])
			}
		}
	}
	return patterns
}
