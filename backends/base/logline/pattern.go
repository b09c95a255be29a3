package logline

import "strings"

// Pattern is a line with its numbers and IDs taken out.
type Pattern struct {
	Key    string // the same for lines that differ only in those
	values []string
}

const (
	blank         = "\x00"
	patternWithin = 400 // bytes; of a longer line, only the start counts
)

// PatternOf takes out each word that has a digit, except the status of a request.
func PatternOf(text string) (p Pattern) {
	text = strings.ToValidUTF8(text[:min(len(text), patternWithin)], "")

	var key strings.Builder
	for i := 0; i < len(text); {
		end := findWordEnd(text, i)
		word := text[i:end]
		if strings.ContainsAny(word, "0123456789") && !isStatus(word, text[:i]) {
			key.WriteString(blank)
			p.values = append(p.values, word)
		} else {
			key.WriteString(word)
		}
		i = end
	}
	p.Key = key.String()
	return p
}

// findWordEnd takes any other byte for a word of its own. 10.0.0.1, 0.25 and a UUID are one word each.
func findWordEnd(text string, from int) int {
	isPart := func(i int) bool { return i < len(text) && (isLetter(text[i]) || isDigit(text[i])) }
	if !isPart(from) {
		return from + 1
	}
	if uuid := text[from:min(len(text), from+36)]; len(uuid) == 36 && strings.Count(uuid, "-") == 4 && strings.Trim(uuid, "0123456789abcdefABCDEF-") == "" {
		return from + len(uuid)
	}

	end := from
	for isPart(end) {
		end++
		joinsNumbers := end+1 < len(text) && text[end] == '.' && isDigit(text[end-1]) && isDigit(text[end+1])
		if joinsNumbers {
			end++
		}
	}
	return end
}

// isStatus knows `" 504`, `HTTP/1.0 504`, `status=504`, and HAProxy's `0/0/0/-1/5001 504`.
func isStatus(word, before string) bool {
	if len(word) != 3 || word < "100" || word > "599" || !isDigit(word[1]) || !isDigit(word[2]) {
		return false
	}
	if strings.HasSuffix(strings.TrimRight(before, `=": `), "status") {
		return true
	}
	before, isApart := strings.CutSuffix(before, " ")
	last := before[strings.LastIndexByte(before, ' ')+1:]
	return isApart && (strings.HasSuffix(last, `"`) || strings.HasPrefix(last, "HTTP/") || strings.Count(last, "/") == 4 && isDigit(last[len(last)-1]))
}

// Merge forgets the values in which another line of the same Key differs.
func (p *Pattern) Merge(other Pattern) {
	for i, value := range other.values {
		if p.values[i] != value {
			p.values[i] = "#"
		}
	}
}

// String has # for each value that has varied.
func (p Pattern) String() string {
	var b strings.Builder
	for i, part := range strings.Split(p.Key, blank) {
		b.WriteString(part)
		if i < len(p.values) {
			b.WriteString(p.values[i])
		}
	}
	return b.String()
}
