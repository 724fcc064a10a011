package adminserver

import (
	"fmt"
	"strconv"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/server"
	"gopherwood/internal/server/metrics"
	"gopherwood/replica"
	"gopherwood/zk"
)

// monitor is the server's figures under ZooKeeper's names (ZooKeeperServer.registerMetrics, ServerMetrics).
func (o *Operator) monitor() []sample { return o.samples(o.srv.Account()) }

// eachFigure yields what mntr and the command monitor show.
func (o *Operator) eachFigure(yield func(name string, value any)) {
	for _, m := range o.monitor() {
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

func (o *Operator) samples(a *server.Account) []sample {
	all := []sample{{"version", o.version(), text, ""}, {"server_state", a.Mode, text, ""}, {"admin_port", strconv.Itoa(o.cfg.AdminPort), text, ""}}
	for _, group := range [][]sample{
		o.general(a), o.requests(a), clients(a), watches(a.Stats), o.files(a.Stats), proposals(a), roles(a.Stats), quotas(&a.Quotas), throttles(a), o.startup(), o.quorum(a), o.standby(a), o.more(),
		sequenceReport{o.srv}.samples(),
	} {
		all = append(all, group...)
	}
	return withNever(all)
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
	open, limit := descriptors()
	return []sample{
		{"uptime", a.Uptime.Milliseconds(), gauge, "Time since the server started, in ms."},
		{"znode_count", nodeCount(a), gauge, "Znodes; the root counts twice, as in ZooKeeper."},
		{"watch_count", a.Watches.Watches, gauge, "Watches of this server's clients."},
		{"ephemerals_count", a.Ephemerals, gauge, "Ephemeral znodes."},
		{"approximate_data_size", a.DataBytes, gauge, "Bytes of all paths and data."},
		{"global_sessions", a.Sessions, gauge, "Sessions of the ensemble."},
		{"local_sessions", 0, gauge, "Always 0: every session is global."},
		{"open_file_descriptor_count", open, gauge, "Open file descriptors of the process."},
		{"max_file_descriptor_count", limit, gauge, "Limit of open file descriptors."},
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
		{"avg_latency", avg, gauge, "Mean time from a request to its reply, in ms."},
		{"max_latency", high, gauge, "Longest time from a request to its reply, in ms."},
		{"min_latency", low, gauge, "Shortest time from a request to its reply, in ms."},
		{"packets_received", st.Received.Load(), counter, "Requests received from clients."},
		{"packets_sent", st.Sent.Load(), counter, "Replies and events sent to clients."},
		{"outstanding_requests", a.Outstanding, gauge, "Writes and syncs that are not answered yet."},
		{"bytes_received_count", st.RecvBytes.Load(), counter, "Bytes received from clients."},
		{"response_bytes", st.SentBytes.Load(), counter, "Bytes sent to clients."},
		{"last_client_response_size", lastReply, gauge, "Bytes of the last reply, -1 if there was none."},
		{"min_client_response_size", minReply, gauge, "Bytes of the smallest reply."},
		{"max_client_response_size", maxReply, gauge, "Bytes of the largest reply."},
		{"readlatency", a.Reads.Summary(), gauge, "Time from a read to its reply, in ms."},
		{"updatelatency", a.Writes.Summary(), gauge, "Time from a write to its reply, in ms."},
		{"read_per_namespace", st.Read.Summaries(), gauge, "Bytes of the znodes that this server's clients have read, by the first element of the path."},
		{"write_per_namespace", st.Written.Summaries(), gauge, "Bytes of path and data that writes have changed, by the first element of the path."},
		{"auth_failed_count", o.authFailures(a), counter, "Failed authentications."},
	}
}

func clients(a *server.Account) []sample {
	st := a.Stats
	return []sample{
		{"num_alive_connections", a.Connections, gauge, "Client connections."},
		{"connection_request_count", st.Connects.Load(), counter, "Clients that asked for a session, or for the one that they had."},
		{"connection_revalidate_count", st.Reopened.Load(), counter, "Clients that asked for the session that they had."},
		{"connection_drop_count", st.Dropped.Load(), counter, "Connections that ended without closing their session."},
		{"connection_rejected", st.Rejected.Load(), counter, "Connections turned away: too many, or no leader."},
		{"unsuccessful_handshake", st.TLSFails.Load(), counter, "Connections that failed in the TLS handshake."},
		{"tls_handshake_exceeded", st.TLSExceeded.Load(), counter, "Connections turned away because too many TLS handshakes were under way."},
		{"outstanding_tls_handshake", st.TLSHandshakes.Load(), gauge, "TLS handshakes under way."},
		{"sessionless_connections_expired", st.LateHands.Load(), counter, "Connections closed because they got no session in time."},
		{"stale_sessions_expired", st.Expired.Load(), counter, "Sessions expired, as this server has applied it."},
		{"reaped_nodes", st.Reaped.Load(), counter, "Container and TTL znodes deleted because they were due."},
		{"ensemble_auth_success", st.EnsembleOK.Load(), counter, "Clients that asked for this ensemble by name."},
		{"ensemble_auth_fail", st.EnsembleFail.Load(), counter, "Clients that asked for another."},
		{"ensemble_auth_skip", st.EnsembleSkip.Load(), counter, "Clients that asked for none."},
	}
}

func watches(st *server.Stats) []sample {
	return []sample{
		{"watch_bytes", st.EventBytes.Load(), counter, "Bytes of watch events sent to clients."},
		{"node_created_watch_count", st.Fired[zk.EventNodeCreated].Summary(), gauge, "Watches that one creation has fired."},
		{"node_deleted_watch_count", st.Fired[zk.EventNodeDeleted].Summary(), gauge, "Watches that one deletion has fired."},
		{"node_changed_watch_count", st.Fired[zk.EventNodeDataChanged].Summary(), gauge, "Watches that one change has fired."},
		{"node_children_watch_count", st.Fired[zk.EventNodeChildrenChanged].Summary(), gauge, "Watches that one change of a child list has fired."},
	}
}

// files is what goes to the disk, or to an operator.
func (o *Operator) files(st *server.Stats) []sample {
	return []sample{
		{"fsynctime", st.Syncs.Basic(), gauge, "Time to write and sync a batch of the log, in ms."},
		{"sync_processor_queue_flush_time_ms", st.Syncs.Summary(), gauge, "Time to write and sync a batch of the log, in ms."},
		{"snapshottime", st.Snapshots.Basic(), gauge, "Time to write a snapshot, in ms."},
		{"snapshot_error_count", o.snapshotErrors.Load(), counter, "Snapshots over the admin port that failed."},
		{"snapshot_rate_limited_count", o.snapshotsLimited.Load(), counter, "Snapshots over the admin port that were asked for too often."},
		{"restore_time", o.restoreTimes.Basic(), gauge, "Time of a restore over the admin port, in ms."},
		{"restore_error_count", o.restoreErrors.Load(), counter, "Restores over the admin port that failed."},
		{"restore_rate_limited_count", o.restsLimited.Load(), counter, "Restores over the admin port that were asked for too often."},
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
		{"proposal_latency", w.Received.Summary(), gauge, "Time from the leader's proposal into this follower's log, in ms."},
		{"proposal_ack_creation_latency", w.Synced.Summary(), gauge, "Time from the leader's proposal onto this server's disk, in ms."},
		{"quorum_ack_latency", w.Quorum.Summary(), gauge, "Time from this leader's proposal until a majority has it, in ms."},
		{"ack_latency", st.Followers.Acks(), gauge, "Time from this leader's proposal until a member has it on its disk, in ms, by the member's id."},
		{"commit_propagation_latency", w.Committed.Summary(), gauge, "Time from the leader's proposal until this follower knows that it is committed, in ms."},
		{"sync_processor_request_queued", st.Live.Load(), counter, "Commands that went into this server's log."},
		{"request_commit_queued", st.Led.Load() + st.Followed.Load(), counter, "Commands of the ensemble that this server has applied."},
		{"read_commitproc_time_ms", a.Reads.Summary(), gauge, "Time from a read to its reply, in ms; it waits for the writes of its session before it."},
		{"write_commitproc_time_ms", a.Writes.Summary(), gauge, "Time from a write until it is committed and applied, in ms."},
		{"propagation_latency", w.Applied.Summary(), gauge, "Time from the leader's proposal until this server applies it, in ms."},
		{"local_write_committed_time_ms", w.Own.Summary(), gauge, "Time to apply the batch that a committed write of this server's clients is in, in ms."},
		{"server_write_committed_time_ms", w.Others.Summary(), gauge, "Time to apply the batch that any other committed command is in, in ms."},
		{"write_batch_time_in_commit_processor", w.Batches.Basic(), gauge, "Time to apply a batch of committed commands, in ms."},
	}
	if a.Stages != nil {
		all = append(all,
			sample{"prep_processor_queue_time_ms", a.Stages[metrics.StageQueue].Summary(), gauge, "Time that a write of this server's clients waits until it is on its way to the leader, in ms."},
			sample{"write_final_proc_time_ms", a.Stages[metrics.StageApply].Summary(), gauge, "Time to apply the batch that a write of this server's clients is in, in ms."})
	}
	return all
}

// roles is elections, and how servers follow.
func roles(st *server.Stats) []sample {
	f := &st.Followers
	return []sample{
		{"looking_count", st.Looked.Load(), counter, "Times that this member looked for a leader, its start included."},
		{"election_time", st.Elections.Basic(), gauge, "Time that this server, which has a vote, knew no leader, in ms."},
		{"unavailable_time", st.Away.Basic(), gauge, "Time without a leader, or behind it, until this server took requests again, in ms."},
		{"leader_unavailable_time", st.LeaderAway.Basic(), gauge, "Time without a leader until this server led, in ms."},
		{"follower_sync_time", st.FollowerSyncs.Basic(), gauge, "Time from knowing a leader until this follower had caught up, in ms."},
		{"observer_sync_time", st.ObserverSyncs.Basic(), gauge, "Time from knowing a leader until this observer had caught up, in ms."},
		{"diff_count", f.Diffs.Load(), counter, "Times that a member began to follow this leader, and the log was enough."},
		{"snap_count", f.Snaps.Load(), counter, "Times that a member began to follow this leader with a snapshot."},
		{"inflight_snap_count", f.Sending.Summary(), gauge, "Snapshots on their way to members when one began to be sent."},
		{"revalidate_count", st.Revalidated.Load(), counter, "Sessions that clients took up again at other servers while this one led."},
	}
}

// startup is how long the server took to have its state.
func (o *Operator) startup() []sample {
	rep, ok := o.srv.Replica().(interface{ Progress() replica.Progress })
	if !ok {
		return nil
	}
	p := rep.Progress()
	if p.Phase != replica.Running {
		return nil
	}
	once := func(v float64) metrics.Summary {
		return metrics.Summary{Count: 1, Sum: v, Low: v, High: v, Quantile: func(float64) float64 { return v }, Basic: true}
	}
	const ms = float64(time.Millisecond)
	return []sample{
		{"dbinittime", once(float64(p.Loaded+p.Replayed) / ms), gauge, "Time from the start until the snapshot was loaded and the log applied, in ms. For the log's end it waits for a leader."},
		{"startup_snap_load_time", once(float64(p.Loaded) / ms), gauge, "Time to load the snapshot at the start, in ms."},
		{"startup_txns_load_time", once(float64(p.Replayed) / ms), gauge, "Time to apply the log at the start, in ms."},
		{"startup_txns_loaded", once(float64(p.Commands)), gauge, "Commands that the log held at the start."},
	}
}

// quorum is the figures that come from the replica.
func (o *Operator) quorum(a *server.Account) []sample {
	rep := o.srv.Replica()
	if rep == nil {
		return nil
	}
	st := rep.Status()
	all := []sample{
		{"quorum_size", max(1, voters(&st)), gauge, "Voting members of the ensemble."},
		{"raft_term", int64(st.Leadership.Term), gauge, "Raft term."},
		{"raft_commit_index", int64(st.Commit), gauge, "Raft index up to which the log is committed."},
		{"raft_applied_index", int64(st.Applied), gauge, "Raft index up to which this server has applied the log."},
		{"raft_log_bytes", st.LogBytes, gauge, "Bytes of log since the last snapshot."},
		{"server_list_differences", int64(len(st.OwnList().Differences)), gauge, "Servers in which this server's configured list differs from the ensemble's members."},
		{"disk_full", boolean(st.DiskFull), gauge, "1 while writes and new sessions wait for space on the disk."},
	}
	if len(o.limits.Members) > 0 {
		all = append(all, sample{"peer_state", peerState(a.Mode), text, ""},
			sample{"synced_observers", syncedObservers(&st), gauge, "Observers that have what the leader has committed, or nearly."})
	}
	if a.Mode == "observer" {
		all = append(all, sample{"observer_master_id", a.Leader, gauge, "Id of the server that this observer follows."})
	}
	if a.Mode != "leader" {
		return all
	}
	queues := metrics.ByKey[metrics.Summary]{}
	for _, m := range st.Members {
		if m.RaftID != st.RaftID {
			queues[strconv.FormatUint(member.Number(m.ServerID), 10)] = metrics.Summary{}
		}
	}
	known, synced := followers(&st)
	lastSize, minSize, maxSize := a.Stats.Proposals.Get()
	return append(all,
		sample{"learners", known, gauge, "Other members that are connected."},
		sample{"learner_handler_qp_size", basic(queues), gauge, neverQueues},
		sample{"learner_handler_qp_time_ms", queues, gauge, neverQueues},
		sample{"synced_followers", synced, gauge, "Other members with a vote that have what the leader has committed, or nearly."},
		sample{"synced_non_voting_followers", 0, gauge, "Always 0: a follower without a vote is an observer."},
		sample{"last_proposal_size", lastSize, gauge, "Bytes of the last command, -1 if there was none."},
		sample{"min_proposal_size", minSize, gauge, "Bytes of the smallest command."},
		sample{"max_proposal_size", maxSize, gauge, "Bytes of the largest command."},
		sample{"pending_syncs", 0, gauge, "Always 0: a sync does not wait at the leader."},
		sample{"leader_uptime", a.LeadingFor.Milliseconds(), gauge, "Time since this server began to lead, in ms."},
	)
}

func boolean(b bool) int {
	if b {
		return 1
	}
	return 0
}

const neverQueues = "Always 0: what a member is to get does not wait in a queue of packets."

// basic is a set of summaries shown with their medians alone.
func basic(all metrics.ByKey[metrics.Summary]) metrics.ByKey[metrics.Summary] {
	some := make(metrics.ByKey[metrics.Summary], len(all))
	for key, v := range all {
		v.Basic = true
		some[key] = v
	}
	return some
}

// peerState is the server's role and phase as ZooKeeper's QuorumPeer shows them.
func peerState(mode string) string {
	switch mode {
	case "looking":
		return mode + " - election"
	case "leader":
		return "leading - broadcast"
	case "observer":
		return "observing - broadcast"
	}
	return "following - broadcast"
}

// authFailures are those of clients and of requests to the admin port.
func (o *Operator) authFailures(a *server.Account) int64 {
	return a.Stats.AuthFails.Load() + o.authFails.Load()
}

func quotas(q *server.QuotaFigures) []sample {
	return []sample{
		{"quota_count_limit_per_namespace", q.CountLimits, gauge, "Znodes that the quotas of a namespace allow, -1 each that allows any number."},
		{"quota_bytes_limit_per_namespace", q.ByteLimits, gauge, "Bytes that the quotas of a namespace allow, -1 each that allows any number."},
		{"quota_count_usage_per_namespace", q.Counts, gauge, "Znodes that the quotas of a namespace have counted."},
		{"quota_bytes_usage_per_namespace", q.Bytes, gauge, "Bytes that the quotas of a namespace have counted."},
		{"quota_exceeded_error_per_namespace", q.Refused, counter, "Writes of this server's clients refused for a quota."},
	}
}

func throttles(a *server.Account) []sample {
	st := a.Stats
	return []sample{
		{"connection_drop_probability", a.DropChance, gauge, "Share of new connections that are dropped at random."},
		{"connection_token_deficit", a.Deficit, gauge, "Tokens that were gone from the bucket when a connection took some."},
		{"large_requests_rejected", st.LargeRejected.Load(), counter, "Connections closed because large requests had too much memory together."},
		{"throttled_ops", st.ThrottledOps.Load(), counter, "Requests answered THROTTLEDOP because they had waited too long."},
		{"request_throttle_wait_count", st.Throttled.Count(), counter, "Requests that had to wait for their turn."},
		{"request_throttle_queue_time_ms", st.Throttled.Summary(), gauge, "Time that requests waited for their turn, in ms."},
	}
}
