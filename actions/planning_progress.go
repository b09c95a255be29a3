package actions

import "context"

type planningKey struct{}

// WatchPlanning returns a context in which a slow plan reports how far it is.
func WatchPlanning(ctx context.Context, report func(text string)) context.Context {
	return context.WithValue(ctx, planningKey{}, report)
}

// ReportPlanning does nothing if nobody watches.
func ReportPlanning(ctx context.Context, text string) {
	if report, watched := ctx.Value(planningKey{}).(func(string)); watched {
		report(text)
	}
}
