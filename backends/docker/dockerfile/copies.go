package dockerfile

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
)

// CopiedPatterns returns what COPY and ADD take from the context, in any stage. Variables are not filled in.
func (f *File) CopiedPatterns() (patterns []string) {
	for _, s := range f.stages {
		for _, line := range s.lines {
			if !line.isCopy() || line.valuesOf("--from") != nil {
				continue
			}
			for word := line.Next; word.Next != nil; word = word.Next {
				patterns = append(patterns, strings.Trim(word.Value, `"`))
			}
		}
	}
	return patterns
}

// ContextPatterns is like CopiedPatterns, and also reports whether the build is known to read nothing else there.
func (f *File) ContextPatterns() (patterns []string, isComplete bool) {
	patterns = f.CopiedPatterns()
	isIndirect := func(pattern string) bool { return strings.Contains(pattern, "$") || strings.Contains(pattern, "**") }
	isComplete = !f.isForeign && f.stages != nil && !slices.ContainsFunc(patterns, isIndirect)

	for _, s := range f.stages {
		for _, line := range s.lines {
			for _, mount := range line.valuesOf("--mount") {
				options := readOptions(mount)
				if cmp.Or(options["type"], "bind") == "bind" && options["from"] == "" {
					isComplete = false
				}
			}
		}
	}
	return patterns, isComplete
}

func (line instruction) isCopy() bool { return line.verb == "COPY" || line.verb == "ADD" }

// tree has the files that are being followed, by their paths in a stage.
type tree[T any] struct {
	dir   string
	files map[string]T
}

// TraceCopies returns those of some files that FROM, COPY and ADD bring into the image, by their paths
// there. inputs has them by their full paths in each image or named context; "" is the main context.
func TraceCopies[T any](f *File, inputs map[string]map[string]T) map[string]T {
	trees := map[*stage]tree[T]{}
	for _, s := range f.stages {
		current := tree[T]{cmp.Or(trees[s.from.stage].dir, "/"), map[string]T{}}
		maps.Copy(current.files, trees[s.from.stage].files)
		if s.from.name != "" {
			maps.Copy(current.files, inputs[Familiar(s.from.name)])
		}

		for _, line := range s.lines {
			if line.verb == "WORKDIR" {
				current.dir = current.resolve(line.words[0])
			} else if line.isCopy() {
				name := cmp.Or(line.valuesOf("--from")...)
				files, isInput := inputs[Familiar(name)]
				if !isInput {
					files = trees[f.findStage(name)].files
				}
				current.copyFrom(files, line.words, line.valuesOf("--exclude"))
			}
		}
		trees[s] = current
	}
	return trees[f.finalStage()].files
}

func (s tree[T]) resolve(name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join(s.dir, name)
}

func (s tree[T]) copyFrom(files map[string]T, words, excluded []string) {
	patterns, destination := words[:len(words)-1], words[len(words)-1]
	isDirectory := strings.HasSuffix(destination, "/") || s.resolve(destination) == s.dir

	for at, file := range files {
		for _, pattern := range patterns {
			rest, isCopied := cutPattern(at, pattern)
			if rest == "" && isDirectory {
				rest = path.Base(at)
			}
			if isExcluded, _ := patternmatcher.MatchesOrParentMatches(rest, excluded); isCopied && !isExcluded {
				s.files[path.Join(s.resolve(destination), rest)] = file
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
