//! Describes who asked for a change, and changes of the owners of names (G13, G15).

use djdns_base::{key::PublicKey, util::plural::singular_or_plural};
use djdns_governance::{
    owners::{OwnerRecord, owned_name_for_record},
    reason::Purpose,
};
use djdns_page::{entry::RecordSets, name::Name};

use super::{domain_name_part, quote_user_text};
use crate::{
    change::{CitedRequests, EntryChange, RequestObjection, RequestOrigin},
    limits::REVIEW_VALUES_MAX,
    sentence::{ChangeDescription, Clause, DescriptionNote, RichText, SentencePart},
    text::{
        request::zone_sender_note,
        sentence::{format_number_with_noun, words},
    },
};

/// Adds a note for each request, and for the votes by rule.
pub(super) fn describe(page: &Name, requests: &CitedRequests, description: &mut ChangeDescription) {
    description.notes.extend(
        requests
            .objections
            .iter()
            .map(|request_objection| describe_objection(page, request_objection)),
    );
    for request in &requests.listed {
        description.notes.push(describe_request_origin(page, request));
        description.notes.extend(request.zone_sender.map(zone_sender_note));
    }
    if requests.more > 0 {
        description.note(format!(
            "Not listed here: {}.",
            format_number_with_noun(requests.more, "more request")
        ));
    }
    if !requests.by_rule.is_empty() {
        let voters = RichText::list(
            requests.by_rule.iter().map(|key| SentencePart::for_person(*key).into()),
            0,
            "and",
        );
        let machines =
            singular_or_plural(requests.by_rule.len(), "The machine of ", "The machines of ");
        description.note(words![machines, voters, " voted by rule, without a person."]);
    }
}

/// "The request by zoe for shop.ourclub was refused by ben: “…”".
fn describe_objection(page: &Name, objection: &RequestObjection) -> DescriptionNote {
    let RequestObjection { requester, name: owner, refused_by, reason } = objection;
    let subject = match owner {
        Some(owner) => words![" for ", domain_name_part(page, owner)],
        None => words![" to join"],
    };
    let end = if refused_by == requester && reason.has_purpose(Purpose::Replacement) {
        words![" was replaced by a later change."]
    } else if refused_by == requester {
        words![" was withdrawn."]
    } else {
        words![
            " was refused by ",
            SentencePart::for_person(*refused_by),
            ": ",
            quote_user_text(&reason.words)
        ]
    };

    DescriptionNote {
        text: words!["The request by ", SentencePart::for_person(*requester), subject, end],
        is_warning: true,
    }
}

/// "Requested by zoe for shop.ourclub (from the owner, signature checked): “…”".
fn describe_request_origin(page: &Name, request: &RequestOrigin) -> DescriptionNote {
    let RequestOrigin { requester, names, words: message, from_owner, claimed_by, .. } = request;
    let start = match claimed_by {
        None => words!["Requested by "],
        Some(voter) => words!["According to ", SentencePart::for_person(*voter), ", requested by "],
    };
    let listed =
        names.iter().take(REVIEW_VALUES_MAX).map(|owner| domain_name_part(page, owner).into());
    let listed = RichText::list(listed, names.len().saturating_sub(REVIEW_VALUES_MAX), "and");
    let listed = if listed.is_empty() { listed } else { words![" for ", listed] };
    let mark = from_owner.map(|is| if is { "from the owner" } else { "not from the owner" });
    let check = if claimed_by.is_none() { "signature checked" } else { "not checked" };
    let marks: Vec<&str> = mark.into_iter().chain([check]).collect();
    let end = if message.is_empty() { words!["."] } else { words![": ", quote_user_text(message)] };
    let text = words![
        start,
        SentencePart::for_person(*requester),
        listed,
        format!(" ({})", marks.join(", ")),
        end
    ];
    DescriptionNote { text, is_warning: *from_owner == Some(false) }
}

/// The change of a record of an owner. `None` for other entries, and if the entry has other records too.
pub(super) fn describe_owner_change(page: &Name, entry: &EntryChange) -> Option<ChangeDescription> {
    let owned = domain_name_part(page, &owned_name_for_record(&entry.owner)?);
    let key = |sets: &RecordSets| match sets.as_slice() {
        [] => Some(None),
        sets @ [_] => OwnerRecord::from_record_sets(sets).map(|record| Some(record.key)),
        _ => None,
    };
    let person = |key: PublicKey| SentencePart::for_person(key.raw());
    Some(ChangeDescription::of(match (key(entry.before.as_ref()?)?, key(&entry.after)?) {
        (None, None) => return None,
        (None, Some(new)) => Clause::act("record", words![person(new), " as the owner of ", owned]),
        (Some(old), None) => Clause::act("remove", words![person(old), " as the owner of ", owned]),
        (Some(old), Some(new)) if old == new => {
            Clause::act("update", words!["the record that ", person(old), " owns ", owned])
        }
        (Some(old), Some(new)) => {
            Clause::act("hand", words![owned, " over from ", person(old), " to ", person(new)])
        }
    }))
}
