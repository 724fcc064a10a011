package supervisor

import (
	"bytes"
	"fmt"
	"io"
	"sync"
)

// prefixer writes whole lines of several processes to one place.
type prefixer struct {
	mu sync.Mutex
	w  io.Writer
}

func (p *prefixer) printf(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(p.w, format, args...)
}

// lineWriter passes on whole lines of one process, with its name in front. Only one goroutine writes to it.
type lineWriter struct {
	out  *prefixer
	name string
	part []byte // of a line that is not whole yet

	// stopping is closed once all servers are told to stop. They miss each other then: their warnings are about nothing
	// else, and left out. Nil: never.
	stopping <-chan struct{}
}

// isNews says whether a line is to be passed on.
func (l *lineWriter) isNews(line []byte) bool {
	select {
	case <-l.stopping:
		return !bytes.Contains(line, []byte(" level=WARN "))
	default:
		return true
	}
}

// maxLine bounds what is kept of a line that does not end.
const maxLine = 64 << 10

// Write implements io.Writer.
func (l *lineWriter) Write(b []byte) (int, error) {
	l.part = append(l.part, b...)
	for {
		end := bytes.IndexByte(l.part, '\n')
		next := end + 1
		if end < 0 {
			if len(l.part) < maxLine {
				return len(b), nil
			}
			end, next = len(l.part), len(l.part)
		}
		if l.isNews(l.part[:end]) {
			l.out.printf("%s | %s\n", l.name, l.part[:end])
		}
		l.part = append(l.part[:0], l.part[next:]...)
	}
}
