package impact

import (
	"slices"

	"ringside/backends/fleet"
)

// FoundSilent is the Detail of an effect whose step first proves that nothing answers on this host.
type FoundSilent string

// WithoutSilence drops the losses that only repeat that those hosts do not answer.
func WithoutSilence(f *fleet.Fleet, losses []Loss, silent []FoundSilent) []Loss {
	isSilent := func(host string) bool { return slices.Contains(silent, FoundSilent(host)) }

	return slices.DeleteFunc(losses, func(l Loss) bool {
		switch l.ID {
		case "containers/unread":
			return isSilent(l.Subject)
		case "partitions/unknown":
			return len(l.affects) == 1 && isSilent(l.affects[0])
		case "services/unknown":
			service, _ := f.Service(l.Subject)
			return slices.ContainsFunc(f.WithEnginesPlaced().Engines, func(e fleet.Engine) bool { return isSilent(e.Host) && slices.Contains(service.Engines, e.Name) })
		}
		return false
	})
}
