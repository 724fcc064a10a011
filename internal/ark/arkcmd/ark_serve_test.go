package arkcmd

import (
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"gopherwood/internal/platform/sock/socktest"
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

func TestPackagedExamples(t *testing.T) {
	text, err := os.ReadFile("../../../packaging/files/gopherwood-ark.default")
	examples := regexp.MustCompile(`(?m)^#GOPHERWOOD_ARK_ARGS="(.*)"$`).FindAllStringSubmatch(string(text), -1)
	if len(examples) == 0 {
		t.Fatal("no examples:", err)
	}
	for _, example := range examples {
		var s arkServeFlags
		if err := s.command().ParseFlags(strings.Fields(example[1])); err != nil {
			t.Fatal(err)
		}
		if c, err := s.config(); err != nil || c.Masters[2] != "b.example.org:7400" {
			t.Errorf("%s: %v, %v", example[0], c.Masters, err)
		}
	}
}

func TestLocalServers(t *testing.T) {
	port, err := socktest.FreePort() // no other test takes it after the listener is closed
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
	if err != nil {
		t.Fatal(err)
	}
	dir, standalone := t.TempDir(), l.Addr().String()
	if err := publishServers(dir, map[uint16]string{1: "a:7400", 2: "b:7400"}); err != nil {
		t.Fatal(err)
	}
	if got := localServers(dir, standalone); got != standalone {
		t.Errorf("beside a standalone server: %q", got)
	}
	l.Close()
	if got := localServers(dir, standalone); got != "a:7400,b:7400" {
		t.Errorf("on a member: %q", got)
	}
	if got := localServers(t.TempDir(), standalone); got != standalone {
		t.Errorf("without the service: %q", got)
	}
}
