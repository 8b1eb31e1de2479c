//! `djdns page list`, `show`, `participants`, `verify` and `join`.

use std::{collections::HashSet, ops::RangeInclusive};

use super::tree::HierarchyJson;
use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    draft::PageSelector,
    light::LightCopyReport,
    report::{Member, PageReport, VerifyReport},
    text::{display_domain, pages as remarks, trust::format_height_ranges},
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::since,
    util::{
        message::{message, step},
        plural::{format_count, format_padded_percent, format_percent},
    },
};
use djdns_client::{
    ClientError, Result,
    attendance::MemberListLength,
    pages::{anchor::check_name, known_seal, lookup},
    signing::KeyNames,
};
use djdns_governance::known_seal::KnownSeal;
use djdns_os::clock;
use djdns_page::name::Name;

use super::{
    follow,
    light::{self, PageListRow},
};
use crate::{
    anchor, args,
    context::CommandContext,
    members, output,
    output::{TextColor, sanitize},
    table::{TextTable, key_cell, label_cell, number_cell, text_cell},
};

/// List the pages on this machine.
///
/// NAMES counts names with final records. NOT FINAL counts names with a change that is served
/// already, but can still be replaced. PROPOSALS counts proposed changes that are not decided or not final.
/// --details adds the id of each page.
///
/// A page marked `not linked` does not resolve: no parent page links to it, and you have not trusted it
/// with `djdns page join`.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page list --json\n  djdns page list --tree")]
#[command(add = prints::<Vec<PageListRow>>().or::<HierarchyJson>("with --tree"))]
pub(crate) struct ListPagesCommand {
    /// List the hierarchy: the trusted pages and the pages that they link to, with what is stored and how fresh it is
    #[arg(long)]
    tree: bool,
    /// Also list pages that were replaced by a successor, and successors that you have not switched to. --json always does
    #[arg(long, conflicts_with = "tree")]
    all: bool,
}

/// Show a page: its state, members and parameters.
///
/// A seal is the signed record that makes changes final; its height is its number. A page is fresh when
/// other nodes confirm that its newest seal is on this machine. Power is the weight of a member's
/// vote. The known seal is the last seal that changed the members or their nodes. Give it to a new reader
/// together with the page id, so that former members cannot show her another history.
///
/// Members change the parameters with `djdns propose PAGE params NAME=VALUE`:
///
/// - track1_bp: power that a name change needs, in basis points (100 are 1 %)
///
/// - track2_bp: power that any other change, and a seal, needs
///
/// - min_voters: members who must vote for a change themselves
///
/// - seal_interval: minimum time between two seals
///
/// - soft_ttl_max: longest time to cache an answer that is soft, which means not final yet
///
/// - open_operations_max: how many changes one member may have pending until they are final
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page show ff.ct")]
#[command(add = prints::<PageShowJson>().or::<LightCopyReport>("for a light copy"))]
pub(crate) struct ShowPageCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
}

/// List the members of a page, and the weight of their votes.
///
/// POWER is the weight of a member's vote. NODE is the node that signs final changes for the
/// member, as chosen with `djdns host`; "not seen" means that there was no contact with that node in the last
/// hour. Before a new node signs, the previous node has to hand over. LENDS TO shows who votes for a member who is
/// away. Members who signed contradictory statements are listed below.
///
/// Of more than 200 members, a terminal shows the 20 who carry the most votes. --details and --json list all.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page participants ff.ct")]
#[command(add = prints::<Vec<Member>>())]
pub(crate) struct ParticipantsCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
}

/// Check the stored copy of a page.
///
/// Checks the checksums, the state under every seal (the signed record that makes changes final), and a
/// chain of certificates from the founding to the newest seal. --full checks every entry, signature and
/// certificate, and counts the votes. The exit code is 1 if something is wrong, or if the page is forked, which
/// means that it has two histories.
///
/// A machine that is new or far behind takes a snapshot, which skips seals and their votes. The command names these
/// heights. If they follow seals that are stored, --full first asks peers for them, and fails if no peer has them.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page verify ff.ct --full")]
#[command(add = prints::<PageVerifyJson>())]
pub(crate) struct VerifyPageCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// Check every entry, signature and certificate
    #[arg(long)]
    full: bool,
}

/// Trust a page for a name and all names below it.
///
/// Get the page id from a person you trust, in a way that cannot be forged. Such a page is an anchor:
/// this machine trusts it by its id, without proof from another page. If the page is not on this
/// machine, the daemon fetches it from other nodes and keeps it up to date.
///
/// Also ask for the known seal, which `djdns page show` prints. With the id alone, the founders can show this machine
/// another history, even after they have left.
///
/// If the name already comes from another page, the new page is fetched first, and the command shows which members
/// of the page in use have signed anything on it. It replaces that page only after a yes on a terminal, or with
/// --replace. The same holds if the page replaces names of the public DNS, or special names such as lan.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page join ct 5f0c…64-digits…e1 12:9b41…64-digits…07")]
#[command(add = prints::<PageJoinJson>())]
pub(crate) struct TrustPageCommand {
    /// The name
    #[arg(value_parser = args::parse_name)]
    name: Name,
    /// The page id; its first six or more digits are enough if the page is on this machine
    #[arg(value_name = "PAGE-ID", value_parser = args::parse_id_prefix)]
    page: String,
    /// The known seal, from which all later seals are proved
    #[arg(value_name = "HEIGHT:SEAL", value_parser = args::parse_known_seal)]
    known: Option<KnownSeal>,
    /// Replace the page that the name comes from now, its stored history, or public names, without asking
    #[arg(long)]
    replace: bool,
    /// Keep only a light copy, which fetches the parts that queries need. Peers learn which parts
    #[arg(long)]
    light: bool,
}

/// The JSON output of `page join`.
///
/// `state` is `held`, `fetched`, `fetching` or `wanted`.
#[derive(serde::Serialize, schemars::JsonSchema)]
pub(crate) struct PageJoinJson {
    name: Name,
    page_id: Id,
    state: &'static str,
    /// The page that the name came from before.
    replaced: Option<Id>,
}

/// The JSON output of `page show`.
#[derive(serde::Serialize, schemars::JsonSchema)]
pub(crate) struct PageShowJson<'r> {
    #[serde(flatten)]
    report: &'r PageReport,
    known_seal: Option<String>,
}

/// The JSON output of `page verify`.
#[derive(serde::Serialize, schemars::JsonSchema)]
pub(crate) struct PageVerifyJson<'r> {
    #[serde(flatten)]
    report: &'r VerifyReport,
    /// The first and the last height of each range of seals that a snapshot has skipped.
    skipped: Vec<(u64, u64)>,
}

impl ListPagesCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if self.tree {
            return super::tree::list(context);
        }
        let mut pages: Vec<PageListRow> =
            lookup::list_all_pages(context)?.into_iter().map(PageListRow::for_full_copy).collect();
        let name = |row: &PageListRow| row.page.known_name().cloned().unwrap_or_else(Name::root);
        for copy in context.light_copy_reports(None)?.into_iter().map(PageListRow::for_light_copy) {
            let is_after =
                |row: &PageListRow| name(row).labels().rev().gt(name(&copy).labels().rev());
            pages.insert(pages.iter().position(is_after).unwrap_or(pages.len()), copy);
        }
        if context.json {
            return output::print_json(&pages);
        }
        let unlisted = lookup::list_hidden_page_ids(context)?;
        pages.retain(|row| self.all || !unlisted.contains(&row.page.page_id));
        if pages.is_empty() {
            context.show_note(
                message!("no page is on this machine")
                    .step(step!("Create a page with "["djdns page create"]))
                    .joined(". "),
            );
        }
        let details = context.details;
        let (names, members) = if details { ("ENTRIES", "PEOPLE") } else { ("NAMES", "MEMBERS") };
        let mut table =
            TextTable::new(["NAME", "PAGE", names, "NOT FINAL", "PROPOSALS", members, "REMARKS"]);
        for row in &pages {
            let page = &row.page;
            // A light copy knows none of these numbers.
            let is_known = page.damaged.is_none() && row.light.is_none();
            let proposals =
                context.count_proposals(Some(&page.page_id.to_string()), page.open_operations);
            let figure = |n: String| number_cell(if is_known { n } else { String::new() });
            table.add_row([
                text_cell(if details { page.title() } else { display_domain(&page.name) })
                    .with_color(TextColor::Bold),
                text_cell(page.page_id.short()),
                figure(page.entries.to_string()),
                figure(page.soft_entries.to_string()),
                figure(proposals.to_string()),
                figure(page.participants.to_string()),
                text_cell(row.remarks()).with_color(TextColor::Notice),
            ]);
        }
        // Only the id tells two pages of one name apart.
        let names: HashSet<&Name> = pages.iter().map(|row| &row.page.name).collect();
        if !details && !self.all && names.len() == pages.len() {
            table.remove_column("PAGE");
        }
        let text = table.render(context.style);
        context.print_paged(&text)
    }
}

impl ShowPageCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        // Only JSON has the participants.
        let listing = if context.json { MemberListLength::All } else { MemberListLength::Short };
        let report = match context.page_report_with_members(&self.page, listing) {
            Ok(report) => report,
            Err(error @ ClientError::Failed(_)) => {
                let copy = context.light_copy_reports(Some(&self.page))?.pop().ok_or(error)?;
                return light::show(context, &copy);
            }
            Err(error) => return Err(error),
        };
        let known_seal =
            known_seal::fetch_own_known_seal(context, &self.page).map(|known| known.to_string());
        if context.json {
            return output::print_json(&PageShowJson { report: &report, known_seal });
        }
        context.show_founding_notice(&self.page)?;
        let page = &report.summary;
        let mut table = TextTable::new(["", ""]);
        let mut row =
            |what: &str, value: String| table.add_row([label_cell(what), text_cell(value)]);
        row("name", page.name.to_string());
        row("page id", page.page_id.to_string());
        if let Some(known) = known_seal {
            row("known seal", known);
        }
        row("created", report.created.to_string());
        row("newest seal", format!("height {}, {}", page.height, report.sealed));
        row("seal id", report.seal.to_string());
        let fresh = if report.is_fresh { "fresh" } else { "stale" };
        row(fresh, report.freshness.to_string());
        if report.strength_bp > 0 {
            let strength = format_padded_percent(report.strength_bp);
            let coherence = format_padded_percent(report.coherence_bp);
            row("support", format!("{strength} strength, {coherence} coherence"));
        }
        row("state root", report.state_root.to_string());
        row("entries", format!("{} final, {} not final yet", page.entries, page.soft_entries));
        let proposals =
            context.count_proposals(Some(&page.page_id.to_string()), page.open_operations);
        row("proposals", proposals.to_string());
        row(
            "participants",
            format!("{}, with a total power of {}", page.participants, report.total_power),
        );
        if report.own_power > 0 {
            let own = report.own_power;
            let quorum = report.quorum;
            row("this node", format!("signs seals with a power of {own}; a seal needs {quorum}"));
        }
        // A demonstration is never synced (P6).
        if !page.demonstration {
            row(
                "updates",
                follow::describe_follow_settings(&report.following, report.own_power > 0),
            );
        }
        if let Some(kept) = page.kept {
            row("kept because", remarks::kept(kept));
        }
        if let Some(beside) = &page.alongside {
            row("peers", remarks::beside(page, beside));
        }
        for decided in &report.decided {
            let seal = decided.seal.short();
            row("your decision", format!("the seal {seal} at height {}", decided.height));
        }
        for (name, value) in report.parameters.rows() {
            row(name, format_parameter_value(name, value));
        }
        let remarks = remarks::format_page_remarks(page);
        if !remarks.is_empty() {
            row("remarks", remarks);
        }
        output::print(&table.render(context.style))
    }
}

/// A parameter's value with its unit.
fn format_parameter_value(name: &str, value: u32) -> String {
    match name {
        "track1_bp" | "track2_bp" => format!("{value} ({})", format_padded_percent(value)),
        "seal_interval" | "soft_ttl_max" => format!("{value} s"),
        _ => value.to_string(),
    }
}

impl ParticipantsCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let listing = context.list_length();
        let report = context.page_report_with_members(&self.page, listing)?;
        if context.json {
            return output::print_json(&report.roster);
        }
        context.show_founding_notice(&self.page)?;
        let known = context.load_key_names();
        let mut table = TextTable::new(["KEY", "POWER", "SHARE", "NAME", "NODE", "LENDS TO"]);
        for participant in &report.roster {
            let share = participant.share_bp;
            table.add_row([
                key_cell(&participant.key.to_string(), &participant.key.stub()),
                number_cell(participant.power),
                number_cell(format_padded_percent(share)),
                text_cell(known.name(&participant.key).unwrap_or_default()),
                text_cell(describe_sealing_nodes(participant, &known)),
                text_cell(describe_delegates(participant, &known)),
            ]);
        }
        let mut text = table.render(context.style);
        text += &members::describe_unlisted(report.roster.len(), report.summary.participants);
        for participant in &report.roster {
            text += &context
                .style
                .paint(TextColor::Notice, &describe_contradiction(participant, &known));
        }
        context.print_paged(&text)
    }
}

/// The node that signs for a participant, whether it is missing, and the node that takes over from it.
fn describe_sealing_nodes(participant: &Member, known: &KeyNames) -> String {
    let Member { node, sealing_node, is_node_present, last_met, .. } = participant;
    let missing = match (is_node_present, last_met) {
        (Some(false), Some(met)) => format!(" (last seen {})", since(met.0, clock::now())),
        (Some(false), None) => " (not seen)".to_owned(),
        _ => String::new(),
    };
    let now = sealing_node.as_ref().map(|now| known.display_name(now) + &missing);
    let next = node.as_ref().filter(|next| sealing_node.as_ref() != Some(next));
    let next = next.map(|next| format!("next {}", known.display_name(next)));
    now.into_iter().chain(next).collect::<Vec<_>>().join(", ")
}

/// The line about a participant who signed two contradictory statements (G11); empty for others.
fn describe_contradiction(participant: &Member, known: &KeyNames) -> String {
    let Some([one, other]) = &participant.contradiction else { return String::new() };
    let who = known.display_name(&participant.key);
    let one = one.short();
    let other = other.short();
    format!("- {who} signed two statements that contradict each other: {one} and {other}\n")
}

/// The delegates of a participant who is away, with their shares.
fn describe_delegates(participant: &Member, known: &KeyNames) -> String {
    let share = |(key, bp): &(Option<PublicKey>, u16)| {
        format!("{} {}", key.map_or_default(|key| known.display_name(&key)), format_percent(*bp))
    };
    let mut text = participant.delegates.iter().map(share).collect::<Vec<_>>().join(", ");
    if let Some(until) = participant.away_until {
        text += &format!(" until {until}");
    }
    text
}

impl VerifyPageCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let verified = context.verify_with_report(&self.page, self.full)?;
        let forked = verified.forked.as_ref().map(ClientError::refused);
        let skipped = context.skipped_heights(&verified)?;
        if context.json {
            let skipped = skipped.into_iter().map(RangeInclusive::into_inner).collect();
            output::print_json(&PageVerifyJson { report: &verified, skipped })?;
            return forked.map_or(Ok(()), Err);
        }
        let signatures = match verified.full {
            true => format!("{} signatures, ", verified.signatures),
            false => "signatures not checked (use --full), ".to_owned(),
        };
        let seals = match verified.seals {
            0 => String::new(),
            n => format!(
                "{}, {} checked, ",
                format_count(n, "seal"),
                format_count(verified.certificates, "certificate")
            ),
        };
        let found = match &forked {
            Some(_) => "is stored correctly, but forked",
            None => "is correct",
        };
        // A page that was taken over at a later seal has no founding entries here.
        let founding = match (verified.held_from, verified.entries) {
            (1.., 0) => String::new(),
            (_, entries) => format!("{entries} entries at its founding, "),
        };
        output::print(&format!(
            "{} {found}: {founding}{}, {signatures}{seals}{} bytes of log\n",
            verified.name,
            format_count(verified.statements, "statement"),
            verified.log_bytes
        ))?;
        if verified.held_from > 0 {
            output::print(&format!(
                "the stored history begins with the seal at height {}\n\
                 The state at that height came from another node. Certificates since the founding prove it\n\
                 ",
                verified.held_from
            ))?;
        }
        if !skipped.is_empty() {
            let page = verified.page_id.short();
            output::print(&format!(
                "not checked: the proposals and votes at {}\n",
                format_height_ranges(&skipped)
            ))?;
            context.show_note(
                step!(["djdns page follow {page} --history whole"] " fetches and checks them"),
            );
        }
        if let Some(cut) = verified.cut {
            output::print(&format!(
                "problem at the end of the page's log file: {}\n",
                sanitize(&cut.to_string())
            ))?;
        }
        forked.map_or(Ok(()), Err)
    }
}

impl TrustPageCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        context.allow_creating_data_dir();
        let TrustPageCommand { name, page, known, replace, light } = self;
        check_name(&name)?;
        let page = lookup::find_by_id_prefix(context, &page)?;
        context.confirm_typed_name(&name, replace)?;
        if let Some(known) = known {
            known_seal::require_known_seal(context, page, known, replace)?;
        }
        let trusted = match light {
            true => context.trust_light_copy(&name, page, replace)?,
            false => context.trust_page(&name, page, replace)?,
        };
        let state = trusted.state().word();
        if context.json {
            return output::print_json(&PageJoinJson {
                name,
                page_id: page,
                state,
                replaced: trusted.replaced,
            });
        }
        // The user has chosen the page by its id, and compares it.
        context.details = true;
        anchor::print_trusted_page(context, &trusted)?;
        if let Some(joining) = trusted.joining {
            output::print(&format!("{state}: {}\n", sanitize(&joining.to_string())))?;
        }
        Ok(())
    }
}
