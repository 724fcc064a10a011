package localapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// farewell is the last frame on a connection whose handles other connections have used.
type farewell struct {
	failure
	Appended map[uint64]int64 `json:"appended,omitempty"` // by handle: the bytes that it has accepted, all durable
}

// Close removes the socket, answers the requests that it has received, and writes back. It fails if data that programs
// have written are lost, as those of an unfinished new file are. The end of giveUp stops the wait for the servers.
//
// Open files are released when the servers respond, or when the client is closed. Later calls return the same result.
func (s *Server) Close(giveUp context.Context) error {
	s.closing.Do(func() { s.closeErr = s.close(giveUp) })
	return s.closeErr
}

func (s *Server) close(giveUp context.Context) error {
	defer close(s.stopped)
	_ = s.listener.Close() // it fails only if it is closed
	conns := s.users.stop()
	drain(giveUp, conns)
	s.cancel()

	slow := time.AfterFunc(drainTimeout, func() {
		s.cfg.Logger.Warn("the local API is still writing data back; another SIGINT or SIGTERM discards it")
	})
	err := s.cache.Close(giveUp)
	slow.Stop()
	if err != nil && giveUp.Err() != nil {
		err = fmt.Errorf("interrupted while writing back; recent writes through the local API may be lost: %v", err)
	} else if err != nil {
		err = fmt.Errorf("some data written through the local API could not be written back and are lost: %v", err)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(giveUp), farewellTimeout)
	defer cancel()
	var unfinished []string
	for _, c := range conns {
		unfinished = append(unfinished, c.unfinished()...)
		c.sayFarewell(ctx)
		_ = c.socket.Close() // serve may have closed it
	}
	if len(unfinished) > 0 {
		slices.Sort(unfinished)
		err = errors.Join(err, fmt.Errorf("discarded new files that programs were still writing (%d, such as %q); "+
			"they get an error, and previous versions stay", len(unfinished), unfinished[0]))
	}
	return err
}

// drain waits for the requests that have been sent. A caller fails to send another, and so knows that it had no effect.
func drain(giveUp context.Context, conns []*conn) {
	ctx, cancel := context.WithTimeout(giveUp, drainTimeout)
	defer cancel()
	for _, c := range conns {
		_ = c.socket.CloseRead() // it may be closed
	}
	for _, c := range conns {
		_ = concurrent.Await(ctx, c.idle) // the requests that remain are canceled
	}
}

// unfinished returns the paths of the new files that have data, but no name yet.
func (c *conn) unfinished() (paths []string) {
	for _, w := range c.handles.writers() {
		if w.entry != nil && w.offset.Load() > 0 {
			paths = append(paths, w.entry.Path)
		}
	}
	return paths
}

// sayFarewell tells the caller where its appenders can resume. Older callers would take that for a response.
func (c *conn) sayFarewell(ctx context.Context) {
	if !c.handles.shared.Load() {
		return
	}
	last := farewell{failure{syscall.ESHUTDOWN, "the mount or agent has stopped"}, make(map[uint64]int64)}
	for number, w := range c.handles.writers() {
		if w.entry == nil && w.commit(ctx) == nil {
			last.Appended[number] = w.offset.Load()
		}
	}
	_ = c.socket.SetDeadline(time.Now().Add(farewellTimeout))
	_, _ = c.socket.Write(encodeFrame(last, nil)) // without it, the caller assumes the worst
}
