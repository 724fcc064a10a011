package leadership

const (
	// DefaultTickMs is ZooKeeper's default tickTime.
	DefaultTickMs = 2000

	// retryTicks: a session that was reported as due and is still there is reported again after so many ticks. The
	// command that was to expire it is then lost or of an older term.
	retryTicks = 2

	// maxExpirePerCommand and maxReapPerCommand bound one proposal of the leader.
	maxExpirePerCommand = 4096
	maxReapPerCommand   = 1024

	// maxReportIDs bounds the sessions in one datagram to the leader.
	maxReportIDs = 4096

	// MaxRenewIDs bounds the sessions in one RenewMessage.
	MaxRenewIDs = maxReportIDs

	// A session is promised its timeout and a promiseMarginDivisor-th more, which allows for clock drift and for the
	// delivery of the last bytes to its client.
	promiseMarginDivisor = 100

	// maxMembers bounds the members that a leader keeps a client address of.
	maxMembers = 64

	// maxAddressBytes bounds a member's announced client address.
	maxAddressBytes = 512

	// silentRounds: a server that has left out so many reports is silent.
	silentRounds = 3

	// configWaitMs: a new leader waits so long for all members to say their client addresses before it writes what it
	// knows.
	configWaitMs = 10_000

	// admitWaitMs is how long the leader waits for the replica to let in a server that was expected, before it tries
	// again and takes a reconfig.
	admitWaitMs = 2000

	// configEveryMs is how often the leader compares /zookeeper/config with what it knows.
	configEveryMs = 500
)
