package arkcmd

import (
	"strconv"
	"strings"
	"testing"
)

func TestInvalidAddressesAreQuotedAsGiven(t *testing.T) {
	for _, given := range []string{"http://a:7400", "http://a", "https://a:7402/", "a/dir", "a:7400:/dir", "[::1", ":7400", "a:0", ""} {
		_, err := arkAddr(given)
		if err == nil || !strings.Contains(err.Error(), strconv.Quote(given)) || strings.Contains(err.Error(), "URL") != strings.HasPrefix(given, "http") {
			t.Errorf("%q: %v", given, err)
		}
	}
	for given, want := range map[string]string{"a": "a:7400", "a:1": "a:1", "::1": "[::1]:7400", "[::1]:1": "[::1]:1"} {
		if got, err := arkAddr(given); got != want {
			t.Errorf("%q: %q, %v; want %q", given, got, err, want)
		}
	}
}
