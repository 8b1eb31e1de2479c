//! Presents a proposal to voters: a sentence, what to look at, and the votes as people.

pub mod standing;

use djdns_base::{id::Id, key::PublicKey, time::lasted};
use djdns_page::entry::RecordSets;

use super::{
    change::{describe, full_name, name_proposal, quote_user_text},
    sentence::{ReaderContext, format_number, format_number_with_noun, words},
};
use crate::{
    change::{ChangeContent, ChangeDetails, ChangeDiff, ChangeTense, Requesters},
    review::{FinalChange, LentVote, MissingApprovals, Timeline, VoteSummary, Voter, VoterGroup},
    sentence::{ChangeReview, ReviewPayload, RichText, SentencePart, TimelinePayload},
};

impl ChangeReview {
    pub fn of(change: ChangeDetails) -> ChangeReview {
        let description = describe(&change);
        let is_taken_back = change.withdrawal.is_some();
        let requesters = change.requests.requesters.clone();
        let ChangeDetails { id, author, page, mut tense, content, previews, votes, diffs, .. } =
            change;

        // No one wants it until another member approves it.
        let has_approval = votes.as_ref().is_some_and(|votes| !votes.agreed.named.is_empty());
        if is_taken_back && !has_approval && tense == ChangeTense::Wants {
            tense = ChangeTense::Wanted;
        }

        let albums = match content {
            ChangeContent::Operations(operations) => operations.music.playable,
            _ => Vec::new(),
        };
        let previews =
            previews.into_iter().map(|(owner, url)| (full_name(&page.name, &owner), url));
        let author = PublicKey::from_prevalidated(author);
        let previews = previews.collect();
        ChangeReview {
            id,
            author,
            requesters,
            tense,
            description,
            albums,
            previews,
            votes,
            is_taken_back,
            diffs,
        }
    }

    pub fn all(changes: Vec<ChangeDetails>) -> Vec<ChangeReview> {
        changes.into_iter().map(ChangeReview::of).collect()
    }

    /// The diff of this operation or petition, or of one of the first operations of this batch.
    pub fn diff(&self, id: Id) -> Option<&ChangeDiff> {
        self.diffs.iter().find(|diff| diff.id == id)
    }

    /// Whether it has enough votes, or is final.
    pub(crate) fn has_passed(&self) -> bool {
        self.tense == ChangeTense::Done
            || self.votes.as_ref().is_some_and(|votes| votes.is_accepted)
    }

    /// Whether `revert` undoes it. It undoes no change of members, rules or links.
    pub(crate) fn changes_names(&self) -> bool {
        let linked = |sets: &RecordSets| sets.page_link().map(|link| link.page);
        let keeps_link =
            |diff: &ChangeDiff| linked(diff.entry.known_before()) == linked(&diff.entry.after);
        !self.diffs.is_empty() && self.diffs.iter().all(keeps_link)
    }

    /// See [`VoteSummary::viewer_decides`].
    pub fn viewer_decides(&self) -> bool {
        self.votes.as_ref().is_some_and(|votes| votes.viewer_decides)
    }

    /// See [`ChangeDetails::shown_id`].
    pub fn shown_id(&self) -> Id {
        self.requesters.as_ref().and_then(|it| it.request).unwrap_or(self.id)
    }

    /// The key of the person whose wish it is: its requester, its author, or after she has taken it back, a member who has approved it.
    pub fn sponsor_key(&self) -> PublicKey {
        if let Some(requester) = self.requesters.as_ref().and_then(Requesters::checked_key) {
            return requester;
        }
        match self.votes.as_ref().and_then(|votes| votes.agreed.named.first()) {
            Some(voter) if self.is_taken_back && self.tense != ChangeTense::Wanted => voter.key,
            _ => self.author,
        }
    }

    /// "ann's proposal", "ann's withdrawn proposal" or "eve's request". The aim can follow.
    pub fn noun_phrase(&self) -> RichText {
        let author = SentencePart::Possessive(self.author);
        name_proposal(author, self.requesters.as_ref(), self.is_taken_back)
    }

    /// The keys of its author, its voters and the people in its sentences, with repeats.
    pub fn mentioned_keys(&self) -> impl Iterator<Item = PublicKey> {
        let groups =
            self.votes.iter().flat_map(|votes| [&votes.agreed, &votes.against, &votes.missing]);
        let voters = groups.flat_map(|group| &group.named).map(|voter| voter.key);
        self.description.mentioned_keys().chain([self.author]).chain(voters)
    }

    pub fn sentence(&self, reader: ReaderContext<'_>) -> RichText {
        let Some(Requesters { named, more, is_checked, .. }) = &self.requesters else {
            return self.description.sentence(&[self.sponsor_key()], 0, self.tense, reader);
        };
        let sentence = self.description.sentence(named, *more, self.tense, reader);
        if *is_checked {
            return sentence;
        }
        words!["According to ", SentencePart::Person(self.author), ", ", sentence]
    }

    /// The sentence, and then a line for each part and each note.
    pub fn lines(&self, reader: ReaderContext<'_>) -> Vec<String> {
        let mut lines = vec![self.sentence(reader).line(reader)];
        let parts = self.description.parts(self.tense);
        lines.extend(parts.iter().map(|part| words!["* ", part.clone()].line(reader)));
        lines.extend(self.description.notes.iter().map(|note| note.line(reader)));
        lines
    }
}

impl ReviewPayload {
    pub fn described(self) -> Vec<ChangeReview> {
        match self {
            ReviewPayload::Data(changes) => ChangeReview::all(changes),
            ReviewPayload::Sentences(reviews) => reviews,
        }
    }
}

impl TimelinePayload {
    pub fn described(self) -> Timeline<ChangeReview> {
        match self {
            TimelinePayload::Data(timeline) => timeline.described(),
            TimelinePayload::Sentences(timeline) => timeline,
        }
    }
}

impl Timeline<ChangeDetails> {
    pub fn described(self) -> Timeline<ChangeReview> {
        let Timeline { changes, next, founded, has_gap } = self;
        let changes = changes.into_iter().map(FinalChange::described).collect();
        Timeline { changes, next, founded, has_gap }
    }
}

impl FinalChange<ChangeDetails> {
    pub fn described(self) -> FinalChange<ChangeReview> {
        let FinalChange { review, time, can_undo, replaced_keys } = self;
        FinalChange { review: ChangeReview::of(review), time, can_undo, replaced_keys }
    }
}

impl VoterGroup {
    pub fn format_names(&self, last: &str) -> RichText {
        if self.named.is_empty() {
            return format_number_with_noun(self.more, "member").into();
        }
        let people = self.named.iter().map(|voter| SentencePart::Person(voter.key).into());
        RichText::list(people, self.more, last)
    }
}

impl Voter {
    fn reason(&self) -> RichText {
        words![SentencePart::Person(self.key), ": ", quote_user_text(&self.reason)]
    }
}

impl VoteSummary {
    /// Who agreed and who is against, as sentences. Empty without votes.
    pub fn cast(&self) -> Vec<RichText> {
        let groups = [(&self.agreed, " agreed."), (&self.against, " voted against.")];
        let cast = groups.into_iter().filter(|(group, _)| !group.is_empty());
        let cast = cast.map(|(group, verb)| group.format_names("and").and(verb));
        cast.chain(self.lent.iter().map(LentVote::describe)).collect()
    }

    /// The reasons that voters gave, each after its voter.
    pub fn describe_reasons(&self) -> Vec<RichText> {
        let voters = self.agreed.named.iter().chain(&self.against.named);
        let voters = voters.filter(|voter| !voter.reason.is_empty());
        voters.map(Voter::reason).collect()
    }

    /// Who is against and why, for a notice, which has no card.
    pub(crate) fn describe_objections(&self) -> RichText {
        if self.against.is_empty() {
            return RichText::default();
        }

        let mut text = words![" ", self.against.format_names("and"), " voted against."];
        for voter in self.against.named.iter().filter(|voter| !voter.reason.is_empty()) {
            text = words![text, " ", voter.reason()];
        }
        text
    }

    /// How many more votes are needed and whose, as sentences. Empty if no vote is needed.
    pub fn outlook(&self) -> Vec<RichText> {
        let votes = |least: usize, most: usize| match (least, most) {
            (1, 1) => "1 more vote is needed".to_owned(),
            _ if least == most => format!("{} more votes are needed", format_number(least)),
            _ => {
                format!("{} to {} more votes are needed", format_number(least), format_number(most))
            }
        };
        let mut sentences = match &self.needed {
            None => return Vec::new(),
            Some(_) if self.viewer_decides => {
                return vec!["Your vote decides: with the votes lent to you, it is enough.".into()];
            }
            Some(MissingApprovals::About { .. }) if !self.deciders.is_empty() => {
                let people = self.deciders.iter().map(|key| SentencePart::Person(*key).into());
                let people = RichText::list(people, 0, "or");
                vec![words!["With lent votes, a vote from ", people, " would be enough."]]
            }
            Some(MissingApprovals::Blocked) => {
                vec!["Too few votes remain. A member who voted against must agree instead.".into()]
            }
            // A range such as "4 to 606 more votes" would say nothing.
            Some(
                MissingApprovals::About { least, most }
                | MissingApprovals::Between { least, most, .. },
            ) if least != most && self.lacking_bp > 0 => {
                let lacking = djdns_base::util::plural::format_percent(self.lacking_bp);
                vec![words!["Another ", lacking, " of all votes must agree."]]
            }
            Some(MissingApprovals::About { least, most }) => {
                vec![words!["About ", votes(*least, *most), ". Lent votes can change that number."]]
            }
            Some(MissingApprovals::Between { least, most, .. }) if least == most => {
                vec![words![votes(*least, *most), name_awaited_voters(&self.missing, *least), "."]]
            }
            Some(MissingApprovals::Between { least, most, enough }) => {
                let mut sentences = vec![words![votes(*least, *most), ", depending on who votes."]];
                let people = enough.iter().map(|key| SentencePart::Person(*key).into());
                if !enough.is_empty() {
                    let of = if *least == 1 { "A vote from " } else { "Votes from " };
                    sentences.push(words![
                        of,
                        RichText::list(people, 0, "and"),
                        " would be enough."
                    ]);
                }
                sentences
            }
        };
        if !self.absent.is_empty() {
            let people = self.absent.iter().map(|(key, time)| {
                let unseen = format!(" (not seen for {})", lasted(time.as_secs()));
                words![SentencePart::Person(*key), unseen]
            });
            let people = RichText::list(people, self.more_absent, "and");
            sentences.push(words!["It cannot pass without long absent members: ", people, "."]);
        }
        if self.is_uneven {
            sentences.push("Some of the changes have more votes.".into());
        }
        sentences
    }

    /// [`VoteSummary::cast`] and [`VoteSummary::outlook`] on one line.
    pub fn line(&self, reader: ReaderContext<'_>) -> String {
        let sentences = self.cast().into_iter().chain(self.outlook());
        sentences.map(|text| text.line(reader)).collect::<Vec<_>>().join(" ")
    }
}

/// ", from a or b", if any `needed` of the missing votes are enough. A member who has lent her vote is not asked for it.
fn name_awaited_voters(missing: &VoterGroup, needed: usize) -> RichText {
    let named = missing.named.iter().filter(|voter| voter.lends_to.is_empty());
    let able = VoterGroup { named: named.cloned().collect(), more: 0 };
    match needed {
        _ if missing.more > 0 => RichText::default(),
        _ if needed > able.len() => {
            ", but too few members are left who have not lent theirs".into()
        }
        _ if needed == able.len() => words![", from ", able.format_names("and")],
        1 => words![", from ", able.format_names("or")],
        _ => words![", from any of ", able.format_names("and")],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::sentence::tests::{key, reader};

    fn group(names: &[&str], more: usize) -> VoterGroup {
        VoterGroup { named: names.iter().map(|name| Voter::new(key(name))).collect(), more }
    }

    #[test]
    fn votes_are_described_as_people() {
        let outlook = |missing: VoterGroup, least, most, enough: &[&str]| {
            let enough = enough.iter().map(|name| key(name)).collect();
            let needed = Some(MissingApprovals::Between { least, most, enough });
            let votes = VoteSummary {
                agreed: group(&["me", "ben"], 0),
                missing,
                needed,
                ..VoteSummary::default()
            };
            votes.line(reader()).strip_prefix("You and ben agreed. ").unwrap().to_owned()
        };
        let three = || group(&["a", "b", "c"], 0);
        assert_eq!(outlook(three(), 1, 1, &[]), "1 more vote is needed, from a, b or c.");
        assert_eq!(outlook(three(), 2, 2, &[]), "2 more votes are needed, from any of a, b and c.");
        assert_eq!(outlook(three(), 3, 3, &[]), "3 more votes are needed, from a, b and c.");
        assert_eq!(
            outlook(three(), 1, 3, &["a"]),
            "1 to 3 more votes are needed, depending on who votes. A vote from a would be enough."
        );
        assert_eq!(
            outlook(group(&[], 299_998), 90_028, 90_028, &[]),
            "90,028 more votes are needed."
        );

        let mut lent = three();
        lent.named[0].lends_to.push(key("b"));
        assert_eq!(outlook(lent.clone(), 1, 1, &[]), "1 more vote is needed, from b or c.");
        assert_eq!(
            outlook(lent, 3, 3, &[]),
            "3 more votes are needed, but too few members are left who have not lent theirs."
        );
    }
}
