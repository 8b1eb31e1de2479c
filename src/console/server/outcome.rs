//! Says what a vote or a proposal has done, in the sentences that the views use.

use djdns_api::{
    change::ChangeTense,
    review::VoteSummary,
    sentence::{ChangeReview, RichText, SentencePart},
    text::{
        review::standing::describe_proposal_state,
        sentence::{ReaderContext, words},
        spelling::to_unicode_name,
    },
};
use djdns_client::{Choice, Client, Id, Petition, ProposalState, signing::KeyNames};

/// "You proposed to …", and what became of the proposal or batch.
pub fn describe_new_proposal(client: &mut Client, page: &str, id: Id) -> String {
    describe_outcome(client, page, id, "You proposed the change.", &|review| {
        words!["You proposed ", review.description.aim(), "."]
    })
}

/// [`describe_new_proposal`] for each of several proposals.
pub fn describe_new_proposals(client: &mut Client, page: &str, ids: &[Id]) -> String {
    ids.iter().map(|id| describe_new_proposal(client, page, *id)).collect::<Vec<_>>().join("\n")
}

/// A headline, and what became of the proposal or batch.
pub(crate) fn describe_with_vote_status(
    client: &mut Client,
    page: &str,
    id: Id,
    headline: &str,
) -> String {
    describe_outcome(client, page, id, headline, &|_| headline.into())
}

/// "You approved ben's proposal to …", and what became of the proposal or batch.
pub(crate) fn describe_cast_vote(
    client: &mut Client,
    page: &str,
    id: Id,
    choice: Choice,
) -> String {
    let verb = match choice {
        Choice::Approve => "You approved ",
        Choice::Reject => "You rejected ",
        Choice::Withdraw => "You withdrew your vote on ",
    };
    describe_outcome(client, page, id, "Your vote is recorded.", &|review| {
        words![verb, review.noun_phrase(), review.description.aim(), "."]
    })
}

/// "Your vote does not pass ben's proposal to …", and why. The vote is cast, and counts if other votes change.
pub(crate) fn describe_vain_approval(
    client: &mut Client,
    page: &str,
    id: Id,
    state: ProposalState,
) -> String {
    let state = describe_proposal_state(state, None);
    describe_outcome(client, page, id, &format!("The proposal {state}."), &|review| {
        words![
            "Your vote does not pass ",
            review.noun_phrase(),
            review.description.aim(),
            format!(". It {state}.")
        ]
    })
}

/// "You rejected …", if the refusal of a request to join has become a vote against its proposal.
pub(crate) fn describe_rejected_admission(
    client: &mut Client,
    request: &Petition,
) -> Option<String> {
    let proposal = request.proposal.filter(|_| request.joins_as.is_some())?;
    let vote = describe_cast_vote(client, &request.page_id.to_string(), proposal, Choice::Reject);
    Some(
        vote + "\nAnother member had proposed this already, so your refusal counts as a vote against it.",
    )
}

/// "You refused dan's request to …".
pub(crate) fn describe_refused_request(client: &mut Client, page: &str, id: Id) -> String {
    let message = describe_outcome(client, page, id, "You refused the request.", &|review| {
        words![
            "You refused ",
            SentencePart::Possessive(review.author),
            " request ",
            review.description.aim(),
            "."
        ]
    });
    message + "\nThe sender can read your reason."
}

/// "You asked to …".
pub(crate) fn describe_new_request(client: &mut Client, page: &str, request: &Petition) -> String {
    if request.is_withdrawn() {
        return "You withdrew your earlier request. The records stay as they are.".to_owned();
    }

    let message = describe_outcome(client, page, request.id, "You sent the request.", &|review| {
        words!["You asked ", review.description.aim(), "."]
    });
    message + "\nThe members decide. “Votes” shows what became of your request."
}

/// The headline, and a line about the votes. `plain` is the headline if the change has no review.
fn describe_outcome(
    client: &mut Client,
    page: &str,
    id: Id,
    plain: &str,
    headline: &dyn Fn(&ChangeReview) -> RichText,
) -> String {
    // The change is made, so a failure to describe it must not look like a failure of the action.
    let reviews = match client.fetch_reviews(page, [id]) {
        Ok(reviews) => reviews,
        Err(error) => return format!("{plain}\n{error}"),
    };
    let Some(review) = reviews.get(id) else { return plain.to_owned() };
    let known = KeyNames::load(client);
    let keys = client.keys().unwrap_or_default();
    let own = keys.first().filter(|_| keys.len() == 1).map(|own| own.key);
    let reader = ReaderContext { people: known.people(), own };
    let outlook = review.votes.as_ref().map_or_default(VoteSummary::outlook);
    let state = match review.tense {
        ChangeTense::Done => "The change has enough votes and is in effect.".to_owned(),
        _ if outlook.is_empty() && review.votes.as_ref().is_some_and(|votes| votes.is_accepted) => {
            "The change has enough votes. It takes effect when enough machines have signed it."
                .to_owned()
        }
        _ => outlook.iter().map(|text| spell_line(text, reader)).collect::<Vec<_>>().join(" "),
    };
    format!("{}\n{state}", spell_line(&headline(review), reader)).trim_end().to_owned()
}

/// A sentence on one line, with its names in their own script, as the views have them.
pub(crate) fn spell_line(text: &RichText, reader: ReaderContext<'_>) -> String {
    let spell = |part: &SentencePart| match part {
        SentencePart::Name(name) => SentencePart::Name(to_unicode_name(name)),
        other => other.clone(),
    };
    RichText(text.0.iter().map(spell).collect()).line(reader)
}
