package adminserver

import (
	"strings"

	"gopherwood/internal/coord/server/metrics"
)

// These figures of ZooKeeper are always 0 here, since there is nothing that could count: dashboards that ask for them
// go on working.
const (
	neverCounters = `
		add_dead_watcher_stall_time dead_watchers_cleared dead_watchers_queued
		response_packet_cache_hits response_packet_cache_misses response_packet_get_children_cache_hits response_packet_get_children_cache_misses
		prep_processor_request_queued sync_processor_request_queued request_commit_queued
		outstanding_changes_queued outstanding_changes_removed
		requests_not_forwarded_to_commit_processor skip_learner_request_to_next_processor_count
		quit_leading_due_to_disloyal_voter
		cnxn_closed_without_zk_server_running insecure_admin_count stale_replies
		unrecoverable_error_count digest_mismatches_count
		stale_requests stale_requests_dropped`
	neverSummaries = `
		commit_commit_proc_req_queued commit_process_time concurrent_request_processing_in_commit_processor
		inflight_diff_count learner_request_processor_queue_size netty_queued_buffer_capacity pending_session_queue_size prep_process_time prep_processor_queue_size
		proposal_process_time read_commit_proc_issued read_commit_proc_req_queued reads_after_write_in_session_queue
		reads_issued_from_session_queue requests_in_session_queue session_queues_drained sync_process_time
		socket_closing_time sync_processor_batch_size sync_processor_queue_size time_waiting_empty_pool_in_commit_processor_read_ms
		write_commit_proc_issued write_commit_proc_req_queued`
	neverAdvanced = `
		close_session_prep_time dead_watchers_cleaner_latency jvm_pause_time_ms om_commit_process_time_ms om_proposal_process_time_ms
		prep_processor_queue_time_ms read_commitproc_time_ms read_final_proc_time_ms
		sync_processor_queue_and_flush_time_ms sync_processor_queue_flush_time_ms sync_processor_queue_time_ms write_commitproc_time_ms
		write_final_proc_time_ms`
	neverGauges = `non_mtls_local_conn_count non_mtls_remote_conn_count`
	neverHelp   = "Always 0: exported for compatibility with ZooKeeper."
)

// withNever adds the figures that are always 0, but for those that all has already.
func withNever(all []sample) []sample {
	known := make(map[string]bool, len(all))
	for _, m := range all {
		known[m.name] = true
	}
	for _, g := range []struct {
		names string
		value any
		kind  kind
	}{
		{neverCounters, int64(0), counter}, {neverSummaries, metrics.Summary{Basic: true}, gauge}, {neverAdvanced, metrics.Summary{}, gauge},
		{neverGauges, int64(0), gauge},
	} {
		for name := range strings.FieldsSeq(g.names) {
			if !known[name] {
				all = append(all, sample{name, g.value, g.kind, neverHelp})
			}
		}
	}
	return all
}
