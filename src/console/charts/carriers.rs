//! The chart of who carries how much of a page's votes. It is a table with a bar in each row, so it needs no separate text.

use djdns_api::{text::vote_flow::format_share, vote_flow::VoteDistribution};
use djdns_base::util::plural::format_percent;
use maud::{Html, html};

use crate::{
    markup::{StatusTone, badge, format_count, format_number, render_untrusted_text},
    proposals::SentenceRenderer,
};

pub(crate) fn render_vote_weight_chart(
    voice: SentenceRenderer<'_>,
    carriers: &VoteDistribution,
) -> Html {
    let longest = carriers.strongest.first().map_or(0, |carrier| carrier.share);
    let longest =
        longest.max(carriers.others_share).max(carriers.abstains).max(carriers.names_need);
    // The line of the threshold stays inside the bar's cell.
    let x = |share: u16| format!("{:.2}%", 98.0 * f64::from(share) / f64::from(longest.max(1)));

    let bar = |parts: &[(&str, u16, u16)]| {
        html! {
            td .bar {
                svg aria-hidden="true" {
                    @for (class, from, to) in parts {
                        rect class=(class) x=(x(*from)) width=(x(to.saturating_sub(*from))) y="15%" height="70%" {}
                    }
                    line x1=(x(carriers.names_need)) x2=(x(carriers.names_need)) y1="0" y2="100%" {}
                }
            }
        }
    };

    html! {
        figure .carriers {
            figcaption {
                span .key .own { "Own vote" }
                span .key .lent { "Lent votes" }
                span .key .threshold { (format_percent(carriers.names_need)) " changes a name" }
            }
            table {
                thead { tr {
                    th scope="col" { "Member" }
                    td .bar {}
                    th .number scope="col" { "Carries" }
                    th .number scope="col" { "Lenders" }
                } }
                tbody {
                    @for carrier in &carriers.strongest {
                        @let key = carrier.key;
                        tr {
                            th scope="row" {
                                (render_untrusted_text(&voice.person_name(&key)))
                                @if voice.is_own_key(&key) { " (you)" }
                                @if carrier.is_silent { " " (badge(StatusTone::Notice, "silent")) }
                            }
                            (bar(&[("own", 0, carrier.own), ("lent", carrier.own, carrier.share)]))
                            td .number { (format_share(carrier.share)) span .visually-hidden { ", own vote " (format_share(carrier.own)) } }
                            td .number { (format_number(carrier.lenders)) }
                        }
                    }
                    @if carriers.others > 0 {
                        tr {
                            th .dim scope="row" { (format_count(carriers.others, "more member")) }
                            (bar(&[("rest", 0, carriers.others_share)]))
                            td .number { (format_share(carriers.others_share)) }
                            td {}
                        }
                    }
                    @if carriers.abstains > 0 {
                        tr {
                            th .dim scope="row" { "Reaches no voter" }
                            (bar(&[("rest", 0, carriers.abstains)]))
                            td .number { (format_share(carriers.abstains)) }
                            td {}
                        }
                    }
                }
            }
        }
    }
}
