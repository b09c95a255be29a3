package kit

import (
	"slices"
	"strings"
)

// CutApart shortens unstyled texts with cut. Those that would then look alike lose what they share instead.
func CutApart(texts []string, width int, tail string, cut func(text string, width int, tail string) string) []string {
	short := make([]string, len(texts))
	alike := map[string][]int{}
	for i, text := range texts {
		if short[i] = cut(text, width, tail); short[i] != text {
			alike[short[i]] = append(alike[short[i]], i)
		}
	}

	for _, group := range alike {
		var whole []string
		for _, i := range group {
			whole = append(whole, texts[i])
		}
		for n, text := range showDifferences(whole, width, tail) {
			short[group[n]] = text
		}
	}
	return short
}

// showDifferences keeps the start of each text, and goes on where they differ. It returns nil if they do
// not differ, or if there is no room for that.
func showDifferences(texts []string, width int, tail string) []string {
	const leastWidth = 6
	first, last := slices.Min(texts), slices.Max(texts)
	if first == last || width < leastWidth {
		return nil
	}

	shared := 0
	for shared < len(first) {
		size, _ := unit(first[shared:])
		if !strings.HasPrefix(last, first[:shared+size]) {
			break
		}
		shared += size
	}
	if word := strings.LastIndexAny(first[:shared], "-_./: ") + 1; shared-word < width/4 {
		shared = word
	}

	longest := 0
	rests := make([]string, len(texts))
	for i, text := range texts {
		rests[i] = text[shared:]
		longest = max(longest, Width(rests[i]))
	}

	head := Cut(first[:shared], max(width/4, width-longest-Width(tail), 1), "") + tail
	rests = CutApart(rests, width-max(1, Width(head)), tail, Middle)
	for i := range rests {
		rests[i] = head + rests[i]
	}
	return rests
}
