package arkcmd

import (
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestRestartsThatDoNotHelpBackOff(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		want := []float64{0, 0, 1, 2, 4, 8, 16, 32, 60, 60, 0}
		var pauses []float64
		ended := time.Now()
		err := keepRestarting(t.Context(), slog.New(slog.DiscardHandler), func() error {
			switch pauses = append(pauses, time.Since(ended).Seconds()); len(pauses) {
			case len(want) - 1:
				time.Sleep(lastingRun)
			case len(want):
				return io.EOF
			}
			ended = time.Now()
			return nil
		})
		if err != io.EOF || !slices.Equal(pauses, want) {
			t.Errorf("pauses of %v seconds, %v", pauses, err)
		}
	})
}
