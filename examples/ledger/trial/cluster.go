package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"gopherwood/replica/admin"
)

const (
	members = 3
	// patience bounds every wait for the cluster, including the transfer of a large state.
	patience = 10 * time.Minute
	// pollEvery is the pause between two looks at the cluster.
	pollEvery = 20 * time.Millisecond
)

var httpClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}

// cluster is the ledger processes. One goroutine starts and kills them.
type cluster struct {
	binary, peers string
	servers       []*server
	fail          func(error) // ends the trial
}

type server struct {
	id        int
	dir, addr string
	kill      func() // sends SIGKILL
	exited    chan struct{}
}

func newCluster(binary, dir string, fail func(error)) *cluster {
	c := &cluster{binary: binary, fail: fail}
	addrs := freeAddresses(2 * members)
	var peers []string
	for i := range members {
		c.servers = append(c.servers, &server{id: i + 1, dir: filepath.Join(dir, fmt.Sprint(i+1)), addr: addrs[i]})
		peers = append(peers, fmt.Sprintf("%d=%s", i+1, addrs[members+i]))
	}
	c.peers = strings.Join(peers, ",")
	return c
}

// freeAddresses picks ports below the ephemeral range, where no outgoing connection takes that of a killed server.
func freeAddresses(n int) (addrs []string) {
	for port := 20000 + rand.IntN(10000); len(addrs) < n; port++ {
		if l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			addrs = append(addrs, l.Addr().String())
			l.Close()
		}
	}
	return addrs
}

func (c *cluster) start(servers ...*server) {
	for _, s := range servers {
		ctx, kill := context.WithCancel(context.Background())
		exited := make(chan struct{})
		s.kill, s.exited = kill, exited
		go func() {
			defer close(exited)
			if err := c.run(ctx, s); ctx.Err() == nil {
				c.fail(fmt.Errorf("server %d exited: %v", s.id, err))
			}
		}()
	}
}

func (c *cluster) run(ctx context.Context, s *server) error {
	log, err := os.OpenFile(s.dir+".log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, c.binary, "--id", fmt.Sprint(s.id), "--dir", s.dir, "--http", s.addr, "--peers", c.peers)
	cmd.Stderr = log
	return cmd.Run()
}

func (c *cluster) kill(servers ...*server) {
	for _, s := range servers {
		s.kill()
	}
	for _, s := range servers {
		<-s.exited
	}
}

// wipe restarts a server without its log and database.
func (c *cluster) wipe(s *server) {
	c.kill(s)
	if err := os.RemoveAll(s.dir); err != nil {
		c.fail(err)
	}
	c.start(s)
}

// roles waits for a leader, and returns it, its status and the followers.
func (c *cluster) roles(ctx context.Context) (leader *server, status admin.Status, followers []*server, err error) {
	err = await(ctx, "a leader", func() bool {
		leader, followers = nil, nil
		for _, s := range c.servers {
			var st admin.Status
			if s.get(ctx, admin.Prefix+"status", &st) == nil && st.Leads {
				leader, status = s, st
			} else {
				followers = append(followers, s)
			}
		}
		return len(followers) == members-1
	})
	return leader, status, followers, err
}

// awaitHealthy waits until every server is a voter and serves a linearizable read.
func (c *cluster) awaitHealthy(ctx context.Context) error {
	for _, s := range c.servers {
		err := await(ctx, fmt.Sprintf("server %d to vote and serve reads", s.id), func() bool {
			var st admin.Status
			return s.get(ctx, admin.Prefix+"status", &st) == nil && (st.Role == "leader" || st.Role == "follower") &&
				!st.Joint && s.get(ctx, "/summary", &summary{}) == nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *server) get(ctx context.Context, path string, reply any) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.addr+path, nil)
	if err != nil {
		return err
	}
	resp, err := httpClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("server %d: GET %s: %s", s.id, path, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(reply)
}

func await(ctx context.Context, what string, done func() bool) error {
	for deadline := time.Now().Add(patience); !done(); time.Sleep(pollEvery) {
		if ctx.Err() != nil || time.Now().After(deadline) {
			return fmt.Errorf("gave up waiting for %s", what)
		}
	}
	return nil
}
