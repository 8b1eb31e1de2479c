//! Reads a list of names as the records of a page: a hosts file, or the local names of Pi-hole, dnsmasq or Unbound.

mod endings;
mod lines;

use std::{collections::BTreeSet, fmt::Write, path::Path};

use self::{
    endings::{CommonEnding, Endings},
    lines::{Field, Lines, Row},
};
use super::batch::first_names;
use crate::{
    client::{Client, ClientError, Question, Result, pages::file_format::ListFormat},
    limits::TTL_SECONDS_MAX,
    page::{
        name::Name,
        zonefile::{self, TTL_DEFAULT},
    },
    text::name_lists as text,
    util::{plural::counted, text_file},
};

/// What happens to the names of a list that end in one public domain.
#[derive(Clone, Debug)]
pub(crate) enum Ending {
    /// Asks, if the user can answer. Otherwise as [`Ending::Warn`].
    Ask,
    /// Leaves the names out, and says how to replace their ending.
    Warn,
    LeaveOut,
    /// The page's name takes the place of this domain.
    Replace(Name),
}

impl Ending {
    /// The meaning of the options `--ending` and `--yes`.
    pub(crate) fn of(chosen: Option<Name>, skips_questions: bool) -> Ending {
        match chosen {
            Some(ending) => Ending::Replace(ending),
            None if skips_questions => Ending::Warn,
            None => Ending::Ask,
        }
    }
}

/// The text of a zone file with the same names. `None` if the file is no list of names.
pub(crate) fn to_zone(
    client: &mut Client,
    file: &Path,
    bytes: &[u8],
    page: &Name,
    ending: &Ending,
) -> Result<Option<String>> {
    let Some(lines) = read(file, bytes, page)? else {
        if matches!(ending, Ending::Replace(_)) {
            client.warn("--ending has no effect on a zone file");
        }
        return Ok(None);
    };
    if !lines.unread.is_empty() {
        client.warn(text::unread_options(&lines.unread));
    }

    let mut endings = Endings { page, chosen: None };
    let mut remedy = String::new();
    if let Ending::Replace(chosen) = ending {
        endings.chosen = Some(chosen.clone());
    } else if !matches!(ending, Ending::LeaveOut)
        && let Some(common) = common_ending(&lines.rows, page)
    {
        if matches!(ending, Ending::Warn) || !client.may_ask(Question::Consent) {
            remedy = format!("\n{}", text::ending_remedy(&common.ending, page, file));
        } else if client.confirm(&question(&common))? {
            endings.chosen = Some(common.ending);
        }
    }

    let left_out: Vec<String> =
        left_out(&lines.rows, &endings).into_iter().map(Name::to_host).collect();
    if !left_out.is_empty() {
        client.warn(format!(
            "left out {} outside of {page}: {}{remedy}",
            counted(left_out.len(), "name"),
            first_names(left_out.iter().map(String::as_str))
        ));
    }
    zone_text(file, &lines.rows, &endings).map(Some)
}

/// The ending about which [`to_zone`] would ask, and the question. For a face that asks before it acts.
pub(crate) fn ending_question(bytes: &[u8], page: &Name) -> Option<(Name, String)> {
    let lines = read(Path::new(""), bytes, page).ok()??;
    let common = common_ending(&lines.rows, page)?;
    let question = question(&common);
    Some((common.ending, question))
}

fn question(common: &CommonEnding) -> String {
    let (before, after) = &common.example;
    text::ending_question(&common.ending, common.count, before, after)
}

fn read(file: &Path, bytes: &[u8], page: &Name) -> Result<Option<Lines>> {
    // The reader of zone files reports a wrong encoding.
    let Ok(bytes) = text_file::decode(bytes) else { return Ok(None) };
    let content = String::from_utf8_lossy(&bytes);
    let Some(format) = ListFormat::of(&content, page) else { return Ok(None) };

    let lines = Lines::read(&content, format)
        .map_err(|error| ClientError::refused(format!("{}, {error}", file.display())))?;

    let options = match format {
        ListFormat::Dnsmasq => "`address=`, `host-record=` and `cname=`",
        ListFormat::Unbound => "`local-data:`",
        ListFormat::Hosts | ListFormat::Pihole => return Ok(Some(lines)),
    };
    if lines.rows.is_empty() {
        let message = text::without_names(file, format.noun(), options, &lines.unread);
        return Err(ClientError::refused(message));
    }
    Ok(Some(lines))
}

fn common_ending(rows: &[Row], page: &Name) -> Option<CommonEnding> {
    let endings = Endings { page, chosen: None };
    let has_others = rows.iter().any(|row| endings.owner(&row.name).is_some());

    // In `10.0.0.1 nas.example.com nas`, the page gets `nas` anyway.
    let mut placed = BTreeSet::new();
    for row in rows {
        placed.extend(endings.owner(&row.name));
    }
    let common = CommonEnding::of(&left_out(rows, &endings), has_others, page)?;
    let is_new =
        |row: &Row| row.name.relative_to(&common.ending).is_ok_and(|relative_name| !placed.contains(&relative_name));
    rows.iter().any(is_new).then_some(common)
}

/// The names outside of the page, each once, in the order of the file.
fn left_out<'r>(rows: &'r [Row], endings: &Endings<'_>) -> Vec<&'r Name> {
    let mut seen = BTreeSet::new();
    let mut names = Vec::new();
    for row in rows {
        if endings.owner(&row.name).is_none() && seen.insert(&row.name) {
            names.push(&row.name);
        }
    }
    names
}

fn zone_text(file: &Path, rows: &[Row], endings: &Endings<'_>) -> Result<String> {
    let mut zone = String::new();
    let mut sources = Vec::new();
    for row in rows {
        let Some(owner) = endings.owner(&row.name) else { continue };
        let ttl = row.ttl.unwrap_or(TTL_DEFAULT).min(TTL_SECONDS_MAX);

        let _ = write!(zone, "{owner} {ttl} {}", row.rtype);
        for field in &row.data {
            let _ = match field {
                Field::Text(text) => write!(zone, " {text}"),
                Field::Name(name) => {
                    let renamed = endings.owner(name).and_then(|owner| owner.at(endings.page).ok());
                    write!(zone, " {}", renamed.as_ref().unwrap_or(name))
                }
            };
        }
        zone.push('\n');
        sources.push(row.line);
    }

    // An error has to name the line of the user's file.
    if let Err(error) = zonefile::read(zone.as_bytes(), endings.page, &mut |_| {}) {
        let line = sources.get(error.line - 1).unwrap_or(&1);
        let message = format!("{}, line {line}: {}", file.display(), error.fault);
        return Err(ClientError::refused(message));
    }
    Ok(zone)
}
