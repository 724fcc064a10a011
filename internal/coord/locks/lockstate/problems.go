package lockstate

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"gopherwood/internal/coord/locks/locknode"
)

// seqWarn is the number at which somebody should know that the numbers will end.
const seqWarn = 2_000_000_000

// problems are about what lets two hold a lock, or gets it stuck, as far as that shows. stranger is a node in the
// way, or "".
func problems(places []*place, lines []line, stranger string) []string {
	all := []string{mixture(lines), overflow(places), lasting(places), twice(places), "", ""}
	if stranger != "" {
		all[4] = fmt.Sprintf("go-zookeeper can't acquire this lock while the unrelated node %q is among the lock nodes. Move that node elsewhere.", stranger)
	}
	if last := places[len(places)-1].seq; last >= seqWarn {
		all[5] = fmt.Sprintf("The sequence counter is at %d and overflows after 2147483647; two clients may then hold this at once. "+
			"Before that, stop the applications that use it, delete the parent node, and restart them.", last)
	}
	return slices.DeleteFunc(all, func(s string) bool { return s == "" })
}

// mixture is about families that don't see each other.
func mixture(lines []line) string {
	if len(lines) < 2 {
		return ""
	}
	var whats, firsts []string
	for _, l := range lines {
		whats = append(whats, l.What)
		firsts = append(firsts, fmt.Sprintf("%q", l.first.Name))
	}
	return fmt.Sprintf("%s may hold this at the same time: %s ignore each other's nodes. Use a separate path for each, or the same node names for all.",
		english.WordSeries(firsts, "and"), english.WordSeries(whats, "and"))
}

// overflow is about numbers below zero. Curator and kazoo compare them as text, by which the newest is the first;
// Solr can't read them.
func overflow(places []*place) string {
	at := slices.IndexFunc(places, func(p *place) bool { return p.seq < 0 })
	if at < 0 {
		return ""
	}
	return fmt.Sprintf("Two clients may hold this at once, or none: the sequence counter has overflowed past 2147483647 and is negative, as in %q, which most libraries "+
		"sort incorrectly. Stop the applications that use it, delete the parent node, and restart them. The counter then restarts at 0.", places[at].Name)
}

// lasting is about nodes that don't go with a session.
func lasting(places []*place) string {
	stay := slices.DeleteFunc(slices.Clone(places), func(p *place) bool { return p.Session != 0 })
	switch len(stay) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("%q is not an ephemeral node: it outlives its owner and blocks all later waiters forever. Delete it if its owner is gone.", stay[0].Name)
	}
	return fmt.Sprintf("%d nodes are not ephemeral, the first is %q: they outlive their owners and "+
		"block all later waiters forever. Delete those whose owners are gone.", len(stay), stay[0].Name)
}

// twice is about somebody who stands in line again, since the answer to a creation was lost, or a clean-up has
// failed. Several threads of a program may well wait for one lock, so a session alone proves it for elections only.
func twice(places []*place) string {
	type who struct {
		*locknode.Family
		own     string
		session int64
	}
	seen := make(map[who]string, len(places))
	for _, p := range places {
		w := who{p.Family, p.own, p.Session}
		switch {
		case p.Session == 0:
			continue
		case p.Family == locknode.Solr || p.Family == locknode.ZooKeeperLock: // their own part has the session, and Solr's the replica
		case p.Kind == locknode.Election:
			w.own = ""
		case !p.isUUID():
			continue
		}
		if first, again := seen[w]; again {
			return fmt.Sprintf("Session 0x%x is queued twice, with %q and %q. One of them is probably left over from a lost connection, and "+
				"blocks all later waiters until the session ends. If this persists, restart that application.", uint64(p.Session), first, p.Name)
		}
		seen[w] = p.Name
	}
	return ""
}
