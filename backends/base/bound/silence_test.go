package bound

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSilence(t *testing.T) {
	for answers, want := range map[int]time.Duration{0: 5 * time.Second, 3: 17 * time.Second, 20: 30 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			outer, cancel := Silence(t.Context(), 5*time.Second)
			defer cancel()
			inner, cancel := Silence(outer, time.Minute)
			defer cancel()

			began := time.Now()
			for i := range answers {
				defer time.AfterFunc(time.Duration(i+1)*4*time.Second, func() { Progress(inner) }).Stop()
			}
			<-inner.Done()
			if got := time.Since(began); got != want || !errors.Is(context.Cause(inner), context.DeadlineExceeded) {
				t.Errorf("with %d answers: got %v after %v, want a timeout after %v", answers, context.Cause(inner), got, want)
			}
		})
	}
}
