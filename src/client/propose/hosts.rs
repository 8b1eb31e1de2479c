//! Reads a list of names as the records of a page, or as local names: a hosts file, or the local names of Pi-hole, dnsmasq or Unbound.

mod dnsmasq;
mod endings;
mod list;
pub(crate) mod local;
mod omissions;
mod placement;
mod unbound;

use std::{collections::BTreeSet, path::Path};

use djdns_api::text::{display_domain, name_lists as text};
use djdns_base::util::{
    message::{Message, step},
    plural::format_count,
    text_file,
};
use djdns_page::{name::Name, zonefile};

use self::{
    endings::{CommonSuffix, SuffixMapping},
    list::{ListAnswers, NameList},
    omissions::format_lines,
    placement::Placement,
};
use super::{batch::format_first_names, plan::EditPlan};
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

/// The text of a zone file with the same names. `None` if the file is no list of names. `plan` is that of the page, if it exists.
pub(crate) fn convert_to_zone_file(
    client: &mut Client,
    file: &Path,
    bytes: &[u8],
    page: &Name,
    plan: Option<&EditPlan>,
    ending: &SuffixPolicy,
) -> Result<Option<String>> {
    let Some(answers) = parse_name_list(file, bytes, page)? else {
        if matches!(ending, SuffixPolicy::Replace(_)) {
            client.warn("--ending has no effect on a zone file");
        }
        return Ok(None);
    };
    let names = answers.names();

    let mut endings = SuffixMapping { page, chosen: None };
    let mut remedy = step!("Remove them from the file, or give them names in the page");
    let mut is_declined = false;
    if let SuffixPolicy::Replace(chosen) = ending {
        endings.chosen = Some(chosen.clone());
    } else if !matches!(ending, SuffixPolicy::LeaveOut)
        && let Some(common) = find_common_suffix(&names, page)
    {
        if matches!(ending, SuffixPolicy::Report) || !client.may_ask(QuestionKind::Dialogue) {
            remedy = text::suggest_suffix_option(&common.ending, page, file);
        } else if client.confirm(&format_suffix_prompt(&common))? {
            endings.chosen = Some(common.ending);
        } else {
            is_declined = true;
        }
    }

    let outside = names_outside_page(&names, &endings);
    if !outside.is_empty() {
        let records = outside.iter().flat_map(|name| &answers.records[*name]);
        let hosts: Vec<String> = outside.iter().map(|name| name.to_host()).collect();
        let fact = format!(
            "left out {} outside of {}: {} ({})",
            format_count(hosts.len(), "name"),
            display_domain(page),
            format_first_names(hosts.iter().map(String::as_str)),
            format_lines(&records.map(|record| record.line).collect())
        );
        if is_declined {
            client.show_note(fact);
        } else {
            client.report_omission(Message::new(fact).step(remedy));
        }
    }

    let mut placement = Placement::new(answers, &endings);
    let mut present = BTreeSet::new();
    if let Some(plan) = plan {
        let wanted = placement.list_wanted_targets();
        let records = plan.fetch_records(client, &wanted)?;
        let found = wanted.into_iter().zip(records).filter(|(_, sets)| !sets.is_empty());
        present.extend(found.map(|(owner, _)| owner));
    }
    placement.drop_dead_targets(&present);
    for omission in placement.omissions.describe() {
        client.report_omission(omission);
    }

    // An error has to name the line of the user's file.
    let (zone, sources) = placement.format_zone_file();
    if let Err(error) = zonefile::read(zone.as_bytes(), page, &mut |_| {}) {
        let line = sources.get(error.place.line - 1).unwrap_or(&1);
        let message = format!("{}, line {line}: {}", file.display(), error.fault);
        return Err(ClientError::refused(message));
    }
    Ok(Some(zone))
}

/// The ending about which [`convert_to_zone_file`] would ask, and the question. For a face that asks before it acts.
pub fn find_suffix_prompt(bytes: &[u8], page: &Name) -> Option<(Name, String)> {
    let answers = parse_name_list(Path::new(""), bytes, page).ok()??;
    let common = find_common_suffix(&answers.names(), page)?;
    let question = format_suffix_prompt(&common);
    Some((common.ending, question))
}

fn format_suffix_prompt(common: &CommonSuffix) -> String {
    let (before, after) = &common.example;
    text::suffix_prompt(&common.ending, common.count, before, after)
}

fn parse_name_list(file: &Path, bytes: &[u8], page: &Name) -> Result<Option<ListAnswers>> {
    // The reader of zone files reports a wrong encoding.
    let Ok(bytes) = text_file::decode(bytes) else { return Ok(None) };
    let content = String::from_utf8_lossy(&bytes);
    let Some(format) = NameListFormat::detect(&content, page) else { return Ok(None) };

    let read_format = |list: &mut NameList| match format {
        NameListFormat::Hosts => dnsmasq::read_hosts(list, &content),
        NameListFormat::Dnsmasq => dnsmasq::read_settings(list, &content),
        NameListFormat::Pihole => dnsmasq::read_pihole(list, &content),
        NameListFormat::Unbound => unbound::read_settings(list, &content, page),
    };
    let answers = NameList::read(&content, read_format)
        .map_err(|error| ClientError::refused(format!("{}, {error}", file.display())))?
        .resolve();

    let options = match format {
        NameListFormat::Dnsmasq => "`address=`, `host-record=` and `cname=`",
        NameListFormat::Unbound => "`local-data:`",
        NameListFormat::Hosts | NameListFormat::Pihole => return Ok(Some(answers)),
    };
    if answers.records.is_empty() && answers.unshareable.is_empty() {
        let message = text::describe_no_names_found(file, format.description(), options);
        return Err(ClientError::refused(
            answers.omissions.describe().fold(message, Message::then),
        ));
    }
    Ok(Some(answers))
}

fn find_common_suffix(names: &[&Name], page: &Name) -> Option<CommonSuffix> {
    let endings = SuffixMapping { page, chosen: None };
    // In `10.0.0.1 nas.example.com nas`, the page gets `nas` anyway.
    let placed: BTreeSet<_> =
        names.iter().filter_map(|name| endings.map_to_page_name(name)).collect();
    let common =
        CommonSuffix::find(&names_outside_page(names, &endings), !placed.is_empty(), page)?;
    let is_new = |name: &&Name| {
        name.relative_to(&common.ending).is_ok_and(|relative_name| !placed.contains(&relative_name))
    };
    names.iter().any(is_new).then_some(common)
}

fn names_outside_page<'n>(names: &[&'n Name], endings: &SuffixMapping<'_>) -> Vec<&'n Name> {
    names.iter().copied().filter(|name| endings.map_to_page_name(name).is_none()).collect()
}
