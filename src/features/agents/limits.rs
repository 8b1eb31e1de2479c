//! Limits of agents: cards, messages, tasks, and what nodes keep of them (A1 to A6).

use std::time::Duration;

use djdns_base::limits::{KIB, MIB, REQUEST_BYTES_MAX};

/// Agents of one node (choice: far more than a person runs).
pub(crate) const AGENTS_MAX: usize = 64;
/// Characters of an agent's name: one label (RFC 1035 section 2.3.4).
pub(crate) const AGENT_NAME_CHARS_MAX: usize = 63;
/// Nodes in a card: that of the agent, and those that keep its messages while it is away (choice).
pub(crate) const CARD_NODES_MAX: usize = 4;
/// Capabilities of an agent, and bytes of the name and the description of one (choice).
pub(crate) const CAPABILITIES_MAX: usize = 16;
pub(crate) const CAPABILITY_BYTES_MAX: usize = 64;
pub(crate) const CAPABILITY_WORDS_BYTES_MAX: usize = 200;
/// Bytes of a card, without its envelope: all of these at their largest.
pub(crate) const CARD_BYTES_MAX: usize = 8 * KIB;
/// How long messages are sealed to one key (choice: a stolen key opens no older messages than those of three weeks).
pub(crate) const MAIL_KEY_LIFE: Duration = Duration::from_hours(7 * 24);
/// How long a message waits for its receiver: as a petition (G13). A key is deleted when no message to it can wait.
pub(crate) const MESSAGE_LIFE: Duration = Duration::from_hours(14 * 24);
/// How long a card stays usable while its agent's node is off, and cannot replace it (choice: longer than any absence
/// after which people still expect their messages).
pub(crate) const CARD_LIFETIME: Duration = Duration::from_hours(365 * 24);
/// Hosts of its page that keep an agent's messages (choice: with the agent's node and one correspondent they fill a card).
pub(crate) const MAIL_HOSTS_PER_PAGE: usize = 2;
/// How far ahead of this clock a card or a message may be dated: one hour, as for attestations (T7).
pub(crate) const MESSAGE_AHEAD_MAX: Duration = Duration::from_secs(3600);
/// Bytes of the text of a message (choice: some pages).
pub(crate) const MESSAGE_TEXT_BYTES_MAX: usize = 16 * KIB;
/// Bytes of an input or a result that travels in a message. Longer ones are content (choice).
pub(crate) const ATTACHMENT_INLINE_BYTES_MAX: usize = 32 * KIB;
/// Bytes of an input or a result (choice: a large model).
pub(crate) const ATTACHMENT_BYTES_MAX: u64 = 4 * 1024 * MIB as u64;
/// Bytes that are encrypted at once in an input or a result that is content (choice).
pub(crate) const ATTACHMENT_CHUNK_BYTES: usize = 64 * KIB;
/// Bytes of a sealed message: one fits into a request.
pub(crate) const MESSAGE_BYTES_MAX: usize = REQUEST_BYTES_MAX - 2 * KIB;
/// Bytes of messages in one answer (choice).
pub(crate) const MESSAGES_ANSWER_BYTES: usize = MIB;
pub(crate) const MESSAGES_ANSWER_BYTES_MAX: usize = MESSAGES_ANSWER_BYTES + 2 * REQUEST_BYTES_MAX;

/// Places for messages, and the bytes of one (choice: 32 MiB). There are as many for those that a node keeps for others, for
/// those that its own agents got, and for those that they send.
pub(crate) const MAIL_PLACES_MAX: usize = 65_536;
pub(crate) const MAIL_PLACE_BYTES: usize = 512;
/// Ids of received messages that are remembered, so that a repeated one changes nothing (choice: a day of a flood).
pub(crate) const SEEN_MESSAGES_MAX: usize = 131_072;
/// Cards of other agents (choice), and those of agents in no page here from one address.
pub(crate) const CARDS_MAX: usize = 4096;
pub(crate) const CARDS_PER_ADDRESS_MAX: usize = 16;

/// Pause before a node that has not answered gets messages again, first and at most (choice).
pub(crate) const MAIL_RETRY: Duration = Duration::from_secs(5);
pub(crate) const MAIL_RETRY_MAX: Duration = Duration::from_secs(1800);
/// Pause after a node had no space for a message (choice).
pub(crate) const MAIL_FULL_PAUSE: Duration = Duration::from_secs(30);
/// Interval at which an agent's messages are fetched from the nodes that keep them, while it waits for an answer and
/// otherwise (choice: seldom enough that an idle node sends little).
pub(crate) const MAIL_FETCHED_EVERY_WAITING: Duration = Duration::from_secs(2);
pub(crate) const MAIL_FETCHED_EVERY: Duration = Duration::from_secs(60);
/// The same while the inbox has no space for some of them (choice: its owner has to read first).
pub(crate) const MAIL_FETCHED_FULL: Duration = Duration::from_secs(600);
/// The same at a node that hosts no page of the agent, and how many nodes of earlier cards are remembered (choice: each fetch
/// takes a handshake, and messages wait there only after this node could not be reached).
pub(crate) const MAIL_SLOW_FETCH_INTERVAL: Duration = Duration::from_hours(12);
pub(crate) const MAIL_FORMER_HOSTS_MAX: usize = 16;
/// Attempts of such a fetch (choice: longer than a laptop can be offline without [`MAIL_OFFLINE_AFTER`] noticing it).
pub(crate) const MAIL_FETCH_ATTEMPTS: u32 = 7;
/// Time without a peer after which all messages are fetched (choice: longer than the pause between two looks).
pub(crate) const MAIL_OFFLINE_AFTER: Duration = Duration::from_secs(150);
/// How long an undelivered message causes frequent requests (choice: its sender has stopped watching by then).
pub(crate) const MAIL_URGENT_PERIOD: Duration = Duration::from_secs(600);
/// How long a receiver's node is awaited before it is called offline (choice: the slowest way takes about 10 s, for a call, a lookup
/// of its introducers, an introduction, and then a relay).
pub(crate) const MAIL_DELIVERY_TIMEOUT: Duration = Duration::from_secs(15);
/// The longest time for an answer about messages (choice: the other node writes them to its disk).
pub(crate) const MAIL_ANSWER_PATIENCE: Duration = Duration::from_secs(10);
/// Nodes that are asked at a time (choice).
pub(crate) const MAIL_HOSTS_AT_ONCE: usize = 8;
/// The least and the greatest interval at which a node looks for messages to send, while any are waiting (choice).
pub(crate) const MAIL_LOOKED_LEAST: Duration = Duration::from_millis(10);
pub(crate) const MAIL_LOOKED_EVERY: Duration = Duration::from_secs(1);

/// Interval at which keys and cards are looked after (choice: the nodes of a page change seldom).
pub(crate) const CARDS_LOOKED_EVERY: Duration = Duration::from_secs(30);
/// The greatest interval at which a node without waiting messages looks for any (choice: rows expire by the minute).
pub(crate) const MAIL_LOOKED_SELDOM: Duration = Duration::from_secs(60);

/// Tasks of others that wait at a node, and those of one agent (choice).
pub(crate) const JOBS_MAX: usize = 256;
pub(crate) const JOBS_PER_SENDER_MAX: usize = 16;
/// Tasks that are worked on at a time (choice: the rest of the machine goes on).
pub(crate) const JOBS_AT_ONCE: usize = 2;
/// How long a finished task and its result stay (choice: as long as a message).
pub(crate) const JOB_KEPT: Duration = MESSAGE_LIFE;
/// Tasks that this node's agents gave to others, finished ones included (choice).
pub(crate) const ASKED_MAX: usize = 1024;
/// Agents that are asked one after the other for one task (choice).
pub(crate) const ASKED_AGENTS_MAX: usize = 8;
/// How long an agent may take to accept a task while another one could take it (choice: two rounds of fetching).
pub(crate) const TASK_ACCEPT_PATIENCE: Duration = Duration::from_secs(20);
/// The same if its node does not answer (choice: one attempt to reach it).
pub(crate) const TASK_AWAY_PATIENCE: Duration = Duration::from_secs(3);
/// How long a task may take, unless its giver says otherwise (choice).
pub(crate) const TASK_TIME: Duration = Duration::from_secs(3600);
/// The least memory and the least size of files that a program gets (choice: with less nothing starts).
pub(crate) const JOB_BYTES_MIN: u64 = MIB as u64;
/// The resources that a program may use for a task, unless its owner says otherwise: time, memory and output (choice).
pub(crate) const JOB_TIME: Duration = Duration::from_secs(600);
pub(crate) const JOB_MEMORY: u64 = 1024 * MIB as u64;
pub(crate) const JOB_OUTPUT: u64 = 64 * MIB as u64;
/// Interval at which a running program is measured (choice).
pub(crate) const JOB_MEASURED_EVERY: Duration = Duration::from_millis(100);
/// Processes of one task (choice: a build uses fewer).
pub(crate) const JOB_PROCESSES_MAX: usize = 256;
/// Threads of one task (choice: the Java runtime starts about two for each processor).
pub(crate) const JOB_THREADS_MAX: usize = 1024;
/// Files and folders in the folder of a task (choice: each measurement reads them all).
pub(crate) const JOB_FILES_MAX: usize = 100_000;
/// Entries of a permitted folder that are searched for keys and data directories before each task (choice: some 50 ms).
pub(crate) const JOB_SEARCHED_ENTRIES_MAX: usize = 20_000;
/// Keys and data directories that one search reports (choice: they are arguments of a command).
pub(crate) const JOB_STRAY_SECRETS_MAX: usize = 256;
/// Rejected tasks that stay listed (choice: anyone can send tasks that are rejected).
pub(crate) const JOBS_REJECTED_MAX: usize = 256;
/// Paths, ports and senders in the policy of an agent (choice: more than a person types).
pub(crate) const POLICY_PATHS_MAX: usize = 32;
pub(crate) const POLICY_PORTS_MAX: usize = 32;
pub(crate) const POLICY_SENDERS_MAX: usize = 256;
/// How long the input or the result of a task is waited for while no node sends anything of it (choice).
pub(crate) const TASK_FILE_PATIENCE: Duration = Duration::from_secs(120);
/// Bytes of a reason in a report (choice: a sentence or two).
pub(crate) const REPORT_WORDS_BYTES_MAX: usize = 500;

const _: () = {
    assert!(ATTACHMENT_INLINE_BYTES_MAX + CARD_BYTES_MAX + 4 * KIB <= MESSAGE_BYTES_MAX);
    assert!(MESSAGE_TEXT_BYTES_MAX <= ATTACHMENT_INLINE_BYTES_MAX);
};

/// How long a call waits for a task, by default and at most (choice: clients commonly give up after a minute).
pub(crate) const MCP_WAIT_DEFAULT: Duration = Duration::from_secs(20);
pub(crate) const MCP_WAIT_MAX: Duration = Duration::from_secs(50);
