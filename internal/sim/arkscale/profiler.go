package arkscale

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// Profiler takes CPU profiles for a bubble. The runtime's profile writer must run outside of it, or virtual time would
// stand still.
type Profiler struct {
	dir     string
	calls   chan func() error
	results chan error
}

// NewProfiler must be called outside the bubble. The profiles are kept in dir, unless that is empty.
func NewProfiler(dir string) *Profiler {
	p := &Profiler{dir, make(chan func() error), make(chan error)}
	go func() {
		for call := range p.calls {
			p.results <- call()
		}
	}()
	return p
}

// Close ends the profiler's goroutine.
func (p *Profiler) Close() { close(p.calls) }

func (p *Profiler) outside(call func() error) error {
	p.calls <- call
	return <-p.results
}

// profile returns the process's CPU time during a call, by profiler label. A nil Profiler only makes the call.
func (p *Profiler) profile(name string, during func() error) (map[string]time.Duration, error) {
	if p == nil {
		return nil, during()
	}
	var profile bytes.Buffer
	if err := p.outside(func() error { return pprof.StartCPUProfile(&profile) }); err != nil {
		return nil, err
	}
	err := errors.Join(during(), p.outside(func() error {
		if pprof.StopCPUProfile(); p.dir == "" {
			return nil
		}
		return os.WriteFile(filepath.Join(p.dir, name+".pprof"), profile.Bytes(), 0o644)
	}))
	if err != nil {
		return nil, err
	}
	return timeByLabel(&profile)
}

// Field numbers of pprof's profile.proto.
const (
	profileSample, profileStrings, profilePeriod = 2, 6, 12
	sampleValues, sampleLabel                    = 2, 3
	labelValue                                   = 2
)

// timeByLabel sums up a CPU profile that the runtime has written, by the values of its samples' labels.
func timeByLabel(profile io.Reader) (map[string]time.Duration, error) {
	unzipped, err := gzip.NewReader(profile)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(unzipped)
	if err != nil {
		return nil, err
	}
	top, times := fields(b), make(map[string]time.Duration)
	for _, b := range top[profileSample] {
		sample := fields(b)
		for _, label := range sample[sampleLabel] {
			name := top[profileStrings][varint(fields(label)[labelValue])]
			times[string(name)] += time.Duration(varint(sample[sampleValues]) * varint(top[profilePeriod])) // the first value is a count
		}
	}
	return times, nil
}

// fields splits a valid protobuf message into the encoded values of each field.
func fields(b []byte) map[protowire.Number][][]byte {
	all := make(map[protowire.Number][][]byte)
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		end := n + protowire.ConsumeFieldValue(number, kind, b[n:])
		value := b[n:end]
		if kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		all[number], b = append(all[number], value), b[end:]
	}
	return all
}

// varint is the first number of a field, packed or not.
func varint(values [][]byte) uint64 {
	v, _ := protowire.ConsumeVarint(values[0])
	return v
}
