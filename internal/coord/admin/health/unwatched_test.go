package health

import (
	"io"
	"net"
	"testing"

	"gopherwood/internal/coord/admin/adminserver"
)

func TestProbeUnwatched(t *testing.T) {
	s := &adminserver.Migration{}
	for i, mode := range []string{"observer", "leader"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		go func() {
			if nc, err := l.Accept(); err == nil {
				_, _ = io.ReadFull(nc, make([]byte, len("srvr")))
				_, _ = io.WriteString(nc, "Zookeeper version: 3.8.0\nMode: "+mode+"\n")
				nc.Close()
			}
		}()
		s.Unwatched = append(s.Unwatched, adminserver.Rival{ID: uint64(i + 1), Addr: l.Addr().String()})
	}
	if ProbeUnwatched(t.Context(), s); len(s.Rivals) != 1 || s.Rivals[0].ID != 2 || len(s.Unwatched) != 2 {
		t.Errorf("rivals %v, unwatched %v", s.Rivals, s.Unwatched)
	}
}
