package bench

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/dustin/go-humanize"

	"gopherwood/internal/platform/lists"
)

// Result is what a run measured. Times per operation are in microseconds.
type Result struct {
	Config
	Seconds        float64           `json:"durationSeconds"` // that were measured
	Operations     uint64            `json:"operations"`      // that succeeded; in a fan-out only the events
	PerSecond      float64           `json:"perSecond"`
	Failed         uint64            `json:"failed"`
	Errors         map[string]uint64 `json:"errors"`
	Kinds          []Kind            `json:"kinds"` // more than one for OpMixed, OpWatch and OpNotify
	Processes      []Process         `json:"processes,omitempty"`
	ServerCPUPerOp float64           `json:"serverCpuMicrosPerOp,omitempty"` // of all servers together
	BenchCPUPerOp  float64           `json:"benchCpuMicrosPerOp"`            // of this program itself
	ServerCPU      float64           `json:"serverCpuSeconds,omitempty"`
	Interrupted    bool              `json:"interrupted"`          // the run was cut short
	Leftover       string            `json:"leftover,omitempty"`   // why nodes could not be removed
	Floor          *Result           `json:"floor,omitempty"`      // the same load on the minimal server
	TimesFloor     float64           `json:"timesFloor,omitempty"` // ServerCPUPerOp in terms of Floor's
}

// Kind is what was measured of one kind of request.
type Kind struct {
	Name       string  `json:"name"`
	Operations uint64  `json:"operations"`
	Latency    Latency `json:"latencyMicros"`
}

// Latency is a distribution, in microseconds.
type Latency struct {
	Min  float64 `json:"min"`
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P95  float64 `json:"p95"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99.9"`
	Max  float64 `json:"max"`
}

// Process is what one server used.
type Process struct {
	Pid            int     `json:"pid"`
	CPU            float64 `json:"cpuSeconds"`
	CPUPerOp       float64 `json:"cpuMicrosPerOp"`
	RSSBytes       int64   `json:"rssBytes"`       // at the end
	RSSBytesBefore int64   `json:"rssBytesBefore"` // when the measured phase began
	Err            string  `json:"error,omitempty"`
}

func latencyOf(h *hdrhistogram.Histogram) Latency {
	if h.TotalCount() == 0 {
		return Latency{}
	}
	us := func(ns int64) float64 { return float64(ns) / 1e3 }
	q := func(p float64) float64 { return us(h.ValueAtQuantile(p)) }
	return Latency{us(h.Min()), us(int64(h.Mean())), q(50), q(90), q(95), q(99), q(99.9), us(h.Max())}
}

// ratio is a divided by b; 0 if b is unknown.
func ratio(a, b float64) float64 {
	if b > 0 {
		return a / b
	}
	return 0
}

// addUp completes a result that has its Seconds, Kinds, Errors and Processes. own is this program's CPU time.
func (r *Result) addUp(own time.Duration) {
	for slot, k := range r.Kinds {
		if slot == slotMain || !r.Op.fansOut() {
			r.Operations += k.Operations
		}
	}
	for _, n := range r.Errors {
		r.Failed += n
	}
	perOp := func(seconds float64) float64 { return ratio(seconds*1e6, float64(r.Operations)) }
	for i, p := range r.Processes {
		r.Processes[i].CPUPerOp = perOp(p.CPU)
		r.ServerCPU += p.CPU
	}
	r.PerSecond = float64(r.Operations) / r.Seconds
	r.ServerCPUPerOp, r.BenchCPUPerOp = perOp(r.ServerCPU), perOp(own.Seconds())
}

// compareWith adds the result of the same load on the minimal server.
func (r *Result) compareWith(floor *Result) {
	r.Floor, r.TimesFloor = floor, ratio(r.ServerCPUPerOp, floor.ServerCPUPerOp)
}

// WriteText prints the result for people.
func (r *Result) WriteText(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s on %s\n", r.shape(), strings.Join(r.Servers, ","))
	fmt.Fprintf(&b, "  %s op/s   %s operations in %.1f s   %s\n", grouped(uint64(r.PerSecond)), grouped(r.Operations), r.Seconds, r.failures())
	for _, k := range r.Kinds {
		l := k.Latency
		fmt.Fprintf(&b, "  %-8s p50 %s   p90 %s   p99 %s   p99.9 %s   max %s   mean %s", k.Name, ms(l.P50), ms(l.P90), ms(l.P99), ms(l.P999), ms(l.Max), ms(l.Mean))
		if len(r.Kinds) > 1 {
			fmt.Fprintf(&b, "   (%s)", grouped(k.Operations))
		}
		b.WriteByte('\n')
	}
	for _, p := range r.Processes {
		if p.Err != "" {
			fmt.Fprintf(&b, "  pid %-7d %s\n", p.Pid, p.Err)
			continue
		}
		fmt.Fprintf(&b, "  pid %-7d %.1f µs CPU/op   %.2f cores   %.1f MiB resident (%+.1f)\n", p.Pid, p.CPUPerOp,
			p.CPU/r.Seconds, mib(p.RSSBytes), mib(p.RSSBytes-p.RSSBytesBefore))
	}
	if len(r.Processes) > 0 {
		fmt.Fprintf(&b, "  servers     %.1f µs CPU/op together\n", r.ServerCPUPerOp)
	}
	fmt.Fprintf(&b, "  this load   %.1f µs CPU/op\n", r.BenchCPUPerOp)
	if f := r.Floor; f != nil {
		fmt.Fprintf(&b, "  floor       %.1f µs CPU/op   %s op/s   %s", f.ServerCPUPerOp, grouped(uint64(f.PerSecond)), f.failures())
		if r.TimesFloor > 0 {
			fmt.Fprintf(&b, "   the servers take %.2f× its CPU time", r.TimesFloor)
		}
		b.WriteByte('\n')
	}
	if r.Interrupted {
		b.WriteString("  interrupted: the results cover the time until then\n")
	}
	if r.Leftover != "" {
		fmt.Fprintf(&b, "  nodes were left behind: %s\n", r.Leftover)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// shape is the load in words.
func (r *Result) shape() string {
	s := fmt.Sprintf("%s: %d connections", r.Op, r.Connections)
	switch r.Op {
	case OpConnect:
		return s
	case OpWatch, OpNotify:
		return fmt.Sprintf("%s watch one node, %d B", s, r.SizeBytes)
	}
	s += fmt.Sprintf(" × depth %d, %d B", r.Depth, r.SizeBytes)
	if r.Op != OpCreate {
		s += ", " + grouped(uint64(r.Keys)) + " keys"
	}
	if r.Op == OpMixed {
		s += fmt.Sprintf(", %.0f%% reads", 100*r.ReadRatio)
	}
	return s
}

func (r *Result) failures() string {
	if len(r.Errors) == 0 {
		return "no errors"
	}
	codes := slices.SortedFunc(maps.Keys(r.Errors), func(a, b string) int {
		return int(r.Errors[b]) - int(r.Errors[a])
	})
	return "ERRORS: " + lists.Join(codes, ", ", func(c string) string { return grouped(r.Errors[c]) + " " + c })
}

// ms formats microseconds.
func ms(us float64) string {
	switch {
	case us < 1e3:
		return fmt.Sprintf("%.0f µs", us)
	case us < 100e3:
		return fmt.Sprintf("%.2f ms", us/1e3)
	}
	return fmt.Sprintf("%.0f ms", us/1e3)
}

func mib(n int64) float64 { return float64(n) / (1 << 20) }

// grouped is n with commas.
func grouped(n uint64) string { return humanize.Comma(int64(n)) }
