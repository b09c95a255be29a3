package build

import (
	"bytes"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"

	"ringside/backends/fleet"
)

// dockerFlags holds the flags of docker build that decide which image is the base.
type dockerFlags struct {
	arguments, contexts map[string]string
	target, platform    string
	file                string // if they name one
}

func readDockerFlags(spec fleet.Build) dockerFlags {
	f := dockerFlags{arguments: map[string]string{}, contexts: map[string]string{}}
	var args []string
	for _, v := range spec.Variables {
		args = append(args, "--build-arg="+v)
	}
	args = append(args, spec.Args...)
	for i, arg := range args {
		flag, value, joined := strings.Cut(arg, "=")
		if !joined && i+1 < len(args) {
			value = args[i+1]
		}
		name, text, assigned := strings.Cut(value, "=")
		switch flag {
		case "--build-arg":
			if !assigned {
				text, assigned = os.LookupEnv(name)
			}
			if assigned {
				f.arguments[name] = text
			}
		case "--build-context":
			f.contexts[familiar(name)] = text
		case "--target":
			f.target = value
		case "--platform":
			f.platform = value
		case "--file", "-f":
			f.file = value
		}
	}
	return f
}

// familiar returns the spelling by which an image or a stage is matched to a build context.
func familiar(name string) string {
	if named, err := reference.ParseNormalizedNamed(name); err == nil {
		return strings.TrimSuffix(reference.FamiliarString(named), ":latest")
	}
	return name
}

// replaced returns the base that --build-context puts in place of an image or a stage.
func (f dockerFlags) replaced(name, base string) string {
	context, ok := f.contexts[familiar(name)]
	if image, isImage := strings.CutPrefix(context, "docker-image://"); isImage {
		return image
	} else if ok {
		return ""
	}
	return base
}

// globalArgs holds the values that FROM can use. A nil value is one that only the builder knows.
type globalArgs struct {
	values map[string]*string
	doubt  bool
}

func newGlobalArgs(f dockerFlags) *globalArgs {
	a := &globalArgs{values: map[string]*string{"TARGETSTAGE": nil}}
	for _, part := range []string{"PLATFORM", "OS", "OSVERSION", "ARCH", "VARIANT"} {
		a.values["BUILD"+part], a.values["TARGET"+part] = nil, nil
	}
	if parts := strings.Split(f.platform, "/"); len(parts) > 1 && !strings.Contains(f.platform, ",") {
		a.values["TARGETOS"], a.values["TARGETARCH"] = &parts[0], &parts[1]
	}
	for name := range a.values {
		if value, ok := f.arguments[name]; ok {
			a.values[name] = &value
		}
	}
	return a
}

// Get implements shell.EnvGetter.
func (a *globalArgs) Get(name string) (string, bool) {
	value, ok := a.values[name]
	if value == nil {
		a.doubt = a.doubt || ok
		return "", ok
	}
	return *value, true
}

// Keys implements shell.EnvGetter.
func (a *globalArgs) Keys() []string { return slices.Collect(maps.Keys(a.values)) }

// expand returns nil if the result is unknown.
func (a *globalArgs) expand(lex *shell.Lex, word string) *string {
	a.doubt = false
	if text, _, err := lex.ProcessWord(word, a); err == nil && !a.doubt {
		return &text
	}
	return nil
}

// dockerfileBase returns the image on which a Dockerfile's result is built, or "" if that is
// unknown. Whether the Dockerfile is valid is for docker to say.
func dockerfileBase(text []byte, f dockerFlags) string {
	file, err := parser.Parse(bytes.NewReader(text))
	if syntax, _, _, named := parser.DetectSyntax(text); err != nil || f.file != "" || named && !strings.Contains(syntax, "docker/dockerfile") {
		return ""
	}
	lex, args := shell.NewLex(file.EscapeToken), newGlobalArgs(f)
	base, stages := "", map[string]string{}
	for _, line := range file.AST.Children {
		var words []string
		for n := line.Next; n != nil; n = n.Next {
			words = append(words, n.Value)
		}
		switch {
		case strings.EqualFold(line.Value, "ARG") && len(stages) == 0: // only those before the first FROM apply
			for _, word := range words {
				name, value, hasDefault := strings.Cut(word, "=")
				if given, ok := f.arguments[name]; ok {
					args.values[name] = &given
				} else if hasDefault {
					args.values[name] = args.expand(lex, value)
				}
			}
		case strings.EqualFold(line.Value, "FROM") && len(words) > 0:
			base = ""
			if from := args.expand(lex, words[0]); from != nil && *from != "" {
				var isStage bool
				if base, isStage = stages[strings.ToLower(*from)]; !isStage {
					base = f.replaced(*from, *from)
				}
			}
			name := ""
			if len(words) == 3 {
				name = strings.ToLower(words[2])
				base = f.replaced(name, base)
			}
			stages[name] = base
		}
	}
	if f.target != "" {
		base = stages[strings.ToLower(f.target)]
	}
	if _, err := reference.ParseNormalizedNamed(base); err != nil {
		return ""
	}
	return base
}
