package lockstate

import "strings"

// What a queue is for.
const (
	lock      = "lock"
	readWrite = "read-write lock"
	semaphore = "semaphore"
	election  = "election"
)

// family is recipes whose nodes see each other. Those of two families take no notice of each other.
type family struct {
	what string   // its nodes, in a sentence
	by   []string // whose recipes they are; Gopherwood's package recipe has Curator's names, and kazoo's
}

var (
	curatorLock  = &family{"Curator's locks", []string{"Curator", "Gopherwood"}}
	curatorLatch = &family{"Curator's elections", []string{"Curator", "Gopherwood"}}
	curatorRW    = &family{"Curator's read-write locks", []string{"Curator", "Gopherwood"}}
	curatorLease = &family{"Curator's semaphores", []string{"Curator", "Gopherwood"}}
	kazoo        = &family{"kazoo's locks", []string{"kazoo", "Gopherwood"}}
	ownLock      = &family{"locks of ZooKeeper's own recipes", []string{"ZooKeeper's recipes"}}
	ownElection  = &family{"elections of ZooKeeper's own recipes", []string{"ZooKeeper's recipes"}}
	solr         = &family{"Solr's elections", []string{"Solr"}}
	accumulo     = &family{"Accumulo's locks", []string{"Accumulo"}}
	bookkeeper   = &family{"BookKeeper's elections", []string{"BookKeeper"}}
	mesos        = &family{"Mesos's elections", []string{"Mesos"}}
	clickhouse   = &family{"ClickHouse's elections", []string{"ClickHouse"}}
	hive         = &family{"Hive's locks", []string{"Hive"}}
	ruby         = &family{"locks of Ruby's zk", []string{"Ruby's zk"}}
)

// recipe is how nodes are called: start, somebody's own part, text, and the number.
type recipe struct {
	start string
	text  string
	whole bool // there is no own part
	kind  string
	reads bool // it lets others read, too
	*family
}

// recipes begins with what package locknode knows.
var recipes = [...]recipe{
	{text: "-lock-", kind: lock, family: curatorLock}, // LeaderSelector and go-zookeeper, too
	{text: "-latch-", kind: election, family: curatorLatch},
	{text: "-__READ__", kind: readWrite, reads: true, family: curatorRW},
	{text: "-__WRIT__", kind: readWrite, family: curatorRW},
	{text: "__rlock__", kind: readWrite, reads: true, family: kazoo},
	{text: "__lock__", kind: lock, family: kazoo}, // Election, too

	{text: "lock-", whole: true, kind: lock, family: curatorLock}, // written by hand; Curator and go-zookeeper see it
	{text: "-lease-", kind: semaphore, family: curatorLease},
	{text: "-n_", kind: election, family: solr},
	{text: "n_", whole: true, kind: election, family: ownElection},
	{start: "x-", text: "-", kind: lock, family: ownLock},
	{start: "zlock#", text: "#", kind: lock, family: accumulo},
	{text: "zlock-", whole: true, kind: lock, family: accumulo}, // before 2.1
	{text: "V_", whole: true, kind: election, family: bookkeeper},
	{text: "json.info_", whole: true, kind: election, family: mesos},
	{text: "leader_election-", whole: true, kind: election, family: clickhouse},
	{text: "LOCK-SHARED-", whole: true, kind: readWrite, reads: true, family: hive},
	{text: "LOCK-SEMI_SHARED-", whole: true, kind: readWrite, reads: true, family: hive},
	{text: "LOCK-EXCLUSIVE-", whole: true, kind: readWrite, family: hive},
	{text: "sh", whole: true, kind: readWrite, reads: true, family: ruby},
	{text: "ex", whole: true, kind: readWrite, family: ruby},
}

// has says whether a name without its number is one of the recipe's.
func (r *recipe) has(head string) bool {
	switch {
	case r.whole:
		return head == r.text
	case len(head) < len(r.start)+len(r.text) || !strings.HasSuffix(head, r.text) || !strings.HasPrefix(head, r.start):
		return false
	}
	return r.family != ownLock || isSession(r.own(head)) // "x-" alone says little
}

// own is somebody's own part of such a name.
func (r *recipe) own(head string) string {
	if r.whole {
		return ""
	}
	return head[len(r.start) : len(head)-len(r.text)]
}

// isSession says whether a text is a session's ID: Java's recipe writes it as a decimal number with a sign, the one
// in C as hex.
func isSession(s string) bool {
	s = strings.TrimPrefix(s, "-")
	return s != "" && isHex(s)
}

func isHex(s string) bool {
	for i := range len(s) {
		if c := s[i]; (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return true
}

// How long a UUID is, and what Curator and go-zookeeper put before it.
const (
	uuidLen   = len("0f8fad5b-d9cb-469f-a165-70867728950e")
	hexLen    = len("0f8fad5bd9cb469fa16570867728950e")
	protected = "_c_"
)

// isUUID says whether a place's own part is a UUID, which tells it from all others.
func (p *place) isUUID() bool {
	id := strings.TrimPrefix(p.own, protected)
	return len(id) == hexLen && isHex(id) || len(id) == uuidLen && id[8] == '-' && id[23] == '-' && isHex(id[:8]) && isHex(id[24:])
}

const goZooKeeper = "go-zookeeper"

// Others who have Curator's names for their locks.
var (
	byGo    = []string{goZooKeeper}
	byKazoo = []string{"kazoo with Curator's names"} // docs/locks.md says how
	byHand  = []string{"a program's own code"}
)

// makers are those whose recipe may have made a place, as far as its name says.
func (p *place) makers() []string {
	if p.family != curatorLock {
		return p.by
	}
	id, marked := strings.CutPrefix(p.own, protected)
	switch {
	case marked && len(id) == hexLen:
		return byGo
	case marked:
		return p.by
	case p.isUUID():
		return byKazoo
	}
	return byHand
}
