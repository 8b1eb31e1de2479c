//! Says what the loss of a stored file means.

use djdns_base::util::message::{Message, display_message, message, step};

use super::{BackupPolicy, FileLossKind, FileNotice, FileSpec, LostFile};

/// The consequence of a lost file. The test below checks that every file has a sentence.
#[rustfmt::skip]
pub fn describe_file_loss(file: &FileSpec) -> Message {
    match file.name {
        "node.key" => message!("This node signs no seals with its earlier key")
            .step(step!("If it has a new key, participants run " ["djdns host PAGE --old-node-lost"])).joined(". "),
        "name-keys" => "Claimed names keep their last records, and cannot be changed. Without their keys, the participants unlink them and you claim them again".into(),
        "dns-key.pem" => "DoT, DoH and DoQ use another key, so clients have to trust a new certificate".into(),
        "anchors" => message!("Page names do not resolve, and only names under public top-level domains are forwarded")
            .step(step!(["djdns page join NAME PAGE-ID"] " trusts a page again")).joined(". "),
        "wishes" => message!("Every page is followed live and without limits")
            .step(step!("until you run " ["djdns page follow"] " again")).joined(", "),
        "known-seals" => message!("Stored pages stay safe. A page that is fetched again is proved only from its founders")
            .step(step!("until you run " ["djdns join"] " with an invitation")).joined(", "),
        "history" => message!("No log is shortened")
            .step(step!(["djdns page follow PAGE --history"] " sets what a page keeps")).joined(". "),
        "copies" => message!("Trusted pages are fetched whole")
            .step(step!("until you run " ["djdns page follow PAGE --light"] " again")).joined(", "),
        "announced" => message!("Only hosted pages are announced in the DHT")
            .step(step!("until you run " ["djdns page follow PAGE --announce"] " again")).joined(", "),
        "reverse-names" => message!("The root page gives no reverse names")
            .step(step!("until you reset the file and run " ["djdns page follow . --reverse-names"])).joined(", "),
        "trees" => message!("No further page is fetched in advance")
            .step(step!("until you reset the file and run " ["djdns page follow NAME --tree"] " again")).joined(", "),
        "predecessors" => message!("Members who were left out of a renewal are no longer named, and secondaries may ignore the renewed page")
            .step(step!("until you run " ["djdns page carry-over OLD NEW"])).joined(", "),
        "successors" => message!("Trusted pages stay trusted")
            .step(step!("Their successors are offered again, and " ["djdns page switch PAGE"] " records each switch again")).joined(". "),
        "joins" => message!("Requests for pages that have not arrived are not sent")
            .step(step!("until you run " ["djdns join"] " again")).joined(", "),
        "requests" => "These requests are no longer sent or listed. Hosts that have them still decide them".into(),
        "dht" => "The node stays out of the public DHT until the next `found`, `page invite`, `join`, `connect` or `host`".into(),
        "held-votes" => "If the other votes are too few, the end of these names comes to your inbox".into(),
        "peers" => "Peers are discovered again".into(),
        "web-addresses" => message!("They are learned again from peers")
            .step(step!("Where UDP is blocked, run " ["djdns connect URL"])).joined(". "),
        "link-hosts" => "They are learned again when they connect, or found in the DHT".into(),
        "parents" => "They are reported again at the next connection".into(),
        "demonstration" => "A demonstration that you have started again stops at the next start".into(),
        "met" => "The node assumes that it has had a peer".into(),
        "asked" => "Pages that queries brought count as just queried".into(),
        "serials" => "The serials continue from the clock, or above those of the secondaries".into(),
        "public-names" => "Secondaries lose the names of subpages that are missing here".into(),
        "behind" => "The node may be behind on every page".into(),
        "recall" => "The directory counts as a copy".into(),
        "origin" => Message::default().step(step!(["djdns status"] " no longer asks about the old machine, and a copy signs without the answer")),
        "old-machine" => Message::default().step(step!(["djdns status"] " no longer lists the steps after a restore")),
        "unconfirmed" => message!("All shares and secrets are closed")
            .step(step!("until you run " ["djdns repair --reopen"])).joined(", "),
        "clock" => "Time counts from each page's newest seal until the clock is confirmed".into(),
        "addresses" => Message::default().step(step!(["djdns status"] " does not report names with an earlier address")),
        "port" => "The router may forward another port".into(),
        "ports" => "The daemon takes the default ports, or else finds free ports again".into(),
        "port-53-taken" => "The daemon takes port 53 if it is free at the next start".into(),
        "beacon" => "After a wrong clock, peers may keep this node's old addresses".into(),
        "block-pause" => "The pause ends at the next start".into(),
        "inventory" => "It is written again. A file that is deleted together with it is not missed".into(),
        "format" => "The next start checks the form of every file, and writes the number again".into(),
        "dns-cert.pem" | "dns-cert.previous.pem" => "A new certificate is made, with the same pin".into(),
        "last-good.toml" => "It is written again. Until then, the service does not start with a wrong configuration".into(),
        "restored" => "Commands do not suggest that your keys are on the old machine".into(),
        "blocklists/*" => "They are fetched again. Until then, their names are not blocked".into(),
        "index/**" => "It is rebuilt".into(),
        "light/*" => "They are fetched again".into(),
        "pages/*/image" | "pages/*/checkpoint" | "pages/*/verified" => "The next start takes longer".into(),
        "pages/*/carried" => "They are collected again".into(),
        "pages/*/replacement" => "They are collected again. A restored node then waits only as a node with few seats does".into(),
        "pages/*/heard" => "The times are requested from peers, and no node counts as lost for a week".into(),
        "pages/*/listened" => "The advice to remove absent members can come a week later".into(),
        "pages/*/visits" => "A file may be sent to a machine that does not need it".into(),
        "pages/*/late" => "They are requested from peers".into(),
        "pages/*/reported" => "They are shown for eight more days".into(),
        "pages/*/rivals" => "They are shown again when a peer sends them".into(),
        "pages/*/false-seal" => "The seal is checked again when a peer sends it".into(),
        "pages/*/asked-seal" => "A refused request may be sent once more".into(),
        "pages/*/in-tree" => "If the copy contradicts its link, it is replaced only with your consent".into(),
        "pages/*/log" => "The page is repaired or fetched again, if a peer has it".into(),
        "pages/*/inbox/*" => "The request has to be sent again".into(),
        "pages/*/outbox/*" => "The request has to be made again".into(),
        "votes/*" => "If it is damaged, the node does not seal the page with this key. If it is deleted or old, the node may fork the page".into(),
        "content/**" => "They are fetched again, if a peer has them. A lost list of pieces is rebuilt".into(),
        "*.damaged-*" | "pages/*/log.damaged-*" | "*.contradicted" => "Nothing happens".into(),
        "*.repaired" => "Run the command again".into(),
        "spare" | "lock" | "control.sock" => "It is created at the next start".into(),
        "restore.*/**" => "Run the restore again".into(),
        "update-secrets" => message!("Dynamic updates are refused")
            .step(step!("Without the secrets, routers need new secrets from " ["djdns name secret"])).joined(". "),
        "update-times" => "Updates of the last five minutes can be replayed once".into(),
        "agents" => message!("No agent runs")
            .step(step!("Without their keys, create the agents again with " ["djdns agent new"])).joined(". "),
        "mail" => "Messages and tasks that were not delivered or not read are gone".into(),
        "tasks/**" => "The task fails".into(),
        "player-password" => message!("Players cannot log in with the earlier password")
            .step(step!(["djdns track player"] " shows the password")).joined(". "),
        "keeps" => message!("No further music is copied for other nodes")
            .step(step!("until you run " ["djdns track keep"] " again")).joined(", "),
        "unlisted-copies" => "These files stay for another 30 days".into(),
        "player-stars" => "Music players show no earlier stars and ratings".into(),
        "player-history" => "Music players show no earlier play counts".into(),
        "player-playlists" => "Music players show no earlier playlists".into(),
        "player-queue" => "Music players show no earlier queue and bookmarks".into(),
        "services" => message!("Nothing is shared")
            .step(step!("until you run " ["djdns share"] " again")).joined(", "),
        "sites/versions" => message!("Backups leave out your sites")
            .step(step!("until you run " ["djdns site publish"] " again")).joined(", "),
        "sites/*/*" => "They are fetched again, if a peer has them".into(),
        "sites/versions.damaged-*" => "Nothing happens".into(),
        "passes" => "The public gateway refuses all passes. After a reset, a replaced pass works again until a newer pass is used".into(),
        "visited" => "A page that has taken a visited name gets the data that browsers stored for the previous page".into(),
        _ => Message::default(),
    }
}

display_message!(LostFile);

impl LostFile {
    pub fn message(&self) -> Message {
        let is_unreadable = matches!(self.loss, FileLossKind::Unreadable(_));
        let backup = if self.file.saved == BackupPolicy::Always { "" } else { " with keys" };
        Message::new(self.title())
            .then(describe_file_loss(self.file))
            .step(
                is_unreadable
                    .then(|| step!("Give the file to the user that runs djdns, and restart djdns")),
            )
            .step(step!("Take the file from a backup{backup}: "["djdns repair --from BACKUP"]))
            .step(step!("Or go on without it: " ["djdns repair --reset {}", self.file.name]))
            .joined(". ")
    }
}

display_message!(FileNotice);

impl FileNotice {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        match self {
            FileNotice::Rewritten(name, loss) => {
                message!("the file `{name}` {loss}, and is written again from memory")
            }
            FileNotice::Dropped(name, loss) => {
                let fact = message!("the file `{name}` {loss}, and is made again");
                match FileSpec::for_path(name) {
                    Some(file) => {
                        fact.and(": it held ").and(file.holds).then(describe_file_loss(file))
                    }
                    None => fact,
                }
            }
            FileNotice::NotRepaired(name, cause) => {
                message!("the file `{name}` was not repaired: {cause}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{fmt::Write, path::Path};

    use super::*;

    /// With `DJDNS_BLESS=1` in the environment it writes the table instead.
    #[test]
    fn the_docs_have_every_declared_file() {
        const HEAD: &str =
            "| file | class | in backups | holds | if it is lost |\n|---|---|---|---|---|\n";
        let mut table = HEAD.to_owned();
        for file @ FileSpec { name, class, saved, holds, .. } in FileSpec::all() {
            let lost = describe_file_loss(file).to_text();
            assert!(!lost.is_empty(), "{name} has no consequence");
            let class = format!("{class:?}").to_lowercase();
            let saved = match saved {
                BackupPolicy::Always => "always",
                BackupPolicy::WithKeys => "with `--keys`",
                BackupPolicy::SameNode => "with `--keys`, for `--same-node`",
                BackupPolicy::Own => "your own",
                BackupPolicy::Never => "never",
            };
            writeln!(table, "| `{name}` | {class} | {saved} | {holds} | {lost} |").unwrap();
        }
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/internals/files.md");
        let docs = std::fs::read_to_string(&path).unwrap();
        let expect = docs.split(HEAD).next().unwrap().to_owned() + &table;
        if std::env::var_os("DJDNS_BLESS").is_some() {
            return std::fs::write(path, expect).unwrap();
        }
        assert!(docs == expect, "files.md differs from the table: run this with DJDNS_BLESS=1");
    }
}
