package metrics

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// TestSketchBounds: no count is too low, none is too high by more than its error says, and whoever has more than 1/size
// of the weight is kept.
func TestSketchBounds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.IntRange(1, 8).Draw(t, "size")
		keys := rapid.SliceOfN(rapid.IntRange(0, 20), 1, 400).Draw(t, "keys")
		s, true_, total := newSketch(size), map[key]float64{}, 0.0
		for _, k := range keys {
			key, weight := key{path: fmt.Sprint(k * k % 19)}, float64(1+k%3)
			s.add(key, weight, 0)
			true_[key] += weight
			total += weight
		}
		if len(s.talkers) > size || len(s.index) != len(s.talkers) {
			t.Fatalf("%d talkers, %d keys, size %d", len(s.talkers), len(s.index), size)
		}
		sum := 0.0
		for _, k := range s.talkers {
			sum += k.count
			if k.count < true_[k.key] || k.count-k.error > true_[k.key] {
				t.Fatalf("%v: counted %v with error %v, was %v", k.key, k.count, k.error, true_[k.key])
			}
		}
		if sum != total {
			t.Fatalf("the counts add up to %v, not %v", sum, total)
		}
		for key, n := range true_ {
			if _, kept := s.index[key]; !kept && n > total/float64(size) {
				t.Fatalf("%v has %v of %v and is not kept by a sketch of %d", key, n, total, size)
			}
		}
	})
}

func TestSketchFades(t *testing.T) {
	s := newSketch(2)
	s.add(key{path: "a"}, 100, 50)
	s.fade(fadeFactor(60, 60))
	if got := s.talkers[0]; got.count != 50 || got.part != 25 {
		t.Errorf("%+v", got)
	}
	// a steady rate of 10 a second for 1000 seconds
	count := 0.0
	for range 1000 {
		count = count*fadeFactor(1, 60) + 10
	}
	if rate := count / fadedSeconds(1000, 60); math.Abs(rate-10) > 0.1 {
		t.Errorf("rate %v", rate)
	}
}

// TestTopTalkers: who asks most for what is found among many others, also when only a sample is looked at.
func TestTopTalkers(t *testing.T) {
	for _, every := range []int64{1, 50} {
		top := NewTalkers(2, 0)
		top.every.Store(every)
		noisy, random, passed, until := netip.MustParseAddr("10.0.0.9"), uint64(88172645463325252), 0, 0
		for i := range 200_000 {
			r := Request{Client: netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)}), Path: fmt.Sprintf("/app%d/x/y", i%3000), Op: "get_data"}
			if i%3 == 0 { // in step with nothing
				r = Request{Client: noisy, Path: fmt.Sprintf("/hot/queue/item%d", i), Op: "create", Write: true}
			}
			if until--; until >= 0 {
				continue
			}
			random ^= random << 13
			random ^= random >> 7
			random ^= random << 17
			weight := float64(passed + 1)
			passed = top.Pick(random)
			until = passed
			top.Look(&r, 0, weight)
		}
		most := top.Top(3, 0)
		for _, tc := range []struct {
			list []Talker
			want string
		}{{most.Clients, "10.0.0.9"}, {most.Prefixes, "/hot"}, {most.Operations, "get_data"}, {most.Combinations, "10.0.0.9 create /hot"}} {
			got := tc.list[0]
			share := got.AtLeast / most.RequestsPerSecond
			if got.String() != tc.want || share < 0.27 || share > 0.7 {
				t.Errorf("one of %d: %s has %.2f, want %s", every, got.String(), share, tc.want)
			}
			if !slices.IsSortedFunc(tc.list, func(a, b Talker) int { return cmp.Compare(b.AtLeast, a.AtLeast) }) {
				t.Errorf("not in order: %v", tc.list)
			}
		}
		if math.Abs(top.total-200_000) > 20_000 {
			t.Errorf("one of %d: total %v", every, top.total)
		}
	}
}

// A client that reads most of the bytes with few requests is found among thousands, beside the one with most requests.
func TestTopTalkersByBytes(t *testing.T) {
	top := NewTalkers(2, 0)
	reader, poller := netip.MustParseAddr("10.0.0.8"), netip.MustParseAddr("10.0.0.9")
	for i := range 20_000 {
		top.Look(&Request{Client: netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)}), Op: "get_data", Bytes: 100}, 0, 1)
		top.Look(&Request{Client: poller, Op: "get_data", Bytes: 100}, 0, 1)
		if i%2000 == 0 {
			top.Look(&Request{Client: reader, Op: "get_data", Bytes: 1_200_000}, 0, 0)
		}
	}
	got := top.Top(2, 0).Clients
	if got[0].String() != reader.String() || got[0].ByteShare != 0.75 || got[1].String() != poller.String() || got[1].Share != 0.5 {
		t.Errorf("%+v", got)
	}
}

func TestTopPace(t *testing.T) {
	top := NewTalkers(2, 0)
	for _, tc := range []struct {
		requests int64
		every    int64
	}{{10, 1}, {10 + topRate/2, 1}, {10 + topRate/2 + 40*topRate, 40}, {1 << 50, topEvery}} {
		top.Pace(tc.requests, 1)
		if got := top.every.Load(); got != tc.every {
			t.Errorf("%d requests: one of %d", tc.requests, got)
		}
	}
}

func BenchmarkTopLook(b *testing.B) {
	top, requests := NewTalkers(2, 0), make([]Request, 1024)
	for i := range requests {
		requests[i] = Request{Client: netip.MustParseAddr("10.0.0.1"), Op: "get_data", Path: fmt.Sprintf("/bench/k%09d", i)}
	}
	b.ReportAllocs()
	for i := range b.N {
		top.Look(&requests[i%len(requests)], 0, 1)
	}
}

// FuzzTalkers: no path makes a key that is longer, or has more elements, than is looked at.
func FuzzTalkers(f *testing.F) {
	f.Add([]byte("/a/b/c/d"))
	f.Add([]byte("//\x00/"))
	f.Fuzz(func(t *testing.T, path []byte) {
		top := NewTalkers(3, 0)
		top.Look(&Request{Path: string(path)}, 0, 1)
		for _, k := range top.prefixes.requests.talkers {
			if len(k.key.path) > maxPathBytes || strings.Count(k.key.path[min(1, len(k.key.path)):], "/") > 2 {
				t.Errorf("prefix %q", k.key.path)
			}
		}
	})
}
