package shell

import (
	"errors"
	"strings"
	"testing"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Only a request that no server takes by default gets the explanation.
func TestLostWithTooMuchData(t *testing.T) {
	const more = "jute.maxbuffer"
	for _, c := range []struct {
		bytes int
		err   error
		want  bool
	}{{wire.DefaultMaxFrame + 1, zk.ErrConnectionLoss, true}, {100, zk.ErrConnectionLoss, false}, {wire.DefaultMaxFrame + 1, zk.ErrNoNode, false}} {
		got := lostWith(make([]byte, c.bytes), c.err)
		if !errors.Is(got, c.err) || strings.Contains(got.Error(), more) != c.want {
			t.Errorf("%d bytes, %v: %v", c.bytes, c.err, got)
		}
	}
}
