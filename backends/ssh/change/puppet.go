package change

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
)

var notInName = lazyregexp.New(`\W`)

// puppetEnvironment makes the staged files the directory environment $env, so that Puppet itself
// reads environment.conf and hiera.yaml. Bare manifests use the modules and data of the host's own
// environment, which goes by the name $env for the run unless the host has one of that name.
const puppetEnvironment = `mkdir "$out/environments" || exit
if [ -f environment.conf ] || [ -d modules ] || [ -f hiera.yaml ]; then
ln -s "$files" "$out/environments/$env" || exit
set -- --environmentpath "$out/environments"
[ -f environment.conf ] || [ ! -f hiera.yaml ] || set -- "$@" --hiera_config "$files/hiera.yaml"
[ -f environment.conf ] || [ -d modules ] || set -- "$@" --modulepath '$codedir/environments/production/modules:$basemodulepath'
else
settings=$(settings environment environmentpath </dev/null)
own=$(echo "$settings" | sed -n 's/^environment = //p') path=$(echo "$settings" | sed -n 's/^environmentpath = //p')
IFS=:; for dir in $path; do [ -h "$out/environments/$env" ] || [ ! -d "$dir/${own:-production}" ] || ln -s "$dir/${own:-production}" "$out/environments/$env"; done; unset IFS
mkdir -p "$out/environments/$env" || exit
if [ "$env" = production ] && [ -z "$chosen" ]; then path=$out/environments:$path; else path=$path:$out/environments; fi
set -- --environmentpath "$path"
fi
`

// puppetPaths is a manifest that appends a comment to the report. The report knows a resource
// only by its title; the comment says which file each one edits.
const puppetPaths = `inline_template(@(END))
<%
require 'json'
catalog, report = scope.compiler.catalog, ENV['RINGSIDE_REPORT']
at_exit do
  begin
    files = catalog.resources.select { |r| %w[File File_line Ini_setting Ini_subsetting].include?(r.type) }.map do |r|
      path = (r[:path] || (r[:name] || r.title if r.type == 'File')).to_s
      [r.ref, { path: path, mode: r[:mode].to_s, directory: File.directory?(path) && !File.symlink?(path) }]
    end
    File.write(report, "\n#ringside:#{JSON.generate(files.to_h)}\n", mode: 'a') if File.exist?(report)
  rescue StandardError
    nil
  end
end
%>
END
`

// puppetFile is an entry of that comment.
type puppetFile struct {
	Path      string
	Mode      string
	Directory bool
}

// puppetCommand adds a manifest that sets noop on any services that are on hold.
func puppetCommand(r Run) string {
	program, holds := cmp.Or(r.Change.Program, "puppet"), "# Services on hold.\n"
	for _, u := range r.Held {
		for _, name := range serviceNames(u) {
			holds += fmt.Sprintf("Service <| title == %q or name == %[1]q |> { noop => true }\n", name)
		}
	}
	// A repository's config_version asks Git, which is not sent.
	args := []string{"--detailed-exitcodes", "--color=false", "--config_version", "/bin/echo " + r.Revision}
	if r.Preview {
		args = append(args, "--noop", "--show_diff", "--reports=none")
	} else {
		args = append(args, "--no-show_diff")
	}
	name, chosen := option(r.Change.Args, "--environment")
	environment := "env=" + shellquote.Join(notInName.ReplaceAllString(cmp.Or(name, strings.ToLower(r.Change.Environment)), "_")) + "\n"
	if !chosen && fleet.SameEnvironment(r.Change.Environment, "production") { // "prod" only if the data calls it so
		environment += `[ -n "$(find . -name "$env.yaml" -o -name "$env" -type d)" ] || env=production` + "\n"
	}
	environment += "chosen=" + shellquote.Join(name) + "\nsettings() { " + shellquote.Join(printSettings(r.Change)...) + ` "$@"; }` + "\n"

	// Puppet prints the diffs of private files too, and a job's output stays on the host.
	output := ` >"$out/printed" </dev/null; code=$?; grep '^Error:' "$out/printed"; rm -f "$out/printed"; (exit $code)`
	if r.isByHand || !r.Preview {
		output = ""
	}
	return needs(program) + `export RINGSIDE_REPORT="$out/report"
mkdir "$out/manifests" && cp -RL ` + shellquote.Join("./"+r.Change.Puppet) + ` "$out/manifests/" || exit
printf %s ` + shellquote.Join(holds+puppetPaths) + ` >"$out/manifests/zz-ringside-holds.pp" || exit
` + environment + puppetEnvironment + shellquote.Join(program, "apply") + ` --environment "$env" "$@" ` + shellquote.Join(append(args, r.Change.Args...)...) +
		` --lastrunreport "$out/report" --lastrunfile "$out/summary" "$out/manifests"` + output
}

// printSettings returns the command that prints settings as the change's puppet apply would see them.
func printSettings(c fleet.Change) []string {
	command := []string{cmp.Or(c.Program, "puppet"), "config", "print", "--section", "user"}
	for _, name := range []string{"--confdir", "--config", "--codedir", "--environmentpath"} {
		if value, ok := option(c.Args, name); ok {
			command = append(command, name, value)
		}
	}
	return command
}

// puppetReport is the part of Puppet's report that Ringside reads.
type puppetReport struct {
	Status    string
	Noop      bool
	Completed bool `yaml:"transaction_completed"`
	Logs      []struct{ Level, Message, Source string }
	Resources map[string]struct {
		Title  string
		Type   string `yaml:"resource_type"`
		Events []puppetEvent
	} `yaml:"resource_statuses"`
}

type puppetEvent struct {
	Name, Message, Status string
	Previous              any `yaml:"previous_value"`
	Desired               any `yaml:"desired_value"`
}

func (e puppetEvent) removes() bool { return e.Desired == "absent" || e.Desired == "purged" }

var (
	editsFiles   = lazyregexp.New(`(?i)file|line|ini|setting|augeas|config`) // types of resources
	rubyTag      = lazyregexp.New(`(?m)^(---|\s*(?:- |\w+: ))\s?!ruby/\S+`)
	puppetSource = lazyregexp.New(`/([A-Z][\w:]*\[[^\]]*\])(/\w+)?$`) // the resource, and its property
	noopRun      = lazyregexp.New(`(?m)^noop: true$`)
	diffHeader   = lazyregexp.New(`(?m)^--- (/[^\t\n]+)`)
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
	var files map[string]puppetFile
	if i := bytes.LastIndex(report, []byte("\n#ringside:")); i >= 0 && json.Unmarshal(report[i+len("\n#ringside:"):], &files) == nil {
		report = report[:i]
	}
	r, ok := decodePuppet(report)
	if !ok {
		return nil, errors.New("the report from Puppet is missing or not valid YAML")
	}
	var failed error
	diffs, refreshed := map[string]string{}, map[string]bool{}
	for _, l := range r.Logs {
		resource := ""
		if m := puppetSource.FindStringSubmatch(l.Source); m != nil {
			resource = m[1]
		}
		switch {
		case l.Level == "err" && r.Status == "failed" && l.Source != "Facter":
			failed = cmp.Or(failed, error(failure(strings.TrimPrefix(resource+": "+l.Message, ": "))))
		case strings.HasPrefix(l.Message, "Would have triggered 'refresh'"): // a noop refresh has no event
			refreshed[resource] = true
		case strings.HasPrefix(l.Message, "\n--- "):
			diffs[resource] = l.Message
		}
	}
	if r.Status == "failed" || !r.Completed {
		failed = cmp.Or(failed, errors.New("the Puppet run did not finish"))
	}
	for _, key := range slices.Sorted(maps.Keys(r.Resources)) {
		resource := r.Resources[key]
		rest := Effect{Kind: Other, Name: key, Diff: changedLines(diffs[key]), Lost: editsFiles.MatchString(resource.Type)}
		rest.Quoted = len(rest.Diff)
		rest.Closed = isClosedMode(files[key].Mode)
		for _, e := range resource.Events {
			if e.Status == "failure" || e.Status == "noop" && !r.Noop { // the resource has a noop of its own
				continue
			} else if kind := puppetEvents[e.Name]; kind != "" {
				out = append(out, Effect{Kind: kind, Name: resource.Title})
			} else if e.Name != "content_changed" || diffs[key] == "" {
				rest.Diff = append(rest.Diff, strings.TrimSuffix(e.Message, " (noop)"))
			}
		}
		if resource.Type == "Package" && slices.ContainsFunc(resource.Events, puppetEvent.removes) {
			rest.Removes = namesIn(resource.Title)
		}
		file := resource.Title
		if m := diffHeader.FindStringSubmatch(diffs[key]); m != nil { // the title may differ from the path
			file = m[1]
		}
		known := files[key]
		if file = cmp.Or(known.Path, file); (resource.Type == "File" || known.Path != "") && path.IsAbs(file) {
			has := func(test func(puppetEvent) bool) bool { return slices.ContainsFunc(resource.Events, test) }
			rest.Kind, rest.Name = File, path.Clean(file)
			rest.Lost = has(func(e puppetEvent) bool { return e.Previous == "directory" }) // removed or replaced, with all that is in it
			rest.Bare = !rest.Lost && (known.Directory || has(func(e puppetEvent) bool { return e.Name == "directory_created" }))
			rest.Existed = rest.Bare && has(func(e puppetEvent) bool {
				return slices.Contains([]string{"owner_changed", "group_changed", "mode_changed"}, e.Name)
			})
			if resource.Type != "File" && rest.Diff != nil {
				rest.Diff[0] = key + ": " + rest.Diff[0]
				rest.Quoted = len(rest.Diff)
			}
		}
		if rest.Diff != nil || diffs[key] != "" {
			out = append(out, rest)
		}
		if kind := refreshes[resource.Type]; kind != "" && refreshed[key] {
			out = append(out, Effect{Kind: kind, Name: resource.Title})
		}
	}
	order := []Kind{File, Other, Command, Stop, Start, Restart}
	slices.SortStableFunc(out, func(a, b Effect) int { return cmp.Compare(slices.Index(order, a.Kind), slices.Index(order, b.Kind)) })
	return out, failed
}
