package arkcmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"gopherwood/internal/ark/client/transfer"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
)

const (
	progressInterval   = 200 * time.Millisecond
	progressBarColumns = 12
)

// printCopyMessage escapes the message, which contains file names.
func printCopyMessage(display *cliutil.Progress, prefix string, err error) {
	text := strings.ReplaceAll(err.Error(), context.DeadlineExceeded.Error(), "timed out")
	display.Print("gopherwood: " + prefix + cliutil.Printable(text) + "\n")
}

// showCopyProgress draws the bar until stop is called.
func showCopyProgress(display *cliutil.Progress, p *transfer.Progress) (stop func()) {
	return concurrent.Start(func(ctx context.Context) {
		for start := time.Now(); concurrent.Sleep(ctx, progressInterval); {
			display.Show(copyProgressLine(p, time.Since(start)))
		}
		display.Clear()
	})
}

// copyProgressLine is empty until something has been copied, and has a bar once the total is known.
func copyProgressLine(p *transfer.Progress, elapsed time.Duration) string {
	bytes, total, files := p.Bytes.Load(), p.TotalBytes.Load(), p.Files.Load()
	if bytes == 0 && files == 0 {
		return ""
	}
	line := bytesOf(bytes)
	if total > 0 && bytes <= total {
		bar := strings.Repeat("=", int(progressBarColumns*bytes/total))
		line = fmt.Sprintf("[%-*s] %3d%%  %s of %s", progressBarColumns, bar, 100*bytes/total, line, bytesOf(total))
	}
	line += fmt.Sprintf("  %s/s", bytesOf(float64(bytes)/elapsed.Seconds()))
	if all := p.TotalFiles.Load(); all > 1 {
		line += fmt.Sprintf("  %d of %d files", files, all)
	}
	return line
}
