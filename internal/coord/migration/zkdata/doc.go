// Package zkdata reads and writes the snapshots, transaction logs, epoch files and myid that ZooKeeper 3.4 to 3.9 keep
// on disk. docs/format/zookeeper-files.md describes the formats.
//
//	Find           lists the files in a directory
//	ReadSnapshot   reads a snapshot file, compressed or not, into a sink
//	ReadLogs       reads the transactions after a zxid from all log files
//	WriteSnapshot  writes a snapshot file
//	WriteDir       writes a data directory for a server to start from
//
// Servers send each other the same records, so some functions are independent of files: ReadState and WriteState handle
// the part of a snapshot between its header and its checksums (seals), and TxnDecoder one transaction.
//
// A directory's state is its newest intact snapshot and every transaction after the zxid in that file's name. A
// snapshot is fuzzy: it is written while the server runs, and may reflect some of the transactions that follow it.
//
// Nothing is written into the directories that are read. Everything that has a checksum is checked. Memory is bounded
// by the largest record, and grows only with bytes that are really there.
//
// The package applies no transactions, and builds no tree. The sink must check that a node's parent precedes it, that
// paths are valid, and that the digests match.
package zkdata
