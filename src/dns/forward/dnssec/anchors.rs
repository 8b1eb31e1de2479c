//! Reads trust anchors: DS and DNSKEY records as in a zone file, or the statements of BIND's `bind.keys`.
//!
//! Every anchor is kept as the data of a DS record, so that an anchored zone is verified like a delegated zone.

use std::collections::BTreeMap;

use djdns_page::{
    name::Name,
    rdata,
    rdata::{Step, Token, Tokens},
    record::RecordType,
};
use hickory_proto::dnssec::{PublicKey, TrustAnchors};

use super::keys::{ZoneKey, parse_supported_ds};

mod bind;
#[cfg(test)]
mod tests;

/// The data of DS records, by zone.
pub(crate) type DsRecordsByZone = BTreeMap<Name, Vec<Vec<u8>>>;

/// Why a text cannot be used as trust anchors.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum AnchorError {
    #[error("in its line {line}, {cause}")]
    Syntax { line: usize, cause: String },
    #[error("it has no DS or DNSKEY record")]
    Empty,
    #[error("every key of the zone `{0}` is revoked, not trusted yet, or not supported")]
    NoUsableKey(Name),
}

/// A DS or DNSKEY record of a file.
struct AnchorRecord {
    zone: Name,
    rtype: RecordType,
    rdata: Vec<u8>,
    /// False if Unbound has noted that it does not trust the key.
    is_trusted: bool,
}

/// The offset of a syntax error in the text, and its cause.
type SyntaxErrorAt = (usize, String);

/// The keys 20326 and 38696 of the public root.
pub(crate) fn built_in_root_anchors() -> Vec<Vec<u8>> {
    let keys = TrustAnchors::default();
    let digest = |index| {
        let key = keys.get(index)?;
        // The flags 257, and protocol 3.
        let head = [1, 1, 3, u8::from(key.algorithm())];
        ZoneKey::from_dnskey_data(&[&head[..], key.public_bytes()].concat())?
            .to_ds_data(Name::root().wire())
    };
    (0..keys.len()).filter_map(digest).collect()
}

/// Reads the anchors of a file. Each zone that it names needs one that can be used.
pub(crate) fn parse_anchors(text: &str) -> Result<DsRecordsByZone, AnchorError> {
    let entries = if bind::starts_with_anchor_statement(text) {
        bind::parse_statements(text)
    } else {
        read_records(text)
    };
    let entries = entries.map_err(|(at, cause)| {
        let line = 1 + text.bytes().take(at).filter(|byte| *byte == b'\n').count();
        AnchorError::Syntax { line, cause }
    })?;
    if entries.is_empty() {
        return Err(AnchorError::Empty);
    }

    let mut anchors = DsRecordsByZone::new();
    for entry in entries {
        let digest = entry.to_ds_data();
        anchors.entry(entry.zone).or_default().extend(digest);
    }

    if let Some((zone, _)) = anchors.iter().find(|(_, all)| parse_supported_ds(all).is_empty()) {
        return Err(AnchorError::NoUsableKey(zone.clone()));
    }
    Ok(anchors)
}

impl AnchorRecord {
    fn to_ds_data(&self) -> Option<Vec<u8>> {
        if !self.is_trusted {
            return None;
        }
        if self.rtype == RecordType::DS {
            return Some(self.rdata.clone());
        }
        ZoneKey::from_dnskey_data(&self.rdata)
            .filter(|key| !key.is_short_rsa())?
            .to_ds_data(self.zone.wire())
    }
}

/// Reads records as zone files, dig, `dnssec-keygen` and Unbound write them.
fn read_records(text: &str) -> Result<Vec<AnchorRecord>, SyntaxErrorAt> {
    let mut tokens = Tokens::new(text.as_bytes());
    let mut entries = Vec::new();
    let mut origin = Name::root();
    let mut owner = None;

    while tokens.at() < text.len() {
        let has_owner = !tokens.at_blank();
        let line = next_line(&mut tokens)?;
        let (Some(first), Some(last)) = (line.first(), line.last()) else { continue };
        let at = first.at;

        match &line[..] {
            [word, _] if word.raw.eq_ignore_ascii_case(b"$TTL") => continue,
            [word, name] if word.raw.eq_ignore_ascii_case(b"$ORIGIN") => {
                origin = read_name(name.raw, &origin).map_err(|cause| (at, cause))?;
                continue;
            }
            _ => {}
        }

        if has_owner {
            owner = Some(read_name(first.raw, &origin).map_err(|cause| (at, cause))?);
        }
        let zone =
            owner.clone().ok_or_else(|| (at, "the name of the zone is missing".to_owned()))?;

        let record = read_record(&line[usize::from(has_owner)..]).map_err(|cause| (at, cause))?;
        let Some((rtype, rdata)) = record else { continue };
        let comment = text.get(last.at..tokens.at()).unwrap_or_default();
        entries.push(AnchorRecord {
            zone,
            rtype,
            rdata,
            is_trusted: is_trusted_by_unbound(comment),
        });
    }
    Ok(entries)
}

fn next_line<'t>(tokens: &mut Tokens<'t>) -> Result<Vec<Token<'t>>, SyntaxErrorAt> {
    let mut line = Vec::new();
    loop {
        match tokens.step() {
            Step::Token(token) => line.push(token),
            Step::EndOfLine | Step::EndOfText => return Ok(line),
            Step::OpenQuote(at) => return Err((at, "a quote is not closed".to_owned())),
            Step::Parenthesis(at) => return Err((at, "a parenthesis is unmatched".to_owned())),
        }
    }
}

/// Reads `[TTL] [IN] type data`. `None` for a signature, which dig prints beside the keys.
fn read_record(words: &[Token<'_>]) -> Result<Option<(RecordType, Vec<u8>)>, String> {
    let is_type = |word: &Token<'_>| {
        !word.raw.first().is_some_and(u8::is_ascii_digit) && !word.raw.eq_ignore_ascii_case(b"IN")
    };
    let index = words.iter().position(is_type).ok_or("the record type is missing")?;

    let word = String::from_utf8_lossy(words[index].raw);
    let rtype = match word.parse::<RecordType>() {
        Ok(RecordType::RRSIG) => return Ok(None),
        Ok(rtype @ (RecordType::DS | RecordType::DNSKEY)) => rtype,
        _ => return Err(format!("expected DS or DNSKEY, found `{}`", word.escape_debug())),
    };

    let rdata = rdata::parse_tokens(rtype, &words[index + 1..], &Name::root());
    let rdata = rdata.map_err(|refusal| format!("the {rtype} record is invalid: {refusal}"))?;
    Ok(Some((rtype, rdata)))
}

fn read_name(raw: &[u8], origin: &Name) -> Result<Name, String> {
    let mut wire = Vec::new();
    rdata::push_name(raw, origin, &mut wire)
        .and_then(|()| Name::from_wire(&wire))
        .map_err(|refusal| format!("the name of the zone is invalid: {refusal}"))
}

/// Reads a comment such as `;;state=1 [ ADDPEND ]`. Only the states 2 (valid) and 3 (missing) are trusted (RFC 5011 section 4).
fn is_trusted_by_unbound(comment: &str) -> bool {
    comment.split_once(";;state=").is_none_or(|(_, state)| state.starts_with(['2', '3']))
}
