//! The recovery code: a secret key with a checksum, in letters that survive a copy by hand.
//!
//! The code is Crockford's Base32 of the 32 bytes of the key and 5 bytes of checksum, in 12 groups of 5 characters.

use std::sync::LazyLock;

use data_encoding::{Encoding, Specification};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::{
        message::{Message, message, to_message},
        sort::CompactSort,
    },
};
use zeroize::Zeroizing;

use super::{actions::SecretText, copies, ring::Keyring};
use crate::{Client, Result, signing};

const ALPHABET: &str = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const CHECKSUM_BYTES: usize = 5;
const CODE_CHARS: usize = 60;
const GROUP_CHARS: usize = 5;
const GROUP_COUNT: usize = CODE_CHARS / GROUP_CHARS;
/// The most readings of a text that are repaired (choice: a label may pass for the first group, and a remark for the last).
const REPAIR_CANDIDATES_MAX: usize = 3;

/// Characters of the alphabet that look alike in handwriting.
const LOOK_ALIKES: [[u8; 2]; 4] = [*b"5S", *b"2Z", *b"8B", *b"6G"];
/// The most look-alikes whose combinations are tried (choice: 65,536 tries; a code has 15 look-alikes on average).
const LOOK_ALIKES_MAX: usize = 16;

static BASE32: LazyLock<Encoding> = LazyLock::new(|| {
    let mut specification = Specification::new();
    specification.symbols.push_str(ALPHABET);
    specification.encoding().expect("the alphabet has 32 different characters")
});

/// An identity key in a form for paper.
#[non_exhaustive]
pub struct RecoveryCode {
    /// The key's name on this machine.
    pub name: String,
    /// The public key.
    pub key: PublicKey,
    /// The code. Anyone who has it can sign with the key, without a passphrase.
    pub code: SecretText,
}

/// Why a text is not a recovery code. It never contains a part of the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryCodeError {
    Length(usize),
    Checksum,
    Group { number: usize, length: usize },
}

to_message!(RecoveryCodeError);

impl RecoveryCodeError {
    pub fn message(&self) -> Message {
        match self {
            RecoveryCodeError::Length(length) => {
                message!("a recovery code has {CODE_CHARS} letters and digits, but this text has {length}")
                    .step("Enter all 12 groups of the code")
            }
            RecoveryCodeError::Checksum => {
                message!("the recovery code has several wrong characters")
                    .step("Compare each group with your copy")
            }
            RecoveryCodeError::Group { number, length } => {
                message!("group {number} of the recovery code has {length} characters instead of {GROUP_CHARS}")
                    .step("Compare that group with your copy")
            }
        }
    }

    /// Whether the text may be the first lines of a code.
    pub fn is_incomplete(self) -> bool {
        matches!(self, RecoveryCodeError::Length(length) if (GROUP_CHARS..CODE_CHARS).contains(&length))
    }
}

impl Client {
    /// Returns the recovery code of the key with this name, or of the user's only key that is a member. While the user replaces a key, the
    /// default is the new key.
    pub fn recovery_code(&self, name: Option<&str>) -> Result<RecoveryCode> {
        let ring = Keyring::open(self)?;
        let new = self.find_replacing_key().map(|key| key.to_string());
        let chosen = name.map(str::to_owned).or(new).or_else(|| self.sole_member_key_name());
        let secret = signing::unlock_signer(self, chosen.as_deref())?;
        let key = secret.public();
        let stored = ring.find_by_public_key(&key)?;
        copies::stop_reminding(self, key);
        if copies::read_recovery_state(self).replacements.iter().any(|row| row.new == key) {
            self.warn(
                message!("this is the code of your new key, which works only after the members have accepted it")
                    .step("Keep the code of your old key until then"),
            );
        }
        let name = stored.map_or_default(|stored| stored.name);
        self.record_key_backup(std::slice::from_ref(&name));
        Ok(RecoveryCode { name, key, code: format_recovery_code(&secret) })
    }

    /// The user's new key, while she replaces a key that is still in use.
    #[doc(hidden)]
    pub fn find_replacing_key(&self) -> Option<PublicKey> {
        let ring = Keyring::open(self).ok()?;
        let retired = self.retired_keys().keys.pop();
        let in_use =
            retired.filter(|key| ring.find_by_public_key(&key.old).is_ok_and(|old| old.is_some()));
        let new = copies::read_recovery_state(self).replacements.pop().map(|row| row.new);
        new.or(in_use.map(|key| key.new))
    }

    /// The name of the one key that is a member of a club, if the user has several keys.
    pub(super) fn sole_member_key_name(&self) -> Option<String> {
        let (mut keys, _) = Keyring::open(self).and_then(|ring| ring.load_all()).ok()?;
        if keys.len() < 2 {
            return None;
        }

        let mut client = self.new_sharing_connection();
        keys.retain(|key| {
            client.list_clubs_of_key(&key.file.public()).is_ok_and(|clubs| !clubs.is_empty())
        });
        keys.pop().filter(|_| keys.is_empty()).map(|key| key.name)
    }
}

fn checksum(seed: &[u8]) -> Vec<u8> {
    Id::hash(&[b"djdns/1/recovery-code/", seed]).as_bytes()[..CHECKSUM_BYTES].to_vec()
}

pub fn format_recovery_code(key: &SecretKey) -> SecretText {
    let seed = Zeroizing::new(key.seed());
    let bytes = Zeroizing::new([&seed[..], &checksum(&seed[..])[..]].concat());
    let letters = Zeroizing::new(BASE32.encode(&bytes));
    let groups = (0..CODE_CHARS).step_by(GROUP_CHARS).map(|at| &letters[at..at + GROUP_CHARS]);
    Zeroizing::new(groups.collect::<Vec<_>>().join("-"))
}

/// Reads a code that was typed from paper. It may have several lines, and other words around it.
///
/// Case and separators do not matter. The checksum repairs look-alikes, or one wrong, missing, extra or swapped character, or two
/// wrong characters of one group.
pub fn parse_recovery_code(text: &str) -> Result<SecretKey, RecoveryCodeError> {
    let words: Vec<&str> = text
        .split(|letter: char| !letter.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty())
        .collect();

    let mut runs = find_candidate_word_runs(&words);
    if let Some(key) = runs.iter().find_map(|run| decode(&normalize_letters(run))) {
        return Ok(key);
    }

    let is_odd = |word: &&&str| word.len().abs_diff(CODE_CHARS) > 1 && word.len() != GROUP_CHARS;
    runs.sort_compact_by_cached_key(|run| run.iter().filter(is_odd).count());
    runs.truncate(REPAIR_CANDIDATES_MAX);
    for repair in [repair_one_typo, repair_look_alikes, repair_two_typos_in_group] {
        if let Some(key) = runs.iter().find_map(|run| repair(&normalize_letters(run))) {
            return Ok(key);
        }
    }

    let length = words.iter().map(|word| word.len()).sum();
    let error = if runs.is_empty() {
        RecoveryCodeError::Length(length)
    } else {
        RecoveryCodeError::Checksum
    };
    Err(find_wrong_length_group(&words).unwrap_or(error))
}

/// Whether a text has a whole recovery code with the right checksum, in groups or in one word. No typo is repaired.
pub fn contains_recovery_code(text: &[u8]) -> bool {
    let is_code = |words: &[&[u8]]| decode(&normalize_letters(words)).is_some();

    let mut groups: Vec<&[u8]> = Vec::new();
    for word in text.split(|letter| !letter.is_ascii_alphanumeric()) {
        match word.len() {
            0 => {}
            GROUP_CHARS => {
                groups.push(word);
                if groups.last_chunk::<GROUP_COUNT>().is_some_and(|last| is_code(last)) {
                    return true;
                }
            }
            CODE_CHARS if is_code(&[word]) => return true,
            _ => groups.clear(),
        }
    }
    false
}

/// The runs of words that have about the length of a code.
fn find_candidate_word_runs<'a>(words: &'a [&'a str]) -> Vec<&'a [&'a str]> {
    let mut runs = Vec::new();
    for start in 0..words.len() {
        let mut length = 0;
        for (end, word) in words.iter().enumerate().skip(start) {
            length += word.len();
            if length > CODE_CHARS + 1 {
                break;
            }
            if length + 1 >= CODE_CHARS {
                runs.push(&words[start..=end]);
            }
        }
    }
    runs
}

/// The first group with a wrong length, if the text ends with twelve groups of which most have the right length.
fn find_wrong_length_group(words: &[&str]) -> Option<RecoveryCodeError> {
    let groups = words.last_chunk::<GROUP_COUNT>()?;
    let is_wrong = |group: &&str| group.len() != GROUP_CHARS;
    let at = groups.iter().position(is_wrong)?;

    // A label before eleven groups is not a wrong group.
    let is_plausible = groups[at].len().abs_diff(GROUP_CHARS) <= 2
        && (at > 0 || words.len() == GROUP_COUNT)
        && groups.iter().copied().filter(is_wrong).count() < GROUP_COUNT / 2;
    is_plausible.then_some(RecoveryCodeError::Group { number: at + 1, length: groups[at].len() })
}

fn normalize_letters<W: AsRef<[u8]>>(words: &[W]) -> Zeroizing<Vec<u8>> {
    let mut letters = Zeroizing::new(Vec::with_capacity(CODE_CHARS + 1));
    letters.extend(words.iter().flat_map(AsRef::as_ref).map(|letter| {
        match letter.to_ascii_uppercase() {
            b'O' => b'0',
            b'I' | b'L' => b'1',
            b'U' => b'V',
            other => other,
        }
    }));
    letters
}

fn decode(letters: &[u8]) -> Option<SecretKey> {
    let bytes = Zeroizing::new(BASE32.decode(letters).ok()?);
    let (seed, sum) = bytes.split_first_chunk::<32>()?;
    (checksum(seed) == sum).then(|| SecretKey::from_seed(seed))
}

fn repair_one_typo(letters: &[u8]) -> Option<SecretKey> {
    let replacing = |at: usize, count: usize, new: &[u8]| {
        let edited = Zeroizing::new([&letters[..at], new, letters.get(at + count..)?].concat());
        decode(&edited)
    };
    (0..=letters.len()).find_map(|at| {
        let swapped = || replacing(at, 2, &[*letters.get(at + 1)?, letters[at]]);
        let with = |letter: u8| replacing(at, 1, &[letter]).or_else(|| replacing(at, 0, &[letter]));
        replacing(at, 1, &[]).or_else(swapped).or_else(|| ALPHABET.bytes().find_map(with))
    })
}

fn repair_two_typos_in_group(letters: &[u8]) -> Option<SecretKey> {
    if letters.len() != CODE_CHARS {
        return None;
    }

    let mut edited = Zeroizing::new(letters.to_vec());
    for first in 0..CODE_CHARS {
        for second in first + 1..(first + 1).next_multiple_of(GROUP_CHARS) {
            for one in ALPHABET.bytes() {
                for other in ALPHABET.bytes() {
                    edited[first] = one;
                    edited[second] = other;
                    if let Some(key) = decode(&edited) {
                        return Some(key);
                    }
                }
            }
            edited.copy_from_slice(letters);
        }
    }
    None
}

/// Tries each selection of the pairs, because all pairs together often have too many places.
fn repair_look_alikes(letters: &[u8]) -> Option<SecretKey> {
    (1..1_usize << LOOK_ALIKES.len()).find_map(|selection| {
        let selected = LOOK_ALIKES.iter().enumerate().filter(|(n, _)| (selection >> n) & 1 == 1);
        let pairs: Vec<[u8; 2]> = selected.map(|(_, pair)| *pair).collect();
        try_look_alike_pairs(letters, &pairs)
    })
}

fn try_look_alike_pairs(letters: &[u8], pairs: &[[u8; 2]]) -> Option<SecretKey> {
    let places = letters
        .iter()
        .enumerate()
        .filter_map(|(at, letter)| Some((at, *pairs.iter().find(|pair| pair.contains(letter))?)));
    let places: Vec<(usize, [u8; 2])> = places.take(LOOK_ALIKES_MAX).collect();
    let mut edited = Zeroizing::new(letters.to_vec());
    (0..1_usize << places.len()).find_map(|choices| {
        for (bit, (at, pair)) in places.iter().enumerate() {
            edited[*at] = pair[(choices >> bit) & 1];
        }
        decode(&edited)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const CODE: &str = "00JMM-VWMQ7-F06A2-DEABV-SR865-D87B6-NZWG4-JWMVR-KQ1EE-31HAS-XYBK4-CMXYG";

    fn key() -> SecretKey {
        SecretKey::from_seed(&std::array::from_fn(|n| (n as u8).wrapping_mul(37)))
    }

    fn check(text: &str) {
        assert_eq!(parse_recovery_code(text).map(|key| key.public()), Ok(key().public()), "{text}");
    }

    /// Codes on paper depend on this form.
    #[test]
    fn the_form_of_a_code_is_frozen() {
        assert_eq!(*format_recovery_code(&key()), CODE);
        check(CODE);
    }

    #[test]
    fn a_copy_by_hand_is_read() {
        check(&CODE.to_lowercase().replace('-', " \r\n"));
        check(&CODE.replace('0', "O").replace('1', "l").replace('V', "u").replace('-', "–"));
        check(&CODE.replace('5', "S").replace('Z', "2").replace('B', "8"));
        check(&format!("djdns recovery code\n\n{CODE}\n\nKeep it secret.\n"));
        check(&format!("My recovery code: {}\n{} (keep it)", &CODE[..36], &CODE[36..]));
        check(&format!("Code: {}", CODE.replace('G', "6")));
        check(&CODE.replace("SR865", "XR8X5"));
    }

    #[test]
    fn one_slip_is_repaired() {
        let plain = CODE.replace('-', "");
        for at in [0, 31, CODE_CHARS - 2] {
            let (head, tail) = plain.split_at(at);
            check(&format!("{head}{}", &tail[1..]));
            check(&format!("{head}X{tail}"));
            check(&format!("{head}X{}", &tail[1..]));
            check(&format!("{head}{}{}{}", &tail[1..2], &tail[..1], &tail[2..]));
        }
        check(&plain[..CODE_CHARS - 1]);
    }

    #[test]
    fn more_mistakes_are_refused() {
        let error = |text: &str| parse_recovery_code(text).err();
        assert_eq!(error(""), Some(RecoveryCodeError::Length(0)));
        assert_eq!(error(&CODE[6..]), Some(RecoveryCodeError::Length(55)));
        assert_eq!(error(&format!("XXXXX{}", &CODE[5..])), Some(RecoveryCodeError::Checksum));
        let short_group = error(&CODE.replace("F06A2", "F06"));
        assert_eq!(short_group, Some(RecoveryCodeError::Group { number: 3, length: 3 }));
    }
}
