package kit

import "ringside/backends/base/logline"

// levels returns a styled span for the first word of a log's line that names a level.
func levels(t *Theme, text string) []span {
	switch level, from, to := logline.FindLevelWord(text); level {
	case logline.Error:
		return []span{{from, to, t.Bad}}
	case logline.Warning:
		return []span{{from, to, t.Warn}}
	}
	return nil
}
