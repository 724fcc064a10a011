package metrics

import (
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"
)

// Talkers answers who asks for what: by client, by user, by path prefix, by operation, and by all but the user. It looks at a
// sample of the requests: all of them as long as there are few, and beyond topRate a second so many that no more than
// that are looked at, each of which then counts for those that were not. Its memory is fixed: topKept keys in each of
// ten sketches. A request counts for each prefix of its path, up to a depth. Counts fade, by half in topHalfLife.
type Talkers struct {
	depth int // a request counts for each prefix of its path that has so many elements or fewer

	every atomic.Int64 // one request of so many is looked at; 1: each

	mu sync.Mutex
	// guarded by mu
	beganNs  int64
	fadedNs  int64 // when the counts were faded last
	clients  ranking
	users    ranking
	prefixes ranking
	ops      ranking
	all      ranking
	seen     int64 // count of requests at the last pace
	looked   int   // requests looked at since then, or since every last grew

	total, totalBytes float64
}

// ranking counts keys twice, because a client can be among the heaviest by requests or by bytes alone.
type ranking struct{ requests, bytes *sketch }

func newRanking() ranking { return ranking{newSketch(topKept), newSketch(topKept)} }

// Request is what Talkers want to know of one.
type Request struct {
	Client netip.Addr
	Users  []string
	Op     string
	Path   string // empty: it has none
	Bytes  int    // of all the requests or replies that it stands for
	Write  bool
}

// NewTalkers looks at prefixes of up to depth elements.
func NewTalkers(depth int, nowNs int64) *Talkers {
	t := &Talkers{depth: depth, beganNs: nowNs, fadedNs: nowNs,
		clients: newRanking(), users: newRanking(), prefixes: newRanking(), ops: newRanking(), all: newRanking()}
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

// IsDue reports whether a connection's replies have added up to enough bytes to be looked at. All of them then count for
// the last one, so that a large reply is never missed.
func (t *Talkers) IsDue(replyBytes int) bool {
	return int64(replyBytes) > (t.every.Load()-1)*topReplyBytes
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

// Look counts a request that stands for weight of them, or with a weight of 0 only the bytes of replies.
func (t *Talkers) Look(r *Request, nowNs int64, weight float64) {
	path := r.Path[:min(len(r.Path), maxPathBytes)]
	bytes, writes, replies := float64(r.Bytes), 0.0, 0.0
	if weight == 0 {
		replies = bytes
	} else if r.Write {
		writes = weight
	}
	add := func(to ranking, k key) {
		to.requests.add(k, weight, writes)
		to.bytes.add(k, bytes, replies)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fadeLocked(nowNs)
	if weight > 0 {
		t.looked++
	}
	if t.looked > topRate { // more comes than when the pace was set
		t.looked = 0
		t.every.Store(min(2*t.every.Load(), topEvery))
	}
	t.total, t.totalBytes = t.total+weight, t.totalBytes+bytes
	for _, user := range r.Users {
		add(t.users, key{user: user[:min(len(user), maxPathBytes)]})
	}
	add(t.clients, key{client: r.Client})
	add(t.ops, key{op: r.Op})
	if path == "" {
		add(t.all, key{client: r.Client, op: r.Op})
	}
	for end, level := 1, 0; end <= len(path) && level < t.depth; end++ {
		if end == len(path) || path[end] == '/' {
			add(t.prefixes, key{path: path[:end]})
			add(t.all, key{client: r.Client, op: r.Op, path: path[:end]})
			level++
		}
	}
}

// fadeLocked lets the counts fade, in steps that cost little.
func (t *Talkers) fadeLocked(nowNs int64) {
	gone := float64(nowNs-t.fadedNs) / 1e9
	if gone < topFadeSeconds {
		return
	}
	f := fadeFactor(gone, topHalfLife)
	for _, r := range []ranking{t.clients, t.users, t.prefixes, t.ops, t.all} {
		r.requests.fade(f)
		r.bytes.fade(f)
	}
	t.total, t.totalBytes = t.total*f, t.totalBytes*f
	t.fadedNs = nowNs
}

// Top lists the n heaviest of each kind, by the larger of their two shares. It leaves out those without a thousandth of
// a request or of a KiB a second.
func (t *Talkers) Top(n int, nowNs int64) *Top {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fadeLocked(nowNs)
	seconds := max(1, fadedSeconds(float64(nowNs-t.beganNs)/1e9, topHalfLife))
	rate := func(count float64) float64 { return rounded(count / seconds) }
	list := func(r ranking) (all []Talker) {
		keys := maps.Clone(r.requests.index)
		maps.Copy(keys, r.bytes.index)
		for key := range keys {
			k, b := r.requests.of(key), r.bytes.of(key)
			if rate(max(k.certain(), b.certain()/1024)) > 0 {
				all = append(all, Talker{
					Name:     Name{string(key.client.AppendTo(nil)), key.user, key.op, key.path},
					Requests: rate(k.count), AtLeast: rate(k.certain()), Writes: rate(k.part),
					Bytes: rate(b.certain()), BytesOut: rate(b.part),
				})
			}
		}
		return all
	}
	top := &Top{
		HalfLifeSeconds: topHalfLife, LookedAtOneOf: t.every.Load(),
		RequestsPerSecond: rate(t.total), BytesPerSecond: rate(t.totalBytes),
		Clients: list(t.clients), Users: list(t.users), Prefixes: list(t.prefixes), Operations: list(t.ops),
		Combinations: list(t.all),
	}
	top.Rank("", n)
	return top
}
