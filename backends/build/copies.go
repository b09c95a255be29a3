package build

import (
	"bytes"
	"cmp"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"
	"github.com/moby/patternmatcher"
)

// stage follows some files of a build's context through one stage of its Dockerfile.
type stage struct {
	dir       string
	variables []string
	files     map[string]string // the name in the context, by the path in the stage
}

// traceCopies returns those of a context's files that COPY and ADD bring into the image, by their paths there.
func traceCopies(dockerfile []byte, flags dockerFlags, names []string) map[string]string {
	file, err := parser.Parse(bytes.NewReader(dockerfile))
	if err != nil {
		return nil // then nothing is built
	}

	source := &stage{files: map[string]string{}}
	for _, name := range names {
		source.files["/"+name] = name
	}

	lex := shell.NewLex(file.EscapeToken)
	global := &stage{dir: "/", files: map[string]string{}}
	stages := map[string]*stage{"": source} // by what --from says
	current, count := global, 0
	for _, line := range file.AST.Children {
		words := current.expand(lex, line)
		if words == nil {
			continue
		}

		switch strings.ToUpper(line.Value) {
		case "FROM":
			base := cmp.Or(stages[strings.ToLower(cmp.Or(words[0], "scratch"))], global)
			current = &stage{base.dir, slices.Clone(base.variables), maps.Clone(base.files)}
			stages[strconv.Itoa(count)] = current
			count++
			if len(words) == 3 {
				stages[strings.ToLower(words[2])] = current
			}
		case "ARG":
			current.declare(words, flags.arguments)
		case "ENV":
			for i := 0; i+1 < len(words); i += 3 { // name, value, separator
				current.variables = append(current.variables, words[i]+"="+words[i+1])
			}
		case "WORKDIR":
			current.dir = current.resolve(words[0])
		case "COPY", "ADD":
			if from := stages[strings.ToLower(cmp.Or(valuesOf(line, "--from=")...))]; from != nil {
				current.copyFrom(from, words, valuesOf(line, "--exclude="))
			}
		}
	}

	if target := stages[strings.ToLower(flags.target)]; target != nil && target != source {
		return target.files
	}
	return current.files
}

func valuesOf(line *parser.Node, flag string) (values []string) {
	for _, given := range line.Flags {
		if value, ok := strings.CutPrefix(given, flag); ok {
			values = append(values, value)
		}
	}
	return values
}

func (s *stage) expand(lex *shell.Lex, line *parser.Node) (words []string) {
	for n := line.Next; n != nil; n = n.Next {
		word, _, _ := lex.ProcessWord(n.Value, shell.EnvsFromSlice(s.variables))
		words = append(words, word)
	}
	return words
}

func (s *stage) declare(arguments []string, given map[string]string) {
	for _, argument := range arguments {
		name, _, hasDefault := strings.Cut(argument, "=")
		if value, ok := given[name]; ok {
			s.variables = append(s.variables, name+"="+value)
		} else if hasDefault {
			s.variables = append(s.variables, argument)
		}
	}
}

func (s *stage) resolve(name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join(s.dir, name)
}

func (s *stage) copyFrom(from *stage, words, excluded []string) {
	patterns, destination := words[:len(words)-1], words[len(words)-1]
	isDirectory := strings.HasSuffix(destination, "/") || s.resolve(destination) == s.dir

	for at, name := range maps.Clone(from.files) {
		for _, pattern := range patterns {
			rest, isCopied := cutPattern(at, pattern)
			if rest == "" && isDirectory {
				rest = path.Base(at)
			}
			if isExcluded, _ := patternmatcher.MatchesOrParentMatches(rest, excluded); isCopied && !isExcluded {
				s.files[path.Join(s.resolve(destination), rest)] = name
			}
		}
	}
}

// cutPattern returns what follows the file or directory that a pattern matches in a path.
func cutPattern(file, pattern string) (rest string, matches bool) {
	for dir := file; ; dir = path.Dir(dir) {
		if matches, _ = path.Match(path.Join("/", pattern), dir); matches || dir == "/" {
			return strings.TrimPrefix(file[len(dir):], "/"), matches
		}
	}
}
