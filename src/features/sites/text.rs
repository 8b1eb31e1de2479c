//! Describes the versions of a site, failures, and the notes for a publisher.

use std::fmt;

use djdns_api::{
    features::sites::ListExcerpt,
    text::{
        change::diff,
        display_domain,
        plain_text::sanitize,
        shell_word::{quote_page_name, shell_quote},
        truncate_with_length,
    },
};
use djdns_base::{
    time::{Timestamp, lasted},
    util::{
        advice::{Advice, advice, display_advice},
        people::DisplayNames,
        plural::{format_count, join_displayed, singular_or_plural, size},
    },
};
use djdns_page::{name::Name, rdata, rdata::Style, record::RecordType};

use super::{
    api::{
        SiteVersion, VersionState,
        error::{FalseCopy, SiteActionError, SiteNote},
    },
    compression::CopyFault,
    findings::{BadLink, BasePath, MisnamedFile},
    limits::SITE_NOTE_ITEMS_MAX,
    rules::IgnoredRule,
};

/// Characters of a link or a path in a note (choice: two fit into a line of a wide terminal).
const PATH_CHARS_MAX: usize = 80;

impl SiteVersion {
    pub(crate) fn state_label(&self) -> &'static str {
        match self.state {
            VersionState::Served => "The current version",
            VersionState::Previous => "An earlier version",
            VersionState::Proposed => "A proposed version",
            VersionState::NeverServed => "A version that was not accepted",
        }
    }

    /// Its author, size and age.
    pub(crate) fn format_summary(&self, people: &DisplayNames, now: Timestamp) -> String {
        let mut facts =
            Vec::from_iter(self.author.map(|key| format!("by {}", people.person(&key))));
        facts.extend([format_count(self.record.files, "file"), size(self.record.bytes)]);
        let age = self.replaced.map(|replaced| lasted(now.since(replaced).as_secs()));
        facts.extend(age.map(|age| format!("replaced {age} ago")));
        facts.extend((!self.is_complete).then(|| "needs files from other machines".to_owned()));
        facts.join(", ")
    }
}

impl fmt::Display for SiteActionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use SiteActionError::*;
        let text = match self {
            Excluded { name, page, owner, by } => format!(
                "{name} is {}, so it cannot have a site\n\
                 Choose another name, or first run `djdns delete {} {by} --page {}`",
                if *by == RecordType::CNAME { "an alias" } else { "a shared service" },
                shell_quote(owner),
                quote_page_name(page)
            ),
            EmptyFolder { folder, has_left_out } => format!(
                "{} has no files to publish\n{}To remove a site, run `djdns site unpublish NAME`",
                folder.display(),
                if *has_left_out { "Hidden files and links are not published. " } else { "" }
            ),
            FalseCopies(copies) => format!(
                "the folder has compressed copies that differ from their files, so nothing was published\n\
                 Browsers could get these copies in place of the files:\n{}\n\
                 Compress the files again, or delete the copies. Rename a file that is not meant as a copy",
                format_item_lines(copies, &format_false_copy)
            ),
            NoSite { name } => {
                format!("{} has no site\n`djdns site list` shows all sites", display_domain(name))
            }
            NoVersions { name } => format!(
                "{} has no site, and no earlier version is kept\n`djdns site list` shows all sites",
                name.to_host()
            ),
            NoSuchVersion { name, has_id } => {
                let name = name.to_host();
                let which = if *has_id { "such" } else { "accepted" };
                format!(
                    "{name} has no {which} version\n`djdns site versions {name}` lists the kept versions"
                )
            }
            VersionMissing { daemon_runs } => {
                let remedy = if *daemon_runs {
                    "No machine that is on offers it. A day after a version was replaced, only members get it\n\
                     Try again when more members' machines are on"
                } else {
                    "To fetch it from other machines, start the daemon with `djdns serve`, and try again"
                };
                format!("this version is not on this machine\n{remedy}")
            }
            ArchiveTooLarge => "this machine has too little memory for the archive\n\
                `djdns site get` copies the files into a folder"
                .to_owned(),
        };
        f.write_str(&text)
    }
}

display_advice!(SiteNote<'_>);

impl SiteNote<'_> {
    pub(crate) fn advice(&self) -> Advice {
        match *self {
            SiteNote::NoDaemon => {
                advice!("other nodes can fetch the files only while `djdns serve` runs here")
            }
            SiteNote::Request { place, record } => {
                let page = quote_page_name(&place.selector);
                let owner = shell_quote(&place.owner);
                let mut command = format!("djdns request {page} set {owner} SITE");
                let data = record.to_rdata();
                rdata::write_text(RecordType::SITE, &data, Style::Mnemonic, &mut command);
                command.replace('"', "").into()
            }
            SiteNote::OtherHosts(hosts) => diff::describe_external_hosts(hosts).join("\n").into(),
            SiteNote::BlockedHosts(hosts) => advice!(
                "browsers will not load from {}", diff::format_host_list(hosts);
                "A site can load from other hosts only over https, on port 443"
            ),
            SiteNote::IgnoredRules(rules) => {
                let rule = |IgnoredRule { file, line, text, reason }: &IgnoredRule| {
                    let text = if text.is_empty() { String::new() } else { format!(" ({text})") };
                    format!("{file}, line {line}{text}: {reason}")
                };
                let what = singular_or_plural(
                    rules.total_count(),
                    "rule is not supported, and has",
                    "rules are not supported, and have",
                );
                advice!("{} {what} no effect:", rules.total_count(); "{}", format_item_lines(rules, &rule))
            }
            SiteNote::BrokenLinks(links) => {
                let what = singular_or_plural(links.total_count(), "link leads", "links lead");
                advice!("{} {what} nowhere:", links.total_count(); "{}", format_item_lines(links, &format_bad_link))
            }
            SiteNote::WrongCaseLinks(links) => advice!(
                "{} {} only where case is ignored, and not in the published site:",
                links.total_count(), singular_or_plural(links.total_count(), "link works", "links work");
                "{}", format_item_lines(links, &format_bad_link)
            ),
            SiteNote::BuiltFor(BasePath { path, rule }) => advice!(
                "this site was built for the base path {path}, so its links miss their files";
                "Build it for /, or put this line at the top of a file `_redirects` in the folder:\n  {rule}"
            ),
            SiteNote::ServiceWorkers(files) => advice!(
                "{} {} a service worker, which the gateway refuses:",
                files.total_count(), singular_or_plural(files.total_count(), "file registers", "files register");
                "{}\nA worker would outlast the vote that replaces the site. The site gets no offline mode and no push messages",
                format_item_lines(files, &|file: &String| truncate_with_length(file.clone(), PATH_CHARS_MAX))
            ),
            SiteNote::Misnamed(MisnamedFile { file, meant }) => advice!(
                "the rules in {file} have no effect, because of the file's name";
                "Rename it to `{meant}`"
            ),
        }
    }
}

fn format_false_copy(FalseCopy { copy, original, fault }: &FalseCopy) -> String {
    match fault {
        CopyFault::Different => format!("{copy} differs from {original}"),
        CopyFault::Unreadable => {
            format!("{copy} is damaged, or has a form that some browsers cannot unpack")
        }
    }
}

fn format_bad_link(BadLink { file, link, meant }: &BadLink) -> String {
    let cut = |path: &String| truncate_with_length(path.clone(), PATH_CHARS_MAX);
    let meant = meant.as_ref().map(|meant| format!(", but the file is {}", cut(meant)));
    format!("{} in {}{}", cut(link), cut(file), meant.unwrap_or_default())
}

/// An indented line for each of the first items.
fn format_item_lines<T>(all: &ListExcerpt<T>, describe: &dyn Fn(&T) -> String) -> String {
    let first = all.first.iter().take(SITE_NOTE_ITEMS_MAX).map(describe);
    let more = all.total_count().saturating_sub(SITE_NOTE_ITEMS_MAX);
    let lines = first.chain((more > 0).then(|| format!("and {more} more")));
    join_displayed(lines.map(|line| "  ".to_owned() + &sanitize(&line).replace('\n', " ")), "\n")
}

/// What a publisher can do if her folder has files that may be secret.
pub(crate) const EXPOSED_FILES_REMEDY: &str = "Move such files out of the folder\n\
    If a file is meant to be public, name it with `djdns site publish --allow-secret FILE`";

/// What a publisher can do if her folder undoes another member's work.
pub(crate) fn older_folder_remedy(name: &Name) -> String {
    format!(
        "If the folder is an older copy, get the served files with `djdns site get {} FOLDER`\n\
         Then make your change there, and publish that folder",
        shell_quote(name.to_host())
    )
}
