package arkcmd

import "testing"

func TestMoveRate(t *testing.T) {
	for text, want := range map[string]moveRate{ // 0: refused
		"100MiB": 100 << 20, "1.5G": 3 << 29, "200MB/s": 200e6, "64.0 KiB/s": 64 << 10, "1TiB": 1 << 40,
		"": 0, "100": 0, "0MiB": 0, "-1MiB": 0, "63KiB": 0, "2TiB": 0, "1Gb": 0, "NaNMiB": 0,
	} {
		var got moveRate
		if err := got.Set(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
}
