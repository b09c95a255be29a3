package problem

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/bmc/bmcstate"
)

// partMark joins a problem's ID and a part in an Extent.
const partMark = "#part/"

// namesPart reports whether an entry of an Extent is that of a failed part.
func namesPart(entry string) bool { return strings.Contains(entry, partMark) }

// extendToParts adds IDs for some of a problem's failed parts: one for the slot, and one for the unit in
// it, so that a replacement that fails is news too.
func (p Problem) extendToParts(extent map[string]bool, parts []bmcstate.Fault) {
	namesakes := map[string]int{}
	for _, part := range parts {
		key := cmp.Or(part.Key, part.Label)
		namesakes[key]++
		critical := p.Severity == Critical && part.Health == bmcstate.Critical

		id := string(p.ID) + partMark + key
		extent[fmt.Sprint(id, "/", namesakes[key])] = critical
		if part.Serial != "" && !part.IsRebuilding() {
			extent[id+"="+part.Serial] = critical
		}
	}
}

// extendToLabels adds the IDs that the parts have where only the problem's text is known.
func (p Problem) extendToLabels(extent map[string]bool) {
	for _, single := range p.Singles() {
		parts := slices.Clone(single.Parts)
		for i := range parts {
			parts[i].Key = ""
		}
		single.extendToParts(extent, parts)
	}
}

var unnamedFaults = lazyregexp.New(` and ([0-9]+) more`)

// AddNamedParts returns a stored Extent with the parts that its text names. One that was made from a recalled
// problem has only the host.
func AddNamedParts(stored map[string]bool, text string, problems ...Problem) map[string]bool {
	for id := range stored {
		if namesPart(id) {
			return stored
		}
	}

	extent := maps.Clone(stored)
	for _, p := range problems {
		for _, single := range p.Singles() {
			if _, saw := stored[string(single.ID)]; saw && single.Parts != nil {
				single.extendToParts(extent, findNamedParts(single.Parts, text))
			}
		}
	}
	return extent
}

// findNamedParts includes IPMI's sensors for the kinds of the named parts, which a text leaves out.
func findNamedParts(parts []bmcstate.Fault, text string) (named []bmcstate.Fault) {
	isNamed := func(part bmcstate.Fault) bool {
		return strings.Contains(" "+text, " "+part.Label+": ") || strings.Contains(" "+text, " "+cmp.Or(part.Key, part.Label)+": ") || strings.Contains(" "+text, " "+part.Text)
	}

	var others []bmcstate.Fault
	for _, part := range parts {
		isWatched := func(other bmcstate.Fault) bool {
			return part.Watches != "" && other.Kind == part.Watches && isNamed(other)
		}
		if isNamed(part) || slices.ContainsFunc(parts, isWatched) {
			named = append(named, part)
		} else {
			others = append(others, part)
		}
	}

	if match := unnamedFaults.FindStringSubmatch(text); match != nil {
		if count, _ := strconv.Atoi(match[1]); len(others) <= count {
			return parts
		}
	}
	return named
}

// parseFailedParts returns the parts that the text of a stored problem names.
func parseFailedParts(text string) (parts []bmcstate.Fault) {
	text, _, _ = strings.Cut(text, " (on hold: ")
	for fault := range strings.SplitSeq(unnamedFaults.ReplaceAllString(text, ""), ", ") {
		label, detail, isPart := strings.Cut(fault, ": ")
		if !isPart {
			continue
		}

		part := bmcstate.Fault{Label: label, Text: fault, State: bmcstate.Unread}
		if detail == string(bmcstate.Missing) {
			part.State = bmcstate.Missing
		}
		parts = append(parts, part)
	}
	return parts
}

// hasRecalledParts reports whether some parts come from a stored text, which has no serial numbers.
func (p Problem) hasRecalledParts() bool {
	return slices.ContainsFunc(p.Parts, func(f bmcstate.Fault) bool { return f.Kind == "" && f.State != "" })
}
