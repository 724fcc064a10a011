package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/history/change"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// shellOn runs a shell command with nothing but a connect string, and returns all that it prints.
func shellOn(t *testing.T, servers string, wantCode int, args ...string) string {
	t.Helper()
	code, stdout, stderr := runTool(t, append(args, "--server", servers, "--timeout", stepLimit.String())...)
	if code != wantCode {
		t.Fatalf("%s: exit code %d, want %d\n%s%s", args, code, wantCode, stdout, stderr)
	}
	return stdout + stderr
}

func mustSay(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Fatalf("there is no %q in\n%s", text, output)
		}
	}
}

// undoFor returns the arguments of the undo command that `history PATH` prints, without its --server.
func undoFor(t *testing.T, servers, path string) []string {
	t.Helper()
	out := shellOn(t, servers, 0, "history", path)
	mustSay(t, out, "\n  gopherwood undo ")
	_, command, _ := strings.Cut(out, "\n  gopherwood ")
	command, _, _ = strings.Cut(command, "\n")
	args := strings.Fields(command)
	i := slices.Index(args, "--server")
	return slices.Delete(args, i, i+2)
}

// changeFeed is a running `history --follow --json`.
type changeFeed struct {
	cmd      *exec.Cmd
	out, log string // files
}

// startChangeFeed returns once the command has found the servers.
func startChangeFeed(t *testing.T, servers, path string) *changeFeed {
	t.Helper()
	dir := t.TempDir()
	f := &changeFeed{out: filepath.Join(dir, "out"), log: filepath.Join(dir, "log")}
	f.cmd = exec.CommandContext(suiteContext(t), program(t), "history", path, "-R", "--follow", "--json", "--server", servers, "--timeout", stepLimit.String())
	out, err := os.Create(f.out)
	noError(t, err)
	defer out.Close()
	log, err := os.Create(f.log)
	noError(t, err)
	defer log.Close()
	f.cmd.Stdout, f.cmd.Stderr = out, log
	ensemble.EndWithParent(f.cmd)
	noError(t, f.cmd.Start())
	f.await(t, f.log, "Following")
	return f
}

func (f *changeFeed) await(t *testing.T, file, text string) {
	t.Helper()
	poll.NoError(t, "the feed prints "+text, func() error {
		if b, _ := os.ReadFile(file); strings.Contains(string(b), text) {
			return nil
		}
		log, _ := os.ReadFile(f.log)
		return fmt.Errorf("it says: %s", log)
	})
}

// finish stops the feed once it has printed a change of path. It returns the transactions, whose order it has checked.
func (f *changeFeed) finish(t *testing.T, path string) (all []change.Transaction) {
	t.Helper()
	f.await(t, f.out, `"`+path+`"`)
	noError(t, f.cmd.Process.Signal(os.Interrupt))
	noError(t, f.cmd.Wait())
	f.await(t, f.log, "resume with --after")
	out, err := os.Open(f.out)
	noError(t, err)
	defer out.Close()
	for lines := json.NewDecoder(bufio.NewReader(out)); lines.More(); {
		var tx change.Transaction
		noError(t, lines.Decode(&tx))
		if n := len(all); n > 0 && tx.Zxid <= all[n-1].Zxid {
			t.Fatalf("the feed has zxid %#x after %#x", tx.Zxid, all[n-1].Zxid)
		}
		all = append(all, tx)
	}
	return all
}

// queueLoad is a producer and a consumer of the sequential children of /jobs/queue. Both wait while it does not exist.
type queueLoad struct {
	c                  *client.Client
	stop               atomic.Bool
	running            sync.WaitGroup
	produced, consumed atomic.Int64
	created, deleted   []string // acknowledged; owned by the producer and the consumer until they stop
}

const queuePath = "/jobs/queue"

// repeat calls step until the load stops. A collision of sequential names is an error.
func (q *queueLoad) repeat(t *testing.T, step func() error) {
	q.running.Go(func() {
		// The pause grows on a slow machine, so that a deleteall still finds the queue empty at some point.
		for began := time.Now(); !q.stop.Load(); began = time.Now() {
			if err := step(); err != nil && !errors.Is(err, zk.ErrNoNode) && !errors.Is(err, zk.ErrConnectionLoss) && !client.OutcomeUnknown(err) {
				t.Error(err)
				return
			}
			time.Sleep(10*time.Millisecond + min(4*time.Since(began), time.Second))
		}
	})
}

func (q *queueLoad) start(ctx context.Context, t *testing.T) {
	q.repeat(t, func() error {
		path, err := q.c.Create(ctx, queuePath+"/n-", []byte("live"), client.CreateOptions{Mode: zk.ModePersistentSequential})
		if err == nil {
			q.created = append(q.created, path)
			q.produced.Add(1)
		}
		return err
	})
	q.repeat(t, func() error {
		names, _, err := q.c.Children(ctx, queuePath)
		if len(names) == 0 {
			return err
		}
		path := zk.Join(queuePath, slices.Min(names))
		if err = q.c.Delete(ctx, path, client.AnyVersion); err == nil {
			q.deleted = append(q.deleted, path)
			q.consumed.Add(1)
		}
		return err
	})
	t.Cleanup(q.end)
}

func (q *queueLoad) end() {
	q.stop.Store(true)
	q.running.Wait()
}

// awaitProgress waits until both have done more.
func (q *queueLoad) awaitProgress(t *testing.T) {
	t.Helper()
	produced, consumed := q.produced.Load()+3, q.consumed.Load()+3
	poll.NoError(t, "the producer and the consumer work", func() error {
		if q.produced.Load() < produced || q.consumed.Load() < consumed {
			return errors.New("they do not")
		}
		return nil
	})
}

// TestUndoQueueWhileLeaderDies deletes a queue under its producer and consumer, and kills the leader as soon as the undo
// has begun. Both resume, no item is lost or consumed twice, and a feed has each change once.
func TestUndoQueueWhileLeaderDies(t *testing.T) {
	needGopherwood(t)
	const backlog, itemBytes = 300, 24 << 10 // several batches of an undo
	e := ensemble.Start(t, ensemble.Options{Target: target(), Servers: 3, TickMs: 2000})
	ctx := suiteContext(t)
	leader, err := e.Leader()
	noError(t, err)
	survivor := e.Servers[leader.ID%len(e.Servers)]
	c, err := client.Connect(ctx, survivor.Addr(), client.Options{SessionTimeout: 30 * time.Second})
	noError(t, err)
	t.Cleanup(func() { c.Close() })
	feed := startChangeFeed(t, leader.Addr(), "/jobs")
	shellOn(t, e.Connect(), 0, "create", "-p", queuePath)
	for range backlog / 100 {
		p := c.Pipeline()
		var last *client.Pending[client.Created]
		for range 100 {
			last = p.Create(ctx, queuePath+"/n-", bytes.Repeat([]byte("x"), itemBytes), client.CreateOptions{Mode: zk.ModePersistentSequential})
		}
		_, err := last.Wait(ctx)
		noError(t, err)
	}
	q := &queueLoad{c: c}
	q.start(ctx, t)
	q.awaitProgress(t)

	// The command deleteall, but repeated in one session, since it gives up if the producer is faster.
	vandal, err := client.Connect(ctx, survivor.Addr(), client.Options{SessionTimeout: 30 * time.Second})
	noError(t, err)
	defer vandal.Close()
	poll.NoError(t, "deleteall", func() error {
		_, err := vandal.DeleteAll(ctx, queuePath, client.DeleteAllOptions{})
		return err
	})
	undo := undoFor(t, leader.Addr(), queuePath)

	_, _, back, err := c.ExistsW(ctx, queuePath)
	noError(t, err)
	killed := make(chan struct{})
	go func() {
		defer close(killed)
		select {
		case <-back.Events():
			leader.Kill()
		case <-ctx.Done():
		}
	}()
	t.Log(shellOn(t, e.Connect(), 0, undo...))
	<-killed
	q.awaitProgress(t)
	q.end()
	poll.NoError(t, "the last write", func() error {
		_, err := c.Create(ctx, "/jobs/end", nil, client.CreateOptions{})
		if errors.Is(err, zk.ErrNodeExists) {
			return nil
		}
		return err
	})
	left, _, err := c.Children(ctx, queuePath)
	noError(t, err)
	q.check(t, feed.finish(t, "/jobs/end"), vandal.SessionID(), left)
}

// check replays the feed. Each item has to be created once, be restored if the vandal deleted it, and in the end be either
// consumed or left.
func (q *queueLoad) check(t *testing.T, feed []change.Transaction, vandal int64, left []string) {
	t.Helper()
	lives := map[string]string{} // of each item: a letter for each change
	batches := 0
	for _, tx := range feed {
		if tx.Cause == change.CauseUndo {
			batches++
		}
		for _, c := range tx.Changes {
			switch {
			case zk.Parent(c.Path) != queuePath:
			case tx.Cause == change.CauseUndo:
				lives[c.Path] += "U"
			case tx.Author.Session == vandal:
				lives[c.Path] += "V"
			case c.Op == change.OpCreate:
				lives[c.Path] += "P"
			default:
				lives[c.Path] += "C"
			}
		}
	}
	restored := 0
	var alive []string
	for path, life := range lives {
		if !slices.Contains([]string{"P", "PC", "PVU", "PVUC"}, life) {
			t.Fatalf("%s: %s (produced, vandalized, undone, consumed)", path, life)
		}
		restored += strings.Count(life, "U")
		if !strings.HasSuffix(life, "C") {
			alive = append(alive, zk.Base(path))
		}
	}
	if slices.Sort(alive); !slices.Equal(alive, slices.Sorted(slices.Values(left))) {
		t.Errorf("the feed leaves %d items, and the queue has %d", len(alive), len(left))
	}
	for _, path := range q.created {
		if lives[path] == "" {
			t.Errorf("the feed lacks the creation of %s", path)
		}
	}
	for _, path := range q.deleted {
		if !strings.HasSuffix(lives[path], "C") {
			t.Errorf("the feed lacks the consumption of %s", path)
		}
	}
	if !slices.IsSorted(q.created) || restored == 0 {
		t.Errorf("%d items were restored; the producer's names rise: %t", restored, slices.IsSorted(q.created))
	}
	t.Logf("%d transactions in the feed; %d items restored in %d batches", len(feed), restored, batches)
}
