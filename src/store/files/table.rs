//! Declares the files of a data directory.
//!
//! Checks, backups, restores, messages and `docs/internals/files.md` follow from these tables. [`super::loss`] says for each row
//! what happens when the file is lost.

/// Declares a constant for each file that has a name, and the list `FILES`.
macro_rules! files {
    ($($($constant:ident =)? $name:literal $class:ident $format:expr, $saved:ident, $holds:literal;)*) => {
        $(files!(@constant $($constant)? = $name $class $format, $saved, $holds);)*

        pub const FILES: &[$crate::files::FileSpec] = &[$(files!(@row $name $class $format, $saved, $holds)),*];
    };
    (@constant = $($row:tt)*) => {};
    (@constant $constant:ident = $($row:tt)*) => {
        pub const $constant: &$crate::files::FileSpec = &files!(@row $($row)*);
    };
    (@row $name:literal $class:ident $format:expr, $saved:ident, $holds:literal) => {{
        use $crate::files::{FileClass, FileSpec, FileFormat::*, BackupPolicy};
        FileSpec { name: $name, class: FileClass::$class, format: $format, saved: BackupPolicy::$saved, holds: $holds }
    }};
}

files! {
    NODE_KEY = "node.key" Secret NodeKey, SameNode, "the node key, which signs seals";
    NAME_KEYS = "name-keys" Secret Framed(*b"djdnsnk1"), WithKeys, "the keys of claimed names";
    DNS_KEY = "dns-key.pem" Secret PrivateKey, WithKeys, "the key for encrypted DNS";
    ANCHORS = "anchors" Choice Framed(*b"djdnsan1"), Always, "the trusted pages";
    KNOWN_SEALS = "known-seals" Choice Framed(*b"djdnsks1"), Always, "the known seals of pages";
    FOLLOW_POLICIES = "wishes" Choice Framed(*b"djdnswi1"), Always, "the follow settings";
    HISTORY = "history" Choice Framed(*b"djdnshi1"), Always, "the settings for history";
    COPIES = "copies" Choice Framed(*b"djdnsco1"), Always, "the choices of light copies";
    ANNOUNCED = "announced" Choice Framed(*b"djdnsan1"), Always, "the pages to announce";
    TREES = "trees" Choice Framed(*b"djdnstr1"), Always, "the followed trees";
    REVERSE_NAMES = "reverse-names" Choice Framed(*b"djdnsrn1"), Always, "the consent to the root's reverse names";
    PREDECESSORS = "predecessors" Choice Framed(*b"djdnspd1"), Always, "the pages that successors have replaced";
    SUCCESSORS = "successors" Choice Framed(*b"djdnssu1"), Always, "the successors that you switched to or declined";
    JOINS = "joins" Choice Framed(*b"djdnsjo1"), Always, "the requests to join";
    REQUESTS = "requests" Choice Framed(*b"djdnsrq1"), Always, "the requests from light copies";
    DHT = "dht" Choice Framed(*b"djdnsdh1"), Always, "the choices for the DHT";
    HELD_BALLOTS = "held-votes" Cache Framed(*b"djdnshv1"), Always, "the votes that end a member's names once her removal is final";
    PEERS = "peers" Cache Framed(*b"djdnspe1"), Always, "the known peers";
    WEB_ADDRESSES = "web-addresses" Cache Framed(*b"djdnswa1"), Always, "the web addresses of other nodes";
    LINK_HOSTS = "link-hosts" Cache Framed(*b"djdnslh1"), Always, "the hosts of linked pages";
    PARENTS = "parents" Cache Framed(*b"djdnspr1"), Always, "the parents that other members have reported";
    DEMONSTRATION = "demonstration" Cache Framed(*b"djdnsdm1"), Always, "whether a real page has stopped the demonstration";
    MET = "met" Cache Framed(*b"djdnsme1"), Always, "whether this node may have had a peer";
    ASKED = "asked" Cache Framed(*b"djdnsas1"), Always, "the times of the last queries";
    SERIALS = "serials" Cache Framed(*b"djdnsse1"), Always, "the serials of public domains";
    PUBLIC_NAMES = "public-names" Cache Framed(*b"djdnspn1"), Always, "the transferred names of their subpages";
    BEHIND = "behind" Cache Framed(*b"djdnsbh1"), Never, "the pages on which this node may be behind";
    RECALL = "recall" Cache Framed(*b"djdnsrc1"), Never, "whether the directory was restored or copied";
    ORIGIN = "origin" Cache Framed(*b"djdnsor1"), Never, "whether the machine that the directory was copied from is gone";
    OLD_MACHINE = "old-machine" Cache Framed(*b"djdnsom1"), Never, "what the machine of a restored backup had";
    UNCONFIRMED = "unconfirmed" Cache Framed(*b"djdnsuc1"), Never, "the shares and secrets from a backup that are still closed";
    CLOCK = "clock" Cache Framed(*b"djdnscl1"), Never, "the last trusted time";
    ADDRESSES = "addresses" Cache Framed(*b"djdnsad1"), Never, "this machine's earlier addresses";
    PORT = "port" Cache Framed(*b"djdnspo1"), Never, "the port that the router forwarded last";
    PORTS = "ports" Cache Framed(*b"djdnsps1"), Never, "the ports in place of defaults that another program had";
    PORT_53 = "port-53-taken" Cache Framed(*b"djdnspt1"), Never, "the addresses whose port 53 another server had";
    BEACON = "beacon" Cache Framed(*b"djdnsbe1"), Never, "when the last beacon expires";
    BLOCK_PAUSE = "block-pause" Cache Framed(*b"djdnsbp1"), Never, "the pause of blocking";
    INVENTORY = "inventory" Cache Own, Never, "which of the files above exist, and which were lost";
    FORMAT = "format" Cache Own, Always, "the format number of the data directory";
    "dns-cert.pem" Cache Own, WithKeys, "the certificate for encrypted DNS";
    "dns-cert.previous.pem" Cache Own, Never, "the certificate that a wrong date displaced";
    "last-good.toml" Cache Own, Never, "the last configuration with which the service ran";
    "restored" Cache Own, Never, "a mark of a restore";
    BLOCK_LISTS = "blocklists/*" Cache Own, Never, "the compiled blocklists";
    "index/**" Cache Own, Never, "the position of each record in the logs, and what has happened to each proposal";
    "light/*" Cache Own, Never, "light copies: the seal, the seats of a large page, whether it is over its size limit, and the buckets, which show roughly which names were queried";
    "pages/*/image" Cache Own, Never, "a prebuilt copy of a large page";
    "pages/*/checkpoint" Cache Own, Never, "the result of replaying a long log";
    "pages/*/verified" Cache Own, Never, "how far a long log was verified";
    "pages/*/carried" Cache Own, Never, "other nodes' votes on the next seal";
    "pages/*/replacement" Cache Own, Never, "the responses that this node has had after a restore or a take-over";
    "pages/*/heard" Cache Own, Always, "when each node of the page was last online";
    "pages/*/late" Cache Own, Never, "proposals that arrived after they had ended";
    "pages/*/listened" Cache Own, Never, "the last days on which this node listened for the page's nodes";
    "pages/*/visits" Cache Own, Never, "the machines that the page's incremental bundles have visited";
    "pages/*/reported" Cache Own, Never, "when your failed proposals were first shown";
    "pages/*/rivals" Cache Own, Never, "seals of other histories that are ignored";
    "pages/*/false-seal" Cache Own, Never, "the alarm about a seal that does not follow from its votes";
    "pages/*/asked-seal" Cache Own, Never, "the known seal that was last requested for the page's link";
    "pages/*/in-tree" Cache Own, Never, "the mark of a subpage that came only in the file of a tree";
    "pages/*/log" Data Own, Always, "a page";
    "pages/*/inbox/*" Data Own, Always, "requests to a page";
    "pages/*/outbox/*" Data Own, Always, "this machine's requests";
    "votes/*" Data Own, SameNode, "the node key's votes on seals";
    "content/**" Data Own, Own, "music and the files of tasks, by hash";
    "*.damaged-*" Other Own, Never, "a damaged file that was set aside";
    "pages/*/log.damaged-*" Other Own, Never, "the last three damaged logs of a page";
    "*.contradicted" Other Own, Never, "the log of a subpage from a tree's file that contradicted its link";
    "*.repaired" Other Own, Never, "a repaired file, until the next start";
    SPARE = "spare" Other Own, Never, "disk space for closing services and revoking secrets on a full disk";
    "lock" Other Own, Never, "the running daemon's lock";
    "control.sock" Other Own, Never, "the socket for commands, or on Windows the name of a pipe";
    "restore.*/**" Other Own, Never, "an interrupted restore";

    // The feature `updates`.
    UPDATE_SECRETS = "update-secrets" Secret Framed(*b"djdnsus1"), WithKeys, "the secrets for updates";
    UPDATE_TIMES = "update-times" Cache Own, Never, "the time of the newest signed update of each secret";

    // The feature `agents`.
    AGENTS = "agents" Secret Framed(*b"djdnsag1"), WithKeys, "the keys and permissions of agents";
    MAIL = "mail" Choice Mail, WithKeys, "the messages and tasks of agents";
    "tasks/**" Other Own, Never, "the folders of running tasks";

    // The feature `music`.
    PLAYER_PASSWORD = "player-password" Secret Password, WithKeys, "the password for music players";
    KEEPS = "keeps" Choice Framed(*b"djdnske1"), Always, "the pages whose music is kept";
    UNLISTED_COPIES = "unlisted-copies" Cache Framed(*b"djdnsuc1"), Never, "since when no page lists each kept music file";
    "player-stars" Choice Framed(*b"djdnspl1"), Always, "the stars of players";
    "player-history" Choice Framed(*b"djdnspl1"), Always, "the play counts";
    "player-playlists" Choice Framed(*b"djdnspl1"), Always, "the playlists";
    "player-queue" Choice Framed(*b"djdnspl1"), Always, "the play queue";

    // The feature `services`.
    SERVICES = "services" Choice Framed(*b"djdnssv1"), Always, "the shared services";

    // The feature `sites`.
    SITE_VERSIONS = "sites/versions" Choice Framed(*b"djdnssv1"), Always, "the list of published sites";
    "sites/*/*" Data Own, Own, "the parts of sites, by hash";
    "sites/versions.damaged-*" Other Own, Never, "the same for the list of sites";

    // The feature `gateway`.
    PASSES = "passes" Choice Framed(*b"djdnspa1"), Always, "the date of each member's newest pass";
    VISITED = "visited" Cache Framed(*b"djdnsvi1"), Never, "the page of each visited site";
}

/// The user's files in the key directory, in the order of `UserFile`.
pub mod beside_keys {
    files! {
        "people" Choice Own, Always, "your names for people";
        "known-keys" Choice Own, Never, "the list of your keys";
        "joining" Choice Own, Always, "your requests to join";
        "loans" Choice Own, Always, "the loans that you chose when joining";
        "recovery" Choice Own, Always, "the state of your keys' copies and replacements";
        "retired" Choice Own, Always, "your replaced keys and stolen machines";
        "retired-mark" Cache Own, Never, "the mark that you have replaced a key";
        "presences" Cache Own, Always, "the settings for a merge between your machines";
        "removals" Choice Own, Always, "what is to end after removals";
        "dismissed" Cache Own, Always, "the dismissed notices";
        "approvals" Choice Own, Always, "the requests that your watcher has approved";
        "seen" Cache Own, Always, "the marks for the changes that you have seen";
        "folders" Cache Own, Always, "the versions that your folders of sites had";
        "notices/login.json" Choice Own, WithKeys, "the options for notices";
        "notices/sent-*" Cache Own, Always, "the list of sent notices";
    }
}
