package dockerfile

import (
	"regexp"
	"strings"
)

// ReplaceImage returns the text with another image in place of a name. Unlike --build-context, that works
// with every builder. It reports false if only that flag can do it, as for the name of a stage.
func (f *File) ReplaceImage(name, image string) (text string, isReplaced bool) {
	lines := strings.SplitAfter(f.text, "\n")
	for _, s := range f.stages {
		for _, from := range s.sources() {
			if from.stage != nil || Familiar(from.name) != name {
				continue
			}
			if isReplaced = from.replaceIn(lines[from.line.StartLine-1:from.line.EndLine], image); !isReplaced {
				return "", false
			}
		}
	}
	return strings.Join(lines, ""), isReplaced
}

// replaceIn changes the first mention in the lines of an instruction.
func (from source) replaceIn(lines []string, image string) bool {
	before := `(?i:from)=["']?`
	if strings.EqualFold(from.line.Value, "FROM") {
		before = `(?:^|\s)`
	}
	mention, err := regexp.Compile(before + `(` + regexp.QuoteMeta(from.written) + `)(?:$|[\s,"'\\])`)
	if err != nil { // it is not UTF-8
		return false
	}

	for i, line := range lines {
		isComment := strings.HasPrefix(strings.TrimSpace(line), "#")
		if at := mention.FindStringSubmatchIndex(line); at != nil && !isComment {
			lines[i] = line[:at[2]] + image + line[at[3]:]
			return true
		}
	}
	return false
}
