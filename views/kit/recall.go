package kit

// Recall keeps what was entered at each prompt, oldest first.
type Recall interface {
	Lines(prompt string) []string
	Add(prompt, line string)
}

// Remember adds the text to the history of the input's prompt.
func (i *Input) Remember() {
	if i.theme.Recall != nil && i.altered == nil {
		i.theme.Recall.Add(i.History, i.Value())
	}
}

// Browse shows an earlier or later line for the keys up and down, and reports whether it did. It
// never replaces what the user has typed, so that those keys can then move through the matches.
func (i *Input) Browse(key string) bool {
	if i.theme.Recall == nil || (key != "up" && key != "down") {
		return false
	}

	lines := i.theme.Recall.Lines(i.History)
	if showsRecalled := i.back > 0 && i.back <= len(lines) && i.Value() == lines[len(lines)-i.back]; !showsRecalled {
		if i.back = 0; i.Value() != "" || key == "down" || len(lines) == 0 {
			return false
		}
	}

	if key == "up" {
		i.back = min(i.back+1, len(lines))
	} else {
		i.back--
	}
	if i.SetValue(""); i.back > 0 {
		i.SetValue(lines[len(lines)-i.back])
	}
	return true
}
