//! The data of a TAGS record (C4): what TRACK and ALBUM records cannot hold, such as numbers, artists and genres.
//!
//! Released nodes accept any octets for this type, so malformed data is valid and means nothing.

use super::web::{read_strings, write_strings};

/// The data of a TAGS record. Wire form: character-strings (RFC 1035 section 3.3), the subject and then each `key=value`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TagsRecord {
    /// The track that the tags describe. Empty: every track of the entry.
    pub subject: String,
    /// Keys and values. A key can occur several times.
    pub tags: Vec<(String, String)>,
}

impl TagsRecord {
    /// Reads the data of a TAGS record. `None` if it is malformed.
    pub(crate) fn read(rdata: &[u8]) -> Option<TagsRecord> {
        let strings = read_strings(rdata)?;
        let (subject, tags) = strings.split_first()?;
        let tag = |text: &&str| text.split_once('=').map(|(key, value)| (key.into(), value.into()));
        let tags = tags.iter().map(tag).collect::<Option<_>>()?;
        Some(TagsRecord { subject: (*subject).to_owned(), tags })
    }

    /// The record's data. Texts are cut to the 255 octets that a string has.
    pub(crate) fn to_rdata(&self) -> Vec<u8> {
        let tags = self.tags.iter().map(|(key, value)| format!("{key}={value}"));
        let mut strings: Vec<String> = [self.subject.clone()].into_iter().chain(tags).collect();
        for string in &mut strings {
            string.truncate(string.floor_char_boundary(usize::from(u8::MAX)));
        }
        write_strings(&strings)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::page::{
        name::Name,
        rdata::{self, Style},
        record::RecordType,
    };

    #[test]
    fn tags_records_round_trip() {
        let tags = [("artist", "Björk"), ("artist", "a=b \"c\""), ("later", "")];
        let tags = tags.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        let record = TagsRecord { subject: String::new(), tags };
        let data = record.to_rdata();
        assert_eq!(TagsRecord::read(&data), Some(record));
        let mut text = String::new();
        rdata::write_text(RecordType::TAGS, &data, Style::Mnemonic, &mut text);
        assert_eq!(rdata::parse_text(RecordType::TAGS, &text, &Name::root()), Ok(data), "{text}");
    }

    /// C4 refuses: malformed TAGS data is valid in a page, and describes no track.
    #[test]
    fn malformed_tags_data_is_valid_and_ignored() {
        for data in [&b""[..], b"\x09x", b"\x00\x05genre", b"\x00\x03a=\xff"] {
            assert_eq!(rdata::check(RecordType::TAGS, data), Ok(()));
            assert_eq!(TagsRecord::read(data), None);
        }
    }
}
