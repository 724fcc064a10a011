package shell

import (
	"fmt"
	"io"
	"time"

	"gopherwood/internal/platform/cliutil"
)

// Progress counts znodes on a terminal while a command takes long. It is for one goroutine.
type Progress struct {
	*cliutil.Progress
	verb  string
	total int64 // 0: unknown
	due   time.Time
}

// NewProgress returns a Progress for the standard error of a command.
func NewProgress(errs io.Writer) *Progress {
	return &Progress{Progress: cliutil.NewProgress(errs, 0), verb: "read", due: time.Now().Add(progressDelay)}
}

// Set says how many nodes are done.
func (p *Progress) Set(nodes int64) {
	if !p.Terminal || time.Now().Before(p.due) {
		return
	}
	line := fmt.Sprintf("%s %d znodes", p.verb, nodes)
	if p.total >= nodes && p.total > 0 {
		line = fmt.Sprintf("%s %d of %d znodes (%d%%)", p.verb, nodes, p.total, 100*nodes/p.total)
	}
	p.Show(line)
	p.due = time.Now().Add(progressInterval)
}
