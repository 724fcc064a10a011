package adminserver

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/fields"
	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/sock"
	"gopherwood/zk"
)

// eachFigure yields what mntr and the command monitor show.
func (o *Operator) eachFigure(yield func(name string, value any)) {
	for _, m := range o.samples(o.srv.Account()) {
		if o.cfg.Prometheus && m.eachDecimal(yield) {
			continue
		}
		m.each(yield)
	}
}

// Figures are what mntr says, whether or not it may be asked.
func (o *Operator) Figures() map[string]string {
	all := map[string]string{}
	o.eachFigure(func(name string, value any) { all[name] = fmt.Sprint(value) })
	return all
}

// samples are the server's figures under ZooKeeper's names (ZooKeeperServer.registerMetrics, ServerMetrics).
func (o *Operator) samples(a *server.Account) []sample {
	all := []sample{{"version", o.version(), text, ""}, {"server_state", a.Mode, text, ""}, {"admin_port", strconv.Itoa(o.cfg.AdminPort), text, ""}}
	return withNever(slices.Concat(
		all, o.general(a), o.requests(a), clients(a), watches(a.Stats), o.files(a.Stats), proposals(a), roles(a.Stats),
		quotas(&a.Quotas), throttles(a), o.startup(), o.quorum(a), o.standby(a), o.more(),
		[]sample{sequenceSample(o.highestSequence()), logTimeSample(LogTimeOf(o).AheadMs)},
		limitsOf(o.srv).samples(), o.history(),
	))
}

// more are the figures of others in this process.
func (o *Operator) more() (all []sample) {
	if o.cfg.More == nil {
		return nil
	}
	for _, f := range o.cfg.More() {
		s := sample{f.Name, f.Value, gauge, f.Help}
		if f.Counter {
			s.kind = counter
		}
		all = append(all, s)
	}
	return all
}

// general is what the server is and has.
func (o *Operator) general(a *server.Account) []sample {
	open := -1 // where it is not known
	if entries, err := os.ReadDir("/proc/self/fd"); err == nil {
		open = len(entries)
	}
	return []sample{
		{"uptime", a.Uptime.Milliseconds(), gauge, "Uptime, in ms."},
		{"znode_count", nodeCount(a), gauge, "Znodes; the root counts twice, as in ZooKeeper."},
		{"watch_count", a.Watches.Watches, gauge, "Watches set by this server's clients."},
		{"ephemerals_count", a.Ephemerals, gauge, "Ephemeral znodes."},
		{"approximate_data_size", a.DataBytes, gauge, "Total size of all paths and data, in bytes."},
		{"global_sessions", a.Sessions, gauge, "Sessions in the ensemble."},
		{"local_sessions", 0, gauge, "Always 0: local sessions are not counted."},
		{"open_file_descriptor_count", open, gauge, "Open file descriptors of the process."},
		{"max_file_descriptor_count", sock.FileLimit(), gauge, "Limit of open file descriptors."},
		{"log_lines_dropped", logqueue.Dropped(), counter, logqueue.DroppedHelp},
		{"last_zxid", a.Zxid, gauge, "Zxid of the last transaction that this server has applied."},
	}
}

// nodeCount is how many znodes there are for ZooKeeper, whose tree has the root under two names.
func nodeCount(a *server.Account) int { return a.Nodes + 1 }

func (o *Operator) requests(a *server.Account) []sample {
	st := a.Stats
	low, avg, high := times(a)
	lastReply, minReply, maxReply := st.Replies.Get()
	return []sample{
		{"avg_latency", avg, gauge, "Mean request latency, in ms."},
		{"max_latency", high, gauge, "Maximum request latency, in ms."},
		{"min_latency", low, gauge, "Minimum request latency, in ms."},
		{"packets_received", st.Received.Load(), counter, "Requests received from clients."},
		{"packets_sent", st.Sent.Load(), counter, "Replies and events sent to clients."},
		{"outstanding_requests", a.Outstanding, gauge, "Writes and syncs in flight."},
		{"bytes_received_count", st.RecvBytes.Load(), counter, "Bytes received from clients."},
		{"response_bytes", st.SentBytes.Load(), counter, "Bytes sent to clients."},
		{"last_client_response_size", lastReply, gauge, "Size of the last response, in bytes; -1 if there was none."},
		{"min_client_response_size", minReply, gauge, "Size of the smallest response, in bytes."},
		{"max_client_response_size", maxReply, gauge, "Size of the largest response, in bytes."},
		{"readlatency", a.Reads.Summary(), gauge, "Read latency, in ms."},
		{"updatelatency", a.Writes.Summary(), gauge, "Write latency, in ms."},
		{"read_per_namespace", st.Read.Summaries(), gauge, "Bytes read by this server's clients, by top-level znode."},
		{"write_per_namespace", st.Written.Summaries(), gauge, "Bytes of path and data written, by top-level znode."},
		{"auth_failed_count", o.authFailures(a), counter, "Failed authentications."},
	}
}

func clients(a *server.Account) []sample {
	st := a.Stats
	return []sample{
		{"num_alive_connections", a.Connections, gauge, "Client connections."},
		{"connection_request_count", st.Connects.Load(), counter, "Session requests, new or reconnecting."},
		{"connection_revalidate_count", st.Reopened.Load(), counter, "Requests to resume an existing session."},
		{"connection_drop_count", st.Dropped.Load(), counter, "Connections that ended without closing their session."},
		{"connection_rejected", st.Rejected.Load(), counter, "Connections rejected because of a limit, or because there was no leader."},
		{"unsuccessful_handshake", st.TLSFails.Load(), counter, "Connections that failed in the TLS handshake."},
		{"tls_handshake_exceeded", st.TLSExceeded.Load(), counter, "Connections rejected by the limit on concurrent TLS handshakes."},
		{"outstanding_tls_handshake", st.TLSHandshakes.Load(), gauge, "TLS handshakes in progress."},
		{"sessionless_connections_expired", st.LateHands.Load(), counter, "Connections that timed out before establishing a session."},
		{"stale_sessions_expired", st.Expired.Load(), counter, "Session expirations applied by this server."},
		{"reaped_nodes", st.Reaped.Load(), counter, "Empty containers and expired TTL znodes deleted."},
		{"ensemble_auth_success", st.EnsembleOK.Load(), counter, "Ensemble authentications that matched ensembleAuthName."},
		{"ensemble_auth_fail", st.EnsembleFail.Load(), counter, "Ensemble authentications that named another ensemble."},
		{"ensemble_auth_skip", st.EnsembleSkip.Load(), counter, "Ensemble authentications with an empty name."},
	}
}

func watches(st *server.Stats) []sample {
	return []sample{
		{"watch_bytes", st.EventBytes.Load(), counter, "Bytes of watch events sent to clients."},
		{"node_created_watch_count", st.Fired[zk.EventNodeCreated].Summary(), gauge, "Watches triggered per znode creation."},
		{"node_deleted_watch_count", st.Fired[zk.EventNodeDeleted].Summary(), gauge, "Watches triggered per znode deletion."},
		{"node_changed_watch_count", st.Fired[zk.EventNodeDataChanged].Summary(), gauge, "Watches triggered per data change."},
		{"node_children_watch_count", st.Fired[zk.EventNodeChildrenChanged].Summary(), gauge, "Watches triggered per change of a child list."},
	}
}

// files is what goes to the disk, or to an operator.
func (o *Operator) files(st *server.Stats) []sample {
	return []sample{
		{"fsynctime", st.Syncs.Basic(), gauge, "Time to write and sync a batch of the Raft log, in ms."},
		{"sync_processor_queue_flush_time_ms", st.Syncs.Summary(), gauge, "Time to write and sync a batch of the Raft log, in ms."},
		{"snapshottime", st.Snapshots.Basic(), gauge, "Time to write a snapshot, in ms."},
		{"snapshot_error_count", o.snapshotErrors.Load(), counter, "Failed snapshot requests on the admin port."},
		{"snapshot_rate_limited_count", o.snapshotsLimited.Load(), counter, "Rate-limited snapshot requests on the admin port."},
		{"restore_time", o.restoreTimes.Basic(), gauge, "Duration of a restore through the admin port, in ms."},
		{"restore_error_count", o.restoreErrors.Load(), counter, "Failed restore requests on the admin port."},
		{"restore_rate_limited_count", o.restsLimited.Load(), counter, "Rate-limited restore requests on the admin port."},
	}
}

// proposals is the way of writes. A proposal is a command here, and its time the leader's stamp.
func proposals(a *server.Account) []sample {
	st, w := a.Stats, &a.Stats.Way
	all := []sample{
		{"proposal_count", st.Led.Load(), counter, "Commands that this server has proposed as the leader and applied."},
		{"commit_count", st.Led.Load(), counter, "Commands that this server has committed as the leader and applied."},
		{"learner_proposal_received_count", st.Voted.Load(), counter, "Commands that this server has applied as a follower."},
		{"learner_commit_received_count", st.Followed.Load(), counter, "Commands that this server has applied as a follower or an observer."},
		{"proposal_latency", w.Received.Summary(), gauge, "Time from the leader's proposal until this follower receives it, in ms."},
		{"proposal_ack_creation_latency", w.Synced.Summary(), gauge, "Time from the leader's proposal until it is durable on this server, in ms."},
		{"quorum_ack_latency", w.Quorum.Summary(), gauge, "Time from this leader's proposal until a quorum acknowledges it, in ms."},
		{"ack_latency", st.Followers.Acks(), gauge, "Time from this leader's proposal until it is durable on a member, in ms, by server ID."},
		{"commit_propagation_latency", w.Committed.Summary(), gauge, "Time from the leader's proposal until this follower knows that it is committed, in ms."},
		{"sync_processor_request_queued", st.Live.Load(), counter, "Commands appended to this server's Raft log."},
		{"request_commit_queued", st.Led.Load() + st.Followed.Load(), counter, "Committed commands applied by this server."},
		{"read_commitproc_time_ms", a.Reads.Summary(), gauge, "Read latency, including the wait for the session's earlier writes, in ms."},
		{"write_commitproc_time_ms", a.Writes.Summary(), gauge, "Time from a write until it is committed and applied, in ms."},
		{"propagation_latency", w.Applied.Summary(), gauge, "Time from the leader's proposal until this server applies it, in ms."},
		{"local_write_committed_time_ms", w.Own.Summary(), gauge, "Time to apply a batch, per write from this server's clients, in ms."},
		{"server_write_committed_time_ms", w.Others.Summary(), gauge, "Time to apply a batch, per command from another source, in ms."},
		{"write_batch_time_in_commit_processor", w.Batches.Basic(), gauge, "Time to apply a batch of committed commands, in ms."},
	}
	if a.Stages != nil {
		all = append(all,
			sample{"prep_processor_queue_time_ms", a.Stages[metrics.StageQueue].Summary(), gauge, "Time that a local client's write is queued before it is proposed, in ms."},
			sample{"write_final_proc_time_ms", a.Stages[metrics.StageApply].Summary(), gauge, "Duration of the apply stage of a local client's write, in ms."})
	}
	return all
}

// roles is elections, and how servers follow.
func roles(st *server.Stats) []sample {
	f := &st.Followers
	return []sample{
		{"looking_count", st.Looked.Load(), counter, "Times this server was without a leader, including at startup."},
		{"election_time", st.Elections.Basic(), gauge, "Time this voter was without a leader, in ms."},
		{"unavailable_time", st.Away.Basic(), gauge, "Time this server was unavailable, without a leader or catching up, in ms."},
		{"leader_unavailable_time", st.LeaderAway.Basic(), gauge, "Time without a leader until this server became the leader, in ms."},
		{"follower_sync_time", st.FollowerSyncs.Basic(), gauge, "Time for this follower to catch up with a new leader, in ms."},
		{"observer_sync_time", st.ObserverSyncs.Basic(), gauge, "Time for this observer to catch up with a new leader, in ms."},
		{"diff_count", f.Diffs.Load(), counter, "Members that caught up from this leader's Raft log."},
		{"snap_count", f.Snaps.Load(), counter, "Members that caught up from this leader with a snapshot."},
		{"inflight_snap_count", f.Sending.Summary(), gauge, "Snapshot transfers in flight, sampled when one starts."},
		{"revalidate_count", st.Revalidated.Load(), counter, "Sessions resumed on other servers while this one was the leader."},
	}
}

// startup is how long the server took to have its state.
func (o *Operator) startup() []sample {
	if rep, ok := o.srv.Replica().(interface{ Progress() meter.Progress }); ok {
		if p := rep.Progress(); p.Phase == meter.Running {
			return startupSamples(p)
		}
	}
	return nil
}

func startupSamples(p meter.Progress) []sample {
	once := func(v float64) metrics.Summary {
		return metrics.Summary{Count: 1, Sum: v, Low: v, High: v, Quantile: func(float64) float64 { return v }, Basic: true}
	}
	const ms = float64(time.Millisecond)
	return []sample{
		{"dbinittime", once(float64(p.Loaded+p.Replayed) / ms), gauge, "Startup time to load the snapshot and replay the Raft log, in ms. Replaying its end needs a leader."},
		{"startup_snap_load_time", once(float64(p.Loaded) / ms), gauge, "Time to load the snapshot at startup, in ms."},
		{"startup_txns_load_time", once(float64(p.Replayed) / ms), gauge, "Time to replay the Raft log at startup, in ms."},
		{"startup_txns_loaded", once(float64(p.Commands)), gauge, "Commands replayed at startup."},
	}
}

// quorum is the figures that come from the replica.
func (o *Operator) quorum(a *server.Account) []sample {
	rep := o.srv.Replica()
	if rep == nil {
		return nil
	}
	return raftSamples(a, rep.Status(), len(o.limits.Members))
}

// raftSamples depend on the server's role, and on how many members are configured.
func raftSamples(a *server.Account, st replica.Status, configured int) []sample {
	count := countMembers(&st)
	all := []sample{
		{"quorum_size", max(1, count.voters), gauge, "Voting members of the ensemble."},
		{"raft_term", int64(st.Leadership.Term), gauge, "Raft term."},
		{"raft_commit_index", int64(st.Commit), gauge, "Raft commit index."},
		{"raft_applied_index", int64(st.Applied), gauge, "Index of the last Raft entry applied by this server."},
		{"raft_log_bytes", st.LogBytes, gauge, "Size of the Raft log since the last snapshot, in bytes."},
		{"server_list_differences", int64(len(st.OwnList().Differences)), gauge, "Differences between this server's configured server list and the actual membership."},
		{"raft_state_disputed", boolean(st.Disputed), gauge,
			"1 while this server's digest differs from the leader's, and no majority decides."},
		{"disk_full", boolean(st.DiskFull), gauge, "1 while a full disk blocks writes and new sessions."},
	}
	all = append(all, slownessSamples(&st)...)
	if configured > 0 {
		all = append(all, sample{"peer_state", cmp.Or(peerStates[a.Mode], "following - broadcast"), text, ""},
			sample{"synced_observers", count.syncedObservers, gauge,
				"Observers within 1,000 entries of the commit index."})
	}
	if a.Mode == "observer" {
		all = append(all, sample{"observer_master_id", a.Leader, gauge, "ID of the server that this observer follows. Observers only."})
	}
	if a.Mode != "leader" {
		return all
	}
	sizes, times := metrics.ByKey[metrics.Summary]{}, metrics.ByKey[metrics.Summary]{}
	for _, m := range st.Members {
		if m.RaftID != st.RaftID {
			key := strconv.FormatUint(member.Number(m.ServerID), 10)
			sizes[key], times[key] = metrics.Summary{Basic: true}, metrics.Summary{}
		}
	}
	lastSize, minSize, maxSize := a.Stats.Proposals.Get()
	return append(all,
		sample{"learners", count.connected, gauge, "Connected followers and observers. Leader only."},
		sample{"learner_handler_qp_size", sizes, gauge, neverQueues},
		sample{"learner_handler_qp_time_ms", times, gauge, neverQueues},
		sample{"synced_followers", count.syncedFollowers, gauge,
			"Followers within 1,000 entries of the commit index. Leader only."},
		sample{"synced_non_voting_followers", 0, gauge, "Always 0: non-voting followers count as observers. Leader only."},
		sample{"last_proposal_size", lastSize, gauge, "Size of the last command, in bytes; -1 if there was none. Leader only."},
		sample{"min_proposal_size", minSize, gauge, "Size of the smallest command, in bytes. Leader only."},
		sample{"max_proposal_size", maxSize, gauge, "Size of the largest command, in bytes. Leader only."},
		sample{"pending_syncs", 0, gauge, "Always 0: syncs are not queued on the leader. Leader only."},
		sample{"leader_uptime", a.LeadingFor.Milliseconds(), gauge, "Time since this server became the leader, in ms. Leader only."},
	)
}

func boolean(b bool) int { return int(fields.Flag(b, byte(1))) }

const neverQueues = "Always 0: there is no per-follower packet queue. Leader only."

// peerStates are the server's role and phase as ZooKeeper's QuorumPeer shows them, unless it is a follower.
var peerStates = map[string]string{
	"looking": "looking - election", "leader": "leading - broadcast", "observer": "observing - broadcast",
}

// authFailures are those of clients and of requests to the admin port.
func (o *Operator) authFailures(a *server.Account) int64 {
	return a.Stats.AuthFails.Load() + o.Gate.authFails.Load()
}

func quotas(q *server.QuotaFigures) []sample {
	return []sample{
		{"quota_count_limit_per_namespace", q.CountLimits, gauge, "Sum of the znode limits of the quotas under a top-level znode; an unset limit counts as -1."},
		{"quota_bytes_limit_per_namespace", q.ByteLimits, gauge, "Sum of the byte limits of the quotas under a top-level znode; an unset limit counts as -1."},
		{"quota_count_usage_per_namespace", q.Counts, gauge, "Znodes counted by the quotas under a top-level znode."},
		{"quota_bytes_usage_per_namespace", q.Bytes, gauge, "Bytes counted by the quotas under a top-level znode."},
		{"quota_exceeded_error_per_namespace", q.Refused, counter, "Writes from this server's clients rejected by a quota, by top-level znode."},
	}
}

func throttles(a *server.Account) []sample {
	st := a.Stats
	return []sample{
		{"connection_drop_probability", a.DropChance, gauge, "Probability that the connection throttle drops a new connection."},
		{"connection_token_deficit", a.Deficit, gauge, "Tokens missing from the connection throttle's bucket, sampled per connection."},
		{"large_requests_rejected", st.LargeRejected.Load(), counter, "Connections closed because large requests exceeded largeRequestMaxBytes."},
		{"throttled_ops", st.ThrottledOps.Load(), counter, "Requests that failed with THROTTLEDOP after queuing too long."},
		{"request_throttle_wait_count", st.Throttled.Count(), counter, "Requests queued by the request throttle."},
		{"request_throttle_queue_time_ms", st.Throttled.Summary(), gauge, "Time queued by the request throttle, in ms."},
	}
}
