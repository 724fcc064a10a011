package console

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/member"
)

// ensemble is what all members say of themselves. The others are asked for it over their ports for clients, by the
// four-letter words that monitors use, when somebody looks.
type ensemble struct {
	srv     *server.Server
	figures poller[said]
	clients poller[[]connection]
	health  poller[health] // from their admin ports, where those are accessible
	rounds  rounds
	links   atomic.Int64 // members that were connected at the last look
}

// said is what mntr says, without zk_, or the fields of a line of cons.
type said map[string]string

// int is a whole number; with ZooKeeper's Prometheus provider it has a point.
func (s said) int(name string) int64 { return int64(s.float(name)) }

func (s said) float(name string) float64 {
	v, _ := strconv.ParseFloat(s[name], 64) // "": it doesn't say
	return v
}

// keyed is a figure that there is for each of several, by their numbers.
func (s said) keyed(name string) map[uint64]int64 {
	all := map[uint64]int64{}
	for key := range s {
		text, ok := strings.CutSuffix(key, "_"+name)
		if !ok {
			text, _ = strings.CutPrefix(key, name+`{key="`)
			text, _ = strings.CutSuffix(text, `"}`)
		}
		if id, err := strconv.ParseUint(text, 10, 64); err == nil {
			all[id] = s.int(key)
		}
	}
	return all
}

// connection is a line of cons.
type connection struct {
	Client       string   // its address
	Users        []string // nil: it has none, or only its own server knows
	Session      int64
	Server       uint64
	Received     int64
	Queued       int
	Watches      int // -1: only its own server knows
	Since        time.Time
	Op           string // the last one
	AvgMs, MaxMs int64
	Rate         float64 // requests a second: lately, or since it came
}

func (e *ensemble) init(op *adminserver.Operator, srv *server.Server) {
	e.srv = srv
	e.rounds.ctx, e.rounds.cancel = context.WithCancel(context.Background())
	e.figures.rounds, e.clients.rounds, e.health.rounds = &e.rounds, &e.rounds, &e.rounds
	e.health.ask = func(ctx context.Context, id uint64, addr string) (health, error) {
		return recordHealth(ctx, id, addr, op.CommandURL())
	}
	e.figures.ask = func(ctx context.Context, id uint64, addr string) (said, error) {
		if id == srv.Config().ID {
			return op.Figures(), nil
		}
		text, err := word(ctx, addr, "mntr")
		return parseFigures(text), err
	}
	e.clients.ask = func(ctx context.Context, id uint64, addr string) ([]connection, error) {
		if id == srv.Config().ID {
			return e.own(), nil
		}
		text, err := word(ctx, addr, "cons")
		return parseConnections(text, id), err
	}
}

// word asks a member a four-letter word, or says why it has no answer.
func word(ctx context.Context, addr, name string) (text string, err error) {
	if addr == "" {
		return "", errors.New("no client address in /zookeeper/config")
	}
	text, err = client.FourLetterWord(ctx, addr, name)
	_, unreachable := errors.AsType[*net.OpError](err)
	switch {
	case ctx.Err() != nil || unreachable && !errors.Is(err, syscall.ECONNRESET): // a port with TLS hangs up
		return "", silence{addr}
	case err != nil || text == "":
		return "", errors.New("no response to " + name + " at " + addr + "; the port may require TLS")
	case strings.Contains(text, "whitelist"):
		return "", errors.New(name + " is not in its 4lw.commands.whitelist")
	case strings.HasPrefix(text, "This ZooKeeper instance is not currently serving"):
		return "", errNotServing
	}
	return text, nil
}

var errNotServing = errors.New("not serving requests")

// silence is a member whose clients can't reach it either.
type silence struct{ addr string }

func (s silence) Error() string { return "no response on client address " + s.addr }

// lines say where all servers are. While a ZooKeeper is followed, /zookeeper/config is about its servers.
func (e *ensemble) lines() member.Lines {
	if _, _, follows := e.srv.Migration().Following(); !follows {
		if lines, _ := member.ParseConfig(e.srv.EnsembleConfig()); len(lines) > 0 {
			return lines
		}
	}
	return e.srv.Configured()
}

// members are all servers, with where their clients go.
func (e *ensemble) members() map[uint64]string {
	all := map[uint64]string{e.srv.Config().ID: ""}
	for id, l := range e.lines() {
		all[id] = l.ClientAddr()
	}
	return all
}

func parseFigures(text string) said {
	f := said{}
	for name, value := range wire.WordFields(text, "\t") {
		f[strings.TrimPrefix(name, "zk_")] = value
	}
	return f
}

// parseConnections reads lines such as
//
//	/192.0.2.7:4242[1](queued=0,recved=5,sent=5,sid=0x1,lop=GETD,est=1767225600000,to=10000,…)
func parseConnections(text string, server uint64) (all []connection) {
	fields := said{}
	for line := range strings.Lines(text) {
		addr, rest, ok := strings.Cut(strings.TrimSpace(line), "(")
		if !ok {
			continue
		}
		addr, _, _ = strings.Cut(strings.TrimPrefix(addr, "/"), "[1]")
		addr, _, _ = strings.Cut(addr, "[5]")
		clear(fields)
		for field := range strings.SplitSeq(strings.TrimSuffix(rest, ")"), ",") {
			key, value, _ := strings.Cut(field, "=")
			fields[key] = value
		}
		id, _ := strconv.ParseUint(strings.TrimPrefix(fields["sid"], "0x"), 16, 64) // 0: it has no session
		all = append(all, connection{
			Client: addr, Session: int64(id), Server: server, Watches: -1,
			Received: fields.int("recved"), Queued: int(fields.int("queued")), Since: time.UnixMilli(fields.int("est")),
			Op: fields["lop"], AvgMs: fields.int("avglat"), MaxMs: fields.int("maxlat"),
		})
	}
	return all
}

// own are this server's connections.
func (e *ensemble) own() (all []connection) {
	for _, o := range e.srv.Connections() {
		all = append(all, connection{
			Client: o.Client, Session: o.Session, Server: e.srv.Config().ID, Received: o.Received, Queued: o.Queued, Watches: o.Watches, Since: o.Accepted,
			Users: server.Users(o.IDs), Op: o.LastOp, AvgMs: o.AvgNs / 1e6, MaxMs: o.MaxNs / 1e6,
		})
	}
	return all
}

// connections are those of all members, and why some are missing. For complete, see places.
func (e *ensemble) connections(v *visit) (all []connection, missing []string, complete time.Time) {
	members := e.members()
	now := e.clients.get(v, members)
	complete = time.Now()
	for _, id := range slices.Sorted(maps.Keys(members)) {
		a, there := now[id]
		if !there {
			a.err = errors.New("no response yet")
		}
		if a.err != nil {
			missing = append(missing, fmt.Sprintf("Clients of server %d are not listed: %v.", id, a.err))
			complete = time.Time{}
			continue
		}
		if a.asked.Before(complete) {
			complete = a.asked
		}
		before := map[int64]int64{}
		for _, c := range a.earlier {
			before[c.Session] = c.Received
		}
		for _, c := range a.what {
			if c.Session == 0 { // it has asked a question like these, or is about to get one
				continue
			}
			if was, there := before[c.Session]; there && c.Received >= was {
				c.Rate = float64(c.Received-was) / a.seconds
			} else {
				c.Rate = float64(c.Received) / max(1, a.at.Sub(c.Since).Seconds())
			}
			all = append(all, c)
		}
	}
	return all, missing, complete
}

// places is where the clients of sessions are.
type places struct {
	by       map[int64]connection
	complete time.Time // when every member was asked; zero if one has not answered
}

func (e *ensemble) places(v *visit) places {
	all, _, complete := e.connections(v)
	p := places{make(map[int64]connection, len(all)), complete}
	for _, c := range all {
		p.by[c.Session] = c
	}
	return p
}

// of names the client that created a znode. One that is newer than the members' answers may be missing from them.
func (p places) of(session int64, created time.Time) string {
	switch c, there := p.by[session]; {
	case session == 0:
		return ""
	case there:
		return c.Client
	case created.Before(p.complete):
		return "disconnected session"
	default:
		return "session " + sessionID(session)
	}
}
