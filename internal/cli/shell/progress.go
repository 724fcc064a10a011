package shell

import (
	"fmt"
	"io"
	"time"

	"gopherwood/internal/cli/cliutil"
)

// Progress keeps one line on a terminal up to date while a command takes long. It writes nothing anywhere else. It is
// for one goroutine.
type Progress struct {
	out   io.Writer // nil: no terminal
	verb  string
	total int64 // 0: unknown
	due   time.Time
	drawn bool
}

// NewProgress returns a Progress for the standard error of a command.
func NewProgress(errs io.Writer) *Progress {
	p := &Progress{verb: "read", due: time.Now().Add(progressDelay)}
	if cliutil.IsTerminal(errs) {
		p.out = errs
	}
	return p
}

// Set says how many nodes are done.
func (p *Progress) Set(nodes int64) {
	if p.out == nil || time.Now().Before(p.due) {
		return
	}
	line := fmt.Sprintf("%s %d znodes", p.verb, nodes)
	if p.total >= nodes && p.total > 0 {
		line = fmt.Sprintf("%s %d of %d znodes (%d%%)", p.verb, nodes, p.total, 100*nodes/p.total)
	}
	fmt.Fprint(p.out, eraseLine+line)
	p.due, p.drawn = time.Now().Add(progressInterval), true
}

// Clear removes the line, to make room for output.
func (p *Progress) Clear() {
	if p.drawn {
		fmt.Fprint(p.out, eraseLine)
	}
	p.drawn = false
}

const eraseLine = "\r\x1b[K"
