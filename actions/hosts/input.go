package hosts

import (
	"context"
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
)

// MaxInput is the most that a command can get as its input. It is held in memory, for all hosts.
const MaxInput = 16 << 20

type inputKey struct{}

// WithInput returns a context in which the command that is planned or asked gets an input. That is no
// argument of the action, because arguments are recorded.
func WithInput(ctx context.Context, input []byte) context.Context {
	return context.WithValue(ctx, inputKey{}, input)
}

func inputOf(ctx context.Context) []byte {
	input, _ := ctx.Value(inputKey{}).([]byte)
	return input
}

var errInputGone = errors.New("not started: the command's input was not recorded; run the command again with it")

func (p *params) lacksInput() bool { return len(p.input) != p.InputSize }

func (p *params) inputFindings() []actions.Finding {
	size := human.Count(p.InputSize, "byte") + " of input"
	switch {
	case p.InputSize == 0:
		return nil
	case p.lacksInput():
		return []actions.Finding{actions.NewFinding("input/gone", actions.Note, "the command", "will not start on more hosts: its "+size+" are not recorded")}
	}
	return []actions.Finding{actions.NewFinding("input/sent", actions.Note, "the command", "gets "+size+". The input is not recorded, so a resumed run cannot start the command on more hosts")}
}

// hideInput leaves out the lines of an output that repeat the input, as those of tee do.
func (p *params) hideInput(output string) string {
	switch {
	case p.InputSize == 0:
		return output
	case p.lacksInput():
		return "(output not recorded, since it may contain the input; the host has it in ~/.ringside/jobs)"
	}

	lines := strings.Split(output, "\n")
	repeats := map[string]bool{}
	for _, line := range lines {
		repeats[line] = false
	}
	for line := range strings.SplitSeq(p.inputText(), "\n") {
		if _, isShown := repeats[line]; isShown {
			repeats[line] = true
		}
	}
	if mayBeCut := p.InputSize > 32<<10; mayBeCut && strings.Contains(p.inputText(), strings.TrimLeft(lines[0], "\uFFFD")) {
		repeats[lines[0]] = true
	}

	const hidden = "(repeats the input)"
	for i, line := range lines {
		if repeats[line] && (line != "" || i > 0 && lines[i-1] == hidden) {
			lines[i] = hidden
		}
	}
	return strings.Join(slices.CompactFunc(lines, func(a, b string) bool { return a == hidden && b == hidden }), "\n")
}

// FindReader returns a program in a command that is known to read the command's input, or "". One that
// has a pipe or a redirection of its own does not.
func FindReader(command string) string {
	parts, _ := listSimpleCommands(command) // the host's shell reports an error
	for _, part := range parts {
		if words := skipWrappers(part.words); words != nil && !part.isFed && readsInput(path.Base(words[0]), words[1:]) {
			return path.Base(words[0])
		}
	}
	return ""
}

func readsInput(program string, args []string) bool {
	operands := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return strings.HasPrefix(arg, "-") })
	has := func(pattern string) bool { return slices.ContainsFunc(args, regexp.MustCompile(pattern).MatchString) }
	if has(`^(--help|--version|-V)$`) {
		return false
	}

	switch program {
	case "tee", "sponge", "chpasswd", "tr", "envsubst":
		return true
	case "sh", "bash", "dash", "ash", "ksh", "zsh":
		options := args
		if len(operands) > 0 { // the rest belongs to its script
			options = args[:slices.Index(args, operands[0])]
		}
		hasOption := func(letter string) bool {
			return slices.ContainsFunc(options, func(o string) bool { return !strings.HasPrefix(o, "--") && strings.Contains(o, letter) })
		}
		return len(operands) == 0 || hasOption("s") || hasOption("c") && FindReader(operands[0]) != ""
	case "cat", "base64", "gunzip", "zcat", "gzip", "xz", "zstd", "bzip2", "head", "tail", "cut", "uniq", "sort", "wc", "iptables-restore":
		return len(operands) == 0 || has(`^(-|/dev/stdin)$`)
	case "python", "python3", "perl", "ruby", "node", "php", "crontab":
		return len(args) == 0 || has(`^-$`)
	case "sed", "awk", "grep", "jq":
		onlyPlainOptions := !slices.ContainsFunc(args, func(arg string) bool {
			return strings.HasPrefix(arg, "-") && !plainFilterOption.MatchString(program+" "+arg)
		})
		hasOnlyScript := len(operands) == 1 && !has(`BEGIN|^\$[A-Za-z{@]`)
		return onlyPlainOptions && hasOnlyScript || has(`^/dev/stdin$`)
	case "su":
		at := slices.Index(args, "-c") + 1
		return at > 0 && at < len(args) && FindReader(args[at]) != ""
	case "docker", "podman":
		return has(`^(/dev/stdin|--password-stdin)$`) || engineReadsInput(args)
	case "dd":
		return !has(`^if=`)
	case "xargs":
		return !has(`^(-\w*a|--arg-file)`)
	case "patch":
		return len(operands) < 2 && !has(`^(-\w*i|--input)`)
	case "psql":
		return !has(`^(-[a-zA-Z]*[cfl]|--command|--file|--list)`)
	case "mysql", "mariadb":
		return !has(`^(-[a-zA-Z]*e|--execute)`)
	case "tar":
		extracts := has(`^-?[zjJvpf]*x[zjJvpfC]*$`)
		return extracts && (has(`^-$`) || !has(`^(-?[a-zA-Z]*f[a-zA-Z]*$|-f|--file)`))
	}
	return has(`^(/dev/stdin|--password-stdin)$`)
}

// plainFilterOption matches a filter with an option that gives it neither a script nor another input.
var plainFilterOption = lazyregexp.New(`^(sed -[nEr]*e?|awk -F.+|grep -[EFPciovwx]*e?|jq -[Scers]+)$`)

// engineReadsInput recognises "load", and an "exec -i" of a known reader.
func engineReadsInput(args []string) bool {
	if len(args) == 0 || args[0] != "exec" {
		return slices.Equal(args, []string{"load"})
	}

	rest := skipWrappers(args[1:]) // the container, and its command
	options := args[:len(args)-len(rest)]
	passesInput := slices.Contains(options, "-i") || slices.Contains(options, "--interactive")
	return passesInput && len(rest) > 1 && readsInput(path.Base(rest[1]), rest[2:])
}
