//! Requests and responses that present proposals to voters: a sentence, what to look at, and the votes as people.

use serde::{Deserialize, Serialize};

use super::{
    report::{BatchReport, OperationReport},
    sentence::{Description, Reader, Tense, Text, Word, count, number, words},
};
use crate::{
    governance::{ballot::Choice, petition::edit::Edit},
    id::Id,
    key::RawKey,
};

/// A request about proposals as people read them. `page` is a page's name or id, and `viewers` are the reader's keys.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ReviewRequest {
    /// Describes operations, batches, ballots and petitions. Unknown ids are left out.
    Describe { page: String, ids: Vec<Id>, viewers: Vec<RawKey> },
    /// Describes `count` operations of a batch, after skipping `from`.
    Members { page: String, batch: Id, from: usize, count: usize },
    /// Counts the proposals, batches and petitions that wait for these keys.
    Waiting { viewers: Vec<RawKey> },
    /// The open and the recently ended proposals that these keys have voted on.
    Voted { viewers: Vec<RawKey> },
    /// About `count` final changes below a height, newest first. `is_recent` reads only the end of the log.
    Timeline { page: String, below: Option<u64>, count: usize, is_recent: bool },
    /// The change that a petition in a page's inbox requests (G13).
    Requested { page: Id, petition: Id },
}

/// The response to a [`ReviewRequest`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ReviewAnswer {
    Reviews(Vec<Review>),
    Members {
        reviews: Vec<Review>,
        total: usize,
    },
    Waiting(usize),
    Voted(Vec<VotedPage>),
    Timeline(Timeline),
    /// The change, or why it is unknown.
    Requested(Result<Edit, String>),
}

/// An operation, a batch or a petition, as a voter sees it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Review {
    pub id: Id,
    pub author: String,
    pub tense: Tense,
    pub description: Description,
    /// The albums that it adds or changes.
    pub albums: Vec<ProposedAlbum>,
    /// The names of proposed sites, with the addresses of their previews.
    pub previews: Vec<(String, String)>,
    /// `None` for a petition, and if the votes on an ended proposal were not looked up.
    pub votes: Option<Votes>,
}

/// An album in a proposal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProposedAlbum {
    pub title: String,
    pub artist: String,
    /// The content of its cover.
    pub cover: Option<Id>,
    pub songs: Vec<ProposedSong>,
    /// The number of songs that are not listed.
    pub more: usize,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProposedSong {
    pub content: Id,
    pub title: String,
    pub artist: String,
    pub seconds: u32,
}

/// The votes on a proposal. For a batch, the votes on its operation that is furthest from being accepted.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Votes {
    pub agreed: Group,
    pub against: Group,
    /// Participants who have not voted, while votes are needed.
    pub missing: Group,
    pub needed: Option<Needed>,
    /// The approval as a percentage of what is needed, by power or by people, whichever is less.
    pub percent: u8,
    /// Whether it has enough votes, and no conflicting proposal has more.
    pub is_accepted: bool,
    /// The choices of the viewers. A viewer who voted on only a part of a batch has none.
    pub own: Vec<(String, Choice)>,
    /// Whether other operations of the batch have other votes.
    pub is_uneven: bool,
}

/// Some people by name, and the number of the rest.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Group {
    pub named: Vec<Voter>,
    pub more: usize,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Voter {
    pub key: String,
    /// The reason that came with the vote.
    pub reason: String,
    /// Whether lent power counts with the vote.
    pub has_lent_power: bool,
    /// The delegates of a participant who has not voted and is away.
    pub lends_to: Vec<String>,
}

/// The further approvals that a proposal needs (G8).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Needed {
    /// Any `most` votes are enough, and `least` votes if they are the right participants' votes, such as `enough`.
    Between { least: usize, most: usize, enough: Vec<String> },
    /// As `Between`, counted without lent power, because too many participants are missing to try each combination.
    About { least: usize, most: usize },
    /// The missing votes are not enough. A participant who is against has to agree.
    Blocked,
}

/// The proposals of one page that a user has voted on, newest vote first.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct VotedPage {
    pub page: String,
    pub page_id: String,
    pub reviews: Vec<Review>,
    pub batches: Vec<BatchReport>,
    pub operations: Vec<OperationReport>,
}

/// The final changes of a page, newest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Timeline {
    pub changes: Vec<FinalChange>,
    /// The height below which the next part begins. `None` after the oldest stored change.
    pub next: Option<u64>,
    /// When the page was founded, in seconds since 1970, and with how many participants.
    pub founded: (u64, usize),
    /// Whether older changes are missing, because the page came as a snapshot.
    pub has_gap: bool,
}

/// An operation, a batch or a presence that a seal applied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FinalChange {
    pub review: Review,
    /// The time of the seal, in seconds since 1970.
    pub time: u64,
    /// Whether it changed only records, so that `djdns propose PAGE revert` undoes it.
    pub can_undo: bool,
}

impl Review {
    /// A review without anything to look at, and without votes.
    pub fn new(id: Id, author: String, tense: Tense, description: Description) -> Review {
        let (albums, previews) = Default::default();
        Review { id, author, tense, description, albums, previews, votes: None }
    }

    pub fn sentence(&self, reader: Reader<'_>) -> Text {
        self.description.sentence(&self.author, self.tense, reader)
    }

    /// The sentence, and then a line for each part and each note.
    pub fn lines(&self, reader: Reader<'_>) -> Vec<String> {
        let mut lines = vec![self.sentence(reader).line(reader)];
        let parts = self.description.parts(self.tense);
        lines.extend(parts.iter().map(|part| words!["* ", part.clone()].line(reader)));
        lines.extend(self.description.notes.iter().map(|note| {
            format!("{}{}", if note.is_warning { "Warning: " } else { "" }, note.text.line(reader))
        }));
        lines
    }
}

impl Group {
    pub fn len(&self) -> usize {
        self.named.len() + self.more
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    fn text(&self, last: &str) -> Text {
        if self.named.is_empty() {
            return count(self.more, "participant").into();
        }
        let people = self.named.iter().map(|voter| Word::Person(voter.key.clone()).into());
        Text::list(people, self.more, last)
    }
}

impl Votes {
    /// Who agreed and who is against, as sentences. Empty without votes.
    pub fn cast(&self) -> Vec<Text> {
        let groups = [(&self.agreed, " agreed."), (&self.against, " voted against.")];
        let cast = groups.into_iter().filter(|(group, _)| !group.is_empty());
        cast.map(|(group, verb)| group.text("and").and(verb)).collect()
    }

    /// How many more votes are needed and whose, as sentences. Empty if no vote is needed.
    pub fn outlook(&self) -> Vec<Text> {
        let votes = |least: usize, most: usize| match (least, most) {
            (1, 1) => "1 more vote is needed".to_owned(),
            _ if least == most => format!("{} more votes are needed", number(least)),
            _ => format!("{} to {} more votes are needed", number(least), number(most)),
        };
        let mut sentences = match &self.needed {
            None => return Vec::new(),
            Some(Needed::Blocked) => {
                vec![
                    "Too few votes remain. A participant who voted against must agree instead."
                        .into(),
                ]
            }
            Some(Needed::About { least, most }) => {
                vec![words!["About ", votes(*least, *most), ". Lent votes can change that number."]]
            }
            Some(Needed::Between { least, most, .. }) if least == most => {
                let from = match *least {
                    _ if self.missing.more > 0 => Text::default(),
                    all if all == self.missing.len() => words![", from ", self.missing.text("and")],
                    1 => words![", from ", self.missing.text("or")],
                    _ => words![", from any of ", self.missing.text("and")],
                };
                vec![words![votes(*least, *most), from, "."]]
            }
            Some(Needed::Between { least, most, enough }) => {
                let mut sentences = vec![words![votes(*least, *most), ", depending on who votes."]];
                let people = enough.iter().map(|key| Word::Person(key.clone()).into());
                if !enough.is_empty() {
                    let of = if *least == 1 { "A vote from " } else { "Votes from " };
                    sentences.push(words![of, Text::list(people, 0, "and"), " would be enough."]);
                }
                sentences
            }
        };
        if self.is_uneven {
            sentences.push("Some of the changes have more votes.".into());
        }
        sentences
    }

    /// [`Votes::cast`] and [`Votes::outlook`] on one line.
    pub fn line(&self, reader: Reader<'_>) -> String {
        let sentences = self.cast().into_iter().chain(self.outlook());
        sentences.map(|text| text.line(reader)).collect::<Vec<_>>().join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::sentence::tests::READER;

    fn group(keys: &[&str], more: usize) -> Group {
        let voter = |key: &&str| Voter { key: (*key).to_owned(), ..Voter::default() };
        Group { named: keys.iter().map(voter).collect(), more }
    }

    #[test]
    fn votes_are_told_as_people() {
        let told = |missing: Group, least, most, enough: &[&str]| {
            let enough = enough.iter().map(|key| (*key).to_owned()).collect();
            let needed = Some(Needed::Between { least, most, enough });
            let votes =
                Votes { agreed: group(&["me", "ben"], 0), missing, needed, ..Votes::default() };
            votes.line(READER).strip_prefix("You and ben agreed. ").unwrap().to_owned()
        };
        let three = || group(&["a", "b", "c"], 0);
        assert_eq!(told(three(), 1, 1, &[]), "1 more vote is needed, from a, b or c.");
        assert_eq!(told(three(), 2, 2, &[]), "2 more votes are needed, from any of a, b and c.");
        assert_eq!(told(three(), 3, 3, &[]), "3 more votes are needed, from a, b and c.");
        assert_eq!(
            told(three(), 1, 3, &["a"]),
            "1 to 3 more votes are needed, depending on who votes. A vote from a would be enough."
        );
        assert_eq!(told(group(&[], 299_998), 90_028, 90_028, &[]), "90,028 more votes are needed.");
    }
}
