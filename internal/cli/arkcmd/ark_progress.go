package arkcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"gopherwood/internal/ark/transfer"
	"gopherwood/internal/cli/cliutil"
)

const (
	progressInterval   = 200 * time.Millisecond
	progressBarColumns = 12
	progressColumns    = 80 // of a terminal that reports no width
)

// copyDisplay prints the messages of a copy, and keeps a progress bar below them.
type copyDisplay struct {
	mu    sync.Mutex // guards what follows
	out   io.Writer
	drawn bool // the cursor's line has a bar
}

// print escapes the message, which contains file names.
func (d *copyDisplay) print(prefix string, err error) {
	text := strings.ReplaceAll(err.Error(), context.DeadlineExceeded.Error(), "timed out")
	d.replaceBar("gopherwood: " + prefix + cliutil.Printable(text) + "\n")
}

// showProgress draws the bar until stop is called.
func (d *copyDisplay) showProgress(p *transfer.Progress) (stop func()) {
	done := make(chan struct{})
	var drawing sync.WaitGroup
	drawing.Go(func() {
		for start := time.Now(); ; {
			select {
			case <-done:
				d.replaceBar("")
				return
			case <-time.After(progressInterval):
				line := copyProgressLine(p, time.Since(start))
				d.replaceBar(line[:min(len(line), d.columns()-1)])
			}
		}
	})
	return func() {
		close(done)
		drawing.Wait()
	}
}

// replaceBar erases the bar and writes text, which is the new bar unless it ends its line.
func (d *copyDisplay) replaceBar(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	erase := ""
	if d.drawn {
		erase = "\r\x1b[K"
	}
	fmt.Fprint(d.out, erase+text)
	d.drawn = text != "" && !strings.HasSuffix(text, "\n")
}

func (d *copyDisplay) columns() int {
	if f, ok := d.out.(*os.File); ok {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil && width > 0 {
			return width
		}
	}
	return progressColumns
}

// copyProgressLine is empty until something has been copied, and has a bar once the total is known.
func copyProgressLine(p *transfer.Progress, elapsed time.Duration) string {
	bytes, total, files := p.Bytes.Load(), p.TotalBytes.Load(), p.Files.Load()
	if bytes == 0 && files == 0 {
		return ""
	}
	line := bytesOf(uint64(bytes))
	if total > 0 && bytes <= total {
		bar := strings.Repeat("=", int(progressBarColumns*bytes/total))
		line = fmt.Sprintf("[%-*s] %3d%%  %s of %s", progressBarColumns, bar, 100*bytes/total, line, bytesOf(uint64(total)))
	}
	line += fmt.Sprintf("  %s/s", bytesOf(uint64(float64(bytes)/elapsed.Seconds())))
	if all := p.TotalFiles.Load(); all > 1 {
		line += fmt.Sprintf("  %d of %d files", files, all)
	}
	return line
}
