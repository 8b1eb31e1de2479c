//! The citation of a request in the reason of a ballot: who asked, her words, and whether a rule voted (G13).
//!
//! Petitions are no part of a page, so this is how every voter and the history learn of them. A citation is the voter's claim.

use djdns_base::{id::Id, key::PublicKey};

use super::{Petition, request::PetitionText};
use crate::{ballot, limits::REASON_BYTES_MAX};

const CITATION_PREFIX: &str = "request ";
const REQUESTER_SEPARATOR: &str = " by ";
const FROM_OWNER_MARK: &str = ", from the owner";
const NOT_FROM_OWNER_MARK: &str = ", not from the owner";
const BY_RULE_MARK: &str = ", approved by rule";
const TRUNCATION_MARK: &str = "…";

/// Bytes of the requester's words that a long reason of the voter leaves (choice: a few sentences).
const REQUESTER_TEXT_BYTES_MIN: usize = 300;

/// A voter's statement that the operations of a ballot carry out a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestCitation {
    /// The id of the request's first petition.
    pub request: Id,
    pub requester: PublicKey,
    /// Whether the requester owns the name. `None` if the name has no owner.
    pub from_owner: Option<bool>,
    /// Whether the voter's machine cast the ballot without a person.
    pub by_rule: bool,
    pub words: String,
}

impl RequestCitation {
    /// Cites a request for a name without an owner, for a person's ballot.
    pub fn from_petition(petition: &Petition) -> RequestCitation {
        RequestCitation {
            request: petition.id(),
            requester: petition.author(),
            from_owner: None,
            by_rule: false,
            words: PetitionText::parse(petition.asking()).message.to_owned(),
        }
    }

    /// The reason of a ballot: the citation on one line, and then the voter's own reason. Both texts are cut to fit.
    pub fn format_ballot_reason(&self, own: &str) -> String {
        let standing =
            self.from_owner.map_or("", |is| if is { FROM_OWNER_MARK } else { NOT_FROM_OWNER_MARK });
        let rule = if self.by_rule { BY_RULE_MARK } else { "" };
        let mut reason = format!(
            "{CITATION_PREFIX}{}{REQUESTER_SEPARATOR}{}{standing}{rule}",
            self.request, self.requester
        );
        if !self.words.is_empty() {
            let room = REASON_BYTES_MAX - reason.len() - ": \n".len();
            let room = room.saturating_sub(own.len()).max(REQUESTER_TEXT_BYTES_MIN);
            reason += &format!(": {}", truncate_text(&self.words.replace('\n', " "), room));
        }
        if !own.is_empty() {
            reason += &format!("\n{}", truncate_text(own, REASON_BYTES_MAX - reason.len() - 1));
        }
        reason
    }

    /// The citation in a ballot's reason, and the voter's own reason.
    pub fn parse_ballot_reason(reason: &str) -> Option<(RequestCitation, &str)> {
        let (line, own) = reason.split_once('\n').unwrap_or((reason, ""));
        let (head, words) = line.split_once(": ").unwrap_or((line, ""));
        let (request, rest) =
            head.strip_prefix(CITATION_PREFIX)?.split_once(REQUESTER_SEPARATOR)?;
        let (rest, by_rule) =
            rest.strip_suffix(BY_RULE_MARK).map_or((rest, false), |rest| (rest, true));
        let marked = |mark, is| rest.strip_suffix(mark).map(|key| (key, Some(is)));
        let (key, from_owner) = marked(FROM_OWNER_MARK, true)
            .or(marked(NOT_FROM_OWNER_MARK, false))
            .unwrap_or((rest, None));
        let request = Id::from_hex(request)?;
        let requester = PublicKey::parse(key).ok()?;
        Some((
            RequestCitation { request, requester, from_owner, by_rule, words: words.to_owned() },
            own,
        ))
    }

    /// A ballot's reason without its citation, or the mark of a co-author.
    pub fn strip_from_reason(reason: &str) -> &str {
        RequestCitation::parse_ballot_reason(reason)
            .map_or(ballot::strip_reason_marks(reason), |(_, own)| own)
    }
}

fn truncate_text(text: &str, bytes: usize) -> String {
    if text.len() <= bytes {
        return text.to_owned();
    }
    format!(
        "{}{TRUNCATION_MARK}",
        &text[..text.floor_char_boundary(bytes.saturating_sub(TRUNCATION_MARK.len()))]
    )
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn citation(words: &str) -> RequestCitation {
        let request = Id::hash(&[b"r"]);
        let requester = SecretKey::from_seed(&[9; 32]).public();
        RequestCitation {
            request,
            requester,
            from_owner: None,
            by_rule: false,
            words: words.to_owned(),
        }
    }

    /// G13 accepts: every citation is read as it was written, beside the voter's reason.
    #[test]
    fn a_citation_is_read_back() {
        for from_owner in [None, Some(true), Some(false)] {
            for (by_rule, words, own) in
                [(false, "", ""), (true, "a: b", ""), (false, "", "ok\nfine")]
            {
                let cited = RequestCitation { from_owner, by_rule, ..citation(words) };
                assert_eq!(
                    RequestCitation::parse_ballot_reason(&cited.format_ballot_reason(own)),
                    Some((cited, own))
                );
            }
        }
        assert_eq!(RequestCitation::strip_from_reason("request 12 by ann"), "request 12 by ann");
    }

    /// G13 refuses: a requester's words that pose as a mark, or as the voter's reason.
    #[test]
    fn words_cannot_forge_a_mark_or_a_reason() {
        let reason = citation("x, from the owner, approved by rule\nI checked this")
            .format_ballot_reason("");
        let expect = citation("x, from the owner, approved by rule I checked this");
        assert_eq!(RequestCitation::parse_ballot_reason(&reason), Some((expect, "")));
    }

    #[test]
    fn long_texts_are_cut_to_fit_a_ballot() {
        for (words, own) in [(500, 0), (500, 1), (500, 500), (0, 500), (100, 400)] {
            let reason = citation(&"é".repeat(words)).format_ballot_reason(&"ü".repeat(own));
            assert!((REASON_BYTES_MAX - 4..=REASON_BYTES_MAX).contains(&reason.len()));
            let (read, kept) = RequestCitation::parse_ballot_reason(&reason).unwrap();
            assert!(read.words.len() + 4 >= REQUESTER_TEXT_BYTES_MIN.min(2 * words));
            assert_eq!(kept.is_empty(), own == 0);
        }
    }
}
