//! The sentences about what a change does to the answers of other names.

use djdns_base::util::{
    message::{Message, step},
    people::DisplayNames,
    plural::{join_displayed, singular_or_plural},
};
use djdns_page::{
    entry::RecordSet,
    name::{Name, Owner},
    record::RecordType,
};

use super::{
    change::{diff::format_rdata, full_name},
    display_domain_ascii,
    sentence::{ReaderContext, words},
};
use crate::{
    sentence::{DescriptionNote, RichText, SentencePart},
    side_effect::{SideEffect, SideEffectKind},
};

fn name_part(name: &Name) -> RichText {
    SentencePart::Name(display_domain_ascii(name)).into()
}

fn describe_cut(at: &Name, by: RecordType) -> RichText {
    if by == RecordType::PAGE {
        words!["the link at ", name_part(at)]
    } else {
        words![format!("the {by} record at "), name_part(at)]
    }
}

impl SideEffect {
    /// The note on a card.
    pub fn to_note(&self) -> DescriptionNote {
        DescriptionNote { text: self.describe().and("."), is_warning: self.kind.is_loss() }
    }

    /// The sentence without its full stop.
    pub fn to_text(&self) -> String {
        self.describe().line(ReaderContext::new(&DisplayNames::unnamed()))
    }

    /// The warning for the author of the change. `None` if nothing is lost.
    pub fn to_warning(&self) -> Option<Message> {
        let warning = Message::new(self.to_text());
        let remedy = match self.kind {
            _ if !self.kind.is_loss() => return None,
            SideEffectKind::WildcardLost { .. } => {
                return Some(
                    warning
                        .cause("A wildcard answers only for unused names")
                        .step(step!(["djdns add"] " gives a name records of its own"))
                        .joined(". "),
                );
            }
            SideEffectKind::Hidden { by: RecordType::PAGE, .. }
            | SideEffectKind::Unchecked { .. } => {
                step!("To keep these records, add them to the linked page")
            }
            SideEffectKind::Hidden { .. } => {
                step!("To keep these records, add them where that record leads")
            }
            SideEffectKind::DeadTarget { .. } => {
                step!("Give the target records of its own with "["djdns set"])
            }
            _ => step!(["djdns explain NAME"] " shows the answer of a name"),
        };
        Some(warning.step(remedy))
    }

    fn describe(&self) -> RichText {
        use SideEffectKind::*;
        let count = self.names.len() + self.more;
        let agree = |singular, plural| singular_or_plural(count, singular, plural);
        let them = agree("it", "them");
        let lose = agree(" loses", " lose");
        let their = agree("its", "their");

        let rest = match &self.kind {
            WildcardLost { wildcard, types } => words![
                format!("{lose} the {} records of the wildcard ", join_displayed(types, ", ")),
                name_part(wildcard),
                format!(", which no longer answers at or below {them}")
            ],
            Hidden { at, by: RecordType::PAGE } => words![
                format!("{lose} records that the linked page "),
                name_part(at),
                " does not have"
            ],
            Hidden { at, by } => {
                words![format!("{lose} {their} records, which "), describe_cut(at, *by), " hides"]
            }
            Unchecked { at } => words![
                format!("{lose} {their} records unless the linked page "),
                name_part(at),
                " has them. This machine cannot check that yet"
            ],
            DeadTarget { target } => words![
                agree(" still points to ", " still point to "),
                name_part(target),
                ", which loses its answer"
            ],
            Revealed { at, by } => words![
                agree(" gets", " get"),
                " back the records that ",
                describe_cut(at, *by),
                " has hidden"
            ],
            WildcardGained { wildcard } => words![
                format!(" and the names below {them} get the records of the wildcard "),
                name_part(wildcard)
            ],
            WildcardEnds { wildcard } => words![
                format!(" and the names below {them} no longer get the records of the wildcard "),
                name_part(wildcard)
            ],
            Moved { at } => words![
                format!("{} {their} records, which the linked page ", agree(" keeps", " keep")),
                name_part(at),
                " has too"
            ],
            Other { .. } => words![agree(" gets", " get"), " other answers too"],
        };
        RichText::list(self.names.iter().map(name_part), self.more, "and").and(rest)
    }
}

impl SideEffectKind {
    /// The word that JSON has.
    pub fn as_str(&self) -> &'static str {
        use SideEffectKind::*;
        match self {
            WildcardLost { .. } => "wildcard_lost",
            Hidden { .. } => "hidden",
            Unchecked { .. } => "unchecked",
            DeadTarget { .. } => "dead_target",
            Revealed { .. } => "revealed",
            WildcardGained { .. } => "wildcard_gained",
            WildcardEnds { .. } => "wildcard_ends",
            Moved { .. } => "moved",
            Other { .. } => "other",
        }
    }
}

/// The facts and the question of the offer to give names the records that they would lose with a wildcard.
pub fn describe_keep_offer(
    page: &Name,
    wildcard: &Name,
    records: &[(Owner, Vec<RecordSet>)],
) -> (String, String) {
    let wildcard = display_domain_ascii(wildcard);
    let mut facts = format!("the wildcard {wildcard} would no longer give these records:");
    for (owner, sets) in records {
        for set in sets {
            for data in &set.rdata {
                let data = format_rdata(set.rtype, &data.0);
                facts += &format!("\n  {} {} {data}", full_name(page, owner), set.rtype);
            }
        }
    }
    (facts, "Keep these records, as part of this change?".to_owned())
}
