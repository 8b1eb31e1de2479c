//! The citation of a request in the reason of a ballot: who asked, her words, and whether a rule voted (G13).
//!
//! Petitions are no part of a page, so this is how every voter and the history learn of them. A citation is the voter's claim.

use super::{Petition, request::Words};
use crate::{governance::ballot, id::Id, key::PublicKey, limits::REASON_BYTES_MAX};

const START: &str = "request ";
const BY: &str = " by ";
const FROM_OWNER: &str = ", from the owner";
const NOT_FROM_OWNER: &str = ", not from the owner";
const BY_RULE: &str = ", approved by rule";
const CUT: &str = "…";

/// Bytes of the requester's words that a long reason of the voter leaves (choice: a few sentences).
const WORDS_KEPT_BYTES: usize = 300;

/// A voter's statement that the operations of a ballot carry out a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Citation {
    /// The id of the request's first petition.
    pub request: Id,
    pub requester: PublicKey,
    /// Whether the requester owns the name. `None` if the name has no owner.
    pub from_owner: Option<bool>,
    /// Whether the voter's machine cast the ballot without a person.
    pub by_rule: bool,
    pub words: String,
}

impl Citation {
    /// Cites a request for a name without an owner, for a person's ballot.
    pub(crate) fn of(petition: &Petition) -> Citation {
        Citation {
            request: petition.id(),
            requester: petition.author(),
            from_owner: None,
            by_rule: false,
            words: Words::read(petition.asking()).message.to_owned(),
        }
    }

    /// The reason of a ballot: the citation on one line, and then the voter's own reason. Both texts are cut to fit.
    pub(crate) fn reason(&self, own: &str) -> String {
        let standing =
            self.from_owner.map_or("", |is| if is { FROM_OWNER } else { NOT_FROM_OWNER });
        let rule = if self.by_rule { BY_RULE } else { "" };
        let mut reason = format!("{START}{}{BY}{}{standing}{rule}", self.request, self.requester);
        if !self.words.is_empty() {
            let room = REASON_BYTES_MAX - reason.len() - ": \n".len();
            let room = room.saturating_sub(own.len()).max(WORDS_KEPT_BYTES);
            reason += &format!(": {}", cut(&self.words.replace('\n', " "), room));
        }
        if !own.is_empty() {
            reason += &format!("\n{}", cut(own, REASON_BYTES_MAX - reason.len() - 1));
        }
        reason
    }

    /// The citation in a ballot's reason, and the voter's own reason.
    pub(crate) fn read(reason: &str) -> Option<(Citation, &str)> {
        let (line, own) = reason.split_once('\n').unwrap_or((reason, ""));
        let (head, words) = line.split_once(": ").unwrap_or((line, ""));
        let (request, rest) = head.strip_prefix(START)?.split_once(BY)?;
        let (rest, by_rule) = rest.strip_suffix(BY_RULE).map_or((rest, false), |rest| (rest, true));
        let marked = |mark, is| rest.strip_suffix(mark).map(|key| (key, Some(is)));
        let (key, from_owner) =
            marked(FROM_OWNER, true).or(marked(NOT_FROM_OWNER, false)).unwrap_or((rest, None));
        let request = Id::from_hex(request)?;
        let requester = PublicKey::parse(key).ok()?;
        Some((Citation { request, requester, from_owner, by_rule, words: words.to_owned() }, own))
    }

    /// A ballot's reason without its citation, or the mark of a co-author.
    pub(crate) fn own_reason(reason: &str) -> &str {
        Citation::read(reason).map_or(ballot::unmarked(reason), |(_, own)| own)
    }
}

fn cut(text: &str, bytes: usize) -> String {
    if text.len() <= bytes {
        return text.to_owned();
    }
    format!("{}{CUT}", &text[..text.floor_char_boundary(bytes.saturating_sub(CUT.len()))])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    fn citation(words: &str) -> Citation {
        let request = Id::hash(&[b"r"]);
        let requester = SecretKey::from_seed(&[9; 32]).public();
        Citation { request, requester, from_owner: None, by_rule: false, words: words.to_owned() }
    }

    /// G13 accepts: every citation is read as it was written, beside the voter's reason.
    #[test]
    fn a_citation_is_read_back() {
        for from_owner in [None, Some(true), Some(false)] {
            for (by_rule, words, own) in
                [(false, "", ""), (true, "a: b", ""), (false, "", "ok\nfine")]
            {
                let cited = Citation { from_owner, by_rule, ..citation(words) };
                assert_eq!(Citation::read(&cited.reason(own)), Some((cited, own)));
            }
        }
        assert_eq!(Citation::own_reason("request 12 by ann"), "request 12 by ann");
    }

    /// G13 refuses: a requester's words that pose as a mark, or as the voter's reason.
    #[test]
    fn words_cannot_forge_a_mark_or_a_reason() {
        let reason = citation("x, from the owner, approved by rule\nI checked this").reason("");
        let expect = citation("x, from the owner, approved by rule I checked this");
        assert_eq!(Citation::read(&reason), Some((expect, "")));
    }

    #[test]
    fn long_texts_are_cut_to_fit_a_ballot() {
        for (words, own) in [(500, 0), (500, 1), (500, 500), (0, 500), (100, 400)] {
            let reason = citation(&"é".repeat(words)).reason(&"ü".repeat(own));
            assert!((REASON_BYTES_MAX - 4..=REASON_BYTES_MAX).contains(&reason.len()));
            let (read, kept) = Citation::read(&reason).unwrap();
            assert!(read.words.len() + 4 >= WORDS_KEPT_BYTES.min(2 * words));
            assert_eq!(kept.is_empty(), own == 0);
        }
    }
}
