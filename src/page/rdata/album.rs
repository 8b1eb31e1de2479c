//! The data of an ALBUM record: tracks in their order, with what they have in common (C1).

use djdns_base::id::Id;

/// The data of an ALBUM record.
///
/// Wire form: character-strings (RFC 1035 section 3.3), which any DNS tool shows: title, artist, date, the cover's
/// content hash or nothing, and the content hash of each track. Version 0.1 nodes keep any octets here, so
/// malformed ones are valid and mean nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Album {
    pub title: String,
    pub artist: String,
    /// A year or a whole date; may be empty.
    pub date: String,
    pub cover: Option<Id>,
    pub tracks: Vec<Id>,
}

impl Album {
    /// Reads the data of an ALBUM record. `None` if it is malformed.
    pub fn from_rdata(mut rdata: &[u8]) -> Option<Album> {
        let mut next = || {
            let (length, rest) = rdata.split_first()?;
            let (text, rest) = rest.split_at_checked(usize::from(*length))?;
            rdata = rest;
            str::from_utf8(text).ok()
        };
        let [title, artist, date] = [next()?, next()?, next()?].map(str::to_owned);
        let cover = match next()? {
            "" => None,
            cover => Some(Id::from_hex(cover)?),
        };
        let tracks = std::iter::from_fn(|| next().map(Id::from_hex)).collect::<Option<_>>()?;
        rdata.is_empty().then_some(Album { title, artist, date, cover, tracks })
    }

    /// The record's data. Texts are cut to the 255 octets that a string has.
    pub fn to_rdata(&self) -> Vec<u8> {
        let mut rdata = Vec::new();
        let mut push = |text: &str| {
            let text = &text[..text.floor_char_boundary(usize::from(u8::MAX))];
            rdata.push(text.len() as u8);
            rdata.extend(text.as_bytes());
        };
        [&self.title, &self.artist, &self.date].into_iter().for_each(|text| push(text));
        push(&self.cover.map_or_else(String::new, |cover| cover.to_string()));
        self.tracks.iter().for_each(|track| push(&track.to_string()));
        rdata
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn albums_are_strings() {
        let album = Album {
            title: "Für <b>".to_owned(),
            artist: String::new(),
            date: "1999-01-02".to_owned(),
            cover: Some(Id::ZERO),
            tracks: vec![Id::hash(&[b"a"]), Id::hash(&[b"b"])],
        };
        let rdata = album.to_rdata();
        assert_eq!(Album::from_rdata(&rdata), Some(album.clone()));
        assert_eq!(Album::from_rdata(&rdata[..rdata.len() - 1]), None);
        assert_eq!(Album::from_rdata(b"\x01a\x01b\x00\x00\x02xy"), None);
        let long = Album { title: "ü".repeat(200), ..album };
        assert_eq!(Album::from_rdata(&long.to_rdata()).unwrap().title, "ü".repeat(127));
    }
}
