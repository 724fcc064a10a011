package arkcmd

import "testing"

func TestMoveRate(t *testing.T) {
	for text, want := range map[string]int64{ // 0: refused
		"100MiB": 100 << 20, "1.5G": 3 << 29, "200MB/s": 200e6, "64.0 KiB/s": 64 << 10, "1TiB": 1 << 40,
		"": 0, "100": 0, "0MiB": 0, "-1MiB": 0, "63KiB": 0, "2TiB": 0, "1Gb": 0, "NaNMiB": 0,
	} {
		if got, auto, err := parseMoveRate(text); (err == nil && got != want) || auto || (err != nil) != (want == 0) {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestInlineSize(t *testing.T) {
	for text, want := range map[string]int64{ // -1: refused
		"0": 0, "0B": 0, "4096": 4096, "4KiB": 4096, "16KiB": 16 << 10, "1KB": 1000,
		"": -1, "17KiB": -1, "-1": -1, "-1KiB": -1, "off": -1, "99999999999999999999999": -1,
	} {
		if got, auto, err := parseInlineSize(text); auto || (err != nil) != (want < 0) || (err == nil && *got != want) {
			t.Errorf("%q: %v, %v; want %d", text, got, err, want)
		}
	}
}
