//! Record data: checks, reads and writes the octets of every record type (P7, P8).
//!
//! One table (`schema`) lists each type's fields. Checking octets, reading text, writing text and
//! finding names all use that list, so each type is described once. Types without an entry in the
//! table hold any octets.

use super::{
    name::{Name, NameRefusal, Owner},
    record::RecordType,
};
use crate::limits::RDATA_BYTES_MAX;

mod agent;
mod album;
mod apl;
mod doubt;
mod fault;
mod loc;
mod map_names;
mod octets;
mod params;
mod parse;
mod rare;
mod schema;
mod tags;
mod text;
mod timestamp;
mod token;
mod track;
mod web;
mod wire;
mod words;
mod write;

pub use agent::AgentEntry;
pub use album::Album;
pub(crate) use doubt::of_target;
pub use doubt::{WORD_BYTES_MAX, doubt, joining_hint, of_owner};
pub(crate) use fault::Fault;
pub use map_names::lowercase_names;
pub(crate) use map_names::map_names;
use schema::RdataFieldKind;
pub use tags::TagsRecord;
pub use token::{Step, Token, Tokens};
pub use track::Track;
pub use web::{ServiceRecord, SiteRecord};
use words::TokenCursor;
pub(crate) use words::push_unescaped;

/// Why octets, or a text, are not data of a record type (P8).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RdataRefusal {
    #[error("{field}: {fault}")]
    Field { field: &'static str, fault: Fault },
    #[error("{0} extra octets follow the data")]
    TrailingOctets(usize),
    #[error("unexpected `{0}` after the data")]
    TrailingText(String),
    #[error("the data has {0} octets, but a record can hold at most {RDATA_BYTES_MAX}")]
    TooLong(usize),
    #[error("`\\#` must be followed by the number of octets and exactly that many in hexadecimal")]
    Generic,
    #[error("`;` starts a comment: put the string that contains it in quotes")]
    Comment,
    #[error("the data must be on one line")]
    SecondLine,
    #[error("a quote is not closed")]
    OpenQuote,
    #[error("a parenthesis is unmatched")]
    Parenthesis,
}

/// The form in which [`write_text`] writes djdns' own types.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// `\# 14 0a0b…` (RFC 3597), for zone files that other software reads. Types and parameters
    /// that only some software knows by name are written so too.
    GenericPrivate,
    /// Fields in words and numbers, for users and for djdns itself.
    Mnemonic,
}

/// Checks that octets parse as their type: every octet belongs to a field, names are whole and
/// uncompressed and within their limits (P8).
///
/// # Errors
/// The first [`RdataRefusal`] found.
pub fn check(rtype: RecordType, rdata: &[u8]) -> Result<(), RdataRefusal> {
    if rdata.len() > RDATA_BYTES_MAX {
        return Err(RdataRefusal::TooLong(rdata.len()));
    }
    // Signed logs may have any octets for these types, and all nodes must agree on what is valid.
    let is_newer = matches!(
        rtype,
        RecordType::ALBUM | RecordType::SITE | RecordType::SERVICE | RecordType::TAGS
    );
    let Some(fields) = schema::fields_for_type(rtype).filter(|_| !is_newer) else {
        return Ok(());
    };
    let mut reader = wire::RdataReader::new(rdata);
    for field in fields {
        reader
            .read_field(&field.kind)
            .map_err(|fault| RdataRefusal::Field { field: field.name, fault })?;
    }
    match reader.remaining_len() {
        0 => Ok(()),
        rest => Err(RdataRefusal::TrailingOctets(rest)),
    }
}

/// Reads the data of one record from presentation form on one line, `\#` included (RFC 3597).
/// Relative names end in `origin`; the case of names is kept.
///
/// # Errors
/// Any [`RdataRefusal`]. A bare `;` is refused: the text after it would be lost without notice.
pub fn parse_text(rtype: RecordType, text: &str, origin: &Name) -> Result<Vec<u8>, RdataRefusal> {
    parse_tokens(rtype, &token::tokenize_line(text)?, origin)
}

/// Reads the data of one record from arguments that a shell has already split: an argument
/// without quotes of its own is one field, so that `"v=spf1 -all"` stays one string, and `;`
/// needs no quotes.
///
/// # Errors
/// Any [`RdataRefusal`].
pub fn parse_words<S: AsRef<str>>(
    rtype: RecordType,
    words: &[S],
    origin: &Name,
) -> Result<Vec<u8>, RdataRefusal> {
    let tokens = tokens_of(words)?;
    parse_tokens(rtype, &tokens, origin).or_else(|refusal| {
        // The user quoted the whole data for the shell: `MX "10 mail"`.
        let split = words.len() == 1 && words[0].as_ref().contains(char::is_whitespace);
        let again = split.then(|| parse_text(rtype, words[0].as_ref(), origin).ok()).flatten();
        again.ok_or(refusal)
    })
}

/// The tokens of data that a shell has split, as [`parse_words`] reads them.
///
/// # Errors
/// When the quotes of a word do not match.
pub fn tokens_of<S: AsRef<str>>(words: &[S]) -> Result<Vec<Token<'_>>, RdataRefusal> {
    let mut tokens = Vec::new();
    for word in words.iter().map(AsRef::as_ref) {
        match word.contains('"') {
            true => tokens.extend(token::tokenize_line(word)?),
            // Quotes matter for `\#` alone.
            false => tokens.push(Token { raw: word.as_bytes(), quoted: false, at: 0 }),
        }
    }
    Ok(tokens)
}

/// Reads the data of one record from tokens.
///
/// # Errors
/// Any [`RdataRefusal`].
pub fn parse_tokens(
    rtype: RecordType,
    tokens: &[Token<'_>],
    origin: &Name,
) -> Result<Vec<u8>, RdataRefusal> {
    let mut rdata = Vec::new();
    parse_into(rtype, tokens, origin, &mut rdata).map_err(|(_, refusal)| refusal)?;
    Ok(rdata)
}

/// As [`parse_tokens`], appending to `out`; after an error the appended octets are meaningless. An
/// error comes with the index of the wrong token, `tokens.len()` when one is missing.
///
/// # Errors
/// Any [`RdataRefusal`].
pub(crate) fn parse_into(
    rtype: RecordType,
    tokens: &[Token<'_>],
    origin: &Name,
    out: &mut Vec<u8>,
) -> Result<(), (usize, RdataRefusal)> {
    let start = out.len();
    let mut words = TokenCursor::new(tokens);
    let generic = tokens.first().is_some_and(|token| !token.quoted && token.raw == b"\\#");
    if generic {
        parse::parse_generic_rdata(&mut words, out)
            .map_err(|refusal| (words.error_token_index(), refusal))?;
    } else if let Some(read) = rare::parse_rare_type(rtype, &mut words, origin, out) {
        let refuse = |fault| RdataRefusal::Field { field: "the data", fault };
        read.map_err(|fault| (words.error_token_index(), refuse(fault)))?;
    } else {
        let fields = schema::fields_for_type(rtype).ok_or((0, RdataRefusal::Generic))?;
        for field in fields {
            words.parse_field(&field.kind, origin, out).map_err(|fault| {
                (words.error_token_index(), RdataRefusal::Field { field: field.name, fault })
            })?;
        }
    }
    if let Some(token) = words.peek() {
        let text = String::from_utf8_lossy(token.raw).into_owned();
        return Err((words.consumed_count(), RdataRefusal::TrailingText(text)));
    }
    check(rtype, &out[start..]).map_err(|refusal| (0, refusal))
}

/// Appends the presentation form of one record's data, after a blank if `out` does not end in one.
/// Data without an exact text of its own is written as `\#` (RFC 3597), so that reading the text
/// always gives the same octets.
pub fn write_text(rtype: RecordType, rdata: &[u8], style: Style, out: &mut String) {
    let start = out.len();
    let fields = schema::fields_for_type(rtype).filter(|_| match style {
        Style::GenericPrivate => {
            is_widely_known(rtype) && !params::has_post_rfc9460_params(rtype, rdata)
        }
        Style::Mnemonic => rtype.has_mnemonic(),
    });
    let written = fields.filter(|_| !rdata.is_empty()).and_then(|fields| {
        let mut reader = wire::RdataReader::new(rdata);
        for field in fields {
            let octets = reader.read_field(&field.kind).ok()?;
            write::write_field(&field.kind, octets, out)?;
        }
        (reader.remaining_len() == 0).then_some(())
    });
    if written.is_none() {
        out.truncate(start);
        write_generic(rdata, out);
    }
}

/// Whether other software reads the type's mnemonic and text: not djdns' own types, and not those
/// that Knot 3.2 knows only by number.
pub(crate) fn is_widely_known(rtype: RecordType) -> bool {
    let by_number = [RecordType::HIP, RecordType::SIG, RecordType::NXT];
    rtype.has_mnemonic() && !rtype.is_private() && !by_number.contains(&rtype)
}

/// The wire forms of the domain names in a record's data, in the order of its fields.
pub fn names(rtype: RecordType, rdata: &[u8]) -> Vec<&[u8]> {
    let mut reader = wire::RdataReader::new(rdata);
    let mut names = Vec::new();
    for field in schema::fields_for_type(rtype).unwrap_or_default() {
        match reader.read_field(&field.kind) {
            Ok(octets) if matches!(field.kind, RdataFieldKind::Name) => names.push(octets),
            Ok(_) => {}
            Err(_) => break,
        }
    }
    names
}

/// The wire form of the name to which a record points: for CNAME, DNAME, NS, PTR, MX, SRV, KX,
/// AFSDB, SVCB, HTTPS and NAPTR. `None` for other types and for octets that do not parse.
pub fn target(rtype: RecordType, rdata: &[u8]) -> Option<&[u8]> {
    has_target(rtype).then(|| names(rtype, rdata).first().copied()).flatten()
}

/// Whether the records of a type point to another name.
pub fn has_target(rtype: RecordType) -> bool {
    let pointing = [
        RecordType::CNAME,
        RecordType::DNAME,
        RecordType::NS,
        RecordType::PTR,
        RecordType::MX,
        RecordType::SRV,
        RecordType::KX,
        RecordType::AFSDB,
        RecordType::SVCB,
        RecordType::HTTPS,
        RecordType::NAPTR,
    ];
    pointing.contains(&rtype)
}

/// The fields in a text of record data. `None` if its quotes do not match, or it begins the generic form.
pub fn tokenize_fields(text: &str) -> Option<Vec<Token<'_>>> {
    let tokens = token::tokenize_line(text).ok()?;
    tokens.first().is_none_or(|first| first.raw != b"\\#").then_some(tokens)
}

/// Whether the field at this position of a record's data is a domain name.
pub fn is_name_field(rtype: RecordType, position: usize) -> bool {
    let field = schema::fields_for_type(rtype).unwrap_or_default().get(position);
    field.is_some_and(|field| matches!(field.kind, RdataFieldKind::Name))
}

/// Appends the wire form of a name in presentation form to `out`: `@` is the origin, without a
/// final dot the name is relative to it, case is kept.
///
/// # Errors
/// Any [`NameRefusal`] but those about a page.
pub fn push_name(raw: &[u8], origin: &Name, out: &mut Vec<u8>) -> Result<(), NameRefusal> {
    parse::parse_domain_name(raw, origin, out)
}

/// Reads seconds, or weeks, days, hours, minutes and seconds as `1w2d3h4m5s` (as BIND does).
pub fn seconds(text: &[u8]) -> Option<u32> {
    parse::time_span_to_seconds(text)
}

/// Appends the presentation form of a name given in wire form; nothing if it does not parse.
pub(crate) fn write_name(wire: &[u8], out: &mut String) {
    text::write_name(wire, out);
}

/// Appends an owner as in zone files: relative to its page, `@` for the page itself.
pub(crate) fn write_owner(owner: &Owner, out: &mut String) {
    if owner.is_apex() {
        out.push('@');
    }
    for (i, label) in owner.labels().enumerate() {
        out.push_str(if i == 0 { "" } else { "." });
        text::write_label(label, out);
    }
}

/// `\# length hex` (RFC 3597 section 5).
fn write_generic(rdata: &[u8], out: &mut String) {
    text::write_word(out, format_args!("\\# {}", rdata.len()));
    if !rdata.is_empty() {
        out.push(' ');
        data_encoding::HEXLOWER.encode_append(rdata, out);
    }
}

#[cfg(test)]
mod tests;
