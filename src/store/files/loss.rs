//! Says what the loss of a stored file means.

use djdns_base::util::advice::{Advice, advice, display_advice};

use super::{BackupPolicy, FileLossKind, FileNotice, FileSpec, LostFile};

/// The consequence of a lost file. The test below checks that every file has a sentence.
pub fn describe_file_loss(file: &FileSpec) -> &'static str {
    let row = FILE_LOSS_CONSEQUENCES.iter().find(|(names, _)| names.contains(&file.name));
    row.map_or("", |(_, consequence)| consequence)
}

/// Names of declared files, each with the consequence of their loss.
#[rustfmt::skip]
const FILE_LOSS_CONSEQUENCES: &[(&[&str], &str)] = &[
    (&["node.key"], "This node signs no seals with its earlier key. If it has a new key, participants run `djdns host PAGE --old-node-lost`"),
    (&["name-keys"], "Claimed names keep their last records, and cannot be changed. Without their keys, the participants unlink them and you claim them again"),
    (&["dns-key.pem"], "DoT, DoH and DoQ use another key, so clients have to trust a new certificate"),
    (&["anchors"], "Page names do not resolve, and only names under public top-level domains are forwarded. `djdns page join NAME PAGE-ID` trusts a page again"),
    (&["wishes"], "Every page is followed live and without limits, until you run `djdns page follow` again"),
    (&["known-seals"], "Stored pages stay safe. A page that is fetched again is proved only from its founders, until you run `djdns join` with an invitation"),
    (&["history"], "No log is shortened. `djdns page follow PAGE --history` sets what a page keeps"),
    (&["copies"], "Trusted pages are fetched whole, until you run `djdns page follow PAGE --light` again"),
    (&["announced"], "Only hosted pages are announced in the DHT, until you run `djdns page follow PAGE --announce` again"),
    (&["reverse-names"], "The root page gives no reverse names, until you reset the file and run `djdns page follow . --reverse-names`"),
    (&["trees"], "No further page is fetched in advance, until you reset the file and run `djdns page follow NAME --tree` again"),
    (&["predecessors"], "Members who were left out of a renewal are no longer named, and secondaries may ignore the renewed page, until you run `djdns page carry-over OLD NEW`"),
    (&["successors"], "Trusted pages stay trusted. Their successors are offered again, and `djdns page switch PAGE` records each switch again"),
    (&["joins"], "Requests for pages that have not arrived are not sent, until you run `djdns join` again"),
    (&["requests"], "These requests are no longer sent or listed. Hosts that have them still decide them"),
    (&["dht"], "The node stays out of the public DHT until the next `found`, `page invite`, `join`, `connect` or `host`"),
    (&["held-votes"], "If the other votes are too few, the end of these names comes to your inbox"),
    (&["peers"], "Peers are discovered again"),
    (&["web-addresses"], "They are learned again from peers. Where UDP is blocked, run `djdns connect URL`"),
    (&["link-hosts"], "They are learned again when they connect, or found in the DHT"),
    (&["parents"], "They are reported again at the next connection"),
    (&["demonstration"], "A demonstration that you have started again stops at the next start"),
    (&["met"], "The node assumes that it has had a peer"),
    (&["asked"], "Pages that queries brought count as just queried"),
    (&["serials"], "The serials continue from the clock, or above those of the secondaries"),
    (&["public-names"], "Secondaries lose the names of subpages that are missing here"),
    (&["behind"], "The node may be behind on every page"),
    (&["recall"], "The directory counts as a copy"),
    (&["origin"], "`djdns status` no longer asks about the old machine, and a copy signs without the answer"),
    (&["old-machine"], "`djdns status` no longer lists the steps after a restore"),
    (&["unconfirmed"], "All shares and secrets are closed, until you run `djdns repair --reopen`"),
    (&["clock"], "Time counts from each page's newest seal until the clock is confirmed"),
    (&["addresses"], "`djdns status` does not report names with an earlier address"),
    (&["port"], "The router may forward another port"),
    (&["ports"], "The daemon takes the default ports, or else finds free ports again"),
    (&["port-53-taken"], "The daemon takes port 53 if it is free at the next start"),
    (&["beacon"], "After a wrong clock, peers may keep this node's old addresses"),
    (&["block-pause"], "The pause ends at the next start"),
    (&["inventory"], "It is written again. A file that is deleted together with it is not missed"),
    (&["format"], "The next start checks the form of every file, and writes the number again"),
    (&["dns-cert.pem", "dns-cert.previous.pem"], "A new certificate is made, with the same pin"),
    (&["last-good.toml"], "It is written again. Until then, the service does not start with a wrong configuration"),
    (&["restored"], "Commands do not suggest that your keys are on the old machine"),
    (&["blocklists/*"], "They are fetched again. Until then, their names are not blocked"),
    (&["index/**"], "It is rebuilt"),
    (&["light/*"], "They are fetched again"),
    (&["pages/*/image", "pages/*/checkpoint", "pages/*/verified"], "The next start takes longer"),
    (&["pages/*/carried"], "They are collected again"),
    (&["pages/*/replacement"], "They are collected again. A restored node then waits only as a node with few seats does"),
    (&["pages/*/heard"], "The times are requested from peers, and no node counts as lost for a week"),
    (&["pages/*/listened"], "The advice to remove absent members can come a week later"),
    (&["pages/*/visits"], "A file may be sent to a machine that does not need it"),
    (&["pages/*/late"], "They are requested from peers"),
    (&["pages/*/reported"], "They are shown for eight more days"),
    (&["pages/*/rivals"], "They are shown again when a peer sends them"),
    (&["pages/*/false-seal"], "The seal is checked again when a peer sends it"),
    (&["pages/*/asked-seal"], "A refused request may be sent once more"),
    (&["pages/*/in-tree"], "If the copy contradicts its link, it is replaced only with your consent"),
    (&["pages/*/log"], "The page is repaired or fetched again, if a peer has it"),
    (&["pages/*/inbox/*"], "The request has to be sent again"),
    (&["pages/*/outbox/*"], "The request has to be made again"),
    (&["votes/*"], "If it is damaged, the node does not seal the page with this key. If it is deleted or old, the node may fork the page"),
    (&["content/**"], "They are fetched again, if a peer has them. A lost list of pieces is rebuilt"),
    (&["*.damaged-*", "pages/*/log.damaged-*", "*.contradicted"], "Nothing happens"),
    (&["*.repaired"], "Run the command again"),
    (&["spare", "lock", "control.sock"], "It is created at the next start"),
    (&["restore.*/**"], "Run the restore again"),
    (&["update-secrets"], "Dynamic updates are refused. Without the secrets, routers need new secrets from `djdns name secret`"),
    (&["update-times"], "Updates of the last five minutes can be replayed once"),
    (&["agents"], "No agent runs. Without their keys, create the agents again with `djdns agent new`"),
    (&["mail"], "Messages and tasks that were not delivered or not read are gone"),
    (&["tasks/**"], "The task fails"),
    (&["player-password"], "Players cannot log in with the earlier password. `djdns track player` shows the password"),
    (&["keeps"], "No further music is copied for other nodes, until you run `djdns track keep` again"),
    (&["unlisted-copies"], "These files stay for another 30 days"),
    (&["player-stars"], "Music players show no earlier stars and ratings"),
    (&["player-history"], "Music players show no earlier play counts"),
    (&["player-playlists"], "Music players show no earlier playlists"),
    (&["player-queue"], "Music players show no earlier queue and bookmarks"),
    (&["services"], "Nothing is shared, until you run `djdns share` again"),
    (&["sites/versions"], "Backups leave out your sites, until you run `djdns site publish` again"),
    (&["sites/*/*"], "They are fetched again, if a peer has them"),
    (&["sites/versions.damaged-*"], "Nothing happens"),
    (&["passes"], "The public gateway refuses all passes. After a reset, a replaced pass works again until a newer pass is used"),
    (&["visited"], "A page that has taken a visited name gets the data that browsers stored for the previous page"),
];

display_advice!(LostFile);

impl LostFile {
    pub fn advice(&self) -> Advice {
        let is_unreadable = matches!(self.loss, FileLossKind::Unreadable(_));
        let give = "Give the file to the user that runs djdns, and restart djdns\n";
        let backup = if self.file.saved == BackupPolicy::Always { "" } else { " with keys" };
        advice!(
            "{}", self.title();
            "{}\n{}Take the file from a backup{backup}: `djdns repair --from BACKUP`. Or go on without it: `djdns repair --reset {}`",
            describe_file_loss(self.file), if is_unreadable { give } else { "" }, self.file.name
        )
    }
}

display_advice!(FileNotice);

impl FileNotice {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
        match self {
            FileNotice::Rewritten(name, loss) => {
                advice!("the file `{name}` {loss}, and is written again from memory")
            }
            FileNotice::Dropped(name, loss) => {
                let fact = advice!("the file `{name}` {loss}, and is made again");
                match FileSpec::for_path(name) {
                    Some(file) => fact.because(
                        advice!(": it held {}", file.holds; "{}", describe_file_loss(file)),
                    ),
                    None => fact,
                }
            }
            FileNotice::NotRepaired(name, cause) => {
                advice!("the file `{name}` was not repaired: ").quote(cause)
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
            let lost = describe_file_loss(file);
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
