//! Describes the versions of a site, failures, and the notes for a publisher.

use djdns_api::{
    features::sites::ListExcerpt,
    problem::steps::RemedyPlace,
    text::{
        change::diff,
        display_domain,
        plain_text::sanitize,
        shell_word::{quote_page_name, shell_quote},
        steps, truncate_with_length,
    },
};
use djdns_base::{
    time::{Timestamp, lasted},
    util::{
        message::{Message, Step, message, step, to_message},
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

to_message!(SiteActionError);

impl SiteActionError {
    pub(crate) fn message(&self) -> Message {
        use SiteActionError::*;
        match self {
            Excluded { name, page, owner, by } => {
                message!(
                    "{} is {}, so it cannot have a site",
                    display_domain(name),
                    if *by == RecordType::CNAME { "an alias" } else { "a shared service" }
                )
                .step(step!(
                    "Choose another name, or first run "
                    ["djdns delete {} {by} --page {}", shell_quote(owner), quote_page_name(page)]
                ))
            }
            EmptyFolder { folder, has_left_out } => {
                let fact = message!("{} has no files to publish", folder.display());
                let remedy = step!("To remove a site, run " ["djdns site unpublish NAME"]);
                if *has_left_out {
                    fact.cause("Hidden files and links are not published").step(remedy).joined(". ")
                } else {
                    fact.step(remedy)
                }
            }
            FalseCopies(copies) => message!(
                "the folder has compressed copies that differ from their files, so nothing was published"
            )
            .cause("Browsers could get these copies in place of the files:")
            .cause(format_item_lines(copies, &format_false_copy))
            .step("Compress the files again, or delete the copies. Rename a file that is not meant as a copy"),
            NoSite { name } => message!("{} has no site", display_domain(name))
                .step(step!(["djdns site list"] " shows all sites")),
            NoVersions { name } => message!("{} has no site, and no earlier version is kept", name.to_host())
                .step(step!(["djdns site list"] " shows all sites")),
            NoSuchVersion { name, has_id } => {
                let versions = RemedyPlace::SiteVersions(name.clone());
                let name = name.to_host();
                let which = if *has_id { "such" } else { "accepted" };
                message!("{name} has no {which} version").step(
                    step!(["djdns site versions {name}"] " lists the kept versions").action(versions),
                )
            }
            VersionMissing { daemon_runs } => {
                let fact = message!("this version is not on this machine");
                if *daemon_runs {
                    fact.cause("No machine that is on offers it. A day after a version was replaced, only members get it")
                        .step("Try again when more members' machines are on")
                } else {
                    fact.step(
                        steps::start_daemon_with(
                            "To fetch it from other machines, start the daemon with ",
                        )
                        .and(", and try again"),
                    )
                }
            }
            ArchiveTooLarge => message!("this machine has too little memory for the archive")
                .step(step!(["djdns site get"] " copies the files into a folder")),
        }
    }
}

to_message!(SiteNote<'_>);

impl SiteNote<'_> {
    pub(crate) fn message(&self) -> Message {
        match *self {
            SiteNote::NoDaemon => message!("other nodes can fetch the files only while the daemon runs here")
                .step(steps::start_daemon()),
            SiteNote::Request { place, record } => {
                let page = quote_page_name(&place.selector);
                let owner = shell_quote(&place.owner);
                let mut command = format!("djdns request {page} set {owner} SITE");
                let data = record.to_rdata();
                rdata::write_text(RecordType::SITE, &data, Style::Mnemonic, &mut command);
                command.replace('"', "").into()
            }
            SiteNote::OtherHosts(hosts) => diff::describe_external_hosts(hosts).join("\n").into(),
            SiteNote::BlockedHosts(hosts) => {
                message!("browsers will not load from {}", diff::format_host_list(hosts))
                    .cause("A site can load from other hosts only over https, on port 443")
            }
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
                message!("{} {what} no effect:", rules.total_count())
                    .cause(format_item_lines(rules, &rule))
            }
            SiteNote::BrokenLinks(links) => {
                let what = singular_or_plural(links.total_count(), "link leads", "links lead");
                message!("{} {what} nowhere:", links.total_count())
                    .cause(format_item_lines(links, &format_bad_link))
            }
            SiteNote::WrongCaseLinks(links) => {
                message!(
                    "{} {} only where case is ignored, and not in the published site:",
                    links.total_count(),
                    singular_or_plural(links.total_count(), "link works", "links work")
                )
                .cause(format_item_lines(links, &format_bad_link))
            }
            SiteNote::BuiltFor(BasePath { path, rule }) => {
                message!("this site was built for the base path {path}, so its links miss their files")
                    .step(format!(
                        "Build it for /, or put this line at the top of a file `_redirects` in the folder:\n  {rule}"
                    ))
            }
            SiteNote::ServiceWorkers(files) => {
                message!(
                    "{} {} a service worker, which the gateway refuses:",
                    files.total_count(),
                    singular_or_plural(files.total_count(), "file registers", "files register")
                )
                .cause(format_item_lines(files, &|file: &String| {
                    truncate_with_length(file.clone(), PATH_CHARS_MAX)
                }))
                .cause("A worker would outlast the vote that replaces the site. The site gets no offline mode and no push messages")
            }
            SiteNote::Misnamed(MisnamedFile { file, meant }) => {
                message!("the rules in {file} have no effect, because of the file's name")
                    .step(format!("Rename it to `{meant}`"))
            }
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
pub(crate) fn add_exposure_steps(refusal: Message) -> Message {
    refusal.step("Move such files out of the folder").step(step!(
        "If a file is meant to be public, name it with "["djdns site publish --allow-secret FILE"]
    ))
}

/// What a publisher can do if her folder undoes another member's work.
pub(crate) fn older_folder_remedy(name: &Name) -> Step {
    step!(
        "If the folder is an older copy, get the served files with "
        ["djdns site get {} FOLDER", shell_quote(name.to_host())]
        "\nThen make your change there, and publish that folder"
    )
    .action(RemedyPlace::SiteVersions(name.clone()))
}
