package adminserver

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
)

// word is a four-letter word: a client sends four letters where a frame's length would be, and gets a text.
type word struct {
	write   func(*Operator, *wordAnswer)
	serving bool // it needs a server that serves
}

// wordAnswer is the answer to a word while it is written.
type wordAnswer struct {
	bytes.Buffer
	paths  func() access.Paths // returns those that it may show
	listed listBound
}

// words are those that are known.
var words = map[string]word{
	"ruok": {func(_ *Operator, b *wordAnswer) { b.WriteString("imok") }, false},
	"srvr": {func(o *Operator, b *wordAnswer) { o.writeStats(b, nil) }, true},
	"stat": {func(o *Operator, b *wordAnswer) { o.writeStats(b, o.srv.Connections()) }, true},
	"mntr": {(*Operator).writeMntr, true},
	"conf": {(*Operator).writeConf, true},
	"cons": {(*Operator).writeCons, true},
	"envi": {(*Operator).writeEnvi, false},
	"isro": {(*Operator).writeIsro, false},
	"dirs": {(*Operator).writeDirs, true},
	"wchs": {(*Operator).writeWchs, true},
	"srst": {(*Operator).writeSrst, true},
	"crst": {(*Operator).writeCrst, true},
	"dump": {(*Operator).writeDump, true},
	"wchc": {(*Operator).writeWchc, true},
	"wchp": {(*Operator).writeWchp, true},
	"hash": {(*Operator).writeHash, true},
	"gtmk": {(*Operator).writeTraceMask, false},
	"stmk": {(*Operator).writeTraceMask, false},
}

const notServing = "This ZooKeeper instance is not currently serving requests\n"

// allows applies the whitelist. srvr is always in it, as in ZooKeeper, and with the read-only mode isro is, by which a
// client that is connected to a server without a majority finds one with it (ZooKeeper's FourLetterCommands.isEnabled
// and ClientCnxn).
func (o *Operator) allows(name string) bool {
	listed := slices.Contains(o.cfg.FourLetterWords, name) || slices.Contains(o.cfg.FourLetterWords, "*")
	return listed || name == "srvr" || name == "isro" && o.limits.ReadOnly
}

// Word is the answer to one of words; the server passes on no other. Only the words that show paths call paths.
func (o *Operator) Word(name string, paths func() access.Paths) []byte {
	b := wordAnswer{paths: paths}
	switch w := words[name]; {
	case !o.allows(name):
		b.WriteString(name + " is not executed because it is not in the whitelist.\n")
	case w.serving && o.isSilent():
		b.WriteString(notServing)
	default:
		w.write(o, &b)
	}
	if b.listed.isReached() {
		b.WriteString("The listing is truncated: it has reached the limit on paths or bytes.\n")
	}
	return b.Bytes()
}

func (o *Operator) writeIsro(b *wordAnswer) {
	switch {
	case o.srv.IsServing():
		b.WriteString("rw")
	case o.srv.IsReadOnly():
		b.WriteString("ro")
	default:
		b.WriteString("null")
	}
}

// writeStats tells of the server, and of clients if that is not nil.
func (o *Operator) writeStats(b *wordAnswer, clients []server.Connection) {
	fmt.Fprintf(b, "Zookeeper version: %s\n", o.version())
	if o.srv.IsReadOnly() {
		b.WriteString("READ-ONLY mode; serving only read-only clients\n")
	}
	if clients != nil {
		b.WriteString("Clients:\n")
		for i := range clients {
			writeConnection(b, &clients[i], false)
		}
		b.WriteByte('\n')
	}
	a := o.srv.Account()
	low, avg, high := times(a)
	fmt.Fprintf(b, "Latency min/avg/max: %d/%s/%d\n", low, decimal(avg), high)
	fmt.Fprintf(b, "Received: %d\nSent: %d\nConnections: %d\nOutstanding: %d\n", a.Stats.Received.Load(), a.Stats.Sent.Load(), a.Connections, a.Outstanding)
	fmt.Fprintf(b, "Zxid: %s\nMode: %s\nNode count: %d\n", hex(a.Zxid), a.Mode, nodeCount(a))
	if a.Mode == "leader" {
		last, low, high := a.Stats.Proposals.Get()
		fmt.Fprintf(b, "Proposal sizes last/min/max: %d/%d/%d\n", last, low, high)
	}
}

func (o *Operator) writeCons(b *wordAnswer) {
	for _, c := range o.srv.Connections() {
		writeConnection(b, &c, true)
	}
	b.WriteByte('\n')
}

// writeConnection writes a line about a connection (ServerCnxn.dumpConnectionInfo).
func writeConnection(b *wordAnswer, c *server.Connection, full bool) {
	interest := "1" // it wants to read, as a SelectionKey says it
	if c.Sending {
		interest = "5"
	}
	fmt.Fprintf(b, " /%s[%s](queued=%d,recved=%d,sent=%d", c.Client, interest, c.Queued, c.Received, c.Sent)
	if full && c.Session != 0 {
		fmt.Fprintf(b, ",sid=%s,lop=%s,est=%d,to=%d", hex(c.Session), lastOp(c), c.Accepted.UnixMilli(), c.TimeoutMs)
		if c.Answered > 0 {
			fmt.Fprintf(b, ",lcxid=0x%x", c.LastXid)
		}
		fmt.Fprintf(b, ",lzxid=%s,lresp=%d,llat=%d,minlat=%d,avglat=%d,maxlat=%d", hex(c.LastZxid), c.LastTime.UnixMilli(),
			c.LastNs/1e6, c.MinNs/1e6, c.AvgNs/1e6, c.MaxNs/1e6)
	}
	b.WriteString(")\n")
}

func lastOp(c *server.Connection) string { return cmp.Or(c.LastOp, "NA") }

func (o *Operator) writeConf(b *wordAnswer) {
	for _, f := range o.configuration() {
		fmt.Fprintf(b, "%s=%v\n", f.text, f.value)
	}
	if len(o.limits.Members) > 0 {
		b.WriteString("membership: \n" + o.srv.EnsembleConfig())
	}
}

func (o *Operator) writeDirs(b *wordAnswer) {
	d := o.dirs()
	fmt.Fprintf(b, "datadir_size: %d\nlogdir_size: %d\n", d.dataBytes, d.logBytes)
}

func (o *Operator) writeWchs(b *wordAnswer) {
	n := o.srv.Account().Watches
	fmt.Fprintf(b, "%d connections watching %d paths\nTotal watches:%d\n", n.Watchers, n.Paths, n.Records)
}

func (o *Operator) writeSrst(b *wordAnswer) {
	o.srv.ResetStats()
	b.WriteString("Server stats reset.\n")
}

func (o *Operator) writeCrst(b *wordAnswer) {
	o.srv.ResetConnections()
	b.WriteString("Connection stats reset.\n")
}

func (o *Operator) writeMntr(b *wordAnswer) {
	o.eachFigure(func(name string, value any) { fmt.Fprintf(b, "zk_%s\t%v\n", name, value) })
}

func (o *Operator) writeEnvi(b *wordAnswer) {
	b.WriteString("Environment:\n")
	for _, e := range o.environment() {
		b.WriteString(e[0] + "=" + e[1] + "\n")
	}
}

func (o *Operator) writeHash(b *wordAnswer) {
	zxid, digest := o.digest()
	fmt.Fprintf(b, "%x: %d\n", zxid, int64(digest))
}

// There is no trace to mask: what a server does is in its log, by level.
func (o *Operator) writeTraceMask(b *wordAnswer) { b.WriteString("0") }

func (o *Operator) writeDump(b *wordAnswer) {
	b.WriteString("SessionTracker dump:\n")
	infos := o.sessions()
	if due, ok := o.expiries(); ok {
		fmt.Fprintf(b, "Session Sets (%d)/(%d):\n", len(due), len(infos))
		writeGroups(b, due, func(at int64) string { return expiring(len(due[at]), time.UnixMilli(at)) }, hex)
	} else {
		fmt.Fprintf(b, "Global Sessions(%d):\n", len(infos))
		for _, i := range infos {
			fmt.Fprintf(b, "%s\t%dms\n", hex(i.ID), i.TimeoutMs)
		}
	}
	paths := o.ephemerals(b.paths(), &b.listed)
	fmt.Fprintf(b, "ephemeral nodes dump:\nSessions with Ephemerals (%d):\n", len(paths))
	writeGroups(b, paths, func(id int64) string { return hex(id) + ":" }, plain)
	o.writeConnSets(b)
}

// writeGroups writes a heading for each key, in order, and its items below it.
func writeGroups[K cmp.Ordered, V any](b *wordAnswer, groups map[K][]V, heading func(K) string, item func(V) string) {
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		b.WriteString(heading(key) + "\n")
		for _, v := range groups[key] {
			b.WriteString("\t" + item(v) + "\n")
		}
	}
}

func plain(path string) string { return path }

// expiring is a heading in dump, with the time as Java's Date prints itself.
func expiring(n int, at time.Time) string {
	return fmt.Sprintf("%d expire at %s:", n, at.UTC().Format("Mon Jan 02 15:04:05 MST 2006"))
}

// writeConnSets lists connections by when they end for want of a sign of life (NIOServerCnxnFactory.dumpConnections).
// Here only those without a session have such a time of their own: the others end with their sessions.
func (o *Operator) writeConnSets(b *wordAnswer) {
	clients := o.srv.Connections()
	fmt.Fprintf(b, "Connections dump:\nConnections Sets (%d)/(%d):\n", min(1, len(clients)), len(clients))
	if len(clients) == 0 {
		return
	}
	fmt.Fprintln(b, expiring(len(clients), time.Now().Add(o.limits.HandshakeTimeout)))
	for i := range clients {
		fmt.Fprintf(b, "\tip: /%s sessionId: %s\n", clients[i].Client, hex(clients[i].Session))
	}
}

func (o *Operator) writeWchc(b *wordAnswer) {
	writeGroups(b, o.watched(b.paths(), &b.listed), hex, plain)
	b.WriteByte('\n')
}

func (o *Operator) writeWchp(b *wordAnswer) {
	for _, w := range byPath(o.watched(b.paths(), &b.listed)) {
		b.WriteString(w.path + "\n")
		for _, id := range w.sessions {
			b.WriteString("\t" + hex(id) + "\n")
		}
	}
	b.WriteByte('\n')
}
