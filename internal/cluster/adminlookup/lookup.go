package adminlookup

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// Options say where to look.
type Options struct {
	Servers []string // client addresses
	Hints   []string // admin ports to try besides, as host:port or URLs
	Only    []string // admin ports likewise; if set, no others are tried
	Config  string   // the data of /zookeeper/config, which has the other client addresses; "": unknown

	TLS  *tls.Config  // of the client ports; nil: plain
	HTTP *http.Client // for the admin ports
	// NeedTLS refuses a plain admin port on another host, unless its URL was given. Set it if a password that TLS or
	// SASL protects elsewhere would be sent there.
	NeedTLS bool

	// AskPort asks a client address for the number of its admin port. likely is that of the member that has named the
	// address, or 0. If AskPort is nil, all members are expected to use the same admin port.
	AskPort func(ctx context.Context, o *Options, addr string, likely int) (int, error)
	// Confirm checks that an admin port belongs to the ensemble that is meant. If it is nil, that is the ensemble of the
	// first port that answers.
	Confirm func(ctx context.Context, o *Options, url string) error

	Timeout time.Duration // of each request
	Grace   time.Duration // how long other members are waited for after the first; 0: until they time out
}

// Ensemble is what a lookup has found.
type Ensemble struct {
	ID      string
	Ports   []Port    // at least one, by server ID
	Missing []Missing // members without a Port, by server ID
}

// Port is a member's admin port.
type Port struct {
	Server uint64
	URL    string
}

// Missing is a member whose admin port was not found.
type Missing struct {
	Server uint64
	Reason string
}

// URLs returns those of the ports.
func (e *Ensemble) URLs() []string {
	return lists.Map(e.Ports, func(p Port) string { return p.URL })
}

// Why a server has no usable admin port.
var (
	ErrZooKeeper = errors.New("it is Apache ZooKeeper, which keeps no history")
	ErrForeign   = errors.New("it belongs to another ensemble than the client port")
)

// NotFoundError says why each address that was tried first has failed.
type NotFoundError struct{ Reasons []error }

// Error gives the reasons, and the remedy if another address could help.
func (e *NotFoundError) Error() string {
	list := lists.Join(e.Reasons, "; ", error.Error)
	if !slices.ContainsFunc(e.Reasons, func(err error) bool { return !errors.Is(err, ErrZooKeeper) }) {
		return list
	}
	return "history needs the admin port of a server, and none was found (" + list + "); give the right addresses with --admin HOST:PORT,..."
}

// Unwrap returns the reasons.
func (e *NotFoundError) Unwrap() []error { return e.Reasons }

// lookup is one run of Find. Its goroutines only send results.
type lookup struct {
	Options
	lines   member.Lines
	results chan *result // has room for all

	tried   map[string]bool
	pending int
	all     []*result
}

// Find returns the admin ports of the ensemble. It fails with a *NotFoundError if there is none.
func Find(ctx context.Context, o Options) (*Ensemble, error) {
	ctx, cancel := context.WithCancel(ctx)
	l := &lookup{Options: o, results: make(chan *result, maxProbes), tried: map[string]bool{}}
	l.lines, _ = member.ParseConfig(o.Config)
	defer func() {
		for cancel(); l.pending > 0; l.pending-- {
			<-l.results
		}
	}()
	for _, t := range o.seeds() {
		l.start(ctx, t)
	}
	var impatient <-chan time.Time
	for l.pending > 0 {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-impatient:
			return l.outcome()
		case r := <-l.results:
			l.pending--
			l.all = append(l.all, r)
			l.follow(ctx, r)
			if r.confirmed && impatient == nil && o.Grace > 0 {
				impatient = time.After(o.Grace)
			}
			if e, err := l.outcome(); err == nil && len(e.Missing) == 0 && o.Confirm != nil {
				return e, nil
			}
		}
	}
	return l.outcome()
}

func (o *Options) seeds() (all []target) {
	urls := o.Only
	if len(urls) == 0 {
		urls = o.Hints
		for _, addr := range o.Servers {
			all = append(all, target{client: addr, seed: len(all) + 1})
		}
	}
	for _, url := range urls {
		all = append(all, target{url: url, seed: len(all) + 1})
	}
	return all
}

func (l *lookup) start(ctx context.Context, t target) {
	if key := t.client + t.url; !l.tried[key] && len(l.tried) < maxProbes {
		l.tried[key] = true
		l.pending++
		go func() { l.results <- l.probe(ctx, t) }()
	}
}

// follow tries the members that a server names.
func (l *lookup) follow(ctx context.Context, r *result) {
	if len(l.Only) > 0 || r.seed == 0 || !r.confirmed {
		return
	}
	// Members advertise their plaintext ports. Those take TLS too only if the caller has reached this member on its own.
	listsAdvertised := slices.ContainsFunc(r.status.Members, func(m admin.Member) bool {
		return m.Server == r.status.Server && l.listsPort(l.clientAddr(m, r))
	})
	for _, m := range r.status.Members {
		if m.Server != r.status.Server {
			addr := l.clientAddr(m, r)
			plain := !listsAdvertised && !l.listsPort(addr)
			l.start(ctx, target{client: addr, likelyPort: r.port, plain: plain})
		}
	}
}

// listsPort reports whether one of the caller's client addresses has the port of addr.
func (l *lookup) listsPort(addr string) bool {
	_, port, _ := net.SplitHostPort(addr) // "" matches none
	return slices.ContainsFunc(l.Servers, func(s string) bool { return strings.HasSuffix(s, ":"+port) })
}

// clientAddr is where a member takes clients. If it does not say, the port is assumed to be that of its fellow.
func (l *lookup) clientAddr(m admin.Member, fellow *result) string {
	// During a migration the lines may be those of ZooKeeper's servers.
	if line := l.lines[member.Number(m.Server)]; line.ClientAddr() != "" && line.PeerAddr() == m.PeerAddr {
		return line.ClientAddr()
	}
	host, port, _ := net.SplitHostPort(m.ClientAddr) // both are empty if it is not known
	if member.Nowhere(m.ClientAddr) {
		host, _, _ = net.SplitHostPort(m.PeerAddr)
	}
	if port == "" && len(l.Servers) > 0 {
		_, port, _ = net.SplitHostPort(cmp.Or(fellow.client, l.Servers[0]))
	}
	return net.JoinHostPort(host, port)
}

// outcome is the ensemble as far as it is known.
func (l *lookup) outcome() (*Ensemble, error) {
	slices.SortStableFunc(l.all, func(a, b *result) int { return cmp.Compare(a.rank(), b.rank()) })
	first := slices.IndexFunc(l.all, func(r *result) bool { return r.confirmed })
	if first < 0 {
		failed := &NotFoundError{}
		for _, r := range l.all {
			if r.seed != 0 {
				failed.Reasons = append(failed.Reasons, r.reason())
			}
		}
		return nil, failed
	}
	e := &Ensemble{ID: l.all[first].status.Ensemble}
	urls := map[uint64]string{}
	for _, r := range l.all {
		if r.status == nil || r.status.Ensemble != e.ID {
			continue
		}
		if id := member.Number(r.status.Server); urls[id] == "" {
			urls[id] = r.found
		}
	}
	e.Ports = lists.Map(slices.Sorted(maps.Keys(urls)), func(id uint64) Port { return Port{id, urls[id]} })
	for _, m := range l.all[first].status.Members {
		if id := member.Number(m.Server); urls[id] == "" {
			e.Missing = append(e.Missing, Missing{id, l.whyMissing(m, l.all[first])})
		}
	}
	slices.SortFunc(e.Missing, func(a, b Missing) int { return cmp.Compare(a.Server, b.Server) })
	return e, nil
}

func (l *lookup) whyMissing(m admin.Member, fellow *result) string {
	if len(l.Only) > 0 {
		return "it is not in --admin, or does not answer there"
	}
	addr := l.clientAddr(m, fellow)
	for _, r := range l.all {
		switch {
		case r.client != addr:
		case r.err != nil:
			return r.reason().Error()
		default: // a guess has led to another member
			return addrText(addr) + ": no answer, or that is not its address"
		}
	}
	return addrText(addr) + ": no answer"
}
