package bound

import "bytes"

// longestLine is where a LineWriter cuts a line.
const longestLine = 16 << 10

// LineWriter passes on each line that is written to it, without its line break. It is not safe for
// concurrent use.
type LineWriter struct {
	Line  func(string)
	begun []byte
}

func (w *LineWriter) Write(text []byte) (int, error) {
	for part := range bytes.Lines(text) {
		part, ended := bytes.CutSuffix(part, []byte("\n"))
		w.begun = append(w.begun, part[:min(len(part), longestLine-len(w.begun))]...)
		if ended {
			w.endLine()
		}
	}
	return len(text), nil
}

// Flush passes on a last line that has no line break.
func (w *LineWriter) Flush() {
	if len(w.begun) > 0 {
		w.endLine()
	}
}

func (w *LineWriter) endLine() {
	if len(w.begun) == longestLine {
		w.begun = append(w.begun, " ..."...)
	}
	w.Line(string(bytes.TrimSuffix(w.begun, []byte("\r"))))
	w.begun = w.begun[:0]
}
