package bench

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/vfs"
	"gopherwood/zk"
)

const (
	appendBytes = 4 << 10 // the smallest write of a log
	appendFile  = 4 << 20 // written from front to back, again and again
	floorRounds = 10      // the measurements take turns, so that a slow spell hits them all
	floorSet    = 100     // bytes
)

// FloorConfig says what Floor is to measure.
type FloorConfig struct {
	Dir      string        // where to append; on the filesystem that the servers use
	Duration time.Duration // of each measurement, default 3 s
	Servers  []string      // for one client's writes beside it; empty leaves them out
	// Command starts a program that calls ServeMinimal: a server in a process of its own, as real ones are. Given a
	// directory as one argument more, it has to append there.
	Command []string
}

// FloorResult is what Floor measured.
type FloorResult struct {
	FloorConfig `json:"-"`
	Echo        Latency `json:"echoMicros"`   // round trip over loopback TCP to a process that only responds
	Append      Latency `json:"appendMicros"` // a write of 4 KiB into a zero-filled file, durable when it returns
	Direct      bool    `json:"direct"`       // the append used O_DIRECT|O_DSYNC; otherwise a write and an fdatasync
	// Sum is the median round trip plus the median append. Both together may take longer: a disk, or the host of a
	// virtual machine, falls asleep between two appends that do not follow at once.
	Sum       float64 `json:"sumMicros"`
	Both      Latency `json:"bothMicros"`           // round trip to a process that only makes such an append first
	Write     Latency `json:"writeMicros,omitzero"` // one client's set of 100 B, with nothing else going on
	TimesBoth float64 `json:"timesBoth,omitempty"`  // the median write in terms of the median of Both
	TimesSum  float64 `json:"timesSum,omitempty"`   // and in terms of Sum
}

// Floor measures what the machine itself takes for a round trip and for a durable write, and one client's writes at a server.
func Floor(ctx context.Context, cfg FloorConfig) (*FloorResult, error) {
	cfg.Duration = cmp.Or(cfg.Duration, 3*time.Second)
	a, err := openAppender(cfg.Dir)
	if err != nil {
		return nil, err
	}
	defer a.close()
	var servers []string
	for _, command := range [][]string{cfg.Command, append(slices.Clone(cfg.Command), cfg.Dir)} {
		server, err := startChild(command)
		if err != nil {
			return nil, fmt.Errorf("bench: minimal server: %w", err)
		}
		defer server.stop()
		servers = append(servers, server.addr)
	}
	servers = append(servers, cfg.Servers...)
	res := &FloorResult{FloorConfig: cfg, Direct: a.direct}
	probes := []probe{{a.append, newHistogram(), &res.Append}}
	results := []*Latency{&res.Echo, &res.Both, &res.Write} // in the order of servers
	for i := range min(len(servers), len(results)) {
		c, err := dial(ctx, servers[i], minBufferBytes)
		if err != nil {
			return nil, err
		}
		defer c.close()
		path := fmt.Sprintf("/gopherwood-bench-floor-%d", os.Getpid())
		create := &wire.Op{Type: zk.OpCreate, Path: path, ACL: zk.OpenACL(), Flags: zk.ModeEphemeral}
		if err := c.callOn(path, zk.OpCreate, create); err != nil {
			return nil, err
		}
		set := &wire.Op{Type: zk.OpSetData, Path: path, Data: make([]byte, floorSet), Version: -1}
		probes = append(probes, probe{func() error { return c.call(zk.OpSetData, set) }, newHistogram(), results[i]})
	}
	for _, p := range slices.Repeat(probes, floorRounds) {
		if err := p.run(ctx, cfg.Duration/floorRounds); err != nil {
			return nil, err
		}
		*p.result = latencyOf(p.hist)
	}
	res.Sum = res.Echo.P50 + res.Append.P50
	res.TimesBoth, res.TimesSum = ratio(res.Write.P50, res.Both.P50), ratio(res.Write.P50, res.Sum)
	return res, nil
}

// probe measures one thing over and over.
type probe struct {
	once   func() error
	hist   *hdrhistogram.Histogram
	result *Latency
}

func (p *probe) run(ctx context.Context, d time.Duration) error {
	for end := time.Now().Add(d); ; {
		start := time.Now()
		if start.After(end) {
			return nil
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := p.once(); err != nil {
			return err
		}
		_ = p.hist.RecordValue(min(int64(time.Since(start)), int64(maxLatency)))
	}
}

// appender writes 4 KiB after 4 KiB as a log does.
type appender struct {
	f      vfs.File
	name   string
	direct bool
	buf    []byte
	off    int64
}

func openAppender(dir string) (*appender, error) {
	fs := vfs.OS()
	a := &appender{name: filepath.Join(dir, fmt.Sprintf("gopherwood-bench-%d.tmp", os.Getpid()))}
	var err error
	if a.f, a.direct, err = fs.OpenLog(a.name, true); err != nil {
		return nil, fmt.Errorf("bench: append in %s: %w", dir, err)
	}
	_, err = a.f.WriteAt(vfs.AlignedBuffer(appendFile), 0)
	if err == nil {
		err = a.f.Sync()
	}
	if err != nil {
		a.close()
		return nil, fmt.Errorf("bench: append in %s: %w", dir, err)
	}
	a.buf = vfs.AlignedBuffer(appendBytes)
	return a, nil
}

func (a *appender) append() error {
	a.buf[0]++ // never what is there already
	if _, err := a.f.WriteAt(a.buf, a.off); err != nil {
		return err
	}
	a.off = (a.off + appendBytes) % appendFile
	if a.direct {
		return nil
	}
	return a.f.Sync()
}

func (a *appender) close() {
	_ = a.f.Close()
	_ = vfs.OS().Remove(a.name)
}

// WriteText prints the result for people.
func (r *FloorResult) WriteText(w io.Writer) error {
	var b strings.Builder
	how := "O_DIRECT|O_DSYNC"
	if !r.Direct {
		how = "write and fdatasync"
	}
	line := func(what string, l Latency) {
		fmt.Fprintf(&b, "%-58s %9s   (p99 %s)\n", what, ms(l.P50), ms(l.P99))
	}
	line(fmt.Sprintf("loopback round trip, a set of %d B", floorSet), r.Echo)
	line(fmt.Sprintf("append of 4 KiB, %s, in %s", how, r.Dir), r.Append)
	fmt.Fprintf(&b, "%-58s %9s\n", "the sum of these two", ms(r.Sum))
	line("a minimal server that only appends and responds", r.Both)
	if len(r.Servers) > 0 {
		line(fmt.Sprintf("one client's set of %d B at %s", floorSet, r.Servers[0]), r.Write)
		fmt.Fprintf(&b, "%-58s %8.2f×   (%.2f× the sum)\n", "times that server's", r.TimesBoth, r.TimesSum)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
