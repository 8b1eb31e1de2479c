//! Lists the records and files that a change removes, adds and keeps.

use std::fmt;

use djdns_base::util::{
    message::{Message, message, step},
    plural::{format_count, format_percent, size},
};
use djdns_page::{
    change::ChangeKind,
    entry::{RecordSet, RecordSets, rdata_for_type},
    name::Owner,
    rdata,
    rdata::{Album, Style, Track},
    record::RecordType,
};

use crate::{
    change::{ChangeDiff, DiffLine, EntryChange, FileChanges, SiteChange, SiteExternalHosts},
    features::sites::{ExternalHosts, ListExcerpt, SiteError},
    text::{
        shell_word::{quote_page_name, shell_quote},
        truncate_with_length,
    },
    totals::ChangeCounts,
};

/// Lines of a diff, and characters of each (choice: a large entry must keep a list readable and a
/// message small).
const LINES_MAX: usize = 40;
const LINE_CHARS_MAX: usize = 400;

/// The number of unchanged records that are listed (choice: one or two addresses are shown, more
/// become one line).
const UNCHANGED_MAX: usize = 2;

impl DiffLine {
    fn remark(text: impl Into<String>) -> DiffLine {
        DiffLine { kind: None, text: text.into() }
    }

    /// Cuts a long line. The limit and the stated length include the sign.
    fn truncate(self) -> DiffLine {
        let text = truncate_with_length(self.to_string(), LINE_CHARS_MAX).split_off("+ ".len());
        DiffLine { text, ..self }
    }
}

impl fmt::Display for DiffLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = match self.kind {
            Some(ChangeKind::Added) => '+',
            Some(ChangeKind::Removed) => '-',
            Some(ChangeKind::Changed) => '~',
            None => ' ',
        };
        write!(f, "{sign} {}", self.text)
    }
}

/// Lines as reports have them.
pub fn lines_to_strings(lines: Vec<DiffLine>) -> Vec<String> {
    lines.iter().map(DiffLine::to_string).collect()
}

/// Every line of a diff.
pub fn all_diff_lines(diff: &ChangeDiff) -> Vec<DiffLine> {
    let mut lines = diff_records(&diff.entry, diff.lists_unchanged, true);
    lines.extend(describe_link_grant(diff).into_iter().flatten());
    lines.extend(diff.site.iter().flat_map(describe_site_change));
    lines
}

/// The lines that add something to the sentence about the change. Music records are hashes, and `--json` has them.
pub fn supplementary_diff_lines(diff: &ChangeDiff) -> Vec<DiffLine> {
    let mut lines = diff_records(&diff.entry, diff.lists_unchanged, false);
    lines.extend(describe_link_grant(diff).map(|[_, _, how_to_undo]| how_to_undo));
    lines.extend(diff.site.iter().flat_map(describe_site_change));
    lines
}

/// The records that a change removes and adds, and optionally the records that it keeps.
pub fn diff_records(entry: &EntryChange, with_unchanged: bool, with_music: bool) -> Vec<DiffLine> {
    let Some(before) = &entry.before else {
        return vec![DiffLine::remark("the previous records are not stored here")];
    };
    let before = format_records(&entry.owner, before.as_slice());
    let after = format_records(&entry.owner, entry.after.as_slice());
    let (kept, added): (Vec<_>, Vec<_>) = after.iter().partition(|new| before.contains(new));
    let removed = before.iter().filter(|old| !after.contains(old));
    let changed: Vec<_> = removed
        .map(|record| (ChangeKind::Removed, record))
        .chain(added.into_iter().map(|record| (ChangeKind::Added, record)))
        .collect();
    let is_shown = |(rtype, _): &(RecordType, String)| with_music || !rtype.is_music();
    let (first, more) = changed.split_at(changed.len().min(LINES_MAX));
    let shown = first.iter().filter(|(_, record)| is_shown(record));
    let line =
        |(kind, (_, text)): &(_, &(_, String))| DiffLine { kind: Some(*kind), text: text.clone() };
    let mut lines: Vec<DiffLine> = shown.map(line).map(DiffLine::truncate).collect();
    if !more.is_empty() && lines.len() == first.len() {
        lines.push(DiffLine::remark(format!("and {} more", more.len())));
    }
    if with_unchanged && kept.len() <= UNCHANGED_MAX {
        let kept = kept.into_iter().filter(|record| is_shown(record));
        let stays =
            |text: &String| format!("{} stays", truncate_with_length(text.clone(), LINE_CHARS_MAX));
        lines.extend(kept.map(|(_, text)| DiffLine::remark(stays(text))));
    } else if with_unchanged {
        let mut types: Vec<String> = kept.iter().map(|(rtype, _)| rtype.to_string()).collect();
        types.dedup();
        lines.push(DiffLine::remark(format!(
            "{} more records stay: {}",
            kept.len(),
            types.join(", ")
        )));
    }
    lines
}

/// The songs and albums that a change removes and adds, by their titles. Their records are mostly hashes.
pub fn diff_music(entry: &EntryChange) -> Vec<DiffLine> {
    let describe = |sets: &RecordSets| -> Vec<String> {
        let records = |rtype| rdata_for_type(sets.as_slice(), rtype);
        let albums = records(RecordType::ALBUM).filter_map(Album::from_rdata);
        let tracks = records(RecordType::TRACK).filter_map(Track::from_rdata);

        let line = |noun: &str, title: &str, artist: &str, details: String| {
            let by = if artist.is_empty() { String::new() } else { format!(" by “{artist}”") };
            format!("{} {noun} “{title}”{by}, {details}", entry.owner)
        };
        let albums = albums.map(|album| {
            line("album", &album.title, &album.artist, format_count(album.tracks.len(), "song"))
        });
        let tracks =
            tracks.map(|track| line("file", &track.title, &track.artist, size(track.size)));
        albums.chain(tracks).collect()
    };

    let before = describe(entry.known_before());
    let after = describe(&entry.after);
    let only_in = |kind: ChangeKind, own: &[String], other: &[String]| -> Vec<DiffLine> {
        let texts = own.iter().filter(|text| !other.contains(text));
        texts.map(|text| DiffLine { kind: Some(kind), text: text.clone() }.truncate()).collect()
    };
    [only_in(ChangeKind::Removed, &before, &after), only_in(ChangeKind::Added, &after, &before)]
        .concat()
}

/// Each record with its type, as a line of a zone file.
pub fn format_records(owner: &Owner, sets: &[RecordSet]) -> Vec<(RecordType, String)> {
    let records = sets.iter().flat_map(|set| set.rdata.iter().map(move |data| (set, &data.0)));
    records
        .map(|(RecordSet { rtype, ttl, .. }, data)| {
            (*rtype, format!("{owner} {ttl} {rtype} {}", format_rdata(*rtype, data)))
        })
        .collect()
}

/// A record's data in presentation format.
pub fn format_rdata(rtype: RecordType, rdata: &[u8]) -> String {
    let mut text = String::new();
    rdata::write_text(rtype, rdata, Style::Mnemonic, &mut text);
    text
}

/// Says what a new link to a subpage grants, and how to take it back (U1).
fn describe_link_grant(diff: &ChangeDiff) -> Option<[DiffLine; 3]> {
    let page = diff.grant.as_ref()?;
    let owner = &diff.entry.owner;
    let name = quote_page_name(owner.at(&page.name).ok()?);
    let votes = format_percent(page.track2_bp);
    let page = quote_page_name(&page.name);
    let label = shell_quote(owner);
    let notes = [
        format!("this grants {name} and all names below it to the owner of that subpage"),
        format!("the owner then changes these names without a vote of {page}"),
        format!(
            "to take them back, with {votes} of the votes: `djdns propose {page} unlink {label}`"
        ),
    ];
    Some(notes.map(|note| DiffLine::remark(format!("note: {note}"))))
}

/// The size of a proposed site, its changed files and its preview.
pub fn describe_site_change(site: &SiteChange) -> Vec<DiffLine> {
    let SiteChange::Published { files, bytes, .. } = site else {
        return vec![DiffLine::remark("the site and all its files are removed")];
    };
    let size =
        DiffLine::remark(format!("site: {}, {}", format_count(*files, "file"), size(*bytes)));
    [size].into_iter().chain(describe_site_files(site)).collect()
}

/// The other hosts and the changed files of a proposed site, and its preview.
pub fn describe_site_files(site: &SiteChange) -> Vec<DiffLine> {
    let SiteChange::Published { changes, hosts, preview, .. } = site else { return Vec::new() };
    let mut lines = Vec::from_iter(
        explain_missing_file_list(changes).map(|why| DiffLine::remark(why.to_text())),
    );
    lines.extend(warn_of_external_hosts(hosts).into_iter().map(DiffLine::remark));
    lines.extend(
        format_file_totals(changes).map(|totals| DiffLine::remark(format!("files: {totals}"))),
    );
    lines.extend(list_changed_files(changes));
    lines.extend(preview.iter().map(|url| DiffLine::remark(format!("preview: {url}"))));
    lines
}

/// The warning for voters about other hosts. Empty if the files mention none.
pub fn warn_of_external_hosts(hosts: &SiteExternalHosts) -> Vec<String> {
    match hosts {
        SiteExternalHosts::NotSearched => Vec::new(),
        SiteExternalHosts::Pending => {
            vec!["it is not known yet whether the site loads from other hosts. Look again in a moment".into()]
        }
        SiteExternalHosts::Found(hosts) => describe_external_hosts(hosts),
    }
}

/// The hosts that a site loads from or mentions, and what that means.
pub fn describe_external_hosts(hosts: &ExternalHosts) -> Vec<String> {
    let mut lines = Vec::new();
    if hosts.loaded.total_count() > 0 {
        lines.push(format!("the site loads from other hosts: {}", format_host_list(&hosts.loaded)));
        lines.push(
            "these hosts see each visitor's address. Their files can change without a vote, and are missing offline and in a preview"
                .to_owned(),
        );
    }
    if hosts.mentioned.total_count() > 0 {
        let list = format_host_list(&hosts.mentioned);
        lines.push(format!("the site's links and scripts mention other hosts: {list}"));
    }
    if hosts.unsearched_files > 0 {
        let files = format_count(hosts.unsearched_files, "large or compressed file");
        lines.push(format!("{files} could not be searched for other hosts"));
    }
    lines
}

/// "a.example, b.example, and 3 more".
pub fn format_host_list(hosts: &ListExcerpt<String>) -> String {
    let more = if hosts.more > 0 { format!(", and {} more", hosts.more) } else { String::new() };
    hosts.first.join(", ") + &more
}

/// Why the changed files are missing or inexact.
pub fn explain_missing_file_list(changes: &FileChanges) -> Option<Message> {
    Some(match changes {
        FileChanges::Known { is_old_unreadable: false, .. } => return None,
        FileChanges::Known { .. } => {
            "the version that it replaces cannot be read, so every file is listed as added".into()
        }
        FileChanges::NoDaemon => Message::default()
            .step(step!("to see the changed files and a preview, start "["djdns serve"])),
        FileChanges::TooManySites => {
            "the changed files are not listed, because so many sites are proposed".into()
        }
        FileChanges::Unreadable(error @ SiteError::Invalid(_)) => message!("warning: {error}"),
        FileChanges::Unreadable(error) => message!("the changed files are not known: {error}"),
    })
}

/// "2 added, 1 changed, 0 removed".
pub fn format_file_totals(changes: &FileChanges) -> Option<String> {
    let FileChanges::Known { totals, .. } = changes else { return None };
    let ChangeCounts { added, changed, removed } = totals;
    Some(format!("{added} added, {changed} changed, {removed} removed"))
}

/// A line for each of the first changed files.
pub fn list_changed_files(changes: &FileChanges) -> Vec<DiffLine> {
    let FileChanges::Known { totals, first, .. } = changes else { return Vec::new() };
    let lines = first.iter().map(|(kind, path, bytes)| DiffLine {
        kind: Some(*kind),
        text: format!("/{path} ({})", size(*bytes)),
    });
    let more = totals.sum().saturating_sub(first.len());
    lines.chain((more > 0).then(|| DiffLine::remark(format!("and {more} more")))).collect()
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;
    use djdns_page::{entry::RecordSets, name::Name};

    use super::*;
    use crate::change::PageContext;

    fn diff(before: &[(RecordType, &[u8])], after: &[(RecordType, &[u8])]) -> ChangeDiff {
        let page = Name::parse("club.").unwrap();
        let owner = Name::parse("www.club.").unwrap().relative_to(&page).unwrap();
        let sets = |records: &[(RecordType, &[u8])]| {
            let records = records.iter().map(|(rtype, data)| (*rtype, 60, data.to_vec()));
            RecordSets::gather(records, &owner, &page).unwrap()
        };
        let before = Some(sets(before));
        let after = sets(after);
        let entry = EntryChange { owner, before, after };
        ChangeDiff { id: Id::ZERO, entry, lists_unchanged: true, grant: None, site: None }
    }

    #[test]
    fn a_diff_lists_removed_added_and_kept_records() {
        let text: (RecordType, &[u8]) = (RecordType::TXT, b"\x02hi");
        let diff = diff(
            &[(RecordType::A, &[192, 0, 2, 1]), text],
            &[(RecordType::A, &[192, 0, 2, 2]), text],
        );
        let lines = all_diff_lines(&diff);
        assert_eq!(
            lines_to_strings(lines.clone()),
            ["- www 60 A 192.0.2.1", "+ www 60 A 192.0.2.2", "  www 60 TXT \"hi\" stays"]
        );
        let kinds = Vec::from_iter(lines.iter().map(|line| line.kind));
        assert_eq!(kinds, [Some(ChangeKind::Removed), Some(ChangeKind::Added), None]);
    }

    #[test]
    fn below_a_sentence_a_grant_keeps_its_command() {
        let grant = Some(PageContext { name: Name::parse("club.").unwrap(), track2_bp: 7000 });
        let diff = ChangeDiff { grant, ..diff(&[], &[]) };
        assert_eq!(all_diff_lines(&diff).len(), 3);
        assert_eq!(
            lines_to_strings(supplementary_diff_lines(&diff)),
            ["  note: to take them back, with 70 % of the votes: `djdns propose club unlink www`"]
        );
    }
}
