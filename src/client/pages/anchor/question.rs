//! Describes the replacement of one page by another, for the user who has to decide.

use djdns_api::{
    page::FetchState,
    report::replacement::{KeySample, NameSource, ReplacementComparison, RosterComparison},
    text::display_domain,
};
use djdns_base::util::{plural::format_count, sort::CompactSort};

use super::NewAnchor;
use crate::signing::KeyNames;

/// Both pages, and which participants of the page in use have signed the new page.
pub(crate) fn describe_replacement(
    anchor: &NewAnchor,
    comparison: &ReplacementComparison,
    is_participant: bool,
    people: &KeyNames,
) -> String {
    let source = match comparison.source {
        NameSource::Anchor => "already comes from another page, which you trusted before",
        NameSource::Link => "already comes from another page, which its parent page links",
        NameSource::Records => "already has records in a page above it",
        NameSource::Unknown => "belongs to a page above it, which may use the name",
    };
    let role = if is_participant { " (you are a participant)" } else { "" };
    let mut lines = vec![
        format!("{} {source}", display_domain(anchor.name)),
        // The ids are whole, because a forged page can begin with the same digits.
        format!("page in use: {}{role}", comparison.current),
        format!("new page:    {}", anchor.page),
    ];
    let is_missing =
        comparison.fetch.as_ref().is_some_and(|fetch| fetch.state() != FetchState::Fetched);
    match &comparison.rosters {
        Some(rosters) => lines.extend(describe_signers(rosters, people)),
        None if is_missing => {
            lines.push("The new page has not arrived, so the pages cannot be compared".to_owned());
        }
        None => lines.push( "The page in use is missing or damaged, or a page is a light copy, so the pages cannot be compared".to_owned(),
        ),
    }
    lines.join("\n")
}

fn describe_signers(rosters: &RosterComparison, people: &KeyNames) -> Vec<String> {
    let RosterComparison { signed, unsigned, listed, shared, is_older } = rosters;
    let mut lines = vec![format!(
        "Participants of the page in use who have signed anything on the new page: {} of {}",
        signed.count,
        signed.count + unsigned.count
    )];
    for (label, keys) in [("signed", signed), ("no signature found", unsigned)] {
        if keys.count > 0 {
            lines.push(format!("  {label}: {}", format_key_names(keys, people)));
        }
    }
    lines.push(format!(
        "The new page lists {}, {shared} from the page in use. Anyone can list any key",
        format_count(*listed, "participant")
    ));
    if *is_older {
        lines.push("The new page is dated before the page in use, and may be obsolete".to_owned());
    }
    lines
}

fn format_key_names(keys: &KeySample, people: &KeyNames) -> String {
    let mut names: Vec<String> = keys.first.iter().map(|key| people.display_name(key)).collect();
    names.sort_compact();
    match keys.count.saturating_sub(names.len()) {
        0 => names.join(", "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}
