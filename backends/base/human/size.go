package human

import (
	"fmt"
	"math"
)

// Size formats bytes in decimal units, as Docker does: "12.3 GB".
func Size(n int64) string {
	switch {
	case n < 0:
		return "unknown"
	case n < 1000:
		return fmt.Sprintf("%d B", n)
	}

	amount := float64(n) / 1000
	unit := 0
	for amount >= 999.95 {
		amount /= 1000
		unit++
	}
	return fmt.Sprintf("%.1f %cB", amount, "kMGTPE"[unit])
}

// ShortSize formats bytes for a narrow column, in binary units, as df -h does. It adds a decimal to a
// number that has fewer than leastDigits digits: "3.4G" and "12G" for 2, "12.3G" for 3.
func ShortSize(n int64, leastDigits int) string {
	amount := float64(n)
	unit := 0
	for amount >= 999.5 {
		amount /= 1024
		unit++
	}

	decimals := 0
	if unit > 0 && amount < math.Pow10(leastDigits-1)-0.05 {
		decimals = 1
	}
	return fmt.Sprintf("%.*f%c", decimals, amount, "BKMGTPE"[unit])
}
