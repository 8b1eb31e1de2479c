//! The cache times in the form of a name: one for each type of its records, and one for new types.

use djdns_base::{time::lasted, util::sort::CompactSort};
use djdns_page::{delta::find_record_set, entry::RecordSet, zonefile::TTL_DEFAULT};
use maud::{Html, html};

use crate::{
    form::FormState,
    name_form::{NEW_TTL_FIELD, NameInput, ttl_field},
    ui,
};

/// The times to live that a form offers, in seconds.
const TTL_CHOICES: [u32; 4] = [60, 300, TTL_DEFAULT, 86_400];

/// The fields for the records `shown`. Of a refused form, only the times that the user has changed are kept.
pub(crate) fn render_ttl_fields(
    form: &FormState,
    shown: &[RecordSet],
    input: Option<&NameInput>,
) -> Html {
    let typed = |field: &str| form.value_or(field, "").parse::<u32>().ok();
    let changed = |set: &RecordSet| {
        let earlier = find_record_set(&input?.basis.shown, set.rtype)?;
        typed(&ttl_field(set.rtype)).filter(|ttl| *ttl != earlier.ttl)
    };

    let sets: Vec<&RecordSet> = shown.iter().filter(|set| !set.rtype.is_private()).collect();
    let is_open = typed(NEW_TTL_FIELD).is_some() || sets.iter().any(|set| changed(set).is_some());
    let new_label = if sets.is_empty() { "Cache time (TTL)" } else { "Cache time of new types" };
    html! {
        details .fold .cache-times open[is_open] {
            summary { "More options" }
            div {
                p .dim .small { "Devices may use an old value for its cache time (TTL) after a change." }
                div .fields {
                    @for set in &sets {
                        @let select = render_select(&ttl_field(set.rtype), Some(set.ttl), changed(set).or(Some(set.ttl)));
                        (ui::labelled_field(&format!("Cache time of {} records", set.rtype), select, "", ""))
                    }
                    (ui::labelled_field(new_label, render_select(NEW_TTL_FIELD, None, typed(NEW_TTL_FIELD)), "", ""))
                }
            }
        }
    }
}

fn render_select(field: &str, present: Option<u32>, chosen: Option<u32>) -> Html {
    let mut ttls: Vec<u32> = TTL_CHOICES.into_iter().chain(present).collect();
    ttls.sort_compact();
    ttls.dedup();
    html! {
        select name=(field) {
            @if present.is_none() { option value="" { "Default" } }
            @for seconds in ttls {
                option value=(seconds) selected[chosen == Some(seconds)] {
                    @if TTL_CHOICES.contains(&seconds) { (lasted(seconds.into())) } @else { (seconds) " seconds" }
                }
            }
        }
    }
}
