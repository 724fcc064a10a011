package serve

import (
	"bytes"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
)

func TestUnlistedInterfacesAreLogged(t *testing.T) {
	for args, logged := range map[string]bool{"--dns-port=8600": true, "--dns-port=8600 --dns-address=127.0.0.2": false} {
		s, err := resolved(t, strings.Fields(args)...)
		if err != nil {
			t.Fatal(err)
		}
		var log bytes.Buffer
		s.ownAddrs(func() ([]net.Addr, error) { return nil, syscall.EAFNOSUPPORT }, slog.New(slog.NewTextHandler(&log, nil)))
		if strings.Contains(log.String(), "AF_NETLINK") != logged {
			t.Errorf("%s: logged %q", args, log.String())
		}
	}
}
