//! Every numeric cap in one place. Hitting one is a defined outcome, never growth.

/// Workflows of a plan.
pub const WORKFLOWS_MAX: usize = 64;
/// Steps of a flow, those in blocks among them.
pub const STEPS_MAX: usize = 256;
/// Bodies of a block.
pub const BRANCHES_MAX: usize = 64;
/// Rounds of loops without a request or a pause, after which a VU lets others go on.
pub const ROUNDS_IDLE_MAX: u32 = 100;
/// Requests of one VU at the same time.
pub const PARALLEL_MAX: usize = 32;
/// Requests in all flows of a plan: what they measure must fit into one message.
pub const STEPS_ALL_MAX: usize = 1024;
/// Pieces of a template.
pub const PIECES_MAX: usize = 256;
/// Extra headers of a request.
pub const HEADERS_MAX: usize = 64;
/// Status intervals of an `expect`.
pub const EXPECTS_MAX: usize = 16;
/// Captures of a request.
pub const CAPTURES_MAX: usize = 32;
/// Checks of a request.
pub const CHECKS_MAX: usize = 16;
/// Checks of all requests of a plan.
pub const CHECKS_ALL_MAX: usize = 1024;
/// Bytes of what a failed check shows.
pub const EXAMPLE_BYTES_MAX: usize = 96;
/// Metrics of a plan's own.
pub const OWN_MAX: usize = 32;
/// Values that a workflow hands on, and that one takes.
pub const HANDED_MAX: usize = 16;
/// Bytes of such a value.
pub const HANDED_BYTES_MAX: usize = 4096;
/// Values that all workflows of a plan hand on.
pub const HANDED_ALL_MAX: usize = 32;
/// Groups of a workflow.
pub const GROUPS_MAX: usize = 16;
/// Tags of a request, and of a threshold.
pub const TAGS_MAX: usize = 16;
/// Names, values and operators of an expression.
pub const TERMS_MAX: usize = 64;
/// Keys of a JSON path.
pub const JSON_PATH_MAX: usize = 16;
/// Data sources of a plan.
pub const DATA_SOURCES_MAX: usize = 16;
/// Columns of a data source.
pub const COLUMNS_MAX: usize = 64;
/// Rows of a data source.
pub const ROWS_MAX: usize = 100_000;
/// Thresholds of a plan.
pub const THRESHOLDS_MAX: usize = 128;
/// Bytes of the name of a workflow, a data source or a column.
pub const NAME_BYTES_MAX: usize = 64;
/// Bytes of the name of a plan or a step.
pub const LABEL_BYTES_MAX: usize = 256;
/// Encoded size of a checked plan, bytes.
pub const PLAN_BYTES_MAX: usize = 2 << 20;
/// Bytes of the certificates or of the key that a plan names.
pub const PEM_BYTES_MAX: usize = 512 << 10;
/// Bytes of what describes a plan's methods and messages of gRPC.
pub const DESCRIPTORS_BYTES_MAX: usize = 512 << 10;
/// Secrets that a plan asks for.
pub const SECRETS_MAX: usize = 64;
/// Hosts that a plan names besides those of its rows.
pub const HOSTS_MAX: usize = 64;
/// Client certificates of a plan.
pub const TLS_IDENTITIES_MAX: usize = 16;
/// Hosts that a client certificate is for.
pub const TLS_DOMAINS_MAX: usize = 64;
/// VUs of a workflow.
pub const VUS_MAX: u32 = 1_000_000;
/// Arrivals per second of a workflow.
pub const RATE_PER_SECOND_MAX: u64 = 10_000_000;
/// Stages of a ramp.
pub const STAGES_MAX: usize = 256;
/// The most bytes of a response that a plan may let a VU hold.
pub const RESPONSE_BYTES_MAX: u64 = 1 << 30;
/// The longest duration in a plan, seconds.
pub const DURATION_MAX_SECS: u64 = 7 * 24 * 3600;

/// Retries that a plan may allow a job in each datacenter.
pub const JOB_RETRIES_MAX: u8 = 50;
/// Retries of a job in each datacenter where the plan says nothing.
pub const JOB_RETRIES: u8 = 10;
/// Retries that a plan may allow a workflow in each datacenter.
pub const WORKFLOW_RETRIES_MAX: u8 = 5;
/// Retries of a workflow in each datacenter where the plan says nothing.
pub const WORKFLOW_RETRIES: u8 = 3;
/// A job may lose so many times as many workers as it has retries before its load shrinks.
pub const LOSSES_PER_RETRY: u32 = 5;
/// Failures of workers that a budget of retries tells apart.
pub const INCIDENTS_MAX: usize = 256;
/// The fewest workers a job may lose before its load shrinks.
pub const LOSSES_LEAST: u32 = 10;

/// Shards of a workflow.
pub const SHARDS_MAX: usize = 1024;
/// Runs that one worker holds, live or waiting for their final acknowledgement.
pub const RUNS_PER_WORKER_MAX: usize = 512;
/// Heartbeats whose send a worker remembers; a confirmation of an older one is dropped.
pub const HEARTBEATS_MAX: usize = 4096;
/// Workers of a datacenter.
pub const WORKERS_MAX: usize = 10_000;
/// Fences a worker remembers; the ones of closed jobs go first.
pub const FENCES_MAX: usize = 100_000;
/// Voters of a group.
pub const VOTERS_MAX: usize = 9;

/// Learners of a group.
pub const LEARNERS_MAX: usize = 8;

/// Sessions of gates: one per member.
pub const SESSIONS_MAX: usize = VOTERS_MAX + LEARNERS_MAX;

/// Elections of its group that a member can have missed. At ten a second these are thirteen years.
pub const TERMS_MISSED_MAX: u64 = 1 << 32;
/// The highest term that is believed. No election leads there.
pub const TERM_MAX: u64 = u64::MAX / 2;

/// Disks whose last submission a group remembers; those that are no members go first.
pub const ORIGINS_MAX: usize = 256;

/// Entries in one message between members.
pub const BATCH_ENTRIES_MAX: usize = 1024;
/// Bytes of entries in one message between members; one entry may have more.
pub const BATCH_BYTES_MAX: usize = 4 << 20;
/// Bytes of a snapshot in one message between members.
pub const CHUNK_BYTES_MAX: usize = 1 << 20;
/// Committed entries that a member keeps for those that lag.
pub const RETAINED_MAX: usize = 65_536;
/// Their bytes.
pub const RETAINED_BYTES_MAX: usize = 2 << 20;
/// Their bytes at a leader, while a member that answers needs them.
pub const NEEDED_BYTES_MAX: usize = 64 << 20;
/// Bytes of committed entries after which a snapshot is taken, however few they are.
pub const CHECKPOINT_BYTES: usize = 4 << 20;
/// Messages and updates that wait for a node's disk; further ones are dropped.
pub const HELD_MAX: usize = 4096;
/// Their encoded bytes.
pub const HELD_BYTES_MAX: usize = 64 << 20;
/// Entries of a leader's log that are not committed, above which it takes no forwarded ones.
pub const UNCOMMITTED_MAX: u64 = 8192;
/// Submissions of a node that are not committed.
pub const SUBMISSIONS_MAX: usize = 1024;
/// Their bytes.
pub const SUBMISSIONS_BYTES_MAX: usize = 32 << 20;
/// Submissions in one message, and on their way to the leader at a time.
pub const FORWARDED_MAX: usize = 128;
/// Reads of a node that wait for the leader.
pub const READS_MAX: usize = 4096;

/// Parts a manager holds before the gate has acknowledged their results.
pub const PARTS_MAX: usize = 64;
/// Buckets of all histograms in a datacenter's ledger; above, the most of them become coarser.
pub const PARTS_CELLS_MAX: usize = 8 * TOTALS_CELLS_MAX;
/// Encoded bytes of what a datacenter's ledger has of the totals of open runs.
pub const SAVED_BYTES_MAX: usize = 16 << 20;
/// Ended or never accepted parts a manager remembers so that they do not come back; the oldest
/// jobs' go first.
pub const TOMBSTONES_MAX: usize = 100_000;
/// Loss intervals that the report of a part lists, and one for each workflow in any case; further
/// ones are folded into the last.
pub const LOSSES_MAX: usize = 1024;

/// Jobs that have not ended, running or waiting for their turn.
pub const JOBS_LIVE_MAX: usize = 256;
/// Encoded bytes of their plans.
pub const PLANS_LIVE_BYTES_MAX: usize = 32 << 20;
/// Bytes of the name under which a client submits.
pub const TENANT_BYTES_MAX: usize = 64;
/// Clients whose rates a gate knows; further ones share one.
pub const CLIENTS_MAX: usize = 10_000;
/// Ended jobs a gate remembers; the oldest go first.
pub const JOB_HISTORY_MAX: usize = 1000;
/// Encoded bytes of what it remembers of them; the newest stays, however large it is.
pub const JOB_HISTORY_BYTES_MAX: usize = 16 << 20;
/// Encoded bytes of what parts of live jobs have reported. A result that finds less than twice its
/// size left becomes coarser, and one that finds no room at all is declared lost.
pub const RESULTS_LIVE_BYTES_MAX: usize = 16 << 20;
/// Bytes of a reason that a ledger keeps.
pub const REASON_BYTES_MAX: usize = 512;
/// Bytes of the reason for which a workflow of a job in several datacenters is skipped.
pub const SKIP_REASON_BYTES_MAX: usize = 96;
/// Encoded bytes of a live job beside its plan and its results: parts, decisions, reasons.
pub const JOB_BYTES_MAX: usize = 67 << 10;
/// Idempotency keys a gate remembers.
pub const KEYS_MAX: usize = 100_000;
/// Updates of a job kept for watchers that resume.
pub const UPDATES_MAX: usize = 1024;
/// Updates of all jobs kept; the oldest of the longest list goes first.
pub const UPDATES_ALL_MAX: usize = 4096;
/// Bytes of memory that they take, histograms aside.
pub const UPDATES_BYTES_MAX: usize = 16 << 20;
/// Submissions of a gate that are not answered yet.
pub const CALLS_DISPATCH_MAX: u32 = 1000;
/// Questions about one job that are not answered yet.
pub const CALLS_DATA_MAX: u32 = 600;
/// Lists that are not answered yet.
pub const CALLS_TELEMETRY_MAX: u32 = 400;
/// Submissions to the log that are left to cancels when new jobs find no room any more.
pub const SUBMISSIONS_RESERVED: usize = 256;
/// Datacenters of a gate, and of a plan.
pub const DATACENTERS_MAX: usize = 64;
/// The weight of a datacenter in a plan.
pub const WEIGHT_MAX: u32 = 1000;
/// Workers whose room a manager tells gates one by one; sums have all.
pub const WORKERS_TOLD_MAX: usize = 64;
/// Spans at whose ends a manager says that cores become free; what is beyond counts to the last.
pub const RELEASES_MAX: usize = 16;
/// Decisions about where its parts go that a job keeps; the oldest go first.
pub const DECISIONS_MAX: usize = 8;
/// Datacenters that such a decision explains; the ones that scored worst are left out.
pub const CANDIDATES_MAX: usize = 16;
/// Addresses of one name that are remembered.
pub const ADDRESSES_MAX: usize = 64;
/// Members a node knows: the workers and managers of its datacenter, or the gates.
pub const MEMBERS_MAX: usize = WORKERS_MAX + 64;
/// Claims of one message between members.
pub const SWIM_UPDATES_MAX: usize = 20;
/// Bytes of a message between members: with the addresses that the transport adds, a datagram has
/// at most `DATAGRAM_MAX`.
pub const SWIM_BYTES_MAX: usize = 900;
/// Bytes of a datagram.
pub const DATAGRAM_MAX: usize = 1400;
/// Claims that a member passes on.
pub const RUMOURS_MAX: usize = 1000;
/// Members that a member probes at a time.
pub const PROBES_MAX: usize = 256;
/// Members that a member probes for others at a time.
pub const RELAYS_MAX: usize = 100;
/// The highest incarnation; nobody refutes that often.
pub const INCARNATION_MAX: u64 = 1 << 48;

/// Machines of a cluster that `serve` runs.
pub const MACHINES_MAX: usize = 2048;
/// Tokens of its API.
pub const TOKENS_MAX: usize = 1024;
/// Tenants that have a policy of their own.
pub const POLICIES_MAX: usize = 256;
/// Rules of one list of targets.
pub const TARGET_RULES_MAX: usize = 64;
/// Encoded bytes of the gates' directory.
pub const DIRECTORY_BYTES_MAX: usize = 1 << 20;
/// Bytes of an idempotency key.
pub const KEY_BYTES_MAX: usize = 128;

/// Distinct buckets of a histogram: 3 digits from 1 us to 1 h need fewer.
pub const BUCKETS_MAX: usize = 32 << 10;
/// Buckets of all histograms in one message; above, they become coarser. At most 14 bytes each.
pub const TOTALS_CELLS_MAX: usize = 256 << 10;
/// Distinct status codes counted per step.
pub const STATUSES_MAX: usize = 64;
/// Distinct causes of failures counted per workflow.
pub const CAUSES_MAX: usize = 8;
/// Bytes of a cause in words, its class among them.
pub const CAUSE_BYTES_MAX: usize = 168;
/// The highest value a histogram records, microseconds: one hour.
pub const HISTOGRAM_MAX_US: u64 = 3_600_000_000;

/// Open plan seconds of a workflow whose window is not closed; above, the oldest is closed early.
pub const WINDOW_SLOTS_MAX: usize = 64;
/// Windows of a workflow kept as they were cut.
pub const WINDOWS_HOT_MAX: usize = 60;
/// Older windows of a workflow kept per ten seconds: an hour.
pub const WINDOWS_WARM_MAX: usize = 360;
/// Still older windows of a workflow kept per minute: a day.
pub const WINDOWS_COLD_MAX: usize = 1440;
/// Buckets in the windows of all jobs, 16 bytes each; above, the oldest of the longest list are
/// added up.
pub const WINDOW_CELLS_MAX: usize = 4 << 20;

/// Bytes of what stays of an ended job as a file.
pub const ARCHIVE_BYTES_MAX: usize = 8 << 20;
/// Such files that gates keep; the oldest go first.
pub const ARCHIVES_MAX: usize = 2048;
/// Ended jobs that left the history and are known to have existed; the oldest go first.
pub const JOBS_FORGOTTEN_MAX: usize = 10_000;
/// Bytes of a stored file.
pub const FILE_BYTES_MAX: u64 = (4 << 30) - 1;
/// Bytes of a stored file in one message.
pub const FILE_PIECE_MAX: usize = 256 << 10;
/// Stored files of a node, and those that it gets at a time.
pub const FILES_MAX: usize = 4096;

/// Payload bytes of a frame on the wire.
pub const FRAME_MAX: usize = 8 << 20;
/// Payload bytes of a journal record.
pub const RECORD_MAX: usize = 8 << 20;
/// Payload bytes of a snapshot.
pub const SNAPSHOT_MAX: usize = 128 << 20;
/// The most that the gates' ledger comes to.
pub const GATE_LEDGER_MAX: usize = PLANS_LIVE_BYTES_MAX
    + RESULTS_LIVE_BYTES_MAX
    + JOB_HISTORY_BYTES_MAX
    + JOBS_LIVE_MAX * JOB_BYTES_MAX
    + JOBS_FORGOTTEN_MAX * (70 + TENANT_BYTES_MAX)
    + DIRECTORY_BYTES_MAX
    + KEYS_MAX * (KEY_BYTES_MAX + 20);
/// Inputs that wait for one node.
pub const INBOX_MAX: usize = 8192;
/// Rounds of a role's settle loop.
pub const SETTLE_MAX: usize = 10_000;

const _: () = assert!(JOB_RETRIES_MAX as u32 * LOSSES_PER_RETRY < INCIDENTS_MAX as u32);
const _: () = assert!(PLAN_BYTES_MAX * 2 < FRAME_MAX);
const _: () = assert!(TOTALS_CELLS_MAX * 14 < FRAME_MAX / 2);
const _: () = assert!(BUCKETS_MAX <= TOTALS_CELLS_MAX);
const _: () = assert!(PLAN_BYTES_MAX * 2 < RECORD_MAX);
const _: () = assert!(BATCH_BYTES_MAX * 2 <= FRAME_MAX);
const _: () = assert!(CHUNK_BYTES_MAX * 2 < RECORD_MAX);
const _: () = assert!(FILE_PIECE_MAX * 2 < FRAME_MAX);
const _: () = assert!(ARCHIVES_MAX * 2 <= FILES_MAX);
const _: () = assert!(VOTERS_MAX + LEARNERS_MAX < ORIGINS_MAX);
const _: () = assert!(UPDATES_MAX <= UPDATES_ALL_MAX);
const _: () = assert!(GATE_LEDGER_MAX + (1 << 20) <= SNAPSHOT_MAX);
// The rest is for what grows with workers and shards, and for counters.
const _: () = assert!(
    PLANS_LIVE_BYTES_MAX
        + PARTS_CELLS_MAX * 14
        + PARTS_MAX * (LOSSES_MAX + WORKFLOWS_MAX) * 48
        + PARTS_MAX * WORKFLOWS_MAX * CAUSES_MAX * (CAUSE_BYTES_MAX + 16)
        + PARTS_MAX * CHECKS_ALL_MAX * (EXAMPLE_BYTES_MAX + 20)
        + PARTS_MAX * HANDED_ALL_MAX * (HANDED_BYTES_MAX + 8)
        + TOMBSTONES_MAX * 42
        + SAVED_BYTES_MAX
        <= SNAPSHOT_MAX / 8 * 7
);
const _: () = assert!(RECORD_MAX * 2 <= JOB_HISTORY_BYTES_MAX);
const _: () = assert!(RECORD_MAX * 2 <= RESULTS_LIVE_BYTES_MAX);
const _: () = assert!(PLAN_BYTES_MAX <= PLANS_LIVE_BYTES_MAX);
const _: () = assert!(SUBMISSIONS_RESERVED < SUBMISSIONS_MAX);
const _: () = assert!(SWIM_BYTES_MAX < DATAGRAM_MAX);
const _: () = assert!(JOBS_LIVE_MAX + JOB_HISTORY_MAX < UPDATES_ALL_MAX);
