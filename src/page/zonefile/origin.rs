//! Finds the zone that a file says it is, so that the file does not go into another page.

use djdns_base::util::text_file;

use crate::{
    name::Name,
    rdata,
    rdata::{Step, Token, Tokens},
};

/// The name that a zone file gives itself before its other records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeclaredOrigin {
    /// The owner of its SOA record, which is the top of the zone.
    Soa(Name),
    /// Its `$ORIGIN`, which may also be above or below the top of the zone.
    Directive(Name),
}

impl DeclaredOrigin {
    /// `None` if all names at the start of the file are relative. The reader of the file reports its errors.
    pub fn find(text: &[u8]) -> Option<DeclaredOrigin> {
        let text = text_file::decode(text).ok()?;
        let mut tokens = Tokens::new(&text);
        let mut origin = None;

        while let Some((is_indented, line)) = read_line(&mut tokens) {
            let is_word = |token: &Token<'_>, word: &[u8]| token.raw.eq_ignore_ascii_case(word);
            match &line[..] {
                [] => {}
                [first, name, ..] if is_word(first, b"$ORIGIN") => {
                    origin = complete_name(name.raw, origin.as_ref());
                }
                [first, ..] if first.raw.starts_with(b"$") => {}
                // An owner, a TTL and a class may come before the type, which seven fields follow.
                [head @ .., _, _, _, _, _, _, _]
                    if head.last().is_some_and(|rtype| is_word(rtype, b"SOA")) =>
                {
                    let owner = if is_indented { b"@" } else { head[0].raw };
                    // Only the top of a zone has an SOA record, so its owner is a whole name, also without a final dot.
                    let origin = origin.or_else(|| (owner != b"@").then(Name::root));
                    let name = complete_name(owner, origin.as_ref())?;
                    // The exports of some providers begin with `$ORIGIN .` and `@ SOA` for any zone.
                    let is_vague = name.is_root() && owner == b"@";
                    let declare =
                        if is_vague { DeclaredOrigin::Directive } else { DeclaredOrigin::Soa };
                    return Some(declare(name));
                }
                _ => break,
            }
        }
        origin.map(DeclaredOrigin::Directive)
    }

    pub fn name(&self) -> &Name {
        let (DeclaredOrigin::Soa(name) | DeclaredOrigin::Directive(name)) = self;
        name
    }
}

/// The next line, and whether it begins with a blank. `None` at the end of the text, and at an error.
fn read_line<'a>(tokens: &mut Tokens<'a>) -> Option<(bool, Vec<Token<'a>>)> {
    let is_indented = tokens.at_blank();
    let mut line = Vec::new();
    loop {
        match tokens.step() {
            Step::Token(token) => line.push(token),
            Step::EndOfLine => return Some((is_indented, line)),
            Step::EndOfText => return (!line.is_empty()).then_some((is_indented, line)),
            Step::OpenQuote(_) | Step::Parenthesis(_) => return None,
        }
    }
}

/// The whole name that a text means. `None` if it is relative to an unknown origin.
fn complete_name(text: &[u8], origin: Option<&Name>) -> Option<Name> {
    let read = |origin: &Name| {
        let mut wire = Vec::new();
        rdata::push_name(text, origin, &mut wire).ok()?;
        Name::from_wire(&wire.to_ascii_lowercase()).ok()
    };

    // The exports of some providers have the origin without its final dot.
    let whole = read(&Name::root())?;
    if text.ends_with(b".") || origin == Some(&whole) { Some(whole) } else { read(origin?) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_soa_record_comes_before_the_directive() {
        let name = |text| Name::parse(text).unwrap();
        let soa = |text| Some(DeclaredOrigin::Soa(name(text)));
        for (text, expected) in [
            ("$TTL 300\n; lab\n\nLab.ct. 60 IN SOA a. b. (1 2\n3 4 5)", soa("lab.ct")),
            ("$ORIGIN lab.ct.\n@ SOA a. b. 1 2 3 4 5\n", soa("lab.ct")),
            ("$ORIGIN lab.ct.\n  IN SOA a. b. 1 2 3 4 5\n", soa("lab.ct")),
            ("$ORIGIN .\nlab.ct SOA a. b. 1 2 3 4 5\n", soa("lab.ct")),
            ("$ORIGIN lab.ct.\nlab.ct SOA a. b. 1 2 3 4 5\n", soa("lab.ct")),
            (
                "$ORIGIN ct.\nwww A 192.0.2.1\n$ORIGIN b.\n",
                Some(DeclaredOrigin::Directive(name("ct"))),
            ),
            ("lab.ct 60 IN SOA a. b. 1 2 3 4 5\n", soa("lab.ct")),
            ("@ SOA a. b. 1 2 3 4 5\n", None),
            ("$ORIGIN .\n@ SOA a. b. 1 2 3 4 5\n", Some(DeclaredOrigin::Directive(name(".")))),
            ("www.ct. A 192.0.2.1\n", None),
            ("192.0.2.1 nas\n", None),
        ] {
            assert_eq!(DeclaredOrigin::find(text.as_bytes()), expected, "{text}");
        }
    }
}
