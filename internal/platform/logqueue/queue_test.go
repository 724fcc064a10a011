package logqueue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// delayedQueue returns a queue whose output calls delay before each write.
func delayedQueue(delay func()) (*Queue, *bytes.Buffer) {
	var got bytes.Buffer
	return &Queue{out: writerFunc(func(p []byte) (int, error) { delay(); return got.Write(p) })}, &got
}

const (
	lineBytes = 1024
	capacity  = maxQueuedBytes / lineBytes
)

func writeNumbered(w io.Writer, lines int) {
	for i := range lines {
		fmt.Fprintf(w, "%-*d\n", lineBytes-1, i)
	}
}

// checkNumbered checks that each line of writeNumbered is in its place, or is counted by a warning in that place.
func checkNumbered(t *testing.T, q *Queue, got string, lines int) {
	t.Helper()
	var next, reported int
	for line := range strings.Lines(got) {
		n := 1
		if _, count, isWarning := strings.Cut(line, " lines="); isWarning {
			_, _ = fmt.Sscan(count, &n)
			reported += n
		} else if line = strings.TrimSpace(line); line != fmt.Sprint(next) {
			t.Fatalf("got line %s, want %d", line, next)
		}
		next += n
	}
	if counted := int(q.dropped.Load()); next != lines || reported != counted {
		t.Errorf("%d of %d lines are accounted for; %d drops were reported, %d counted", next, lines, reported, counted)
	}
}

func TestLineIsWrittenBeforeWriteReresume(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		q, got := delayedQueue(func() { time.Sleep(waitBudget / 3) })
		for range 5 {
			writeNumbered(q, 2)
			checkNumbered(t, q, got.String(), 2)
			got.Reset()
			time.Sleep(waitPeriod)
		}
	})
}

func TestBurstIsNeitherSlowedNorLost(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		q, got := delayedQueue(func() { time.Sleep(3 * time.Millisecond) })
		began := time.Now()
		writeNumbered(q, capacity)
		waited := time.Since(began)
		if q.flush(); waited > waitBudget || q.dropped.Load() != 0 {
			t.Errorf("waited %v and dropped %d lines", waited, q.dropped.Load())
		}
		checkNumbered(t, q, got.String(), capacity)
	})
}

func TestBlockedOutput(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		resume := make(chan struct{})
		q, got := delayedQueue(func() { <-resume })
		writeNumbered(q, 1+capacity+7)
		close(resume)
		if synctest.Wait(); q.dropped.Load() != 7 {
			t.Errorf("dropped %d lines, want 7", q.dropped.Load())
		}
		checkNumbered(t, q, got.String(), 1+capacity+7)
	})
}

func TestFlushMakesRoomForTheFatalError(t *testing.T) {
	for name, delay := range map[string]func(began time.Time){
		"slow":    func(time.Time) { time.Sleep(stallTimeout / 10) },
		"blocked": func(began time.Time) { time.Sleep(stallTimeout*3/2 - time.Since(began)) },
	} {
		virtualtime.Test(t, func(t *testing.T) {
			began := time.Now()
			q, got := delayedQueue(func() { delay(began) })
			writeNumbered(q, 2*capacity)
			q.flush()
			fmt.Fprintln(q, "fatal")
			q.flush()
			before, found := strings.CutSuffix(got.String(), "fatal\n")
			if took := time.Since(began); !found || took > flushTimeout+stallTimeout {
				t.Errorf("%s output: the exit took %v; the error was written: %v", name, took, found)
			}
			checkNumbered(t, q, before, 2*capacity)
		})
	}
}

func TestFullDisk(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var got bytes.Buffer
		size := 3
		q := &Queue{out: writerFunc(func(p []byte) (int, error) {
			if n, _ := got.Write(p[:min(len(p), size-got.Len())]); n < len(p) {
				return n, syscall.ENOSPC
			}
			return len(p), nil
		})}
		q.UseJSON()
		fmt.Fprintln(q, "first")
		fmt.Fprintln(q, "second")
		size = 1000
		fmt.Fprintln(q, "third")
		lines := strings.Split(got.String(), "\n")
		var warning struct{ Lines int }
		if len(lines) != 4 || json.Unmarshal([]byte(lines[1]), &warning) != nil || warning.Lines != 2 {
			t.Errorf("got %q, want a torn line, a warning about two lines, and the third line", lines)
		}
	})
}

func TestReplaceBlockedWriter(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		resume := make(chan struct{})
		defer close(resume)
		var got bytes.Buffer
		q := &Queue{out: writerFunc(func(p []byte) (int, error) {
			if string(p) == "blocked\n" {
				<-resume
				return len(p), nil
			}
			return got.Write(p)
		})}
		fmt.Fprintln(q, "blocked")
		q.flush()
		q.replaceWriter()
		writeNumbered(q, 3)
		q.flush()
		checkNumbered(t, q, got.String(), 3)
	})
}
