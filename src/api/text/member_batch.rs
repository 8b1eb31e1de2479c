//! The sentences about a batch that admits or removes many members: how long it takes, and who has to wait (G4).

use djdns_base::{
    key::PublicKey,
    time::lasted,
    util::{
        message::{Message, message},
        people::DisplayNames,
        plural::{join_displayed, singular_or_plural},
    },
};
use djdns_governance::limits::ROSTER_BATCH_MAX;

use super::{
    sentence::{format_number, format_number_with_noun},
    shell_word::quote_page_name,
};
use crate::{
    error::action::SlotIncreaseProposal,
    limits::{ABSENT_REMOVED_MAX, REVIEW_PARTS_MAX},
    sentence::{ChangeReview, SentencePart},
};

const HOUR: u64 = 3600;
/// Up to this duration, hours are counted (choice: "1 day" would hide most of a second day).
const HOURS_COUNTED_MAX: u64 = 72 * HOUR;

/// What a long batch means for the changes after it.
pub const URGENT_REMOVAL: &str = "An urgent removal has to wait until then, unless the members end this \
    batch by taking back their votes";

/// Stands beside a button that proposes a batch of any length.
pub const DURATION_HINT: &str = "Each person takes one seal, by default a minute. An urgent removal has to wait for all of them.";

/// How long so many changes of members take. `None` for a batch that is too short to hold anything up.
pub fn duration(changes: usize, seal_interval: u32) -> Option<String> {
    if changes <= REVIEW_PARTS_MAX || seal_interval == 0 {
        return None;
    }

    let seconds = changes as u64 * u64::from(seal_interval);
    let time = match seconds {
        HOUR..HOURS_COUNTED_MAX => format_number_with_noun((seconds / HOUR) as usize, "hour"),
        _ => lasted(seconds),
    };
    Some(format!("These {} changes take at least {time}. {URGENT_REMOVAL}", format_number(changes)))
}

/// A review for an overview, in which thousands of names would bury all else.
pub fn without_long_list(review: &ChangeReview, page: &str) -> ChangeReview {
    let mut review = review.clone();
    let description = &mut review.description;

    let words = description.clauses.iter().flat_map(|clause| &clause.rest.0);
    let people = words.filter(|word| matches!(word, SentencePart::Person(_))).count();
    if people > ABSENT_REMOVED_MAX && description.summary.is_some() {
        description.clauses.clear();
        description.note(format!("`djdns proposals {}` names all of them.", quote_page_name(page)));
    }
    review
}

/// Counts and names vanished members: `2 vanished members: dan, eve`.
fn vanished(members: &[PublicKey], people: &DisplayNames) -> String {
    let names = join_displayed(members.iter().map(|key| people.brief_name(key)), ", ");
    format!("{}: {names}", format_number_with_noun(members.len(), "vanished member"))
}

pub fn removal_question(
    members: &[PublicKey],
    seal_interval: u32,
    people: &DisplayNames,
) -> String {
    let duration = duration(members.len(), seal_interval).map(|duration| duration + "\n");
    let duration = duration.unwrap_or_default();
    format!("{}\n{duration}Propose to remove them?", vanished(members, people))
}

pub const NONE_VANISHED: &str = "no member has vanished";

/// The result of the proposal to remove vanished members. `open` of these removals were proposed before.
pub fn removals_proposed(members: &[PublicKey], open: usize, people: &DisplayNames) -> String {
    let whom = match members.len() {
        0 => {
            return "the proposed removals of vanished members have your vote".to_owned();
        }
        1..=ABSENT_REMOVED_MAX => vanished(members, people),
        many => format_number_with_noun(many, "vanished member"),
    };

    match open {
        0 => format!("you proposed to remove {whom}"),
        _ if open == members.len() => format!("you approved the proposed removal of {whom}"),
        _ => format!(
            "you proposed to remove {whom}\n{} of these removals {} open already, and got your vote",
            format_number(open),
            singular_or_plural(open, "was", "were")
        ),
    }
}

/// Says that some people do not fit into a batch. With `more_slots`, the author's slots are the reason.
pub fn waiting(people: usize, more_slots: Option<&SlotIncreaseProposal>) -> Message {
    let who = format!(
        "{} more {} to wait",
        format_number(people),
        singular_or_plural(people, "has", "have")
    );
    let again = "Do this again when these changes are final";

    match more_slots {
        Some(more_slots) => message!("each person takes one of your free slots, so {who}")
            .step(again)
            .step(more_slots.step("For larger batches, propose more slots at that time: "))
            .joined(". "),
        None => {
            message!("one vote covers at most {} people, so {who}", format_number(ROSTER_BATCH_MAX))
                .step(again)
        }
    }
}

/// Says that the author's earlier removals take all of her slots.
pub fn waiting_for_slots(people: usize) -> Message {
    message!(
        "your open proposals take all of your slots, so {} more {} to wait",
        format_number(people),
        singular_or_plural(people, "has", "have")
    )
    .step("Do this again when these proposals are final")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_batch_says_how_long_it_takes() {
        let said = |changes, seal_interval| duration(changes, seal_interval).unwrap_or_default();

        assert!(
            said(2000, 60).starts_with("These 2,000 changes take at least 33 hours. An urgent")
        );
        assert!(said(50, 60).contains("at least 50 minutes"));
        assert!(said(2000, 600).contains("at least 13 days"));
        assert_eq!(said(REVIEW_PARTS_MAX, 60), "");
    }
}
