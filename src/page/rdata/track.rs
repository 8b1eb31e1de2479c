//! The data of a TRACK record (C1): a piece of content, with the hashes that prove it.

use djdns_base::id::Id;
use serde::{Deserialize, Serialize};

use super::{
    Fault,
    text::{write_quoted, write_word},
    words::{self, TokenCursor},
};
use crate::{codec, limits::RDATA_BYTES_MAX};

/// The data of a TRACK record. Wire form: one strict MessagePack array in this order (P1).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Track {
    pub title: String,
    pub artist: String,
    /// Empty when there is no album.
    pub album: String,
    /// Seconds.
    pub duration: u32,
    /// SHA-256 of the content's bytes.
    pub content: Id,
    /// Bytes.
    pub size: u64,
    /// Internet media type, `audio/ogg`.
    pub media_type: String,
    /// Seconds since 1970.
    pub created: u64,
    /// BEP 52 root: SHA-256 Merkle tree over blocks of 16 KiB.
    pub root: Id,
}

impl Track {
    /// Reads the data of a TRACK record. `None` unless it is the one encoding of a track.
    pub fn from_rdata(rdata: &[u8]) -> Option<Track> {
        codec::decode(rdata, RDATA_BYTES_MAX).ok()
    }

    /// The record's data.
    pub fn to_rdata(&self) -> Vec<u8> {
        codec::encode(self)
    }
}

pub(super) fn check(octets: &[u8]) -> Result<(), Fault> {
    codec::decode::<Track>(octets, RDATA_BYTES_MAX)?;
    Ok(())
}

/// `"title" "artist" "album" seconds content size "media/type" created root`.
pub(super) fn parse(words: &mut TokenCursor<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    let track = Track {
        title: parse_utf8(words)?,
        artist: parse_utf8(words)?,
        album: parse_utf8(words)?,
        duration: words::parse_u32(words.next_plain_text()?, u32::MAX)?,
        content: parse_id(words)?,
        size: words::parse_u64(words.next_plain_text()?, u64::MAX)?,
        media_type: parse_utf8(words)?,
        created: words::parse_u64(words.next_plain_text()?, u64::MAX)?,
        root: parse_id(words)?,
    };
    out.extend(track.to_rdata());
    Ok(())
}

fn parse_utf8(words: &mut TokenCursor<'_>) -> Result<String, Fault> {
    let mut octets = Vec::new();
    words::push_token_bytes(words.next_token()?, &mut octets)?;
    String::from_utf8(octets).map_err(|_| Fault::NotUtf8)
}

fn parse_id(words: &mut TokenCursor<'_>) -> Result<Id, Fault> {
    let text = words.next_plain_text()?;
    Id::from_hex(text).ok_or_else(|| Fault::NotHexOf(text.to_owned(), 32))
}

pub(super) fn write(octets: &[u8], out: &mut String) -> Option<()> {
    let track = Track::from_rdata(octets)?;
    write_quoted(track.title.as_bytes(), out);
    write_quoted(track.artist.as_bytes(), out);
    write_quoted(track.album.as_bytes(), out);
    write_word(out, track.duration);
    write_word(out, track.content);
    write_word(out, track.size);
    write_quoted(track.media_type.as_bytes(), out);
    write_word(out, track.created);
    write_word(out, track.root);
    Some(())
}
