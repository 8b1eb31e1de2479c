//! The votes on a proposal as people: who agreed, who is against, who is missing, and how many more are needed.

use maud::{Markup, html};

use super::{Voice, contents::reasons};
use crate::{
    api::review::{VoterGroup, MissingApprovals, Voter, VoteSummary},
    console::{
        markup::plain,
        ui::{Icon, icon, progress},
    },
    text::sentence::{format_number_with_noun, format_number},
};

pub(crate) fn tally(voice: Voice<'_>, votes: &VoteSummary) -> Markup {
    let groups = [
        (&votes.agreed, "Agreed", "good", Icon::Check),
        (&votes.against, "Against", "bad", Icon::Cross),
        (&votes.missing, "Not voted", "dim", Icon::Clock),
    ];
    html! {
        div .tally .stack {
            dl {
                @for (group, label, tone, symbol) in groups {
                    @if !group.is_empty() {
                        div class=(tone) { dt { (icon(symbol)) (label) } dd { (people(voice, group)) } }
                    }
                }
            }
            @if votes.needed.is_some() {
                @if votes.needed != Some(MissingApprovals::Blocked) { (progress("Approval, of what is needed", votes.percent.into(), 100)) }
                p .outlook { (voice.texts(&votes.outlook())) }
            }
            @for vote in &votes.lent { p .outlook { (voice.text(&vote.describe())) } }
            (reasons(voice, votes))
        }
    }
}

fn name(voice: Voice<'_>, key: &str) -> Markup {
    html! { @if voice.is_own(key) { "you" } @else { (plain(&voice.name(key))) } }
}

fn people(voice: Voice<'_>, group: &VoterGroup) -> Markup {
    html! {
        @for (n, voter) in group.named.iter().enumerate() { @if n > 0 { ", " } (person(voice, voter)) }
        @if group.named.is_empty() { (format_number_with_noun(group.more, "member")) }
        @else if group.more > 0 { " and " (format_number(group.more)) " more" }
    }
}

fn person(voice: Voice<'_>, voter: &Voter) -> Markup {
    html! {
        (name(voice, &voter.key))
        @if voter.has_lent_power { " " span .dim { "(with lent votes)" } }
        @if !voter.lends_to.is_empty() {
            " " span .dim {
                "(vote lent to "
                @for (n, key) in voter.lends_to.iter().enumerate() { @if n > 0 { " and " } (name(voice, key)) }
                ")"
            }
        }
    }
}
