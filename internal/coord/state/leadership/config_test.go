package leadership

import (
	"strings"
	"testing"
)

// TestDefaultElectionPort: a server that has seen the default published corrects it, and one that starts later does not.
func TestDefaultElectionPort(t *testing.T) {
	for startedMs, want := range map[int64]int{500: 4000, 60_000: 3888} {
		s := newStage(t)
		s.l.opts.StartedMs = startedMs
		for _, line := range []string{
			"at 1000", "members 1=a:2888 2=b:2888 3=d:2888", "lead 1", "at 20000", "follow",
			"configured server.1=a:2888:3888 server.2=b:2888:3888 server.3=d:2888:4000", "at 60000", "lead 2", "at 80000",
		} {
			s.run(strings.Fields(line))
		}
		if c := s.l.config(); c.lines[3].ElectionPort() != want {
			t.Errorf("started at %d ms: %q, want port %d", startedMs, c.text, want)
		}
	}
}
