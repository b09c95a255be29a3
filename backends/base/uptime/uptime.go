// Package uptime finds out when this machine booted.
package uptime

import "time"

// BootedAt returns the zero time if that is unknown.
func BootedAt() time.Time {
	age, err := read()
	if err != nil || age < 0 {
		return time.Time{}
	}
	return time.Now().Add(-age)
}
