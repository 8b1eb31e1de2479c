//! Reads a list of names as the records of a page: a hosts file, or the local names of Pi-hole, dnsmasq or Unbound.

mod endings;
mod lines;

use std::{collections::BTreeSet, fmt::Write, path::Path};

use djdns_api::text::name_lists as text;
use djdns_base::util::{plural::format_count, text_file};
use djdns_page::{limits::TTL_SECONDS_MAX, name::Name, zonefile, zonefile::TTL_DEFAULT};

use self::{
    endings::{CommonSuffix, SuffixMapping},
    lines::{NameListRecord, ParsedNameList, RdataField},
};
use super::batch::format_first_names;
use crate::{Client, ClientError, QuestionKind, Result, pages::file_format::NameListFormat};

/// What happens to the names of a list that end in one public domain.
#[derive(Clone, Debug)]
pub enum SuffixPolicy {
    /// Asks, if the user can answer. Otherwise as [`SuffixPolicy::Report`].
    Ask,
    /// Leaves the names out, and says how to replace their ending.
    Report,
    LeaveOut,
    /// The page's name takes the place of this domain.
    Replace(Name),
}

impl SuffixPolicy {
    /// The meaning of the options `--ending` and `--yes`.
    pub fn from_options(chosen: Option<Name>, skips_questions: bool) -> SuffixPolicy {
        match chosen {
            Some(ending) => SuffixPolicy::Replace(ending),
            None if skips_questions => SuffixPolicy::Report,
            None => SuffixPolicy::Ask,
        }
    }
}

/// The text of a zone file with the same names. `None` if the file is no list of names.
pub(crate) fn convert_to_zone_file(
    client: &mut Client,
    file: &Path,
    bytes: &[u8],
    page: &Name,
    ending: &SuffixPolicy,
) -> Result<Option<String>> {
    let Some(lines) = parse_name_list(file, bytes, page)? else {
        if matches!(ending, SuffixPolicy::Replace(_)) {
            client.warn("--ending has no effect on a zone file");
        }
        return Ok(None);
    };
    if !lines.unread.is_empty() {
        client.report_omission(format!(
            "{}\nImport these names from a hosts file, or remove the options",
            text::describe_ignored_options(&lines.unread)
        ));
    }

    let mut endings = SuffixMapping { page, chosen: None };
    let mut remedy = "\nRemove them from the file, or give them names in the page".to_owned();
    let mut is_declined = false;
    if let SuffixPolicy::Replace(chosen) = ending {
        endings.chosen = Some(chosen.clone());
    } else if !matches!(ending, SuffixPolicy::LeaveOut)
        && let Some(common) = find_common_suffix(&lines.rows, page)
    {
        if matches!(ending, SuffixPolicy::Report) || !client.may_ask(QuestionKind::Dialogue) {
            remedy = format!("\n{}", text::suggest_suffix_option(&common.ending, page, file));
        } else if client.confirm(&format_suffix_prompt(&common))? {
            endings.chosen = Some(common.ending);
        } else {
            is_declined = true;
        }
    }

    let left_out: Vec<String> =
        names_outside_page(&lines.rows, &endings).into_iter().map(Name::to_host).collect();
    if !left_out.is_empty() {
        let fact = format!(
            "left out {} outside of {page}: {}",
            format_count(left_out.len(), "name"),
            format_first_names(left_out.iter().map(String::as_str))
        );
        if is_declined { client.show_note(fact) } else { client.report_omission(fact + &remedy) }
    }
    format_zone_file(file, &lines.rows, &endings).map(Some)
}

/// The ending about which [`convert_to_zone_file`] would ask, and the question. For a face that asks before it acts.
pub fn find_suffix_prompt(bytes: &[u8], page: &Name) -> Option<(Name, String)> {
    let lines = parse_name_list(Path::new(""), bytes, page).ok()??;
    let common = find_common_suffix(&lines.rows, page)?;
    let question = format_suffix_prompt(&common);
    Some((common.ending, question))
}

fn format_suffix_prompt(common: &CommonSuffix) -> String {
    let (before, after) = &common.example;
    text::suffix_prompt(&common.ending, common.count, before, after)
}

fn parse_name_list(file: &Path, bytes: &[u8], page: &Name) -> Result<Option<ParsedNameList>> {
    // The reader of zone files reports a wrong encoding.
    let Ok(bytes) = text_file::decode(bytes) else { return Ok(None) };
    let content = String::from_utf8_lossy(&bytes);
    let Some(format) = NameListFormat::detect(&content, page) else { return Ok(None) };

    let lines = ParsedNameList::read(&content, format)
        .map_err(|error| ClientError::refused(format!("{}, {error}", file.display())))?;

    let options = match format {
        NameListFormat::Dnsmasq => "`address=`, `host-record=` and `cname=`",
        NameListFormat::Unbound => "`local-data:`",
        NameListFormat::Hosts | NameListFormat::Pihole => return Ok(Some(lines)),
    };
    if lines.rows.is_empty() {
        let message =
            text::describe_no_names_found(file, format.description(), options, &lines.unread);
        return Err(ClientError::refused(message));
    }
    Ok(Some(lines))
}

fn find_common_suffix(rows: &[NameListRecord], page: &Name) -> Option<CommonSuffix> {
    let endings = SuffixMapping { page, chosen: None };
    let has_others = rows.iter().any(|row| endings.map_to_page_name(&row.name).is_some());

    // In `10.0.0.1 nas.example.com nas`, the page gets `nas` anyway.
    let mut placed = BTreeSet::new();
    for row in rows {
        placed.extend(endings.map_to_page_name(&row.name));
    }
    let common = CommonSuffix::find(&names_outside_page(rows, &endings), has_others, page)?;
    let is_new = |row: &NameListRecord| {
        row.name
            .relative_to(&common.ending)
            .is_ok_and(|relative_name| !placed.contains(&relative_name))
    };
    rows.iter().any(is_new).then_some(common)
}

/// The names outside of the page, each once, in the order of the file.
fn names_outside_page<'r>(
    rows: &'r [NameListRecord],
    endings: &SuffixMapping<'_>,
) -> Vec<&'r Name> {
    let mut seen = BTreeSet::new();
    let mut names = Vec::new();
    for row in rows {
        if endings.map_to_page_name(&row.name).is_none() && seen.insert(&row.name) {
            names.push(&row.name);
        }
    }
    names
}

fn format_zone_file(
    file: &Path,
    rows: &[NameListRecord],
    endings: &SuffixMapping<'_>,
) -> Result<String> {
    let mut zone = String::new();
    let mut sources = Vec::new();
    for row in rows {
        let Some(owner) = endings.map_to_page_name(&row.name) else { continue };
        let ttl = row.ttl.unwrap_or(TTL_DEFAULT).min(TTL_SECONDS_MAX);

        let _ = write!(zone, "{owner} {ttl} {}", row.rtype);
        for field in &row.data {
            let _ = match field {
                RdataField::Text(text) => write!(zone, " {text}"),
                RdataField::Name(name) => {
                    let renamed = endings
                        .map_to_page_name(name)
                        .and_then(|owner| owner.at(endings.page).ok());
                    write!(zone, " {}", renamed.as_ref().unwrap_or(name))
                }
            };
        }
        zone.push('\n');
        sources.push(row.line);
    }

    // An error has to name the line of the user's file.
    if let Err(error) = zonefile::read(zone.as_bytes(), endings.page, &mut |_| {}) {
        let line = sources.get(error.place.line - 1).unwrap_or(&1);
        let message = format!("{}, line {line}: {}", file.display(), error.fault);
        return Err(ClientError::refused(message));
    }
    Ok(zone)
}
