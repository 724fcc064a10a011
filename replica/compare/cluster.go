package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"
)

const (
	clusterSize = 3
	// electionLimit is how long a cluster may be without a leader, and leaderPoll how often its members are asked.
	electionLimit = 30 * time.Second
	leaderPoll    = 2 * time.Millisecond
	// logTailBytes is how much of a failed member's log is shown.
	logTailBytes = 2000
)

// cluster is the running members of one library.
type cluster struct {
	library  string
	dir      string
	profiles string
	members  []*process
}

// process is a member as the benchmark sees it.
type process struct {
	id        int
	cmd       *exec.Cmd
	log       string // file
	requests  *json.Encoder
	responses *json.Decoder
}

func startCluster(ctx context.Context, library, parent, profiles string) (*cluster, error) {
	addrs, err := freeAddresses()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, "replica-compare-")
	if err != nil {
		return nil, err
	}
	c := &cluster{library: library, dir: dir, profiles: profiles}
	for id := 1; id <= clusterSize; id++ {
		p, err := startProcess(ctx, memberConfig{Library: library, ID: id, Addrs: addrs, Dir: filepath.Join(dir, strconv.Itoa(id))})
		if err != nil {
			return nil, errors.Join(err, c.close())
		}
		c.members = append(c.members, p)
	}
	return c, nil
}

func freeAddresses() (addrs []string, err error) {
	for range clusterSize {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		addrs = append(addrs, l.Addr().String())
	}
	return addrs, nil
}

// close kills the members and removes their data. The file system's work for that is not left to the next cluster.
func (c *cluster) close() error {
	for _, p := range c.members {
		p.kill()
	}
	defer syscall.Sync()
	return os.RemoveAll(c.dir)
}

// leader waits for a leader and has it commit a write.
func (c *cluster) leader() (*process, error) {
	for start := time.Now(); time.Since(start) < electionLimit; time.Sleep(leaderPoll) {
		for _, p := range c.members {
			resp, err := p.ask(request{})
			if err != nil {
				return nil, err
			}
			if resp.Leads {
				_, err := p.ask(request{Load: &workloads[0]})
				return p, err
			}
		}
	}
	return nil, fmt.Errorf("no leader after %v", electionLimit)
}

// measure runs a workload in the leader's process.
func (c *cluster) measure(w workload, warmUp, d time.Duration) (sample, error) {
	leader, err := c.leader()
	if err != nil {
		return sample{}, err
	}
	if _, err := leader.ask(request{Load: &w, Duration: warmUp}); err != nil {
		return sample{}, err
	}
	before, err := c.cpuTime(func(p *process) request { return request{Profile: c.profileName(w, p, leader)} })
	if err != nil {
		return sample{}, err
	}
	resp, err := leader.ask(request{Load: &w, Duration: d})
	if err != nil {
		return sample{}, err
	}
	after, err := c.cpuTime(func(*process) request { return request{} })
	load := resp.Load
	return sample{
		perSecond: float64(load.Operations) / load.Elapsed.Seconds(),
		p50:       load.P50, p99: load.P99, max: load.Max, cpu: (after - before) / time.Duration(load.Operations),
	}, err
}

// cpuTime sends each member a request, and sums up the CPU time that they have used.
func (c *cluster) cpuTime(req func(*process) request) (sum time.Duration, err error) {
	for _, p := range c.members {
		resp, err := p.ask(req(p))
		if err != nil {
			return 0, err
		}
		sum += resp.CPU
	}
	return sum, nil
}

func (c *cluster) profileName(w workload, p, leader *process) string {
	if c.profiles == "" {
		return ""
	}
	role := "leader"
	if p != leader {
		role = fmt.Sprint("follower", p.id)
	}
	return filepath.Join(c.profiles, fmt.Sprintf("%s-%s-%s.pprof", c.library, w.Name, role))
}

// failover measures the time from SIGKILL of an idle leader until its successor has committed a write.
func (c *cluster) failover() (sample, error) {
	leader, err := c.leader()
	if err != nil {
		return sample{}, err
	}
	start := time.Now()
	if err := leader.cmd.Process.Kill(); err != nil {
		return sample{}, err
	}
	defer leader.kill()
	c.members = slices.DeleteFunc(c.members, func(p *process) bool { return p == leader })
	_, err = c.leader()
	return sample{p50: time.Since(start)}, err
}

func startProcess(ctx context.Context, m memberConfig) (*process, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	config, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	if err := os.Mkdir(m.Dir, 0o700); err != nil {
		return nil, err
	}
	log, err := os.Create(m.Dir + ".log")
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, program)
	cmd.Env, cmd.Stderr = append(os.Environ(), memberVariable+"="+string(config)), log
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &process{id: m.ID, cmd: cmd, log: log.Name(), requests: json.NewEncoder(in), responses: json.NewDecoder(out)}, cmd.Start()
}

func (p *process) ask(req request) (resp response, err error) {
	if err = p.requests.Encode(req); err == nil {
		err = p.responses.Decode(&resp)
	}
	if err != nil {
		log, _ := os.ReadFile(p.log) // without it the error is still one
		return resp, fmt.Errorf("member %d did not respond: %w; its log ends with:\n%s", p.id, err, log[max(0, len(log)-logTailBytes):])
	}
	return resp, nil
}

// kill ends the process and waits for it. Both calls fail only to say that it has ended.
func (p *process) kill() {
	_ = p.cmd.Process.Kill()
	_ = p.cmd.Wait()
}
