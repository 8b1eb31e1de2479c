//! `djdns status`: the health of the node, and what needs attention.

use std::path::Path;

use crate::json::contract::prints;
use crate::retry::ReportWithSetbacks;
use clap::Args;
use djdns_api::{
    light::LightCopyReport,
    problem::{InternalProblem, Problem, ProblemArea, ProblemKind},
    report,
    report::{connections::ConnectionsReport, machines::PageMachines, running::EncryptedDoors},
    status::{NodeStatus, UpstreamStatus, WAITING_PROPOSALS_MAX, WaitingProposal},
    text::{
        display_domain, member_batch,
        news::Notice,
        plain_text::format_list_item,
        problem::{describe_health, describe_in_plain_words, listed_problems},
        review::standing,
        shell_word::quote_page_name,
    },
};
use djdns_base::{
    id::Id,
    time::Timestamp,
    util::{
        message::Message,
        plural::{format_count, join_displayed, singular_or_plural},
    },
};
use djdns_client::{
    Attendance, Client, ErrorKind, NodeContact, Options, Result, UserStatus,
    attendance::MemberListLength, location::service_dir, notices::ObjectedProposal, participant,
    session::read_env_var, signing::KeyNames,
};
use djdns_config::paths;
use djdns_diagnostics::secondary::SecondaryState;
use djdns_os::clock;
use djdns_page::outside_use::OutsideUse;

use super::{
    context::CommandContext,
    hooks, inbox, json, output,
    output::{TerminalStyle, TextColor},
    proposals,
    proposals::cards::TerminalCardRenderer,
    table::{Cell, TextTable, label_cell, text_cell},
    terminal::TerminalUi,
};

mod check;

/// Show whether all is well, what to do, and who is online.
///
/// The first line is a summary. Lines that begin with `-` need attention, and say what to do. Then each of your pages is
/// listed with its members, and whether their machines are online.
///
/// --details adds the peers (other machines), and this machine with its version, addresses and upstream resolvers. There,
/// `root` is the page from which all names of pages are found. `trusted` lists other pages that you trust by their id,
/// with `djdns page join`. It also adds the open proposals of pages on which you have no vote.
///
/// The exit code is 0 also if no daemon runs: then the data directory itself is read. It is 3 if there is no data directory. With
/// --check it is 0 only if the daemon answers DNS. With --json, each row under `waiting` is a single change, and not a batch.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns status --details\n  djdns status --json")]
#[command(add = prints::<ReportWithSetbacks<json::status::StatusJson>>().or::<check::StatusCheckJson>("with --check"))]
pub(crate) struct StatusCommand {
    /// Only send a DNS query to each of the daemon's addresses, and fail unless all answer. For health checks
    #[arg(long)]
    check: bool,
}

/// For a machine on which an earlier version has answered the demonstration beside a real page.
const DEMONSTRATION_STOPPED: &str = "\
    note: the demonstration's made-up names no longer resolve, because this machine has a real page\n\
    `djdns demo` starts the demonstration again";

impl StatusCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if let Some(client) = client_of_last_good_settings(context) {
            **context = client.with_ui(TerminalUi::new(context.quiet));
        }
        if self.check {
            return check::check_daemon_answers_dns(context);
        }

        let (mut status, known) = context.user_status()?;

        if !context.quiet && context.take_demonstration_notice() {
            context.show_note(DEMONSTRATION_STOPPED);
        }

        let light = context.light_copy_reports(None)?;
        if context.json {
            json::status::print(&status, &light)?;
            for feature in hooks::features(context.feature_list()) {
                feature.on_problems_shown(context, &status.node.problems);
            }
            return Ok(());
        }
        let mut losses =
            context.name_decision_notices(None).or_else(|error| match error.kind() {
                ErrorKind::Unreachable => Err(error),
                // Keys that cannot be read are among the problems.
                _ => Ok(Vec::new()),
            })?;
        losses.retain(Notice::is_loss);

        let known = if context.details { known } else { known.without_key_suffixes() };
        let attendance = context.attendance_with_names(Some(&known), MemberListLength::Short)?;

        // Keys that cannot be read are among the problems.
        let keys = context.selected_or_own_keys(None).unwrap_or_default();
        let claims =
            if context.details { Vec::new() } else { context.claimed_names().unwrap_or_default() };
        let claimed: Vec<Id> = claims.iter().map(|claim| claim.page).collect();
        let style = context.style;

        let objected = context.objected_proposals(&keys)?;
        let cards = TerminalCardRenderer::new(&known, style);

        let mut text =
            render_summary_and_problems(context, &attendance, &status, &objected, &known)?;
        text.extend(status.setbacks.iter().map(|own| cards.render_setback(own)));
        text += &inbox::render_notice_list(context, &losses);

        text += "\n";
        text +=
            &render_pages(&attendance, &claimed, !light.is_empty(), clock::wall_clock_now(), style);
        text += &render_light_copies(&light, style);
        text += &super::people::lending::render_status_lines(&status.standings, &keys, &known);

        text += "\n";

        let details = context.details;
        let space = context.space_report(details);
        for note in space.notes() {
            text += &format!("note: {}\n", output::sanitize(&note));
        }

        if context.details {
            let connections = status.connections.take().unwrap_or_default();
            let connections = connections.named(|key| known.name(key).map(str::to_owned));
            let mut rows: Vec<_> = hooks::features(context.feature_list())
                .flat_map(|feature| feature.status_rows(&status))
                .collect();
            rows.extend(space.disk.map(|disk| ("disk", disk.format_line())));
            if context.is_dnssec_enabled()? {
                rows.push(("DNSSEC", "validation is on".to_owned()));
            }
            status.node.open_operations =
                context.count_proposals(None, status.node.open_operations);
            text += &render_machine_details(style, &status.node, &connections, rows);
        } else {
            let has_pages =
                !attendance.pages.is_empty() || attendance.more_pages > 0 || !light.is_empty();
            for note in collect_machine_notes(&status.node, has_pages) {
                text += &format!("note: {}\n", output::sanitize(&note));
            }
            text += &details_hint(style);
        }

        for feature in hooks::features(context.feature_list()) {
            feature.on_problems_shown(context, &status.node.problems);
        }
        context.print_paged(&text)
    }
}

fn details_hint(style: TerminalStyle) -> String {
    style.paint(TextColor::Dim, "For technical details, run `djdns status --details`") + "\n"
}

/// If the configuration has an error: a client for the daemon that runs with the last good settings instead, and reports the error.
fn client_of_last_good_settings(context: &CommandContext) -> Option<Client> {
    let is_last_good = |problem: &Problem| {
        matches!(problem.as_internal(), Some(InternalProblem::LastGoodSettings { .. }))
    };

    let mut client = client_despite_config_error(context)?;
    client.node_status().ok()?.problems.iter().any(is_last_good).then_some(client)
}

/// If the configuration has an error: a client for the daemon that runs all the same.
pub(super) fn client_despite_config_error(context: &CommandContext) -> Option<Client> {
    context.data_dir().err()?;

    let options = context.options();
    let of_variable = read_env_var("DJDNS_DATA_DIR").filter(|dir| !dir.is_empty());
    let chosen = options
        .data_dir
        .clone()
        .or(of_variable.map(|dir| paths::resolve(Path::new(""), Path::new(&dir), &read_env_var)))
        .or_else(|| {
            djdns_config::data_dir_despite_errors(options.config_file.as_deref(), &read_env_var)
        });
    let own = || {
        djdns_config::default_data_dir(&read_env_var).ok().filter(|dir| !djdns_datadir::is_new(dir))
    };
    let dir = chosen.or_else(own).or_else(|| service_dir().map(Path::to_owned))?;

    let mut client = Client::new(
        context.feature_list(),
        Options { config_file: None, ..options.clone() }.data_dir(dir),
    );
    client.require_daemon().ok()?;
    Some(client)
}

/// Peers that are listed by name (choice: a club fits into two lines).
const PEERS_SHOWN: usize = 6;
/// Light copies that have a row of their own.
const LIGHT_COPIES_SHOWN: usize = 6;

/// Participants that are listed for one page (choice: a club fits).
const PARTICIPANTS_SHOWN: usize = 12;

/// The user's pages, each with its participants. A page in `claimed` gets one line, since its only member is a name key.
fn render_pages(
    attendance: &Attendance,
    claimed: &[Id],
    has_light_copies: bool,
    now: Timestamp,
    style: TerminalStyle,
) -> String {
    let mut out = String::new();
    for page in &attendance.pages {
        let members = page.members;
        let is_claimed = members == 1 && claimed.contains(&page.id);

        let kind = if is_claimed {
            "claimed by this machine".to_owned()
        } else {
            format_count(members, "member")
        };
        let mut facts = vec![kind];
        facts.extend(match (page.entries, page.not_final) {
            (0, 0) => Some("no names yet".to_owned()),
            (0, _) => None,
            (names, 0) => Some(format_count(names, "name")),
            (names, _) => Some(format_count(names, "final name")),
        });
        facts.extend(
            (page.not_final > 0)
                .then(|| format!("{} not final yet", format_count(page.not_final, "change"))),
        );
        let open = page.undecided;
        facts.extend((open > 0).then(|| format_count(open, "open proposal")));
        facts.extend(
            (!page.is_linked)
                .then(|| format!("its name does not resolve to this page ({})", page.id.short())),
        );
        out += &format!(
            "{}  {}\n",
            style.paint(TextColor::Bold, &display_domain(&page.name)),
            facts.join(", ")
        );
        if is_claimed {
            continue;
        }

        let mut table = TextTable::new(["", "", ""]);
        for one in page.participants.iter().take(PARTICIPANTS_SHOWN) {
            let you = if one.is_own { " (you)" } else { "" };
            table.add_row([
                text_cell(""),
                text_cell(format!("{}{you}", one.name)),
                node_contact_cell(one.contact, now),
            ]);
        }
        out += &table.render(style);
        for line in &page.seats {
            out += &format!("  {}\n", output::sanitize(line));
        }
        if let Some(founding) = &page.founding {
            out += &format!("  {}\n", style.paint(TextColor::Notice, &output::sanitize(founding)));
        }
        if let more @ 1.. = page.members.saturating_sub(PARTICIPANTS_SHOWN) {
            out += &format!(
                "  and {more} more: see `djdns page participants {}`\n",
                quote_page_name(&page.name)
            );
        }
    }
    match (attendance.pages.len(), attendance.more_pages, attendance.demonstration_pages) {
        (0, 0, _) if has_light_copies => out + "no pages of your own yet, only light copies\n",
        (0, 0, 0) => out + "no pages of your own yet\n",
        (0, 0, _) => out + "no pages of your own yet, only the public demonstration\n",
        (_, 0, _) => out,
        (0, more, _) => out + &format!("{}: see `djdns page list`\n", format_count(more, "page")),
        (_, more, _) => {
            out + &format!("{}: see `djdns page list`\n", format_count(more, "more page"))
        }
    }
}

pub(super) fn node_contact_cell(contact: NodeContact, now: Timestamp) -> Cell {
    match contact {
        NodeContact::ThisNode => text_cell("on this machine").with_color(TextColor::Good),
        NodeContact::Online => text_cell("online").with_color(TextColor::Good),
        NodeContact::LastHeard(time) => {
            text_cell(format!("last seen {}", Timestamp(time).format_ago(now)))
        }
        NodeContact::NotHeard => text_cell("not seen yet"),
        NodeContact::Unknown => text_cell("unknown whether online").with_color(TextColor::Dim),
        NodeContact::SeatLent => text_cell("has lent the seat").with_color(TextColor::Dim),
        NodeContact::NoNode => text_cell("has not chosen a machine").with_color(TextColor::Dim),
    }
}

fn render_light_copies(light: &[LightCopyReport], style: TerminalStyle) -> String {
    let mut table = TextTable::new(["", ""]);
    let mut row = |value: String| table.add_row([label_cell("light copy"), text_cell(value)]);

    for LightCopyReport { summary, light, .. } in light.iter().take(LIGHT_COPIES_SHOWN) {
        row(format!(
            "{} {}",
            display_domain(&summary.name),
            super::page::light::describe_stored_part(summary, light)
        ));
    }
    if let more @ 1.. = light.len().saturating_sub(LIGHT_COPIES_SHOWN) {
        row(format!("and {more} more: see `djdns page list`"));
    }
    table.render(style)
}

/// The facts of [`render_machine_details`] that every user should see: what does not work without being a problem, and replaced names.
fn collect_machine_notes(status: &NodeStatus, has_pages: bool) -> Vec<String> {
    let mut notes = Vec::new();

    match &status.peers {
        Some(peers) => {
            notes.extend(peers.dht_failure());
            // Most routers open no port, and peers connect all the same.
            if has_pages && peers.connected == 0 {
                notes.extend(peers.router_failure());
            }
        }
        None if has_pages && status.daemon.is_some() => {
            notes.push("peer connections are off, so this machine exchanges no pages".to_owned());
        }
        None => {}
    }
    notes.extend(describe_bogus_answers(status).map(|fact| format!("validation {fact}")));

    for (name, _) in status.anchors.iter().filter(|(name, _)| !name.is_root()) {
        if let Some(usage) = OutsideUse::for_name(name) {
            notes.push(format!(
                "you trust the page {} (replaces {})",
                display_domain(name),
                usage.describe_replaced_names()
            ));
        }
    }
    notes
}

/// The sentences about answers that failed validation.
fn describe_bogus_answers(status: &NodeStatus) -> impl Iterator<Item = String> {
    let facts = status.problems.iter().filter_map(Problem::as_public_names);
    facts.filter(|problem| problem.is_harmless()).map(|problem| problem.message().fact)
}

/// Peers and this machine, for `--details`.
fn render_machine_details(
    style: TerminalStyle,
    status: &NodeStatus,
    connections: &ConnectionsReport,
    of_features: Vec<(&str, String)>,
) -> String {
    let mut table = TextTable::new(["", ""]);
    let mut row = |what: &str, value: String| table.add_row([label_cell(what), text_cell(value)]);
    match &status.peers {
        Some(peers) => {
            row("peers", peers.line());
            connections.summary(PEERS_SHOWN).into_iter().for_each(|words| row("connected", words));
            row("listens on", join_displayed(&peers.network.listening, ", "));
            row("from outside", peers.network.reachability.to_string());
            peers.router().into_iter().for_each(|words| row("router", words));
            row("DHT", peers.dht().unwrap_or_else(|| "off".to_owned()));
            let facts = peers.seen_by_strangers();
            if !facts.is_empty() {
                row("others can see", facts.join("; "));
            }
        }
        None if status.daemon.is_some() => row("peers", "off".to_owned()),
        None => {}
    }
    row("version", status.version.clone());
    row(
        "daemon",
        match status.daemon {
            Some(process) => format!("running, process {process}"),
            None => "not running; this command read the data directory itself".to_owned(),
        },
    );
    row("data", status.data_dir.clone());
    if !status.dns.is_empty() {
        row("DNS", join_displayed(&status.dns, ", "));
        if !status.dns.iter().any(|address| address.port() == 53) {
            row(
                "port 53",
                "not used, which is fine for trying djdns. For names in every program, run `djdns system enable`"
                    .to_owned(),
            );
        }
    }
    if let Some(encrypted) = &status.encrypted {
        for (way, places) in encrypted.list_protocols() {
            row(way, places.join(", "));
        }
        let EncryptedDoors { certificate, pin, ends, .. } = encrypted.as_ref();
        row("certificate", format!("{certificate}, until {ends} (pin sha256 {pin})"));
    }
    if let Some(address) = &status.http {
        row("HTTP", format!("http://{address}/"));
    }
    of_features.into_iter().for_each(|(what, value)| row(what, value));
    if let Some(forwarding) = &status.upstreams {
        row("other names", describe_default_upstreams(forwarding));
        let mut rules = Vec::new();
        for rule in &forwarding.rules {
            rules.push((rule.domain.clone(), format_upstream_list(&rule.upstreams)));
        }
        for (label, first) in crate::rule_rows::join_rules(&rules) {
            row(&label, format!("sent to {}", rules[first].1));
        }
    }
    describe_bogus_answers(status).for_each(|fact| row("validation", fact));
    status.secondaries.iter().for_each(|mirrors| row("secondaries", format_secondaries(mirrors)));
    // These numbers include the demonstration.
    row("pages", format!("{}, with {} entries", status.pages, status.entries));
    row("proposals", status.open_operations.to_string());
    let root = status.root().map_or_else(|| "none".to_owned(), |page| page.to_string());
    let mark = if status.is_demonstration { " (the public demonstration)" } else { "" };
    row("root", root + mark);
    for (name, id) in status.anchors.iter().filter(|(name, _)| !name.is_root()) {
        let usage = OutsideUse::for_name(name);
        let mark = usage.map_or_else(String::new, |usage| {
            format!(" (replaces {})", usage.describe_replaced_names())
        });
        row("trusted", format!("{name} {id}{mark}"));
    }
    table.render(style)
}

/// The summary line, the problems, and the news for participants.
fn render_summary_and_problems(
    context: &mut CommandContext,
    attendance: &Attendance,
    UserStatus { node: status, removed, left, .. }: &UserStatus,
    objected: &[ObjectedProposal],
    known: &KeyNames,
) -> Result<String> {
    let style = context.style;
    let problems = &status.problems;
    let mut out = style.paint(
        TextColor::Bold,
        &output::sanitize(&output::format_message(&describe_health(problems))),
    ) + "\n";

    let mut pages = Vec::new();
    if !context.details && problems.iter().any(|problem| problem.area() == ProblemArea::Sealing) {
        for page in &attendance.pages {
            pages.push(context.fetch_page_seal_status(&page.id.to_string())?);
        }
    }
    for problem in listed_problems(problems) {
        let message = describe_sealing_problem(problem, &pages, known);
        let message = message.unwrap_or_else(|| {
            let people = known.people();
            if context.details {
                problem.message(people)
            } else {
                describe_in_plain_words(problem, people)
            }
        });

        out +=
            &style.paint(TextColor::Notice, &format_list_item(&output::format_message(&message)));
    }

    if let Some(note) = problems.iter().find(|problem| problem.kind == ProblemKind::QueryLogOn) {
        out += &format_list_item(&output::format_message(&note.message(known.people())));
    }

    let cards = TerminalCardRenderer::new(known, style);
    let (objected, more) = objected.split_at(objected.len().min(WAITING_PROPOSALS_MAX));
    out.extend(objected.iter().map(|own| cards.render_objected_proposal(own)));
    if !more.is_empty() {
        let have = singular_or_plural(more.len(), "has an objection", "have objections");
        out += &format!("- {} more of your proposals {have}: see `djdns inbox`\n", more.len());
    }

    let mut rows = status.waiting_items();
    if !context.details {
        let mut followed: Vec<String> = rows.iter().map(|row| row.selector.clone()).collect();
        followed.dedup();
        followed.retain(|page| is_only_followed(context, attendance, page));
        rows.retain(|row| !followed.contains(&row.selector));
    }
    for (n, waiting) in rows.iter().enumerate() {
        if objected.iter().all(|own| own.review.id != waiting.listed_id()) {
            out += &render_waiting_proposal(context, waiting, known)?;
        }
        let is_last = rows.get(n + 1).is_none_or(|next| next.selector != waiting.selector);
        let page = &waiting.selector;
        let listed = rows.iter().filter(|row| row.selector == *page).count();
        let count = status.count_waiting(page).saturating_sub(listed);
        if is_last && count > 0 {
            let wait = singular_or_plural(count, "waits", "wait");
            let see = format!("see `djdns proposals {}`", quote_page_name(page));
            out += &format!("- {}: {count} more {wait} for votes: {see}\n", display_domain(page));
        }
    }
    for one in removed {
        let sentence = inbox::describe_key_removal(one, left.contains(&one.id), known);
        out += &style.paint(TextColor::Notice, &format_list_item(&sentence));
    }
    for report::PageCount { page, count } in &status.petitions {
        let requests = singular_or_plural(*count, "request waits", "requests wait");
        let see = if context.details {
            format!("djdns requests {}", quote_page_name(page))
        } else {
            "djdns inbox".to_owned()
        };
        out += &format!("- {}: {count} {requests}: see `{see}`\n", display_domain(page));
    }
    Ok(out)
}

/// A problem with the next seal of one of these pages, in everyday words.
fn describe_sealing_problem(
    problem: &Problem,
    pages: &[PageMachines],
    known: &KeyNames,
) -> Option<Message> {
    let reader = known.reader();
    pages.iter().find_map(|PageMachines { page: name, seal, .. }| match &problem.kind {
        ProblemKind::SealPending(progress) if progress.page == *name => {
            standing::describe_awaited_signatures(
                name,
                seal,
                clock::wall_clock_now().max(seal.due),
                reader,
            )
            .map(Message::from)
        }
        ProblemKind::SealBlocked(obstacle) if obstacle.page == *name => {
            Some(standing::describe_obstacle(obstacle, reader))
        }
        _ => None,
    })
}

/// The secondaries that are notified of changes.
fn format_secondaries(mirrors: &[SecondaryState]) -> String {
    let sound = mirrors.iter().filter(|mirror| mirror.problems.is_empty());
    let sound: Vec<String> = sound
        .map(|mirror| match mirror.pages {
            0 => mirror.address.clone(),
            pages => format!("{} ({})", mirror.address, format_count(pages, "page")),
        })
        .collect();
    let failing = match mirrors.len() - sound.len() {
        0 => String::new(),
        count => format!("; {count} with errors, see above"),
    };
    let (shown, more) = match sound.len().checked_sub(SECONDARIES_SHOWN) {
        None | Some(0) => (sound.join(", "), String::new()),
        Some(more) => (sound[..SECONDARIES_SHOWN].join(", "), format!(" and {more} more")),
    };
    match (mirrors.len(), sound.is_empty()) {
        (0, _) => "no secondary is notified of changes".to_owned(),
        (count, true) => format!("{count} notified of changes{failing}"),
        (count, false) => format!("{count} notified of changes: {shown}{more}{failing}"),
    }
}

/// Whether the user has no vote on a page, and this machine signs for no member.
fn is_only_followed(context: &mut CommandContext, attendance: &Attendance, selector: &str) -> bool {
    let signs_here = attendance
        .pages
        .iter()
        .filter(|page| page.name.to_string() == selector || page.id.short() == selector)
        .flat_map(|page| &page.participants)
        .any(|participant| participant.contact == NodeContact::ThisNode);

    !signs_here
        && participant::own_participant_keys(context, selector).is_ok_and(|keys| keys.is_empty())
}

/// Secondaries that are listed by address (choice: a line).
const SECONDARIES_SHOWN: usize = 3;

/// The resolvers for names outside the pages, and the file that names them.
fn describe_default_upstreams(forwarding: &UpstreamStatus) -> String {
    match &forwarding.defaults[..] {
        [] => "not resolved: no upstream resolver is known".to_owned(),
        upstreams => {
            format!("sent to {} (from {})", format_upstream_list(upstreams), forwarding.from)
        }
    }
}

fn format_upstream_list(upstreams: &[String]) -> String {
    if upstreams.is_empty() { "no resolver".to_owned() } else { upstreams.join(", ") }
}

/// The card of a proposal that waits for votes, or with `--details` a line.
fn render_waiting_proposal(
    context: &mut CommandContext,
    waiting: &WaitingProposal,
    known: &KeyNames,
) -> Result<String> {
    let keys = context.selected_or_own_keys(None).unwrap_or_default();
    let viewers: Vec<_> = keys.iter().map(djdns_base::key::PublicKey::raw).collect();
    let id = waiting.listed_id();
    if !context.details
        && let Some(review) =
            context.fetch_reviews_for_viewers(&waiting.selector, &[id], &viewers)?.get(id)
    {
        return Ok(TerminalCardRenderer::new(known, context.style)
            .render_waiting_proposal(&member_batch::without_long_list(review, &waiting.selector)));
    }
    let line = format!(
        "- {} waits for votes on {} ({}{}): {}. Not voted yet: {}",
        waiting.selector,
        id.short(),
        if waiting.batch.is_some() { "a batch with: " } else { "" },
        waiting.subject.named(known.people()),
        waiting.cause,
        proposals::format_missing_voters(
            &waiting.awaited,
            waiting.awaited_more,
            &waiting.awaited_away,
            known
        )
    );
    Ok(output::sanitize(&line) + "\n")
}

#[cfg(test)]
mod tests {
    use djdns_api::peers::{DhtState, DhtStatus, PeerSummary, PortMapping, RouterPorts};
    use djdns_base::key::SecretKey;
    use djdns_client::{Attendee, Name, PageAttendance};

    use super::*;

    fn club(contacts: &[(&str, NodeContact)]) -> Attendance {
        let key = SecretKey::from_seed(&[1; 32]).public();
        let attendee = |(name, contact): &(&str, NodeContact)| Attendee {
            key,
            name: (*name).to_owned(),
            is_own: *name == "ann",
            contact: *contact,
        };
        let page = PageAttendance {
            founding: None,
            seats: Vec::new(),
            name: Name::parse("ourclub").unwrap(),
            id: Id::hash(&[b"page"]),
            is_linked: true,
            entries: 1,
            not_final: 1,
            undecided: 1,
            open_proposals: 2,
            members: contacts.len(),
            participants: contacts.iter().map(attendee).collect(),
        };
        Attendance { pages: vec![page], ..Attendance::default() }
    }

    #[test]
    fn each_participant_is_online_or_was_last_heard() {
        use NodeContact::*;
        let club =
            club(&[("ann", ThisNode), ("ben", Online), ("cleo", LastHeard(0)), ("dan", NoNode)]);
        let expect = "\
ourclub  4 members, 1 final name, 1 change not final yet, 1 open proposal
  ann (you)  on this machine
  ben        online
  cleo       last seen 3 days ago
  dan        has not chosen a machine
";
        assert_eq!(
            render_pages(&club, &[], false, Timestamp(3 * 86_400), TerminalStyle::plain()),
            expect
        );
    }

    #[test]
    fn light_copies_are_named_without_own_pages() {
        let shown =
            render_pages(&Attendance::default(), &[], true, Timestamp(0), TerminalStyle::plain());
        assert_eq!(shown, "no pages of your own yet, only light copies\n");
    }

    #[test]
    fn long_lists_of_people_and_pages_are_cut() {
        let many = Attendance { more_pages: 2, ..club(&[("ben", NodeContact::Online); 15]) };
        let shown = render_pages(&many, &[], false, Timestamp(0), TerminalStyle::plain());
        assert_eq!(shown.matches("online").count(), PARTICIPANTS_SHOWN);
        assert!(shown.contains("and 3 more") && shown.contains("2 more pages"), "{shown}");
    }

    #[test]
    fn port_53_is_one_line_after_the_peers() {
        let shown = |dns: &str| {
            let status = NodeStatus {
                daemon: Some(7),
                dns: vec![dns.parse().unwrap()],
                ..Default::default()
            };
            render_machine_details(
                TerminalStyle::plain(),
                &status,
                &ConnectionsReport::default(),
                Vec::new(),
            )
        };
        let trying = shown("127.0.0.1:5300");
        assert_eq!(trying.lines().filter(|line| line.contains("port 53")).count(), 1, "{trying}");
        assert!(trying.starts_with("peers "), "{trying}");
        assert!(!shown("127.0.0.1:53").contains("port 53"));
    }

    #[test]
    fn failures_are_noted_without_details() {
        let status = |connected, state| {
            let mut peers = PeerSummary { connected, ..PeerSummary::default() };
            let ipv4 = PortMapping::Failed { cause: "it refuses".to_owned() };
            peers.network.router = Some(RouterPorts { ipv4, pinhole: None });
            peers.network.dht = Some(DhtStatus { state, serves_at: None });
            NodeStatus { daemon: Some(7), peers: Some(peers), ..NodeStatus::default() }
        };

        assert!(collect_machine_notes(&status(0, DhtState::Idle), false).is_empty());
        assert!(collect_machine_notes(&status(1, DhtState::Joining), true).is_empty());
        assert_eq!(
            collect_machine_notes(&status(0, DhtState::Silent), true),
            [
                "the DHT is not joined: no DHT node responds",
                "no port was opened on the router: it refuses"
            ]
        );
    }

    #[test]
    fn peers_that_are_off_matter_only_with_pages() {
        let running = NodeStatus { daemon: Some(7), ..NodeStatus::default() };

        assert!(collect_machine_notes(&running, true)[0].starts_with("peer connections are off"));
        assert!(collect_machine_notes(&running, false).is_empty());
        assert!(collect_machine_notes(&NodeStatus::default(), true).is_empty());
    }
}
