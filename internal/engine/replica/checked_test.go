package replica

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/offline"
)

// lines keeps every command. Its hooks replace how a snapshot is written and read.
type lines struct {
	write   func(w io.Writer, items []string) (int64, error)
	restore func(r io.Reader) error
	onClose func()

	mu    sync.Mutex
	items []string
}

func (l *lines) Apply(c Command) any {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.items = append(l.items, string(c.Data))
	return nil
}

func (l *lines) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.items)
}

func (l *lines) View() (View, error) { return linesView{l, l.all()}, nil }

func (l *lines) Restore(r io.Reader) error {
	if l.restore != nil {
		return l.restore(r)
	}
	b, err := io.ReadAll(r)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.items = strings.Fields(string(b))
	return err
}

type linesView struct {
	l     *lines
	items []string
}

func (v linesView) Close() {
	if v.l.onClose != nil {
		v.l.onClose()
	}
}

func (v linesView) WriteTo(w io.Writer) (int64, error) {
	if v.l.write != nil {
		return v.l.write(w, v.items)
	}
	return strings.NewReader(strings.Join(v.items, "\n")).WriteTo(w)
}

func propose(t *testing.T, r *Replica, n int) (want []string) {
	t.Helper()
	for i := range n {
		want = append(want, fmt.Sprintf("command-%020d", i))
		if err := r.Propose([]byte(want[i]), nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := drain(t, r); err != nil {
		t.Fatal(err)
	}
	return want
}

func wantAfterRestart(t *testing.T, dir string, want []string) {
	t.Helper()
	l := &lines{}
	if err := startAlone(t, dir, l).Sync(within(t)); err != nil || !slices.Equal(l.all(), want) {
		t.Errorf("%d of %d commands after a restart: %v", len(l.all()), len(want), err)
	}
}

func TestIgnoredWriteErrorCommitsNoSnapshot(t *testing.T) {
	dir, halfway, l := t.TempDir(), make(chan struct{}), &lines{}
	r := startAlone(t, dir, l)
	l.write = func(w io.Writer, items []string) (int64, error) {
		b := bufio.NewWriter(w)
		defer b.Flush()
		for i, item := range items {
			if i == len(items)/2 {
				close(halfway)
				<-r.Done()
			}
			fmt.Fprintln(b, item)
		}
		return 0, nil
	}
	want := propose(t, r, 1000)
	go r.Snapshot(t.Context())
	receive(t, halfway)
	r.Close()
	wantAfterRestart(t, dir, want)
}

func TestWriteAfterReturnSetsTheSnapshotAside(t *testing.T) {
	for _, async := range []bool{false, true} { // the view is closed after the commit, or before
		dir, l := t.TempDir(), &lines{}
		var b *bufio.Writer
		l.write = func(w io.Writer, items []string) (int64, error) {
			b = bufio.NewWriter(w)
			for _, item := range items {
				fmt.Fprintln(b, item)
			}
			return 0, nil
		}
		l.onClose = func() { b.Flush() }
		r, err := Start(Config{Dir: dir, ServerID: 1, AsyncApply: async, Tick: 5 * time.Millisecond, Logger: slog.New(slog.DiscardHandler)}, l)
		if err != nil {
			t.Fatal(err)
		}
		want := propose(t, r, 1000)
		_ = r.Snapshot(within(t))
		receive(t, r.Done())
		if r.Close(); !errors.Is(r.Err(), fsm.ErrUsedAfterReturn) {
			t.Errorf("it has stopped with %v", r.Err())
		}
		wantAfterRestart(t, dir, want)
	}
}

func TestLateFirstWriteFailsTheBackup(t *testing.T) {
	kept := make(chan io.Writer, 1)
	r, err := Start(Config{Dir: t.TempDir(), ServerID: 1, Tick: 100 * time.Millisecond, Logger: slog.New(slog.DiscardHandler)},
		&lines{write: func(w io.Writer, _ []string) (int64, error) { kept <- w; return 0, nil }})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	propose(t, r, 1)
	go func() {
		w := <-kept
		time.Sleep(300 * time.Millisecond)
		w.Write([]byte("late"))
	}()
	if _, err := r.Backup(within(t), io.Discard); err == nil {
		t.Error("an empty backup was made")
	}
}

func TestUnflushedBufferFailsTheSnapshot(t *testing.T) {
	r := startAlone(t, t.TempDir(), &lines{write: func(w io.Writer, items []string) (int64, error) {
		n, err := bufio.NewWriter(w).WriteString(items[0])
		return int64(n), err
	}})
	propose(t, r, 1)
	if err := r.Snapshot(within(t)); err == nil || !strings.Contains(err.Error(), "none arrived") {
		t.Errorf("Snapshot: %v", err)
	}
}

func TestShortRestoreStopsTheMember(t *testing.T) {
	dir := t.TempDir()
	r := startAlone(t, dir, &lines{})
	want := propose(t, r, 1000)
	var backup bytes.Buffer
	if _, err := r.Backup(within(t), &backup); err != nil {
		t.Fatal(err)
	}
	r.Close()
	short := &lines{restore: func(r io.Reader) error { _, err := io.ReadFull(r, make([]byte, 100)); return err }}
	r = startAlone(t, dir, short)
	receive(t, r.Done())
	r.Close()
	_, read := offline.Read(dir, short)
	_, readBackup := offline.ReadBackup(&backup, short)
	for _, err := range []error{r.Err(), read, readBackup, offline.Recover(dir, offline.RestoreConfig{Dir: t.TempDir(), ServerID: 1}, short)} {
		if err == nil || !strings.Contains(err.Error(), "bytes of the snapshot unread") {
			t.Errorf("error %v", err)
		}
	}
	wantAfterRestart(t, dir, want)
}

func TestCheckedReader(t *testing.T) {
	broken := errors.New("broken")
	first := func(r io.Reader) error {
		if n, _ := r.Read(make([]byte, 4)); n != 4 {
			return io.ErrShortBuffer
		}
		return nil
	}
	var kept io.Reader
	for name, c := range map[string]struct {
		r    io.Reader
		read func(io.Reader) error
		want error
	}{
		"one Read":      {iotest.OneByteReader(strings.NewReader("data")), first, nil},
		"padding":       {strings.NewReader("data\n" + string(make([]byte, 5000))), first, nil},
		"trailer":       {strings.NewReader("data12345678"), first, nil},
		"ignored error": {iotest.ErrReader(broken), func(r io.Reader) error { kept = r; io.ReadAll(r); return nil }, broken},
		"later error":   {io.MultiReader(strings.NewReader("data"), iotest.ErrReader(broken)), first, broken},
	} {
		if err := fsm.ReadChecked(c.r, c.read); err != c.want {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
	if _, err := kept.Read(make([]byte, 1)); err != fsm.ErrUsedAfterReturn {
		t.Errorf("a read after the return: %v", err)
	}
}

type withoutFlush struct{ StateMachine }

func (withoutFlush) Open() ([]byte, error) { return nil, nil }
func (withoutFlush) Commit([]byte) error   { return nil }

func TestHiddenDurableIsRefused(t *testing.T) {
	s := storeEnsemble(t, 1)[0].start()
	s.add(1, 2)
	s.r.Close()
	hidden := struct{ StateMachine }{s.db}
	_, start := Start(s.cfg, hidden)
	_, again := Start(s.cfg, hidden)
	_, read := offline.Read(s.cfg.Dir, hidden)
	for _, err := range []error{start, again, read, offline.Recover(s.cfg.Dir, offline.RestoreConfig{Dir: t.TempDir(), ServerID: 1}, hidden)} {
		if !errors.Is(err, datadir.ErrDatabaseMismatch) {
			t.Errorf("error %v", err)
		}
	}
	if _, err := Start(Config{Dir: t.TempDir(), ServerID: 1}, withoutFlush{s.db}); err == nil || !strings.Contains(err.Error(), "Flush") {
		t.Errorf("without Flush: %v", err)
	}
	s.start().want(3, 2)
}

func TestLostInterfaceIsLogged(t *testing.T) {
	s := storeEnsemble(t, 1)[0].inMemory(false).start()
	s.add(1)
	s.r.Close()
	var log bytes.Buffer
	s.cfg.Logger, s.sm = slog.New(slog.NewTextHandler(&log, nil)), &sum{}
	if s.start().r.Close(); !strings.Contains(log.String(), "interfaces=[Batcher") {
		t.Errorf("the log is %s", &log)
	}
}
