//! The votes on a proposal as people: who agreed, who is against, who is missing, and how many more are needed.

use djdns_api::{
    review::{MissingApprovals, VoteSummary, Voter, VoterGroup},
    text::sentence::{format_number, format_number_with_noun},
};
use djdns_base::key::PublicKey;
use maud::{Html, html};

use super::{SentenceRenderer, contents::render_voter_reasons};
use crate::{
    markup::render_untrusted_text,
    ui::{Icon, icon, progress_bar},
};

pub(crate) fn render_tally(voice: SentenceRenderer<'_>, votes: &VoteSummary) -> Html {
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
                        div class=(tone) { dt { (icon(symbol)) (label) } dd { (render_voter_group(voice, group)) } }
                    }
                }
            }
            @if votes.needed.is_some() {
                @if votes.needed != Some(MissingApprovals::Blocked) { (progress_bar("Approval, of what is needed", votes.percent.into(), 100)) }
                p .outlook { (voice.render_texts(&votes.outlook())) }
            }
            @for vote in &votes.lent { p .outlook { (voice.render_text(&vote.describe())) } }
            (render_voter_reasons(voice, votes))
        }
    }
}

fn render_voter_name(voice: SentenceRenderer<'_>, key: &PublicKey) -> Html {
    html! { @if voice.is_own_key(key) { "you" } @else { (render_untrusted_text(&voice.person_name(key))) } }
}

fn render_voter_group(voice: SentenceRenderer<'_>, group: &VoterGroup) -> Html {
    html! {
        @for (n, voter) in group.named.iter().enumerate() { @if n > 0 { ", " } (render_voter(voice, voter)) }
        @if group.named.is_empty() { (format_number_with_noun(group.more, "member")) }
        @else if group.more > 0 { " and " (format_number(group.more)) " more" }
    }
}

fn render_voter(voice: SentenceRenderer<'_>, voter: &Voter) -> Html {
    html! {
        (render_voter_name(voice, &voter.key))
        @if voter.has_lent_power { " " span .dim { "(with lent votes)" } }
        @if !voter.lends_to.is_empty() {
            " " span .dim {
                "(vote lent to "
                @for (n, key) in voter.lends_to.iter().enumerate() { @if n > 0 { " and " } (render_voter_name(voice, key)) }
                ")"
            }
        }
    }
}
