package locknode

import "strings"

// The kinds of recipe.
const (
	Lock      = "lock"
	ReadWrite = "read-write lock"
	Semaphore = "semaphore"
	Election  = "election"
)

// Family is recipes whose nodes see each other. Those of two families take no notice of each other.
type Family struct {
	What string   // its nodes, in a sentence
	By   []string // whose recipes they are; Gopherwood's package recipe has Curator's names, and kazoo's
}

// The families that other packages treat specially are exported.
var (
	CuratorLock       = &Family{"Curator's locks", []string{"Curator", "Gopherwood"}}
	CuratorLatch      = &Family{"Curator's elections", []string{"Curator", "Gopherwood"}}
	CuratorReadWrite  = &Family{"Curator's read-write locks", []string{"Curator", "Gopherwood"}}
	CuratorLease      = &Family{"Curator's semaphores", []string{"Curator", "Gopherwood"}}
	Kazoo             = &Family{"kazoo's locks", []string{"kazoo", "Gopherwood"}}
	ZooKeeperLock     = &Family{"locks of ZooKeeper's own recipes", []string{"ZooKeeper's recipes"}}
	zooKeeperElection = &Family{"elections of ZooKeeper's own recipes", []string{"ZooKeeper's recipes"}}
	Solr              = &Family{"Solr's elections", []string{"Solr"}}
	accumulo          = &Family{"Accumulo's locks", []string{"Accumulo"}}
	bookkeeper        = &Family{"BookKeeper's elections", []string{"BookKeeper"}}
	mesos             = &Family{"Mesos's elections", []string{"Mesos"}}
	clickhouse        = &Family{"ClickHouse's elections", []string{"ClickHouse"}}
	hive              = &Family{"Hive's locks", []string{"Hive"}}
	ruby              = &Family{"locks of Ruby's zk", []string{"Ruby's zk"}}
)

// Recipe is how nodes are named: a fixed start, the contender's own part, Text, and the sequence number.
type Recipe struct {
	start string
	Text  string
	whole bool // there is no own part
	Kind  string
	Reads bool // it lets others read, too
	*Family
}

// recipes is the table of all known node names.
var recipes = [...]Recipe{
	{Text: "-lock-", Kind: Lock, Family: CuratorLock}, // LeaderSelector and go-zookeeper, too
	{Text: "-latch-", Kind: Election, Family: CuratorLatch},
	{Text: "-__READ__", Kind: ReadWrite, Reads: true, Family: CuratorReadWrite},
	{Text: "-__WRIT__", Kind: ReadWrite, Family: CuratorReadWrite},
	{Text: "__rlock__", Kind: ReadWrite, Reads: true, Family: Kazoo},
	{Text: "__lock__", Kind: Lock, Family: Kazoo}, // Election, too

	{Text: "lock-", whole: true, Kind: Lock, Family: CuratorLock}, // written by hand; Curator and go-zookeeper see it
	{Text: "-lease-", Kind: Semaphore, Family: CuratorLease},
	{Text: "-n_", Kind: Election, Family: Solr},
	{Text: "n_", whole: true, Kind: Election, Family: zooKeeperElection},
	{start: "x-", Text: "-", Kind: Lock, Family: ZooKeeperLock},
	{start: "zlock#", Text: "#", Kind: Lock, Family: accumulo},
	{Text: "zlock-", whole: true, Kind: Lock, Family: accumulo}, // before 2.1
	{Text: "V_", whole: true, Kind: Election, Family: bookkeeper},
	{Text: "json.info_", whole: true, Kind: Election, Family: mesos},
	{Text: "leader_election-", whole: true, Kind: Election, Family: clickhouse},
	{Text: "LOCK-SHARED-", whole: true, Kind: ReadWrite, Reads: true, Family: hive},
	{Text: "LOCK-SEMI_SHARED-", whole: true, Kind: ReadWrite, Reads: true, Family: hive},
	{Text: "LOCK-EXCLUSIVE-", whole: true, Kind: ReadWrite, Family: hive},
	{Text: "sh", whole: true, Kind: ReadWrite, Reads: true, Family: ruby},
	{Text: "ex", whole: true, Kind: ReadWrite, Family: ruby},
}

// has says whether a name without its number is one of the recipe's.
func (r *Recipe) has(head string) bool {
	switch {
	case r.whole:
		return head == r.Text
	case len(head) < len(r.start)+len(r.Text) || !strings.HasSuffix(head, r.Text) || !strings.HasPrefix(head, r.start):
		return false
	}
	return r.Family != ZooKeeperLock || isSession(r.own(head)) // "x-" alone says little
}

// own is somebody's own part of such a name.
func (r *Recipe) own(head string) string {
	if r.whole {
		return ""
	}
	return head[len(r.start) : len(head)-len(r.Text)]
}

// isSession says whether a text is a session's ID: Java's recipe writes it as a decimal number with a sign, the one
// in C as hex.
func isSession(s string) bool {
	s = strings.TrimPrefix(s, "-")
	return s != "" && IsHex(s)
}

// IsHex reports whether s consists of lower-case hexadecimal digits.
func IsHex(s string) bool { return strings.TrimLeft(s, "0123456789abcdef") == "" }
