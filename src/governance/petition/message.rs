//! The message of a request for records: its author's words, and the marks that her program adds (G13).
//!
//! Only this module knows how the marks are spelt. Inboxes hold these spellings, so they must not change. Each part may be missing:
//!
//! ```text
//! [zone-file] WORDS part:2/3:DIGEST edit:1+0.2,16t
//! ```

use djdns_page::{delta::find_record_set, entry::RecordSet, record::RecordType};

use super::{
    Petition, PetitionBody,
    edit::{Edit, RecordSetEdit},
};
use crate::words::{self, ESCAPE_BYTES, TextTooLong};

/// The most names in one request (choice: a site with mail and a few services, and their record of the owner).
pub const PARTS_MAX: usize = 16;
/// The same for a whole zone file, whose author gets no names (choice: as many as a member can propose with the default slots).
pub const ZONE_PARTS_MAX: usize = 255;

const ZONE_FILE_MARK: &str = "[zone-file]";
const PART_PREFIX: &str = "part:";
const EDIT_PREFIX: &str = "edit:";

/// The bytes that [`write_head`] may add to words.
pub(crate) const HEAD_MARK_BYTES_MAX: usize = ZONE_FILE_MARK.len() + " ".len() + ESCAPE_BYTES;

/// The message of one petition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RequestMessage {
    /// What the author has typed for the moderators.
    pub words: String,
    /// The request brings the page in line with a zone file. Its author becomes no owner, and her next such request replaces it.
    pub is_zone_file: bool,
    /// `None` if the petition is a whole request. A part has an edit.
    pub part: Option<PartMarker>,
    /// `None` in a petition of version 0.3.
    pub edit: Option<Edit>,
}

/// The place of a petition in a request of several petitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartMarker {
    /// From 1.
    pub number: usize,
    pub count: usize,
    /// Of all parts.
    pub(super) digest: u128,
}

impl RequestMessage {
    /// Words without marks.
    pub fn new(words: &str) -> RequestMessage {
        RequestMessage { words: words.to_owned(), ..RequestMessage::default() }
    }

    /// Takes the text of a petition apart. Whatever is not a well-formed mark is words.
    pub fn read(asking: &PetitionBody) -> RequestMessage {
        let (head, part, edit) = split_tail(asking);
        let (words, is_zone_file) = read_head(head);
        RequestMessage { words: words.to_owned(), is_zone_file, part, edit }
    }

    /// The text to sign.
    ///
    /// # Errors
    /// If the words and the marks do not fit into a petition.
    pub fn write(&self) -> Result<String, TextTooLong> {
        let head = write_head(&self.words, self.is_zone_file);
        let part = self.part.map_or_default(write_part);
        let edit = self.edit.as_ref().map_or_default(write_edit);
        words::check_signed_length(join_words(&[&head, &part, &edit]), &self.words)
    }
}

impl Petition {
    pub fn message(&self) -> RequestMessage {
        RequestMessage::read(self.asking())
    }
}

/// The *head* of a petition's text, which all parts of a request share, and the marks after it.
pub(super) fn split_tail(asking: &PetitionBody) -> (&str, Option<PartMarker>, Option<Edit>) {
    let (rest, last) = split_last_word(&asking.words);
    let Some(edit) = read_edit(last, &asking.sets) else { return (&asking.words, None, None) };

    let (head, last) = split_last_word(rest);
    let parts_max = if head.starts_with(ZONE_FILE_MARK) { ZONE_PARTS_MAX } else { PARTS_MAX };
    let part = read_part(last).filter(|part| part.count <= parts_max);
    (if part.is_some() { head } else { rest }, part, Some(edit))
}

/// The words in a head, and whether it marks a zone file.
pub(crate) fn read_head(head: &str) -> (&str, bool) {
    let after_mark = head.strip_prefix(ZONE_FILE_MARK);
    let text = after_mark.map_or(head, |rest| rest.strip_prefix(' ').unwrap_or(rest));
    (words::unescape(text, is_mark_like), after_mark.is_some())
}

pub(crate) fn write_head(words: &str, is_zone_file: bool) -> String {
    let mark = if is_zone_file { ZONE_FILE_MARK } else { "" };
    join_words(&[mark, &words::escape(words, is_mark_like)])
}

/// Whether a reader could take a part of these words for a mark, alone or beside other marks.
fn is_mark_like(words: &str) -> bool {
    let (_, last) = split_last_word(words);
    words.starts_with(ZONE_FILE_MARK)
        || last.starts_with(PART_PREFIX)
        || last.starts_with(EDIT_PREFIX)
}

fn split_last_word(text: &str) -> (&str, &str) {
    text.rsplit_once(' ').unwrap_or(("", text))
}

fn join_words(words: &[&str]) -> String {
    let present: Vec<&str> = words.iter().copied().filter(|word| !word.is_empty()).collect();
    present.join(" ")
}

fn read_part(word: &str) -> Option<PartMarker> {
    let (place, digest) = word.strip_prefix(PART_PREFIX)?.split_once(':')?;
    let (number, count) = place.split_once('/')?;
    let number = number.parse().ok()?;
    let count = count.parse().ok()?;
    let part = PartMarker { number, count, digest: u128::from_str_radix(digest, 16).ok()? };
    let is_in_range = count >= 2 && (1..=count).contains(&number);
    (is_in_range && write_part(part) == word).then_some(part)
}

fn write_part(PartMarker { number, count, digest }: PartMarker) -> String {
    format!("{PART_PREFIX}{number}/{count}:{digest:032x}")
}

/// `asked` are the record sets of the petition.
fn read_edit(word: &str, asked: &[RecordSet]) -> Option<Edit> {
    let step = |text: &str| {
        let (head, added) = text.split_once('+').map_or((text, None), |(a, b)| (a, Some(b)));
        let rtype = RecordType(head.strip_suffix('t').unwrap_or(head).parse().ok()?);
        let added = match added {
            None => None,
            Some(list) => {
                let count = find_record_set(asked, rtype)?.rdata.len();
                let position = |n: &str| n.parse().ok().filter(|n| *n < count);
                Some(list.split_terminator('.').map(position).collect::<Option<_>>()?)
            }
        };
        Some(RecordSetEdit { rtype, added, sets_ttl: head.ends_with('t') })
    };
    let steps: Vec<RecordSetEdit> =
        word.strip_prefix(EDIT_PREFIX)?.split(',').map(step).collect::<Option<_>>()?;
    steps.is_sorted_by(|a, b| a.rtype < b.rtype).then_some(Edit(steps))
}

/// An edit that changes nothing has no mark.
pub(super) fn write_edit(edit: &Edit) -> String {
    let mut word = String::new();
    for RecordSetEdit { rtype, added, sets_ttl } in &edit.0 {
        let before = if word.is_empty() { EDIT_PREFIX } else { "," };
        let ttl = if *sets_ttl { "t" } else { "" };
        word += &format!("{before}{}{ttl}", rtype.0);

        if let Some(added) = added {
            let added: Vec<String> = added.iter().map(usize::to_string).collect();
            word += &format!("+{}", added.join("."));
        }
    }
    word
}

#[cfg(test)]
mod tests {
    use djdns_base::key::RawKey;
    use djdns_page::{entry::Rdata, name::Owner};
    use proptest::{collection::vec, option, prelude::*};

    use super::*;
    use crate::{limits::REASON_BYTES_MAX, words::any_words};

    /// Reads the text of a petition for three addresses.
    fn read(text: &str) -> RequestMessage {
        let rdata = (1..=3).map(|n| Rdata([192, 0, 2, n].into())).collect();
        RequestMessage::read(&PetitionBody {
            author: RawKey([0; 32]),
            owner: Owner::from_wire(b"\x04shop").unwrap(),
            sets: vec![RecordSet { rtype: RecordType::A, ttl: 60, rdata }],
            created: 0,
            words: text.to_owned(),
        })
    }

    fn edit(added: Option<Vec<usize>>, sets_ttl: bool, deletes_text: bool) -> Edit {
        let deletion = RecordSetEdit { rtype: RecordType::TXT, added: None, sets_ttl: false };
        let mut steps = vec![RecordSetEdit { rtype: RecordType::A, added, sets_ttl }];
        steps.extend(deletes_text.then_some(deletion));
        Edit(steps)
    }

    fn any_tail() -> impl Strategy<Value = (Option<PartMarker>, Edit)> {
        let part = (1..=2_usize, 2..=PARTS_MAX, any::<u128>())
            .prop_map(|(number, count, digest)| PartMarker { number, count, digest });
        let edits = (option::of(vec(0..3_usize, 0..3)), any::<bool>(), any::<bool>())
            .prop_map(|(added, sets_ttl, deletes_text)| edit(added, sets_ttl, deletes_text));
        (option::of(part), edits)
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2000))]

        /// G13 accepts: any words with any marks.
        #[test]
        fn a_message_is_read_as_it_was_written(
            words in any_words(),
            is_zone_file in any::<bool>(),
            tail in option::of(any_tail()),
        ) {
            let (part, edit) = tail.unzip();
            let message = RequestMessage { words, is_zone_file, part: part.flatten(), edit };
            prop_assert_eq!(read(&message.write().unwrap()), message);
        }
    }

    #[test]
    fn the_spellings_of_earlier_releases_stay() {
        let signed = format!("[zone-file] commit 7 part:2/200:{:032x} edit:1t+0.2,16", 0xab);
        let message = RequestMessage {
            words: "commit 7".to_owned(),
            is_zone_file: true,
            part: Some(PartMarker { number: 2, count: 200, digest: 0xab }),
            edit: Some(edit(Some(vec![0, 2]), true, true)),
        };
        assert_eq!(read(&signed), message);
        assert_eq!(message.write().unwrap(), signed);
    }

    #[test]
    fn a_malformed_mark_is_words() {
        for text in
            ["edit:", "edit:x", "edit:1+3", "edit:16+0", "edit:16,1", "edit:1,1", "edit:1 please"]
        {
            assert_eq!(read(text), RequestMessage::new(text));
        }
        for place in ["0/2", "3/2", "1/1", "1/17", "01/2", "1"] {
            let words = format!("part:{place}:{:032x}", 0);
            let message = read(&format!("{words} edit:1"));
            assert_eq!((message.words, message.part), (words, None));
        }
    }

    #[test]
    fn a_message_without_room_for_its_edit_is_refused() {
        let words = "x".repeat(REASON_BYTES_MAX);
        let message =
            RequestMessage { edit: Some(edit(None, false, false)), ..RequestMessage::new(&words) };
        assert_eq!(message.write(), Err(TextTooLong::Words { bytes: 1000, max: 993 }));
    }
}
