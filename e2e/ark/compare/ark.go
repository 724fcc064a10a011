package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gopherwood/ark"
)

// gopherwood is three servers of Gopherwood's file system, by its Go package.
type gopherwood struct {
	c     *ark.Client
	addrs []string
	stop  func() bool // what closes it when there is no more time; false: it has
}

func startGopherwood(ctx context.Context, s *stage, program string) (*gopherwood, error) {
	var addrs, masters []string
	for i := range copies {
		addrs = append(addrs, fmt.Sprintf("127.0.0.1:%d", 7400+10*i))
		masters = append(masters, fmt.Sprintf("%d=%s", i+1, addrs[i]))
	}
	if s.profiles != "" {
		var err error
		if program, err = os.Executable(); err != nil { // see profiled
			return nil, err
		}
	}
	for i := range copies {
		name := fmt.Sprintf("server-%d", i+1)
		err := s.start(name, program, "ark", "serve", "--id", fmt.Sprint(i+1), "--masters", strings.Join(masters, ","),
			"--data-dir", filepath.Join(s.dir, name), "--admin-port", "0", "--log-level", "warn")
		if err != nil {
			return nil, err
		}
	}
	c, err := ark.Dial(ctx, ark.Config{Servers: addrs, Timeout: giveUp})
	if err != nil {
		return nil, err
	}
	g := &gopherwood{c, addrs, context.AfterFunc(ctx, func() { _ = c.Close() })}
	if err := g.whole(ctx); err != nil {
		return nil, errors.Join(err, g.Close())
	}
	return g, nil
}

// whole waits until all data have all copies.
func (g *gopherwood) whole(ctx context.Context) error {
	for {
		s, err := g.c.Status(ctx)
		if err == nil && s.Chains.Whole > 0 && s.Chains.Whole == s.Chains.All && s.Chains.Copies == copies {
			return nil
		}
		select {
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		}
	}
}

// Close closes the client.
func (g *gopherwood) Close() error {
	if !g.stop() {
		return nil
	}
	return g.c.Close()
}
