package alertmanager

import (
	"net/http"
	"slices"
	"time"
)

// Alertmanager judges alerts and silences by its own clock. An alert that has ended there pages nobody.
// A proxy may have set the Date of a response, so the times that are sent hold by either clock.

// noteClock keeps how far a member's clock is ahead of this machine's, in whole minutes.
func (c *Client) noteClock(member string, res *http.Response) {
	if theirs, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		c.leads.Store(member, time.Until(theirs).Truncate(time.Minute))
	}
}

func (c *Client) leadOf(member string) time.Duration {
	stored, _ := c.leads.Load(member)
	lead, _ := stored.(time.Duration)
	return lead
}

func adjustAlerts(alerts []Alert, lead time.Duration) []Alert {
	alerts = slices.Clone(alerts)
	for i, a := range alerts {
		alerts[i].StartsAt = a.StartsAt.Add(min(lead, 0))
		if isFiring := a.EndsAt.After(time.Now()); isFiring {
			alerts[i].EndsAt = a.EndsAt.Add(max(lead, 0))
		} else {
			alerts[i].EndsAt = a.EndsAt.Add(min(lead, 0))
		}
	}
	return alerts
}

func adjustSilence(x Silence, lead time.Duration) Silence {
	if isNew := x.ID == ""; isNew { // another start would replace the silence
		x.StartsAt = x.StartsAt.Add(min(lead, 0))
	}
	x.EndsAt = x.EndsAt.Add(max(lead, 0))
	return x
}
