package bytesize

import "testing"

func TestParse(t *testing.T) {
	const refused = -1
	for text, want := range map[string]struct{ size, rate int64 }{
		"0": {0, refused}, "100": {100, refused}, "100B": {100, 100}, "1.5G": {3 << 29, 3 << 29}, "2Gi": {2 << 30, 2 << 30},
		"64.0 KiB": {64 << 10, 64 << 10}, "200mb": {200e6, 200e6}, "1Gb": {1e9, refused}, "200MB/s": {refused, 200e6},
		"1PiB": {1 << 50, 1 << 50}, "4096PiB": {refused, refused}, "0.5": {refused, refused}, "-1MiB": {refused, refused},
		"": {refused, refused}, "MiB": {refused, refused}, "1iB": {refused, refused}, "1,5GiB": {refused, refused},
		"1.5": {refused, refused}, "0.5B": {refused, refused},
	} {
		orRefused := func(n int64, err error) int64 {
			if err != nil {
				return refused
			}
			return n
		}
		if size, rate := orRefused(Parse(text)), orRefused(ParseRate(text)); size != want.size || rate != want.rate {
			t.Errorf("%q: size %d and rate %d, want %+v", text, size, rate, want)
		}
	}
}
