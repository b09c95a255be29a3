package change

import (
	"cmp"
	"errors"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"ringside/backends/fleet"
	"ringside/backends/fleet/sorts"
)

// puppetReport is the part of Puppet's report that Ringside reads.
type puppetReport struct {
	Status    string
	Completed bool `yaml:"transaction_completed"`
	Logs      []struct{ Level, Message, Source string }
	Resources map[string]struct {
		Title  string
		Type   string `yaml:"resource_type"`
		Events []struct{ Name, Message string }
	} `yaml:"resource_statuses"`
}

var (
	rubyTag      = regexp.MustCompile(`(?m)^(---|\s*(?:- |\w+: ))\s?!ruby/\S+`)
	puppetSource = regexp.MustCompile(`/([A-Z][\w:]*\[[^\]]*\])(/\w+)?$`) // the resource, and its property
	diffHeader   = regexp.MustCompile(`(?m)^--- (/[^\t\n]+)`)
	puppetEvents = map[string]Kind{"service_started": Start, "service_stopped": Stop, "executed_command": Command}
	refreshes    = map[string]Kind{"Service": Restart, "Exec": Command}

	// parsing limits how many reports are decoded at once, because decoding one takes many
	// times its size in memory.
	parsing = make(chan struct{}, 2)
)

func decodePuppet(report []byte) (r puppetReport, ok bool) {
	parsing <- struct{}{}
	defer func() { <-parsing; _ = recover() }() // the decoder panics on some malformed input
	err := yaml.Unmarshal(rubyTag.ReplaceAll(report, []byte("$1")), &r)
	return r, err == nil && r.Status != ""
}

// parsePuppet parses a report. The exit code of a noop run does not show whether changes
// are pending.
func parsePuppet(report []byte, _ []fleet.Unit) (out []Effect, _ error) {
	r, ok := decodePuppet(report)
	if !ok {
		return nil, errors.New("the report from Puppet is missing or not valid YAML")
	}
	diffs, refreshed := map[string]string{}, map[string]bool{}
	for _, l := range r.Logs {
		resource := ""
		if m := puppetSource.FindStringSubmatch(l.Source); m != nil {
			resource = m[1]
		}
		switch {
		case l.Level == "err" && r.Status == "failed" && l.Source != "Facter":
			return nil, failure(strings.TrimPrefix(resource+": "+l.Message, ": "))
		case strings.HasPrefix(l.Message, "Would have triggered 'refresh'"): // a noop refresh has no event
			refreshed[resource] = true
		case strings.HasPrefix(l.Message, "\n--- "):
			diffs[resource] = l.Message
		}
	}
	if r.Status == "failed" || !r.Completed {
		return nil, errors.New("the Puppet run did not finish")
	}
	for _, key := range slices.Sorted(maps.Keys(r.Resources)) {
		resource := r.Resources[key]
		rest := Effect{Other, key, changedLines(diffs[key])}
		for _, e := range resource.Events {
			if kind := puppetEvents[e.Name]; kind != "" {
				out = append(out, Effect{Kind: kind, Name: resource.Title})
			} else if e.Name != "content_changed" || diffs[key] == "" {
				rest.Diff = append(rest.Diff, strings.TrimSuffix(e.Message, " (noop)"))
			}
		}
		file := resource.Title
		if m := diffHeader.FindStringSubmatch(diffs[key]); m != nil { // the title may differ from the path
			file = m[1]
		}
		if resource.Type == "File" && path.IsAbs(file) {
			rest.Kind, rest.Name = File, file
		}
		if rest.Diff != nil || diffs[key] != "" {
			out = append(out, rest)
		}
		if kind := refreshes[resource.Type]; kind != "" && refreshed[key] {
			out = append(out, Effect{Kind: kind, Name: resource.Title})
		}
	}
	order := []Kind{File, Other, Command, Stop, Start, Restart}
	sorts.Stable(out, func(a, b Effect) int { return cmp.Compare(slices.Index(order, a.Kind), slices.Index(order, b.Kind)) })
	return out, nil
}
