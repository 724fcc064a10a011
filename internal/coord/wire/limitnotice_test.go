package wire_test

import (
	"encoding/binary"
	"strings"
	"testing"

	"gopherwood/internal/coord/wire"
)

func TestParseLimitNotice(t *testing.T) {
	notice := string(wire.AppendLimitNotice(nil, "maxCnxns=5"))
	for _, c := range []struct {
		received, why string
		ok            bool
	}{
		{notice, "maxCnxns=5", true},
		{notice[:len(notice)-3], "maxCnxns", true},
		{notice[:wire.FrameHeaderSize+1], "", true},
		{notice[:wire.FrameHeaderSize], "", false},
		{"", "", false},
		{notice[:wire.FrameHeaderSize] + "\x00\x00\x00\x00", "", false}, // a connect response of that length
		{"\x00\x00\x00\x25" + notice[wire.FrameHeaderSize:], "", false},
		{"imok\n", "", false},
	} {
		if why, ok := wire.ParseLimitNotice([]byte(c.received)); why != c.why || ok != c.ok {
			t.Errorf("%q: %q, %t", c.received, why, ok)
		}
	}
}

// A client would take a whole frame for the expiry of its session.
func TestLimitNoticeIsNeverAWholeFrame(t *testing.T) {
	for _, length := range []int{0, 999, 1 << 16} {
		notice, ok := strings.CutPrefix(string(wire.AppendLimitNotice([]byte("before"), strings.Repeat("x", length))), "before")
		if announced := int(binary.BigEndian.Uint32([]byte(notice))); !ok || len(notice) >= wire.FrameHeaderSize+announced {
			t.Errorf("a reason of %d bytes: %d bytes of a frame of %d", length, len(notice), announced)
		}
	}
}
