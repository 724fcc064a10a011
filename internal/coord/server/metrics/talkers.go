package metrics

import (
	"net/netip"
	"sync"
	"sync/atomic"
)

// Talkers answers who asks for what: by client, by path prefix, by operation, and by the three together. It looks at a
// sample of the requests: all of them as long as there are few, and beyond topRate a second so many that no more than
// that are looked at, each of which then counts for those that were not. Its memory is fixed: topKept keys in each of
// four sketches. A request counts for each prefix of its path, up to a depth. Counts fade, by half in topHalfLife.
type Talkers struct {
	depth int // a request counts for each prefix of its path that has so many elements or fewer

	every atomic.Int64 // one request of so many is looked at; 1: each

	mu sync.Mutex
	// guarded by mu
	beganNs  int64
	fadedNs  int64 // when the counts were faded last
	clients  *sketch
	prefixes *sketch
	ops      *sketch
	all      *sketch
	total    float64
	key, op  []byte // scratch
	seen     int64  // count of requests at the last pace
	looked   int    // requests looked at since then, or since every last grew
}

// Request is what Talkers want to know of one.
type Request struct {
	Client netip.Addr
	Op     string
	Path   []byte // empty: it has none
	Bytes  int
	Write  bool
}

// NewTalkers looks at prefixes of up to depth elements.
func NewTalkers(depth int, nowNs int64) *Talkers {
	t := &Talkers{depth: depth, beganNs: nowNs, fadedNs: nowNs,
		clients: newSketch(topKept), prefixes: newSketch(topKept), ops: newSketch(topKept), all: newSketch(topKept)}
	t.every.Store(1)
	return t
}

// Pick is how many requests of a connection are passed over until the next one is looked at, and so what that one
// weighs less one. It is random, so that no pattern of requests hides, and on average what every says.
func (t *Talkers) Pick(random uint64) int {
	every := uint64(t.every.Load())
	if every <= 1 {
		return 0
	}
	return int(random % (2*every - 1))
}

// Pace sets how much is looked at by how much comes: requests is the count of them all, and the last call was seconds
// ago.
func (t *Talkers) Pace(requests int64, seconds float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	rate := float64(requests-t.seen) / seconds
	t.seen, t.looked = requests, 0
	t.every.Store(max(1, min(topEvery, int64(rate/topRate))))
}

// Look counts a request that stands for weight of them.
func (t *Talkers) Look(r *Request, nowNs int64, weight float64) {
	path := r.Path[:min(len(r.Path), maxPathBytes)]
	writes := 0.0
	if r.Write {
		writes = weight
	}
	bytes, level := float64(r.Bytes), 0
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fadeLocked(nowNs)
	if t.looked++; t.looked > topRate { // more comes than when the pace was set
		t.looked = 0
		t.every.Store(min(2*t.every.Load(), topEvery))
	}
	t.total += weight
	t.op = append(t.op[:0], r.Op...)
	t.key = r.Client.AppendTo(t.key[:0])
	t.clients.add(t.key, weight, bytes, writes)
	t.ops.add(t.op, weight, bytes, writes)
	t.key = append(append(append(t.key, ' '), t.op...), ' ')
	who := len(t.key)
	if len(path) == 0 {
		t.all.add(t.key, weight, bytes, writes)
	}
	for end := 0; end < len(path); {
		end = nextElement(path, end)
		t.prefixes.add(path[:end], weight, bytes, writes)
		t.key = append(t.key[:who], path[:end]...)
		t.all.add(t.key, weight, bytes, writes)
		if level++; level == t.depth {
			break
		}
	}
}

// nextElement is where the element of a path ends that begins at the slash at i.
func nextElement(path []byte, i int) int {
	for i++; i < len(path) && path[i] != '/'; i++ {
	}
	return i
}

// fadeLocked lets the counts fade, in steps that cost little.
func (t *Talkers) fadeLocked(nowNs int64) {
	gone := float64(nowNs-t.fadedNs) / 1e9
	if gone < topFadeSeconds {
		return
	}
	f := fadeFactor(gone, topHalfLife)
	for _, s := range []*sketch{t.clients, t.prefixes, t.ops, t.all} {
		s.fade(f)
	}
	t.total *= f
	t.fadedNs = nowNs
}

// Top is the heaviest talkers at one moment, per second.
type Top struct {
	HalfLifeSeconds   float64
	LookedAtOneOf     int64
	RequestsPerSecond float64
	Clients, Prefixes []Talker
	Operations        []Talker
	Combinations      []Talker // Key is "client operation path"
}

// Talker is a client, a prefix or an operation with its rates.
type Talker struct {
	Key                             string
	Requests, AtLeast, Writes, Size float64 // per second; Requests may be too high, AtLeast is not. Size is bytes
	Share                           float64 // of all requests
}

// Top lists the n heaviest of each kind, the heaviest first, but for those without a thousandth of a request a second.
func (t *Talkers) Top(n int, nowNs int64) *Top {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fadeLocked(nowNs)
	seconds := max(1, fadedSeconds(float64(nowNs-t.beganNs)/1e9, topHalfLife))
	list := func(s *sketch) (all []Talker) {
		for _, k := range s.heaviest(n) {
			if rounded((k.count-k.error)/seconds) == 0 {
				break
			}
			all = append(all, Talker{k.key, rounded(k.count / seconds), rounded((k.count - k.error) / seconds), rounded(k.writes / seconds), rounded(k.bytes / seconds),
				rounded(k.count / max(t.total, 1e-9))})
		}
		return all
	}
	return &Top{HalfLifeSeconds: topHalfLife, LookedAtOneOf: t.every.Load(), RequestsPerSecond: rounded(t.total / seconds),
		Clients: list(t.clients), Prefixes: list(t.prefixes), Operations: list(t.ops), Combinations: list(t.all)}
}

// rounded keeps three digits behind the point.
func rounded(v float64) float64 { return float64(int64(v*1000+0.5)) / 1000 }
