//! The known seal, from which a new node proves all later seals of a page (T9).
//!
//! The genesis gives the founders their power for ever. So a node that knows only the genesis cannot tell the page's history
//! from a history that a removed founder has signed.

use std::{fmt, str::FromStr};

use djdns_base::{id::Id, util::pasted};
use djdns_page::{
    Roll,
    entry::RecordSet,
    limits::PAGE_BEACONS_MAX,
    record::{PageLink, RecordType},
};
use serde::{Deserialize, Serialize};

use super::{
    Governance,
    chain::{ChainProof, TrustedSeal},
    seal::Seal,
    statement::Statement,
};
use crate::limits::BASIS_POINTS;

/// Marks a known seal in an invitation or a link.
const PREFIX: &str = "SEAL:";
/// The longest height, a colon and an id.
const TEXT_BYTES_MAX: usize = 20 + 1 + 64;

/// The height and the id of a seal. Its text is `HEIGHT:SEAL`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownSeal {
    pub height: u64,
    pub id: Id,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a known seal is HEIGHT:SEAL, with a height from 1 and all 64 digits of the seal's id")]
pub struct ParseKnownSealError;

/// How a stored copy of a page relates to a known seal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KnownSealAgreement {
    /// The copy's newest seal is proved from the known seal.
    Agrees,
    /// A peer has proved the known seal, and the copy has not reached its height.
    Behind,
    /// A peer has proved the known seal, and the copy has another history.
    Contradicts,
    /// No source has proved the known seal.
    Unproved,
}

impl KnownSeal {
    pub fn of(seal: &Seal) -> KnownSeal {
        KnownSeal { height: seal.height, id: seal.id() }
    }

    /// The word in an invitation or a link. Capitals take less space in a QR code.
    pub fn word(self) -> String {
        format!("{PREFIX}{self}").to_ascii_uppercase()
    }

    pub fn from_word(word: &str) -> Option<KnownSeal> {
        word.strip_prefix(PREFIX)?.parse().ok()
    }

    /// Finds the known seal in a pasted invitation.
    ///
    /// # Errors
    /// If the word is cut off. To ignore it would remove the protection in silence.
    pub fn find(text: &str) -> Result<Option<KnownSeal>, ParseKnownSealError> {
        let mut result = Ok(None);
        for candidate in pasted::candidates(text, PREFIX, TEXT_BYTES_MAX) {
            if let Ok(known) = candidate.parse() {
                return Ok(Some(known));
            }
            if candidate.starts_with(|letter: char| letter.is_ascii_digit()) {
                result = Err(ParseKnownSealError);
            }
        }
        result
    }

    /// The first known seal among the texts of a link.
    pub fn in_link(texts: &[String]) -> Option<KnownSeal> {
        texts.iter().find_map(|text| KnownSeal::from_word(text))
    }

    /// The known seal of the link among the records of a name.
    pub fn from_entry(sets: &[RecordSet]) -> Option<KnownSeal> {
        KnownSeal::in_link(&find_link(sets)?.beacons)
    }

    /// Makes this the known seal of a link. In a full link it replaces the last beacon.
    pub fn write_to(self, link: &mut PageLink) {
        link.beacons.retain(|text| KnownSeal::from_word(text).is_none());
        link.beacons.truncate(PAGE_BEACONS_MAX - 1);
        link.beacons.push(self.word());
    }

    /// The position of this seal among the rungs of a ladder.
    pub fn position_in(self, ladder: &[ChainProof]) -> Option<usize> {
        ladder.iter().position(|proof| KnownSeal::of(&proof.seal) == self)
    }

    /// Whether this seal is a rung of the ladder, and each later rung is proved from the rung before it.
    ///
    /// To find the seal among the ancestors would not be enough, because any key can sign a seal on top of it.
    pub fn proves(self, ladder: &[ChainProof]) -> bool {
        let Some(position) = self.position_in(ladder) else { return false };
        let start = TrustedSeal::seal(&ladder[position].seal);

        ladder[position + 1..].iter().try_fold(start, |known, proof| proof.check(&known)).is_ok()
    }
}

/// The link among the records of a name.
pub fn find_link(sets: &[RecordSet]) -> Option<PageLink> {
    let set = sets.iter().find(|set| set.rtype == RecordType::PAGE)?;
    PageLink::from_rdata(&set.rdata.first()?.0)
}

/// The new known seal of a link, if nothing else differs between two versions of its entry.
pub fn find_seal_only_change(before: &[RecordSet], after: &[RecordSet]) -> Option<KnownSeal> {
    let mut link = find_link(before)?;
    let new = KnownSeal::from_entry(after)?;
    if KnownSeal::in_link(&link.beacons) == Some(new) {
        return None;
    }

    new.write_to(&mut link);
    let mut expected = before.to_vec();
    let set = expected.iter_mut().find(|set| set.rtype == RecordType::PAGE)?;
    set.rdata.first_mut()?.0 = link.to_rdata()?.into();
    (expected == after).then_some(new)
}

/// Whether the shares of the power that have been lost since an earlier seal are enough to sign a history from that seal. `roll`
/// has its seats, at least the seats that have changed.
pub fn has_former_quorum(roll: &Roll, page: &Governance) -> bool {
    let mut shares = KeptShares::new(roll, page.page().roster().total());
    let shown: u64 = roll.seats.values().map(|seat| u64::from(seat.power)).sum();
    shares.keep_unchanged(roll.total.saturating_sub(shown));

    for (key, then) in &roll.seats {
        if !shares.is_quorum_lost() {
            break;
        }
        let now = page.page().seat(key).filter(|now| now.joined_by == then.joined_by);

        // A machine that has left the page may still have its node key.
        let presence = then.presence.as_deref().and_then(|bytes| Statement::reopen(bytes).ok());
        let node = presence.and_then(|presence| presence.as_presence()?.node());
        let has_left = node.is_some_and(|node| !page.seating().includes_node(&node));

        let kept = now.filter(|_| !has_left).map_or(0, |now| now.power);
        shares.keep(then.power.into(), kept.into());
    }
    shares.is_quorum_lost()
}

/// Adds up the shares of the power that the seats of an earlier seal have kept.
///
/// Growth takes a share away as a removal does: a founder who has admitted nine friends still signs alone under her first seal.
pub(super) struct KeptShares {
    track2_bp: u128,
    old_total: u128,
    /// Never less than the old total, so that the removal of one seat cannot make up for the loss of another.
    new_total: u128,
    /// In parts of `old_total * new_total`, which needs no rounding.
    kept: u128,
}

impl KeptShares {
    pub(super) fn new(then: &Roll, new_total: u64) -> KeptShares {
        KeptShares {
            track2_bp: then.parameters.track2_bp.into(),
            old_total: then.total.into(),
            new_total: new_total.max(then.total).into(),
            kept: 0,
        }
    }

    /// Counts a seat with the smaller of its two shares.
    fn keep(&mut self, old_power: u64, new_power: u64) {
        let old_share = u128::from(old_power) * self.new_total;
        let new_share = u128::from(new_power) * self.old_total;
        self.kept += old_share.min(new_share);
    }

    /// Counts seats that have the same power as before.
    pub(super) fn keep_unchanged(&mut self, power: u64) {
        self.keep(power, power);
    }

    /// Whether all that is not counted as kept reaches the threshold of a seal.
    pub(super) fn is_quorum_lost(&self) -> bool {
        let whole = self.old_total * self.new_total;
        whole.saturating_sub(self.kept) * u128::from(BASIS_POINTS) >= whole * self.track2_bp
    }
}

impl fmt::Display for KnownSeal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.height, self.id)
    }
}

impl FromStr for KnownSeal {
    type Err = ParseKnownSealError;

    fn from_str(text: &str) -> Result<KnownSeal, ParseKnownSealError> {
        let (height, id) = text.split_once(':').ok_or(ParseKnownSealError)?;
        let height = height.parse().ok().filter(|height| *height > 0).ok_or(ParseKnownSealError)?;
        let id = Id::from_hex(&id.to_ascii_lowercase()).ok_or(ParseKnownSealError)?;

        Ok(KnownSeal { height, id })
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::{PublicKey, SecretKey};
    use djdns_page::{
        Page,
        genesis::{Parameters, RawGenesis},
        name::Name,
        roster_rows,
    };

    use super::*;

    fn example(height: u64) -> KnownSeal {
        KnownSeal { height, id: Id::hash(&[b"seal"]) }
    }

    #[test]
    fn the_word_survives_mail_and_chat() {
        for text in crate::pasted_forms::list_forms(&example(12).word()) {
            let line = format!("DJDNS:OURCLUB/AAAA {text} see you");
            assert_eq!(KnownSeal::find(&line), Ok(Some(example(12))), "{line}");
        }
        assert_eq!(KnownSeal::find("the seal: none. DJDNS:OURCLUB/AAAA"), Ok(None));
    }

    #[test]
    fn a_cut_word_is_refused() {
        let word = example(12).word();
        for end in PREFIX.len() + 1..word.len() {
            assert_eq!(KnownSeal::find(&word[..end]), Err(ParseKnownSealError), "{end}");
        }
        assert!(KnownSeal::find(&example(0).word()).is_err());
    }

    #[test]
    fn a_new_seal_may_bring_no_other_change() {
        let entry = |page, ttl, beacons: &[&str]| {
            let link = PageLink {
                page,
                beacons: beacons.iter().map(|&beacon| beacon.to_owned()).collect(),
            };
            let rdata = vec![djdns_page::entry::Rdata(link.to_rdata().unwrap().into())];
            [RecordSet { rtype: RecordType::PAGE, ttl, rdata }]
        };
        let [old, new] = [1, 2].map(|height| example(height).word());
        let before = entry(Id::ZERO, 60, &["host", &old]);
        let after = entry(Id::ZERO, 60, &["host", &new]);

        assert_eq!(find_seal_only_change(&before, &after), Some(example(2)));
        assert_eq!(
            find_seal_only_change(&entry(Id::ZERO, 60, &["host"]), &after),
            Some(example(2))
        );
        for other in [
            before.clone(),
            entry(Id::ZERO, 60, &["host"]),
            entry(Id::ZERO, 60, &["other host", &new]),
            entry(Id::ZERO, 1, &["host", &new]),
            entry(Id::hash(&[b"other page"]), 60, &["host", &new]),
        ] {
            assert_eq!(find_seal_only_change(&before, &other), None);
        }
    }

    #[test]
    fn a_link_has_one_known_seal() {
        let mut link = PageLink { page: Id::ZERO, beacons: vec!["x".to_owned(); PAGE_BEACONS_MAX] };
        example(1).write_to(&mut link);
        example(2).write_to(&mut link);

        assert_eq!(KnownSeal::in_link(&link.beacons), Some(example(2)));
        assert!(link.to_rdata().is_some());
    }

    fn members(count: usize) -> Vec<PublicKey> {
        let seed = |n: usize| Id::hash(&[&n.to_be_bytes()]);
        (0..count).map(|n| SecretKey::from_seed(seed(n).as_bytes()).public()).collect()
    }

    fn page(members: &[PublicKey], powers: &[u32]) -> Governance {
        let roster = roster_rows(members.iter().copied().zip(powers.iter().copied()));
        let name = Name::parse("town").unwrap();
        let genesis = RawGenesis::new(name, roster, Parameters::default(), 1, Id::ZERO);
        Governance::new(Page::found(genesis, []).unwrap().0)
    }

    /// Whether a link needs a newer seal after the powers of the first members have changed like this.
    fn is_outdated(before: &[u32], after: &[u32]) -> bool {
        let members = members(before.len().max(after.len()));
        let roll = Roll::from_genesis(page(&members, before).page().genesis());
        has_former_quorum(&roll, &page(&members, after))
    }

    /// T9 refuses: a seal under which one of four equal members signs alone.
    #[test]
    fn one_founder_is_outgrown_at_four_members() {
        let outdated = [1, 2, 3, 4, 10].map(|count| is_outdated(&[1], &vec![1; count]));
        assert_eq!(outdated, [false, false, false, true, true]);
    }

    #[test]
    fn only_a_smaller_share_is_a_loss() {
        assert!(!is_outdated(&[1, 1], &[100, 100]));
        assert!(!is_outdated(&[1], &[100, 1, 1, 1, 1]));
        assert!(is_outdated(&[1], &[1, 3]));

        // The members who stay gain shares, and the removed keys still have theirs under the old seal.
        assert!(!is_outdated(&[1; 10], &[1; 4]));
        assert!(is_outdated(&[1; 10], &[1; 3]));
        assert!(is_outdated(&[1; 10], &[9; 3]));
    }

    #[test]
    fn growth_from_20_to_3000_asks_four_times() {
        let founded = Roll::from_genesis(page(&members(20), &[1; 20]).page().genesis());
        let mut linked = Roll { seats: std::collections::BTreeMap::new(), ..founded };

        let mut asked_at = Vec::new();
        for total in 20..=3000 {
            let mut shares = KeptShares::new(&linked, total);
            shares.keep_unchanged(linked.total);
            if shares.is_quorum_lost() {
                asked_at.push(total);
                linked.total = total;
            }
        }
        assert_eq!(asked_at, [67, 224, 747, 2490]);
    }

    #[test]
    fn the_seats_that_a_roll_omits_lose_shares_too() {
        let members = members(67);
        let mut roll = Roll::from_genesis(page(&members, &[1; 20]).page().genesis());
        roll.seats.clear();

        assert!(!has_former_quorum(&roll, &page(&members, &[1; 66])));
        assert!(has_former_quorum(&roll, &page(&members, &[1; 67])));
    }
}
