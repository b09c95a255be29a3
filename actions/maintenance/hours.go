package maintenance

import (
	"errors"
	"strings"
	"time"
)

// hours is the time of day in which waves may start. The zero value allows any time.
type hours struct {
	From string `json:"from"` // "22:00"
	To   string `json:"to"`
}

const clock = "15:04"

func parseHours(text string) (hours, error) {
	first, last, _ := strings.Cut(text, "-")
	from, err := time.Parse(clock, first)
	to, err2 := time.Parse(clock, strings.Replace(last, "24:00", "00:00", 1))
	if err != nil || err2 != nil || from.Equal(to) {
		return hours{}, errors.New("it must be two different times of day, such as 22:00-06:00")
	}
	return hours{from.Format(clock), to.Format(clock)}, nil
}

func (h hours) allow(t time.Time) bool {
	now := t.Format(clock)
	if h.From < h.To {
		return h.From <= now && now < h.To
	}
	return h.From <= now || now < h.To
}

func (h hours) String() string { return h.From + "-" + h.To }
