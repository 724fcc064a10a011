package supervisor

import (
	"bytes"
	"log"

	"gopherwood/internal/platform/concurrent"
)

// lineWriter passes on whole lines of one process, with its name in front. Only one goroutine writes to it.
type lineWriter struct {
	out  *log.Logger
	name string
	part []byte // of a line that is not whole yet

	// stopping is closed once all servers are told to stop. They miss each other then: their warnings are about nothing
	// else, and left out. Nil: never.
	stopping <-chan struct{}
}

// isNews says whether a line is to be passed on.
func (l *lineWriter) isNews(line []byte) bool {
	return !concurrent.IsClosed(l.stopping) || !bytes.Contains(line, []byte(" level=WARN "))
}

// maxLine bounds what is kept of a line that does not end.
const maxLine = 64 << 10

// Write implements io.Writer.
func (l *lineWriter) Write(b []byte) (int, error) {
	l.part = append(l.part, b...)
	for {
		line, rest, whole := bytes.Cut(l.part, []byte("\n"))
		if !whole && len(line) < maxLine {
			return len(b), nil
		}
		if l.isNews(line) {
			l.out.Printf("%s | %s\n", l.name, line)
		}
		l.part = append(l.part[:0], rest...)
	}
}
