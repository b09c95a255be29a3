package series

import (
	"math"
	"strconv"
	"strings"
)

// Format returns a value in three digits or fewer: "4.2 ms", "310 MB/s". A gap is "-".
func (u Unit) Format(v float64) string {
	switch {
	case math.IsNaN(v):
		return "-"
	case u == Percent:
		return digits(v) + " %"
	case u == Watts:
		return digits(v) + " W"
	case u == Seconds && v < 0.9995:
		return digits(1000*v) + " ms"
	case u == Seconds:
		return digits(v) + " s"
	}

	prefix := ""
	for _, next := range []string{"k", "M", "G", "T"} {
		if v >= 999.5 {
			v /= 1000
			prefix = next
		}
	}
	return digits(v) + map[Unit]string{Bytes: " " + prefix + "B", BytesPerSecond: " " + prefix + "B/s", PerSecond: prefix + "/s", Count: prefix}[u]
}

func digits(v float64) string {
	switch {
	case v >= 9.95:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case v > 0 && v < 0.1: // one error in a minute must not look like none
		return strconv.FormatFloat(max(v, 0.01), 'f', 2, 64)
	}
	return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0")
}
