// Package dockerfile reads a Dockerfile with BuildKit's parser, together with the command line that
// builds it. Whether they are valid is for docker to say.
package dockerfile

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"

	"ringside/backends/base/bound"
	"ringside/backends/docker"
)

// File is a Dockerfile as one build sees it. If it cannot be read, it has no stages.
type File struct {
	Flags Flags

	text      string
	lex       *shell.Lex
	globals   *globalArgs
	stages    []*stage
	isForeign bool // it names another frontend than Docker's
}

type stage struct {
	name      string
	from      source
	others    []source // of COPY --from and RUN --mount
	lines     []instruction
	variables []string
}

// source is a stage, an image or a named context that an instruction refers to.
type source struct {
	name     string // "" if only the builder knows it
	platform string
	written  string
	line     *parser.Node
	stage    *stage // if it is one
}

type instruction struct {
	*parser.Node
	verb  string   // in capitals
	words []string // with the variables filled in
}

// Read reads the Dockerfile of a build.
func Read(b docker.Build) *File {
	f := &File{Flags: readFlags(b), text: b.Dockerfile}
	if f.text == "" && !b.IsFromURL() {
		text, _ := bound.File(f.Flags.File, bound.Small) // the build reports that
		f.text = string(text)
	}

	parsed, err := parser.Parse(strings.NewReader(f.text))
	if err != nil {
		return f
	}
	syntax, _, _, isNamed := parser.DetectSyntax([]byte(f.text))
	f.isForeign = isNamed && !strings.Contains(syntax, "docker/dockerfile")
	f.lex = shell.NewLex(parsed.EscapeToken)
	f.globals = newGlobalArgs(f.Flags)

	for _, node := range parsed.AST.Children {
		line := instruction{Node: node, verb: strings.ToUpper(node.Value)}
		for n := node.Next; n != nil; n = n.Next {
			line.words = append(line.words, n.Value)
		}

		switch {
		case line.words == nil:
		case line.verb == "FROM":
			f.addStage(line)
		case f.stages != nil:
			f.addInstruction(f.stages[len(f.stages)-1], line)
		case line.verb == "ARG":
			f.globals.declare(f.lex, line.words, f.Flags.Arguments)
		}
	}

	for _, s := range f.stages { // a mount may name a later stage
		for i, other := range s.others {
			s.others[i].stage = f.findStage(other.name)
		}
	}
	return f
}

func (f *File) addStage(line instruction) {
	expand := func(word string) string { return *cmp.Or(f.globals.expand(f.lex, word), new(string)) }

	s := &stage{from: source{name: expand(line.words[0]), platform: f.Flags.Platform, written: line.words[0], line: line.Node}}
	if platform := cmp.Or(line.valuesOf("--platform")...); platform != "" && !strings.Contains(platform, "TARGETPLATFORM") {
		s.from.platform = expand(platform)
	}
	if s.from.stage = f.findStage(s.from.name); s.from.stage != nil {
		s.variables = slices.Clone(s.from.stage.variables)
	}
	if len(line.words) == 3 {
		s.name = strings.ToLower(line.words[2])
	}
	f.stages = append(f.stages, s)
}

func (f *File) addInstruction(s *stage, line instruction) {
	expand := func(word string) string {
		word, _, _ = f.lex.ProcessWord(word, shell.EnvsFromSlice(s.variables))
		return word
	}
	for i, word := range line.words {
		line.words[i] = expand(word)
	}
	s.lines = append(s.lines, line)

	names := line.valuesOf("--from")
	for _, mount := range line.valuesOf("--mount") {
		names = append(names, readOptions(mount)["from"])
	}
	for _, name := range names {
		if name != "" {
			s.others = append(s.others, source{name: expand(name), platform: f.Flags.Platform, written: name, line: line.Node})
		}
	}

	switch line.verb {
	case "ARG":
		for _, word := range line.words {
			name, _, hasDefault := strings.Cut(word, "=")
			if value, isGiven := f.Flags.Arguments[name]; isGiven {
				s.variables = append(s.variables, name+"="+value)
			} else if hasDefault {
				s.variables = append(s.variables, word)
			} else if global := f.globals.values[name]; global != nil {
				s.variables = append(s.variables, name+"="+*global)
			}
		}
	case "ENV":
		for i := 0; i+1 < len(line.words); i += 3 { // name, value, separator
			s.variables = append(s.variables, line.words[i]+"="+line.words[i+1])
		}
	}
}

func (line instruction) valuesOf(flag string) (values []string) {
	for _, given := range line.Flags {
		if value, ok := strings.CutPrefix(given, flag+"="); ok {
			values = append(values, value)
		}
	}
	return values
}

func (s *stage) sources() []source { return append([]source{s.from}, s.others...) }

func (f *File) findStage(name string) *stage {
	for i, s := range slices.Backward(f.stages) {
		if name == strconv.Itoa(i) || name != "" && strings.EqualFold(name, s.name) {
			return s
		}
	}
	return nil
}

// finalStage returns the stage that becomes the image, or nil.
func (f *File) finalStage() *stage {
	return f.findStage(cmp.Or(f.Flags.Target, strconv.Itoa(len(f.stages)-1)))
}

// findInImage returns the instructions with a verb in the final stage, and in those that it is built on.
func (f *File) findInImage(verb string) (found []instruction) {
	for s := f.finalStage(); s != nil; s = s.from.stage {
		own := slices.DeleteFunc(slices.Clone(s.lines), func(line instruction) bool { return line.verb != verb })
		found = append(own, found...)
	}
	return found
}

// imageOf returns the image that a name stands for after --build-context, or "" if that is none.
func (f *File) imageOf(name string) string {
	if context, isReplaced := f.Flags.contexts[Familiar(name)]; isReplaced {
		var isImage bool
		if name, isImage = strings.CutPrefix(context, "docker-image://"); !isImage {
			return ""
		}
	}
	if _, err := reference.ParseNormalizedNamed(name); err != nil {
		return ""
	}
	return name
}

// Image is one that a build reads.
type Image struct{ Name, Platform string }

// Base returns the image on which the result is built. Its name is "" if that is unknown.
func (f *File) Base() Image {
	for s := f.finalStage(); s != nil && !f.isForeign; s = s.from.stage {
		if f.Flags.contexts[s.name] != "" {
			return Image{f.imageOf(s.name), s.from.platform}
		}
		if s.from.stage == nil {
			return Image{f.imageOf(s.from.name), s.from.platform}
		}
	}
	return Image{}
}

// WrittenBase is like Base, but leaves in the variables that have no known value: "postgres:$VERSION".
func (f *File) WrittenBase() (name string) {
	for s := f.finalStage(); s != nil; s = s.from.stage {
		name = s.from.written
	}
	return cmp.Or(f.Base().Name, name)
}

// Images returns those that the result needs, and whether all of them are known.
func (f *File) Images() (images []Image, isComplete bool) {
	isComplete = !f.isForeign
	seen := map[*stage]bool{}

	for queue := []source{{stage: f.finalStage()}}; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		image := Image{f.imageOf(from.name), from.platform}
		isStage := from.stage != nil && f.Flags.contexts[from.stage.name] == ""

		switch {
		case isStage && !seen[from.stage]:
			seen[from.stage] = true
			queue = append(queue, from.stage.sources()...)
		case isStage:
		case from.name == "":
			isComplete = false
		case image.Name != "" && image.Name != "scratch" && !slices.Contains(images, image):
			images = append(images, image)
		}
	}
	return images, isComplete
}

// Ports returns what the image exposes, apart from the ports of its base: "80", "53/udp".
func (f *File) Ports() (ports []string) {
	for _, line := range f.findInImage("EXPOSE") {
		ports = append(ports, strings.Fields(strings.Join(line.words, " "))...)
	}
	return ports
}

// HealthCheck returns the image's HEALTHCHECK as it is written, or "".
func (f *File) HealthCheck() (text string) {
	for _, line := range f.findInImage("HEALTHCHECK") {
		text = line.Original
	}
	return text
}

// ArgumentsInImage returns the names of the arguments whose values stay in the image's history.
func (f *File) ArgumentsInImage() (names []string) {
	for _, line := range f.findInImage("ARG") {
		for _, word := range line.words {
			name, _, _ := strings.Cut(word, "=")
			names = append(names, name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

var buildKitOptions = []string{"--mount", "--network", "--security", "--link", "--chmod", "--parents", "--exclude", "--checksum", "--keep-git-dir"}

// FindBuildKitFeature returns something that the classic builder cannot do, such as "RUN --mount", or "".
func (f *File) FindBuildKitFeature() string {
	for _, s := range f.stages[:slices.Index(f.stages, f.finalStage())+1] {
		for _, line := range s.lines {
			if len(line.Heredocs) > 0 {
				return "a here-document"
			}
			for _, flag := range line.Flags {
				if name, _, _ := strings.Cut(flag, "="); slices.Contains(buildKitOptions, name) {
					return line.verb + " " + name
				}
			}
		}
	}
	return ""
}
