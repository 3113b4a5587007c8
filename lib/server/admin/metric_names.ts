// Every counter and summary of a server (operations.md 4.3), by kind. All of them are shown from
// the start, so that a monitor finds its keys on an idle server as well. A metric that Java 3.9
// lacks has its row in OWN_METRICS, even if it is a gauge.
//
// Must agree with Java's ServerMetrics.

export type MetricKind =
  | "counter"
  | "summary" // count, sum, average, minimum, maximum
  | "percentiles" // the same, and p50 p95 p99 p999
  | "counterSet"
  | "summarySet"
  | "percentileSet";

/** The metrics that Java 3.9 has too. */
const BY_KIND: Readonly<Record<MetricKind, string>> = {
  counter: `
    snapshot_error_count snapshot_rate_limited_count restore_error_count restore_rate_limited_count
    looking_count diff_count snap_count commit_count connection_request_count connection_rejected
    bytes_received_count unrecoverable_error_count add_dead_watcher_stall_time dead_watchers_queued
    dead_watchers_cleared response_packet_cache_hits response_packet_cache_misses
    response_packet_get_children_cache_hits response_packet_get_children_cache_misses
    ensemble_auth_success ensemble_auth_fail ensemble_auth_skip prep_processor_request_queued
    outstanding_changes_queued outstanding_changes_removed revalidate_count connection_drop_count
    connection_revalidate_count sessionless_connections_expired stale_sessions_expired
    request_commit_queued throttled_ops learner_proposal_received_count
    learner_commit_received_count sync_processor_request_queued proposal_count
    quit_leading_due_to_disloyal_voter stale_requests stale_requests_dropped stale_replies
    request_throttle_wait_count large_requests_rejected digest_mismatches_count
    unsuccessful_handshake insecure_admin_count tls_handshake_exceeded
    cnxn_closed_without_zk_server_running skip_learner_request_to_next_processor_count
    requests_not_forwarded_to_commit_processor response_bytes watch_bytes`,
  summary: `
    fsynctime snapshottime restore_time dbinittime follower_sync_time observer_sync_time
    election_time connection_token_deficit inflight_snap_count inflight_diff_count
    node_created_watch_count node_deleted_watch_count node_changed_watch_count
    node_children_watch_count prep_processor_queue_size prep_process_time proposal_process_time
    unavailable_time leader_unavailable_time requests_in_session_queue pending_session_queue_size
    reads_after_write_in_session_queue reads_issued_from_session_queue session_queues_drained
    time_waiting_empty_pool_in_commit_processor_read_ms write_batch_time_in_commit_processor
    concurrent_request_processing_in_commit_processor read_commit_proc_req_queued
    write_commit_proc_req_queued commit_commit_proc_req_queued read_commit_proc_issued
    write_commit_proc_issued commit_process_time startup_txns_loaded startup_txns_load_time
    startup_snap_load_time sync_processor_queue_size sync_process_time sync_processor_batch_size
    netty_queued_buffer_capacity learner_request_processor_queue_size socket_closing_time`,
  percentiles: `
    readlatency updatelatency propagation_latency dead_watchers_cleaner_latency
    prep_processor_queue_time_ms close_session_prep_time read_commitproc_time_ms
    write_commitproc_time_ms local_write_committed_time_ms server_write_committed_time_ms
    om_proposal_process_time_ms om_commit_process_time_ms read_final_proc_time_ms
    write_final_proc_time_ms proposal_latency proposal_ack_creation_latency
    commit_propagation_latency sync_processor_queue_and_flush_time_ms sync_processor_queue_time_ms
    sync_processor_queue_flush_time_ms quorum_ack_latency request_throttle_queue_time_ms
    jvm_pause_time_ms`,
  counterSet: "quota_exceeded_error_per_namespace",
  summarySet: "write_per_namespace read_per_namespace learner_handler_qp_size",
  percentileSet: "learner_handler_qp_time_ms ack_latency",
};

export interface OwnMetrics {
  /** A gauge is not stored: its part gives the value when somebody asks. */
  readonly kind: MetricKind | "gauge";
  readonly names: readonly string[];
  /** Why Java 3.9 lacks them. */
  readonly why: string;
}

const namesIn = (text: string): string[] => text.trim().split(/\s+/);

function own(kind: OwnMetrics["kind"], why: string, names: string): OwnMetrics {
  return { kind, names: namesIn(names), why };
}

/** The metrics that Java 3.9 lacks. */
export const OWN_METRICS: readonly OwnMetrics[] = [
  own(
    "counter",
    "Java has them from 3.10 on",
    `ttl_node_deleted_count ttl_node_created_count
    op_count_total op_count_add_watch op_count_check op_count_check_watches op_count_close_session
    op_count_create op_count_create_session op_count_delete op_count_exists op_count_get_acl
    op_count_get_all_children_number op_count_get_children op_count_get_data op_count_get_ephemerals
    op_count_multi op_count_multi_read op_count_ping op_count_reconfig op_count_remove_watches
    op_count_set_acl op_count_set_data op_count_set_watches op_count_sync op_count_who_am_i`,
  ),
  own("gauge", "Java is not zkpeer", "zkpeer_version"),
  own("gauge", "Java does not watch its disk", "disk_free_bytes disk_space_low"),
  own("gauge", "Java keeps no history that a leader has replaced", "lost_histories"),
  own(
    "gauge",
    "Java does not test itself",
    "self_test_failures self_test_unreachable_ports self_test_warnings",
  ),
  own(
    "gauge",
    "Java has no limits for its memory",
    `memory_low memory_used_bytes memory_budget_bytes memory_data_bytes memory_data_limit_bytes
    memory_watch_bytes memory_watch_limit_bytes`,
  ),
  own(
    "gauge",
    "Java closes its clients at an election",
    `hold_kept_clients hold_closed_timeout hold_closed_same_epoch hold_closed_skipped_epoch
    hold_closed_tree_replaced hold_closed_not_serving hold_closed_handshake
    hold_closed_unsafe_request hold_closed_session_moved hold_closed_session_ended
    hold_closed_client_left hold_closed_too_much_output`,
  ),
];

/** The kind of each counter and summary, by name. */
export const METRIC_KINDS: ReadonlyMap<string, MetricKind> = new Map(
  (Object.keys(BY_KIND) as MetricKind[]).flatMap((kind) =>
    namesOfKind(kind).map((name): [string, MetricKind] => [name, kind])
  ),
);

function namesOfKind(kind: MetricKind): string[] {
  const ownRows = OWN_METRICS.filter((row) => row.kind === kind);
  return [...namesIn(BY_KIND[kind]), ...ownRows.flatMap((row) => row.names)];
}

/** Such a metric has a value for each znode directly below `/`, under the name of that znode. */
export const namesZnode = (metric: string): boolean => metric.endsWith("_per_namespace");
