//! The data of a TAGS record (C4): what TRACK and ALBUM records cannot hold, such as numbers, artists and genres.
//!
//! Nodes accept any octets for this type, so malformed data is valid and means nothing.

use super::web::{read_strings, write_strings};

/// The data of a TAGS record. Wire form: character-strings (RFC 1035 section 3.3), the subject and then each `key=value`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TagsRecord<'t> {
    /// The track that the tags describe. Empty: every track of the entry.
    pub subject: &'t str,
    /// Keys and values. A key can occur several times.
    pub tags: Vec<(&'t str, &'t str)>,
}

impl<'t> TagsRecord<'t> {
    /// Reads the data of a TAGS record. `None` if it is malformed.
    pub fn from_rdata(rdata: &'t [u8]) -> Option<TagsRecord<'t>> {
        let mut strings = read_strings(rdata)?.into_iter();
        let subject = strings.next()?;
        let tags = strings.map(|text| text.split_once('=')).collect::<Option<_>>()?;
        Some(TagsRecord { subject, tags })
    }

    /// The record's data. Texts are cut to the 255 octets that a string has.
    pub fn to_rdata(&self) -> Vec<u8> {
        let tags = self.tags.iter().map(|(key, value)| format!("{key}={value}"));
        let mut strings: Vec<String> = [self.subject.to_owned()].into_iter().chain(tags).collect();
        for string in &mut strings {
            string.truncate(string.floor_char_boundary(usize::from(u8::MAX)));
        }
        write_strings(&strings)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{name::Name, rdata, rdata::Style, record::RecordType};

    #[test]
    fn tags_records_round_trip() {
        let tags = [("artist", "Björk"), ("artist", "a=b \"c\""), ("later", "")];
        let record = TagsRecord { subject: "", tags: tags.into() };
        let data = record.to_rdata();
        assert_eq!(TagsRecord::from_rdata(&data), Some(record));
        let mut text = String::new();
        rdata::write_text(RecordType::TAGS, &data, Style::Mnemonic, &mut text);
        assert_eq!(rdata::parse_text(RecordType::TAGS, &text, &Name::root()), Ok(data), "{text}");
    }

    /// C4 refuses: malformed TAGS data is valid in a page, and describes no track.
    #[test]
    fn malformed_tags_data_is_valid_and_ignored() {
        for data in [&b""[..], b"\x09x", b"\x00\x05genre", b"\x00\x03a=\xff"] {
            assert_eq!(rdata::check(RecordType::TAGS, data), Ok(()));
            assert_eq!(TagsRecord::from_rdata(data), None);
        }
    }
}
