//! The rules of Adblock Plus and AdGuard that are about whole host names, such as `||example.com^` and `@@||example.com^`.

use super::has_several_labels;
use crate::block::{
    rule::{Rank, Reach},
    rule_set::{RuleSet, Unapplied},
};

pub(super) fn read_rule(rule: &str, rules: &mut RuleSet) -> Result<(), Unapplied> {
    let (is_exception, rule) = rule.strip_prefix("@@").map_or((false, rule), |rule| (true, rule));
    let (pattern, modifiers) = rule.split_once('$').unwrap_or((rule, ""));

    let (mut is_important, mut is_cancellation) = (false, false);
    for modifier in modifiers.split_terminator(',') {
        match modifier {
            "important" => is_important = true,
            "badfilter" => is_cancellation = true,
            "all" => {}
            // The others narrow the rule to some clients, types or pages, or make it do something else than block.
            _ => return Err(Unapplied),
        }
    }
    let rank = match (is_exception, is_important) {
        (false, false) => Rank::Block,
        (true, false) => Rank::Exception,
        (false, true) => Rank::ImportantBlock,
        (true, true) => Rank::ImportantException,
    };

    let (name, reach) = read_pattern(pattern).ok_or(Unapplied)?;
    if is_cancellation { rules.cancel(name, rank, reach) } else { rules.add(name, rank, reach) }
}

/// Takes the anchors off a pattern. What is left of a path, a wildcard or a regular expression is no valid name.
fn read_pattern(pattern: &str) -> Option<(&str, Reach)> {
    let anchors = [
        ("||*.", Reach::Below),
        ("||", Reach::NameAndBelow),
        ("|", Reach::Name),
        ("://", Reach::Name),
        ("*.", Reach::Below),
        (".", Reach::Below),
    ];
    let anchored =
        anchors.iter().find_map(|(anchor, reach)| Some((pattern.strip_prefix(anchor)?, *reach)));

    // Without an anchor at its start, `example.com^` means the domain, but `-ads.example.com^` is the end of many names.
    let is_domain = || pattern.starts_with(char::is_alphanumeric) && has_several_labels(pattern);
    let (rest, reach) =
        anchored.or_else(|| is_domain().then_some((pattern, Reach::NameAndBelow)))?;

    // Without an anchor at its end, a pattern such as `||ads.` is the beginning of many names.
    let name = rest.trim_end_matches(['^', '|']);
    let is_whole = name.len() < rest.len() || (has_several_labels(name) && !name.ends_with('.'));
    is_whole.then_some((name, reach))
}
