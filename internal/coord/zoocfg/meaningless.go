package zoocfg

import (
	"maps"
	"slices"
	"strings"
)

// Ready-made reasons for keys of one family.
const (
	whyClientSide  = "it is a client setting"
	whyDisk        = "the Raft log manages its own segments, with direct I/O and batched syncs"
	whyElection    = "leader election uses Raft on the peer connection, with no election port, notifications or epochs"
	whyFlush       = "queued log entries are written and synced together without a delay"
	whyGuideName   = "ZooKeeper does not read it under this name either; the key is "
	whyJVM         = "there is no JVM"
	whyLearner     = "members receive the log and snapshots over Raft connections, which have their own limits"
	whyMetrics     = "it configures ZooKeeper's metrics classes, which are not used"
	whyNIO         = "each connection has a goroutine, and the Go runtime manages threads"
	whyNetty       = "Netty is not used"
	whyPathStats   = "requests are counted by path in a fixed-size, decaying sketch (docs/operations/monitoring.md)"
	whyPipeline    = "there is no request processor pipeline: reads are not queued, and writes are batched as they arrive"
	whyPurge       = "old log segments, and snapshots beyond autopurge.snapRetainCount, are removed after each snapshot"
	whyReplyCache  = "responses are encoded directly from the tree, without a cache"
	whySnapshotDo  = "snapshots are triggered by log size, compressed with zstd and verified by digest"
	whyStale       = "a closed connection's queued requests are always dropped"
	whyTesting     = "it is for ZooKeeper's own tests"
	whyWatchTables = "watches are in one indexed table that needs no cleaning"

	// whyUnsupported begins the reason for a key whose effect in ZooKeeper an operator may rely on. It causes a
	// warning.
	whyUnsupported    = "it is not supported; "
	whyObserverMaster = whyUnsupported + "the leader itself sends every write to every observer"
)

// meaningless are ZooKeeper's keys that mean nothing here, and why, as the end of the sentence "KEY is ignored: …". A key
// that gets a meaning moves to package config. One line per key, sorted.
var meaningless = map[string]string{
	"admin.httpVersion":                          "the admin port is plain HTTP/1.1",
	"audit.impl.class":                           whyUnsupported + "the audit log is always in the form of Slf4jAuditLogger",
	"authProvider":                               "the authentication schemes are built in",
	"autopurge.purgeInterval":                    whyPurge,
	"bitHashCacheSize":                           whyWatchTables,
	"client.secure":                              whyClientSide,
	"clientCnxnSocket":                           whyClientSide,
	"closeSessionTxn.enabled":                    "closing a session always records the znodes it deletes",
	"cnxTimeout":                                 whyElection,
	"commitLogCount":                             whyLearner,
	"commitProcessor.maxCommitBatchSize":         whyPipeline,
	"commitProcessor.maxReadBatchSize":           whyPipeline,
	"commitProcessor.numWorkerThreads":           whyPipeline,
	"commitProcessor.shutdownTimeout":            whyPipeline,
	"configuration":                              "ZooKeeper does not read it either",
	"connectToLearnerMasterLimit":                whyLearner,
	"connectionDecreaseRatio":                    whyGuideName + "connection_throttle_decrease_ratio",
	"connectionDropDecrease":                     whyGuideName + "connection_throttle_drop_decrease",
	"connectionDropIncrease":                     whyGuideName + "connection_throttle_drop_increase",
	"connectionFreezeTime":                       whyGuideName + "connection_throttle_freeze_time",
	"connectionMaxTokens":                        whyGuideName + "connection_throttle_tokens",
	"connectionTokenFillCount":                   whyGuideName + "connection_throttle_fill_count",
	"connectionTokenFillTime":                    whyGuideName + "connection_throttle_fill_time",
	"controllerPort":                             whyTesting,
	"db.autocreate":                              whyUnsupported + "a member that lost its data votes only after catching up, but if all servers are empty they start a new ensemble",
	"digest.enabled":                             "the state's digest is always kept and compared",
	"disableAutoWatchReset":                      whyClientSide,
	"electionAlg":                                whyElection,
	"emulate353TTLNodes":                         whyUnsupported + "a live migration cannot follow TTL nodes in the format of ZooKeeper 3.5.3",
	"enableEagerACLCheck":                        "ACLs are checked when a write is applied, because the znode may change before that",
	"extendedTypesEnabled":                       "TTL and container znodes are always enabled",
	"fastleader.maxNotificationInterval":         whyElection,
	"fastleader.minNotificationInterval":         whyElection,
	"flushDelay":                                 whyFlush,
	"follower.nodelay":                           whyLearner,
	"follower.skipLearnerRequestToNextProcessor": whyPipeline,
	"forceSnapshotSync":                          whyTesting,
	"forceSync":                                  "a write is always synced on a quorum before it is acknowledged",
	"forward_learner_requests_to_commit_processor_disabled": whyPipeline,
	"fsync.warningthresholdms":                              "sync times are in /metrics (fsynctime), and a leader whose disk hangs steps down",
	"initLimit":                                             "lagging members catch up at their own pace; the value applies only to ZooKeeper standbys in a migration",
	"intBufferStartingSizeBytes":                            whyNIO,
	"jmx.log4j.disable":                                     whyJVM,
	"jmx.log4j.mbean":                                       whyJVM,
	"jute.maxbuffer.extrasize":                              "the log format already has room for a request's overhead",
	"jvm.pause.info-threshold.ms":                           whyJVM,
	"jvm.pause.monitor":                                     whyJVM,
	"jvm.pause.sleep.time.ms":                               whyJVM,
	"jvm.pause.warn-threshold.ms":                           whyJVM,
	"kerberos.minReLoginTimeMs":                             "the server requests tickets with its keytab when it needs them",
	"kinit":                                                 "the server requests tickets with its keytab when it needs them",
	"leader.ackLoggingFrequency":                            whyLearner,
	"leader.closeSocketAsync":                               whyLearner,
	"leader.maxConcurrentDiffSyncs":                         whyLearner,
	"leader.maxConcurrentSnapSyncs":                         whyLearner,
	"leader.maxTimeToWaitForEpoch":                          whyElection,
	"leader.nodelay":                                        whyLearner,
	"leaderConnectDelayDuringRetryMs":                       whyLearner,
	"leaderServes":                                          "the leader always serves clients, even if this is set to no; reads bypass the loop that orders writes",
	"learner.asyncSending":                                  whyLearner,
	"learner.closeSocketAsync":                              whyLearner,
	"maxBatchSize":                                          whyFlush,
	"maxConcurrentDiffSyncs":                                whyLearner,
	"maxConcurrentSnapSyncs":                                whyLearner,
	"maxGetChildrenResponseCacheSize":                       whyReplyCache,
	"maxInProcessingDeadWatchers":                           whyWatchTables,
	"maxResponseCacheSize":                                  whyReplyCache,
	"maxTimeToWaitForEpoch":                                 whyElection,
	"maxWriteQueuePollTime":                                 whyFlush,
	"messageTracker.BufferSize":                             whyLearner,
	"messageTracker.Enabled":                                whyLearner,
	"metricsProvider.maxQueueSize":                          "metrics are recorded without a queue",
	"metricsProvider.numWorkerThreads":                      "metrics are recorded without worker threads",
	"metricsProvider.workerShutdownTimeoutMs":               "metrics are recorded without worker threads",
	"multiAddress.enabled":                                  whyUnsupported + "only the first address in a server line is used, with no failover to the others",
	"multiAddress.reachabilityCheckEnabled":                 "each member has one address",
	"multiAddress.reachabilityCheckTimeoutMs":               "each member has one address",
	"netty.advancedFlowControl.enabled":                     whyNetty,
	"netty.server.earlyDropSecureConnectionHandshakes":      "new clients are held for the duration of an election",
	"nio.directBufferBytes":                                 whyNIO,
	"nio.numSelectorThreads":                                whyNIO,
	"nio.numWorkerThreads":                                  whyNIO,
	"nio.shutdownTimeout":                                   whyNIO,
	"observer.election.DelayMs":                             whyElection,
	"observer.reconnectDelayMs":                             whyLearner,
	"observer.syncEnabled":                                  "an observer always writes its own log",
	"observerMaster.sizeLimit":                              whyObserverMaster,
	"observerMasterPort":                                    whyObserverMaster,
	"oraclePath":                                            whyUnsupported + "a two-member ensemble cannot tolerate a failure, so add a third member",
	"pathStats.delay":                                       whyPathStats,
	"pathStats.enabled":                                     whyPathStats,
	"pathStats.initialDelay":                                whyPathStats,
	"pathStats.sampleRate":                                  whyPathStats,
	"pathStats.slotCapacity":                                whyPathStats,
	"pathStats.slotDuration":                                whyPathStats,
	"pathStats.topPathMax":                                  whyPathStats,
	"preAllocSize":                                          whyDisk,
	"quorum.cnxn.threads.size":                              whyElection,
	"quorumCnxnTimeoutMs":                                   whyElection,
	"request.timeout":                                       whyClientSide,
	"request_stale_connection_check":                        whyStale,
	"request_stale_latency_check":                           "a session does not expire while a request of it waits here",
	"request_throttle_drop_stale":                           whyStale,
	"request_throttle_stall_time":                           "queued requests are woken without polling",
	"request_throttler.shutdownTimeout":                     "shutdown drains in-flight requests for up to ten seconds",
	"requireKerberosConfig":                                 "a keytab and a principal are all that a server needs to accept clients",
	"sasl.client":                                           whyClientSide,
	"sasl.client.canonicalize.hostname":                     whyClientSide,
	"sasl.client.username":                                  whyClientSide,
	"sasl.clientconfig":                                     whyClientSide,
	"serializeLastProcessedZxid.enabled":                    "a snapshot always holds its zxid",
	"serverCnxnFactory":                                     "one implementation serves both plain and TLS connections",
	"snapCount":                                             whySnapshotDo,
	"snapshot.compression.method":                           whySnapshotDo,
	"snapshot.trust.empty":                                  "data on disk is always verified, and a member that lost data rejoins as a learner",
	"snapshotSizeFactor":                                    whyLearner,
	"ssl.handshakeDetectionTimeoutMillis":                   "one timeout covers the whole handshake",
	"ssl.quorum.handshakeDetectionTimeoutMillis":            "one timeout covers the whole handshake",
	"ssl.sslProvider":                                       "Go's TLS implementation is used",
	"syncEnabled":                                           "an observer always writes its own log",
	"tcpKeepAlive":                                          "members send each other heartbeats",
	"test.allowDiscontinuousProposals":                      whyTesting,
	"testingonly.initialZxid":                               whyTesting,
	"txnLogSizeLimitInKb":                                   whyDisk,
	"version":                                               "the version of the membership is in /zookeeper/config",
	"watchManagerName":                                      whyWatchTables,
	"watcherCleanIntervalInSeconds":                         whyWatchTables,
	"watcherCleanThreadsNum":                                whyWatchTables,
	"watcherCleanThreshold":                                 whyWatchTables,
	"znode.container.maxNeverUsedIntervalMs":                whyUnsupported + "a container that was never used stays",
}

// IsMeaningless reports whether a key is one of ZooKeeper's that can have no effect here.
func IsMeaningless(key string) bool { return meaningless[key] != "" }

// IsUnsupported reports whether a key is marked so, or is of a family of which only some keys have a setting.
func IsUnsupported(key string) bool {
	return strings.HasPrefix(meaningless[key], whyUnsupported) ||
		strings.HasPrefix(key, "quorum.auth.") || strings.HasPrefix(key, "metricsProvider.")
}

// IgnoredKeys returns ZooKeeper's keys that have no effect, with the reason as the value.
func IgnoredKeys() (all []Property) {
	for _, key := range slices.Sorted(maps.Keys(meaningless)) {
		all = append(all, Property{Key: key, Value: meaningless[key]})
	}
	return append(all, Property{Key: "metricsProvider.*", Value: whyMetrics})
}

// Why says, as a sentence, why an ignored key does nothing, and whether there is something that its owner
// should do about it.
func Why(key string) (text string, remedy bool) {
	why, ok := meaningless[key]
	if !ok && strings.HasPrefix(key, "metricsProvider.") {
		why, ok = whyMetrics, true
	}
	if !ok {
		return key + " is not supported and is ignored", true
	}
	return key + " is ignored: " + why, strings.HasPrefix(why, whyGuideName) || strings.HasPrefix(why, whyUnsupported)
}
