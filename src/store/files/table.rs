//! Declares every file of a data directory. Checks, backups, restores, messages and `docs/reference/data.md` follow from this table.

use super::{Class::*, Declared, Format::*, Saved};

/// Declares a constant for each file that has a name, and the list of all files.
macro_rules! files {
    ($($($constant:ident =)? $name:literal $class:ident $format:expr, $saved:ident, $holds:literal, $lost:literal;)*) => {
        $(files!(@constant $($constant)? = $name $class $format, $saved, $holds, $lost);)*

        pub(crate) const ALL: &[Declared] = &[$(files!(@row $name $class $format, $saved, $holds, $lost)),*];
    };
    (@constant = $($row:tt)*) => {};
    (@constant $constant:ident = $($row:tt)*) => {
        pub(crate) const $constant: &Declared = &files!(@row $($row)*);
    };
    (@row $name:literal $class:ident $format:expr, $saved:ident, $holds:literal, $lost:literal) => {
        Declared { name: $name, class: $class, format: $format, saved: Saved::$saved, holds: $holds, lost: $lost }
    };
}

files! {
    NODE_KEY = "node.key" Secret NodeKey, SameNode, "the node key, which signs seals",
        "This node signs no seals with its earlier key. If it has a new key, participants run `djdns host PAGE --old-node-lost`";
    NAME_KEYS = "name-keys" Secret Framed(*b"djdnsnk1"), WithKeys, "the keys of claimed names",
        "Claimed names keep their last records, and cannot be changed. Without their keys, the participants unlink them and you claim them again";
    UPDATE_SECRETS = "update-secrets" Secret Framed(*b"djdnsus1"), WithKeys, "the secrets for updates",
        "Dynamic updates are refused. Without the secrets, routers need new secrets from `djdns name secret`";
    AGENTS = "agents" Secret Framed(*b"djdnsag1"), WithKeys, "the keys and permissions of agents",
        "No agent runs. Without their keys, create the agents again with `djdns agent new`";
    "player-password" Secret Password, WithKeys, "the password for music players",
        "Players cannot log in with the earlier password. `djdns track player` shows the password";
    "dns-key.pem" Secret PrivateKey, WithKeys, "the key for encrypted DNS",
        "DoT, DoH and DoQ use another key, so clients have to trust a new certificate";
    ANCHORS = "anchors" Choice Framed(*b"djdnsan1"), Always, "the trusted pages",
        "Page names do not resolve, and only names under public top-level domains are forwarded. `djdns page join NAME PAGE-ID` trusts a page again";
    FOLLOW_POLICIES = "wishes" Choice Framed(*b"djdnswi1"), Always, "the follow settings",
        "Every page is followed live and without limits, until you run `djdns page follow` again";
    HISTORY = "history" Choice Framed(*b"djdnshi1"), Always, "the settings for history",
        "No log is shortened. `djdns page follow PAGE --history` sets what a page keeps";
    COPIES = "copies" Choice Framed(*b"djdnsco1"), Always, "the choices of light copies",
        "Trusted pages are fetched whole, until you run `djdns page follow PAGE --light` again";
    ANNOUNCED = "announced" Choice Framed(*b"djdnsan1"), Always, "the pages to announce",
        "Only hosted pages are announced in the DHT, until you run `djdns page follow PAGE --announce` again";
    KEEPS = "keeps" Choice Framed(*b"djdnske1"), Always, "the pages whose music is kept",
        "No further music is copied for other nodes, until you run `djdns track keep` again";
    SERVICES = "services" Choice Framed(*b"djdnssv1"), Always, "the shared services",
        "Nothing is shared, until you run `djdns share` again";
    JOINS = "joins" Choice Framed(*b"djdnsjo1"), Always, "the requests to join",
        "Requests for pages that have not arrived are not sent, until you run `djdns join` again";
    DHT = "dht" Choice Framed(*b"djdnsdh1"), Always, "the consent to join the DHT",
        "The node stays out of the public DHT until the next `found`, `page invite`, `join`, `connect` or `host`";
    SITE_VERSIONS = "sites/versions" Choice Framed(*b"djdnssv1"), Always, "the list of published sites",
        "Backups leave out your sites, until you run `djdns site publish` again";
    "player-stars" Choice Framed(*b"djdnspl1"), Always, "the stars of players",
        "Music players show no earlier stars and ratings";
    "player-history" Choice Framed(*b"djdnspl1"), Always, "the play counts",
        "Music players show no earlier play counts";
    "player-playlists" Choice Framed(*b"djdnspl1"), Always, "the playlists",
        "Music players show no earlier playlists";
    "player-queue" Choice Framed(*b"djdnspl1"), Always, "the play queue",
        "Music players show no earlier queue and bookmarks";
    MAIL = "mail" Choice Mail, WithKeys, "the messages and tasks of agents",
        "Messages and tasks that were not delivered or not read are gone";
    PEERS = "peers" Cache Framed(*b"djdnspe1"), Always, "the known peers",
        "Peers are discovered again";
    MET = "met" Cache Framed(*b"djdnsme1"), Always, "whether this node has had a peer",
        "The node assumes that it has had a peer";
    ASKED = "asked" Cache Framed(*b"djdnsas1"), Always, "the times of the last queries",
        "Pages that queries brought count as just queried";
    BEHIND = "behind" Cache Framed(*b"djdnsbh1"), Never, "the pages on which this node may be behind",
        "The node may be behind on every page";
    RECALL = "recall" Cache Framed(*b"djdnsrc1"), Never, "whether the directory was restored or copied",
        "The directory counts as a copy";
    OLD_MACHINE = "old-machine" Cache Framed(*b"djdnsom1"), Never, "what the machine of a restored backup had",
        "`djdns status` no longer lists the steps after a restore";
    CLOCK = "clock" Cache Framed(*b"djdnscl1"), Never, "the last trusted time",
        "Time counts from each page's newest seal until the clock is confirmed";
    ADDRESSES = "addresses" Cache Framed(*b"djdnsad1"), Never, "this machine's earlier addresses",
        "`djdns status` does not report names with an earlier address";
    PORT = "port" Cache Framed(*b"djdnspo1"), Never, "the port that the router forwarded last",
        "The router may forward another port";
    BEACON = "beacon" Cache Framed(*b"djdnsbe1"), Never, "when the last beacon expires",
        "After a wrong clock, peers may keep this node's old addresses";
    VISITED = "visited" Cache Framed(*b"djdnsvi1"), Never, "the page of each visited site",
        "A page that has taken a visited name gets the data that browsers stored for the previous page";
    INVENTORY = "inventory" Cache Own, Never, "which of the files above exist, and which were lost",
        "It is written again. A file that is deleted together with it is not missed";
    "dns-cert.pem" Cache Own, WithKeys, "the certificate for encrypted DNS",
        "A new certificate is made, with the same pin";
    "dns-cert.previous.pem" Cache Own, Never, "the certificate that a wrong date displaced",
        "A new certificate is made, with the same pin";
    "update-times" Cache Own, Never, "the time of the newest signed update of each secret",
        "Updates of the last five minutes can be replayed once";
    "restored" Cache Own, Never, "a mark of `djdns restore`",
        "Commands do not suggest that your keys are on the old machine";
    "index/**" Cache Own, Never, "the position of each record in the logs",
        "It is rebuilt";
    "light/*" Cache Own, Never, "light copies, whose buckets show roughly which names were queried",
        "They are fetched again";
    "pages/*/image" Cache Own, Never, "a prebuilt copy of a large page",
        "The next start takes longer";
    "pages/*/checkpoint" Cache Own, Never, "the result of replaying a long log",
        "The next start takes longer";
    "pages/*/verified" Cache Own, Never, "how far a long log was verified",
        "The next start takes longer";
    "pages/*/carried" Cache Own, Never, "other nodes' votes on the next seal",
        "They are collected again";
    "pages/*/heard" Cache Own, Never, "when each node of the page was last online",
        "The times are requested from peers, and no node counts as lost for a week";
    "pages/*/late" Cache Own, Never, "proposals that arrived after they had ended",
        "They are requested from peers";
    "pages/*/reported" Cache Own, Never, "when your failed proposals were first shown",
        "They are shown for eight more days";
    "pages/*/log" Data Own, Always, "a page",
        "The page is repaired or fetched again, if a peer has it";
    "pages/*/inbox/*" Data Own, Always, "requests to a page",
        "The request has to be sent again";
    "pages/*/outbox/*" Data Own, Always, "this machine's requests",
        "The request has to be made again";
    "votes/*" Data Own, SameNode, "the node key's votes on seals",
        "If it is damaged, the node does not seal the page with this key. If it is deleted or old, the node may fork the page";
    "sites/*/*" Data Own, Own, "the parts of sites, by hash",
        "They are fetched again, if a peer has them";
    "content/**" Data Own, Own, "music and the files of tasks, by hash",
        "They are fetched again, if a peer has them. A lost list of pieces is rebuilt";
    "*.damaged-*" Other Own, Never, "a damaged file that was set aside",
        "Nothing happens";
    "sites/versions.damaged-*" Other Own, Never, "the same for the list of sites",
        "Nothing happens";
    "pages/*/log.damaged-*" Other Own, Never, "the last three damaged logs of a page",
        "Nothing happens";
    "*.repaired" Other Own, Never, "a file from `djdns repair`, until the next start",
        "Run the command again";
    "tasks/**" Other Own, Never, "the folders of running tasks",
        "The task fails";
    "lock" Other Own, Never, "the running daemon's lock",
        "It is created at the next start";
    "control.sock" Other Own, Never, "the socket for commands, or on Windows the name of a pipe",
        "It is created at the next start";
    "restore.*/**" Other Own, Never, "an interrupted restore",
        "Run the restore again";
}
