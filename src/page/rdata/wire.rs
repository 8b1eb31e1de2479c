//! Reads the octets of record data, field by field, and refuses malformed ones.

use djdns_base::key::PublicKey;

use super::{
    Fault, apl, loc,
    octets::{iter_character_strings, name_len},
    params,
    schema::RdataFieldKind,
    track,
};

/// Reads one record's data from its first octet to its last.
pub(super) struct RdataReader<'a> {
    rdata: &'a [u8],
    at: usize,
}

impl<'a> RdataReader<'a> {
    pub(crate) fn new(rdata: &'a [u8]) -> RdataReader<'a> {
        RdataReader { rdata, at: 0 }
    }

    /// The number of remaining octets.
    pub(crate) fn remaining_len(&self) -> usize {
        self.rdata.len() - self.at
    }

    /// Reads and checks one field.
    #[inline]
    pub(crate) fn read_field(&mut self, kind: &RdataFieldKind) -> Result<&'a [u8], Fault> {
        match kind {
            RdataFieldKind::U8 => self.read_bytes(1),
            RdataFieldKind::U16 | RdataFieldKind::Type => self.read_bytes(2),
            RdataFieldKind::U32
            | RdataFieldKind::Span
            | RdataFieldKind::Time
            | RdataFieldKind::Ipv4 => self.read_bytes(4),
            RdataFieldKind::Ipv6 => self.read_bytes(16),
            RdataFieldKind::Word(width, _) => self.read_bytes(*width),
            RdataFieldKind::Eui(len) | RdataFieldKind::Fixed(len) => self.read_bytes(*len),
            RdataFieldKind::Name => self.read_name(),
            RdataFieldKind::Names => self.read_names(),
            RdataFieldKind::Text => self.read_text(),
            RdataFieldKind::Texts(least, most) => self.read_texts(*least, *most),
            RdataFieldKind::Prose => self.read_texts(1, usize::MAX),
            RdataFieldKind::Utf8Texts(least, most) => self.read_utf8_texts(*least, *most),
            RdataFieldKind::DidKey => self.read_did_key(),
            RdataFieldKind::Substitution => {
                let counted = self.read_text()?;
                check_naptr_substitution(&counted[1..]).map(|()| counted)
            }
            RdataFieldKind::LongText | RdataFieldKind::Opaque => Ok(self.read_rest()),
            RdataFieldKind::Tag => self.read_tag(),
            RdataFieldKind::Hex => self.read_rest_with_min_len(1),
            RdataFieldKind::Base64(least) => self.read_rest_with_min_len(*least),
            RdataFieldKind::Digest(least, lengths) => self.read_digest(*least, lengths),
            RdataFieldKind::Salt => self.read_length_prefixed(),
            RdataFieldKind::Base32 => self.read_length_prefixed().and_then(|hash| match hash {
                [] | [_] => Err(Fault::Empty),
                hash => Ok(hash),
            }),
            RdataFieldKind::Types => self.read_rest_checked(check_type_bitmap),
            RdataFieldKind::Location => loc::check(self.read_bytes(16)?),
            RdataFieldKind::Prefixes => self.read_rest_checked(apl::check),
            RdataFieldKind::Params => self.read_rest_checked(params::check),
            RdataFieldKind::Gateway => self.read_ipseckey_gateway(),
            RdataFieldKind::Relay => self.read_amt_relay(),
            RdataFieldKind::Hip => self.read_host_identity(),
            RdataFieldKind::Track => self.read_rest_checked(track::check),
        }
    }

    /// All remaining octets.
    fn read_rest(&mut self) -> &'a [u8] {
        let rest = &self.rdata[self.at..];
        self.at = self.rdata.len();
        rest
    }

    /// All remaining octets, which `check` must accept.
    fn read_rest_checked(
        &mut self,
        check: impl Fn(&[u8]) -> Result<(), Fault>,
    ) -> Result<&'a [u8], Fault> {
        let rest = self.read_rest();
        check(rest).map(|()| rest)
    }

    fn read_rest_with_min_len(&mut self, least: usize) -> Result<&'a [u8], Fault> {
        if self.remaining_len() < least { Err(Fault::Empty) } else { Ok(self.read_rest()) }
    }

    #[inline]
    fn read_bytes(&mut self, len: usize) -> Result<&'a [u8], Fault> {
        let rest = &self.rdata[self.at..];
        let taken = rest.get(..len).ok_or(match rest {
            [] => Fault::Missing,
            _ => Fault::Truncated,
        })?;
        self.at += len;
        Ok(taken)
    }

    /// A length octet and that many octets; the result includes the length octet.
    fn read_length_prefixed(&mut self) -> Result<&'a [u8], Fault> {
        let len = *self.rdata.get(self.at).ok_or(Fault::Missing)?;
        self.read_bytes(1 + usize::from(len))
    }

    fn read_text(&mut self) -> Result<&'a [u8], Fault> {
        self.read_length_prefixed()
    }

    fn read_texts(&mut self, least: usize, most: usize) -> Result<&'a [u8], Fault> {
        let start = self.at;
        let mut have = 0;
        while self.remaining_len() > 0 {
            self.read_text()?;
            have += 1;
        }
        if have < least {
            return Err(Fault::TooFewStrings { have, least });
        }
        if have > most {
            return Err(Fault::TooManyStrings);
        }
        Ok(&self.rdata[start..])
    }

    fn read_utf8_texts(&mut self, least: usize, most: usize) -> Result<&'a [u8], Fault> {
        let all = self.read_texts(least, most)?;
        let valid = iter_character_strings(all).all(|text| str::from_utf8(text).is_ok());
        if valid { Ok(all) } else { Err(Fault::NotUtf8) }
    }

    fn read_did_key(&mut self) -> Result<&'a [u8], Fault> {
        let counted = self.read_text()?;
        let text = str::from_utf8(&counted[1..]).map_err(|_| Fault::NotUtf8)?;
        PublicKey::parse(text)?;
        Ok(counted)
    }

    fn read_tag(&mut self) -> Result<&'a [u8], Fault> {
        let counted = self.read_length_prefixed()?;
        let tag = &counted[1..];
        let valid = !tag.is_empty() && tag.iter().all(u8::is_ascii_alphanumeric);
        if valid { Ok(counted) } else { Err(Fault::Tag) }
    }

    fn read_digest(&mut self, least: usize, lengths: &[(u8, usize)]) -> Result<&'a [u8], Fault> {
        let which = self.at.checked_sub(1).map(|at| self.rdata[at]);
        let octets = self.read_rest_with_min_len(1)?;
        let have = octets.len();
        match lengths.iter().find(|(number, _)| Some(*number) == which) {
            Some((_, expect)) if have != *expect => {
                Err(Fault::DigestLength { have, expect: *expect })
            }
            None if have < least => Err(Fault::DigestTooShort { have, least }),
            _ => Ok(octets),
        }
    }

    fn read_name(&mut self) -> Result<&'a [u8], Fault> {
        let rest = &self.rdata[self.at..];
        if rest.is_empty() {
            return Err(Fault::Missing);
        }
        let len = name_len(rest)?;
        self.at += len;
        Ok(&rest[..len])
    }

    fn read_names(&mut self) -> Result<&'a [u8], Fault> {
        let start = self.at;
        while self.remaining_len() > 0 {
            self.read_name()?;
        }
        Ok(&self.rdata[start..])
    }

    /// IPSECKEY from its gateway type on. Without a key the algorithm must be 0 (RFC 4025 section
    /// 2.4).
    fn read_ipseckey_gateway(&mut self) -> Result<&'a [u8], Fault> {
        let start = self.at;
        let head = self.read_bytes(2)?;
        self.read_gateway_address(head[0])?;
        if self.read_rest().is_empty() && head[1] != 0 {
            return Err(Fault::Truncated);
        }
        Ok(&self.rdata[start..])
    }

    /// AMTRELAY from its relay type on. The highest bit means "discovery may be skipped"; the
    /// others are the type.
    fn read_amt_relay(&mut self) -> Result<&'a [u8], Fault> {
        let start = self.at;
        let head = self.read_bytes(1)?;
        self.read_gateway_address(head[0] & 0x7f)?;
        Ok(&self.rdata[start..self.at])
    }

    /// Nothing, an IPv4 address, an IPv6 address or a name, by the type before it.
    fn read_gateway_address(&mut self, kind: u8) -> Result<(), Fault> {
        match kind {
            0 => Ok(()),
            1 => self.read_bytes(4).map(drop),
            2 => self.read_bytes(16).map(drop),
            3 => self.read_name().map(drop),
            _ => Err(Fault::Gateway(kind)),
        }
    }

    fn read_host_identity(&mut self) -> Result<&'a [u8], Fault> {
        let start = self.at;
        let head = self.read_bytes(4)?;
        let key = usize::from(u16::from_be_bytes([head[2], head[3]]));
        if head[0] == 0 || key == 0 {
            return Err(Fault::InnerLength);
        }
        self.read_bytes(usize::from(head[0]) + key)?;
        Ok(&self.rdata[start..self.at])
    }
}

/// Checks a type bitmap: blocks in ascending order, each without trailing zero octets (RFC 4034
/// section 4.1.2).
fn check_type_bitmap(mut octets: &[u8]) -> Result<(), Fault> {
    let mut next = 0u16;
    while let [window, len, rest @ ..] = octets {
        let bitmap = rest.get(..usize::from(*len)).ok_or(Fault::TypeBitmap)?;
        let ends = matches!(bitmap, [.., last] if *last != 0 && bitmap.len() <= 32);
        if u16::from(*window) < next || !ends {
            return Err(Fault::TypeBitmap);
        }
        next = u16::from(*window) + 1;
        octets = &rest[bitmap.len()..];
    }
    if octets.is_empty() { Ok(()) } else { Err(Fault::TypeBitmap) }
}

/// Checks `delimiter expression delimiter replacement delimiter flags` (RFC 3402 section 3.2), but
/// not the POSIX syntax of the expression: that is up to the software that applies it.
fn check_naptr_substitution(text: &[u8]) -> Result<(), Fault> {
    let Some((&delimiter, rest)) = text.split_first() else {
        return Ok(());
    };
    if delimiter.is_ascii_digit() || matches!(delimiter, 0 | b'\\' | b'i') {
        return Err(Fault::Substitution);
    }
    let mut delimiters = 0;
    let mut groups = 0;
    let mut escaped = false;
    for (i, byte) in rest.iter().enumerate() {
        match byte {
            0 => return Err(Fault::Substitution),
            b'0'..=b'9' if escaped && delimiters == 1 && !(1..=groups).contains(&(byte - b'0')) => {
                return Err(Fault::Substitution);
            }
            _ if escaped => {}
            b'(' if delimiters == 0 => groups = (groups + 1).min(9),
            byte if *byte == delimiter => delimiters += 1,
            _ => {}
        }
        escaped = !escaped && *byte == b'\\';
        if delimiters == 2 {
            let flags = &rest[i + 1..];
            let sound = rest[0] != delimiter && flags.iter().all(|flag| *flag == b'i');
            return if sound { Ok(()) } else { Err(Fault::Substitution) };
        }
    }
    Err(Fault::Substitution)
}
