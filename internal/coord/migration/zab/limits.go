package zab

const (
	// MaxPacketBytes bounds the data of a packet: one transaction, a whole multi at most. ZooKeeper's own bound is
	// jute.maxbuffer, 1 MiB by default, and some tens of MiB where it is raised.
	MaxPacketBytes = 1 << 30

	// maxGreetingBytes bounds the addresses of a server, maxVoteBytes a vote, which has the whole configuration. ZooKeeper takes
	// 2048 and 512 KiB.
	maxGreetingBytes = 1 << 12
	maxVoteBytes     = 1 << 19

	// readBytes is what is read at a time, and by how much a buffer grows.
	readBytes = 64 << 10
	// maxIdentities and maxIdentityBytes bound a client's identities in a packet. ZooKeeper has no bound; clients have
	// a few.
	maxIdentities    = 1 << 10
	maxIdentityBytes = 1 << 20
	// maxProposals bounds the transactions that a leader has proposed and not committed while an observer joins it.
	maxProposals = 1 << 16
)
