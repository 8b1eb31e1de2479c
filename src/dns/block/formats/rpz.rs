//! Response policy zones: zone files whose owners are the blocked names, such as `example.com CNAME .`.

use std::borrow::Cow;

use super::is_sink;
use crate::block::{
    rule::{Rank, Reach},
    rule_set::{RuleSet, Unapplied},
};

/// The lines that an SOA record in parentheses can go on for: one for each field, and one for the closing parenthesis.
const SOA_LINES_MAX: u8 = 8;

#[derive(Default)]
pub(super) struct PolicyZone {
    /// The name of the zone, which is no part of the blocked names. Like `origin`, it is in lower case, and begins and ends with a dot.
    apex: Option<String>,
    origin: Option<String>,
    soa_lines_left: u8,
}

impl PolicyZone {
    /// Whether this line continues the SOA record.
    pub(super) fn skip_rest_of_soa(&mut self, line: &str) -> bool {
        if self.soa_lines_left == 0 {
            return false;
        }
        let is_last = strip_comment(line).contains(')');
        self.soa_lines_left = if is_last { 0 } else { self.soa_lines_left - 1 };
        true
    }

    pub(super) fn read_line(&mut self, line: &str, rules: &mut RuleSet) -> Result<(), Unapplied> {
        let line = strip_comment(line);
        let mut words = line.split_ascii_whitespace();
        let first = words.next().ok_or(Unapplied)?;
        let mut fields = words.skip_while(|word| is_ttl_or_class(word));
        let (rtype, data) = (fields.next().unwrap_or_default(), fields.next().unwrap_or_default());
        let is_type = |wanted: &str| rtype.eq_ignore_ascii_case(wanted);

        if is_type("CNAME") {
            let is_target = |target: &str| data.eq_ignore_ascii_case(target);
            if is_target(".") || is_target("*.") || is_target("rpz-drop.") {
                return self.add_policy(first, Rank::Block, rules);
            }
            if is_target("rpz-passthru.") {
                return self.add_policy(first, Rank::Exception, rules);
            }
            return Err(Unapplied);
        }
        if (is_type("A") || is_type("AAAA")) && is_sink(data) {
            return self.add_policy(first, Rank::Block, rules);
        }

        // The rest is the frame of the zone. A record without an owner may begin with its type.
        let is_first = |wanted: &str| first.eq_ignore_ascii_case(wanted);
        if is_first("$ORIGIN") {
            let origin = enclose_in_dots(line.split_ascii_whitespace().nth(1).ok_or(Unapplied)?);
            self.origin = Some(origin);
        } else if is_type("SOA") || is_first("SOA") {
            let has_owner = first != "@" && !is_first("SOA") && !is_ttl_or_class(first);
            self.apex = if has_owner { Some(enclose_in_dots(first)) } else { self.origin.clone() };
            if line.contains('(') && !line.contains(')') {
                self.soa_lines_left = SOA_LINES_MAX;
            }
        } else if !(is_first("$TTL") || is_type("NS") || is_first("NS")) {
            return Err(Unapplied);
        }
        Ok(())
    }

    fn add_policy(&self, owner: &str, rank: Rank, rules: &mut RuleSet) -> Result<(), Unapplied> {
        // The line has no owner of its own.
        if owner.eq_ignore_ascii_case("IN") {
            return Err(Unapplied);
        }
        let name = self.strip_apex(owner);

        // Below `rpz-ip`, `rpz-nsdname` and the like are policies about addresses and nameservers.
        let last_label = name.trim_end_matches('.').rsplit('.').next().unwrap_or_default();
        if last_label.get(..4).is_some_and(|start| start.eq_ignore_ascii_case("rpz-")) {
            return Err(Unapplied);
        }
        match name.strip_prefix("*.") {
            Some(parent) => rules.add(parent, rank, Reach::Below),
            None => rules.add(&name, rank, Reach::Name),
        }
    }

    /// The name that an owner stands for. A zone that was transferred has absolute owners, or changes its origin.
    fn strip_apex<'a>(&self, owner: &'a str) -> Cow<'a, str> {
        let Some(apex) = &self.apex else { return Cow::Borrowed(owner) };
        let mut name = match &self.origin {
            _ if owner.ends_with('.') => owner.to_owned(),
            Some(origin) if origin != apex => format!("{owner}{origin}"),
            _ => return Cow::Borrowed(owner),
        };
        name.make_ascii_lowercase();
        name.truncate(name.strip_suffix(apex.as_str()).map_or(name.len(), str::len));
        Cow::Owned(name)
    }
}

fn strip_comment(line: &str) -> &str {
    line.split_once(';').map_or(line, |(record, _)| record)
}

fn is_ttl_or_class(word: &str) -> bool {
    word.eq_ignore_ascii_case("IN")
        || (word.starts_with(|letter: char| letter.is_ascii_digit()) && !word.contains('.'))
}

/// `rpz.example` becomes `.rpz.example.`, and the root stays one dot.
fn enclose_in_dots(name: &str) -> String {
    let labels = name.trim_matches('.').to_ascii_lowercase();
    if labels.is_empty() { ".".to_owned() } else { format!(".{labels}.") }
}
