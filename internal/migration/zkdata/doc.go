// Package zkdata is ZooKeeper's own data as bytes: the snapshots, transaction logs, epoch files and myid that
// ZooKeeper 3.4 to 3.9 keep on disk. docs/format/zookeeper-files.md draws them.
//
//	Find           what lies in a directory
//	ReadSnapshot   a snapshot file, packed or not, into a Sink
//	ReadLogs       the transactions after a zxid, out of all log files
//	WriteSnapshot  a snapshot file, out of what feeds a Sink
//	WriteDir       a whole directory, for a server to start from
//
// Servers send each other the same records. So some know nothing of files: ReadState and WriteState have to do with
// what a snapshot has between its header and its seals, TxnDecoder with one transaction.
//
// A directory's state is its newest whole snapshot and every transaction after the zxid in that file's name: a
// snapshot is written while the server goes on, and may hold some effects of transactions that follow it.
//
// Nothing is written into the directories that are read. Everything that has a checksum is checked. Memory is bounded
// by the largest record, and grows only with bytes that are really there.
//
// What it does not do: it applies nothing, and knows no tree. That a node's parent comes before it, that paths are
// good, and that the digests match is for the Sink to check.
package zkdata
