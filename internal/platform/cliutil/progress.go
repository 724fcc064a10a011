package cliutil

import (
	"cmp"
	"fmt"
	"io"
	"sync"
	"time"
)

// Progress shows how far a command is, and prints messages above that. On a terminal it redraws one line. It is safe
// for concurrent use.
type Progress struct {
	Out      io.Writer
	Terminal bool
	// Interval is the least time between two lines if Out is no terminal. With 0 there are none.
	Interval time.Duration

	mu     sync.Mutex // guards what follows, and Out
	drawn  bool       // the cursor's line shows progress
	last   string     // the last line that went elsewhere than to a terminal
	lastAt time.Time
}

// NewProgress returns a Progress for the standard error of a command.
func NewProgress(out io.Writer, interval time.Duration) *Progress {
	return &Progress{Out: out, Terminal: IsTerminal(out), Interval: interval}
}

// Show replaces the line.
func (p *Progress) Show(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.Terminal:
		columns := cmp.Or(TerminalWidth(p.Out), defaultColumns)
		p.replace(fmt.Sprintf("%.*s", columns-1, line)) // one that wraps could not be erased
		p.drawn = line != ""
	case p.Interval > 0 && line != p.last && time.Since(p.lastAt) >= p.Interval:
		p.replace(line + "\n")
		p.last, p.lastAt = line, time.Now()
	}
}

// Print erases the line, and writes text that ends with a newline.
func (p *Progress) Print(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.replace(text)
}

// Clear erases the line, to make room for other output.
func (p *Progress) Clear() { p.Print("") }

func (p *Progress) replace(text string) {
	if p.drawn {
		p.drawn, text = false, "\r\x1b[K"+text
	}
	fmt.Fprint(p.Out, text)
}
