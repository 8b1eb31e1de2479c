//! `djdns page choose`: the user decides between two histories of a forked page (T4).

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{draft::PageSelector, report::ForkChoiceReport, text::shell_word::shell_quote};
use djdns_base::util::message::{Message, message, step};
use djdns_client::{Result, pages::known_seal};
use djdns_governance::known_seal::{KnownSeal, KnownSealAgreement};

use crate::{args, context::CommandContext, output};

/// Decide between two histories of a page.
///
/// With HEIGHT:SEAL, the known seal from a member's `djdns page show`, this machine keeps its history if that is proved from
/// the seal. Otherwise it deletes its copy and fetches the page again, but only if a connected peer proves the seal.
///
/// A seal is the signed record that makes changes final; its height is its number. A page is forked
/// when its nodes made two different seals of the same height, for example because a data directory was
/// copied. Such a page is still served, but does not change until you decide. `djdns page history
/// PAGE` shows both seals. Ask the members which seal is correct, and run this command on every node
/// where the page is forked.
///
/// If you choose the seal that this machine has, the page resumes immediately. If you choose the other seal:
///
/// - The seals from that height on are removed here, so the command asks first. The first removed seal is kept as evidence, and you can choose it later.
///
/// - The page resumes when a peer or a bundle brings the chosen history. Changes that were proposed
///   after the
///   fork may have to be proposed again.
///
/// A node that sealed the history that was not chosen does not seal these heights again. If the page needs that node's
/// signature, let the members name another node with `djdns host`.
///
/// Secondaries (DNS servers that copy the page) may have records of the other history. Unless the page is a
/// public domain, transfer the zone again there: `knotc zone-retransfer`, `nsd-control force_transfer` or `rndc retransfer`.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page choose ff.ct 3fa2c1")]
#[command(add = prints::<ForkChoiceReport>().or::<KnownSealChoiceJson>("for the seal in a link"))]
pub(crate) struct ChooseHistoryCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// The seal to keep: at least the first six digits of its id, or a known seal as HEIGHT:SEAL
    #[arg(value_name = "SEAL", value_parser = parse_seal)]
    seal: SealArgument,
    /// Do not ask before deleting the history that this machine has
    #[arg(long)]
    yes: bool,
}

#[derive(Clone)]
enum SealArgument {
    OfFork(String),
    Known(KnownSeal),
}

fn parse_seal(text: &str) -> Result<SealArgument, String> {
    match args::parse_id_prefix(text) {
        Err(_) if text.contains(':') => {
            args::parse_known_seal(text).map(SealArgument::Known).map_err(|error| error.to_string())
        }
        digits => digits.map(SealArgument::OfFork),
    }
}

/// The JSON output for a known seal.
#[derive(serde::Serialize, schemars::JsonSchema)]
pub(crate) struct KnownSealChoiceJson {
    known_seal: String,
    /// Whether the stored history was deleted.
    replaced: bool,
}

fn choose_by_known_seal(
    context: &mut CommandContext,
    page: &str,
    known: KnownSeal,
    yes: bool,
) -> Result<()> {
    let before = known_seal::choose_history(context, page, known, yes)?;
    let replaced = before.as_ref().is_some_and(|copy| copy.agreement != KnownSealAgreement::Agrees);
    if context.json {
        return output::print_json(&KnownSealChoiceJson {
            known_seal: known.to_string(),
            replaced,
        });
    }

    output::print(&match before {
        Some(copy) if replaced => {
            format!("{} has left its stored history, and continues from that seal\n", copy.name)
        }
        Some(copy) => format!("{} keeps its history, which is proved from that seal\n", copy.name),
        None => "the page has not arrived yet, and will be proved from that seal\n".to_owned(),
    })
}

impl ChooseHistoryCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let chosen = match &self.seal {
            SealArgument::OfFork(digits) => {
                context.confirm_other_seal(&self.page, digits, self.yes)?;
                context.choose_fork_with_report(&self.page, digits)?
            }
            SealArgument::Known(known) => {
                return choose_by_known_seal(context, &self.page, *known, self.yes);
            }
        };
        if context.json {
            output::print_json(&chosen)?;
        } else {
            output::print(&(describe_choice(&chosen) + "\n"))?;
        }
        if let Some(hint) = suggest_next_step(&chosen) {
            context.show_note(hint);
        }
        Ok(())
    }
}

/// The result for the page, in a sentence.
fn describe_choice(ForkChoiceReport { page, at, gone }: &ForkChoiceReport) -> String {
    let name = &page.name;
    let seal = &at.seal.to_string()[..12];
    match gone {
        0 => format!("{name} continues with the seal {seal}, which this machine has"),
        _ if page.height < at.height => {
            format!("{name} is back to its state before the fork, and waits for the seal {seal}")
        }
        _ => {
            format!("{name} has switched to the other history, and continues with the seal {seal}")
        }
    }
}

/// The user's next step, if there is one.
fn suggest_next_step(ForkChoiceReport { page, at, .. }: &ForkChoiceReport) -> Option<Message> {
    if page.forked.is_some() {
        let name = &page.name;
        let page = shell_quote(&page.name);
        return Some(
            message!("{name} has another fork")
                .step(step!("see "["djdns page history {page}"]))
                .joined(": "),
        );
    }
    (page.height < at.height).then(|| {
        message!("the seal arrives from the next peer that has it, or from a bundle")
            .step(step!(["djdns page carry FILE"]))
            .joined(": ")
    })
}

#[cfg(test)]
mod tests {
    use djdns_api::report::{PageSummary, SealChoice};
    use djdns_base::id::Id;

    use super::*;

    #[test]
    fn the_result_of_a_choice_is_one_sentence() {
        let check =
            |height: u64, gone: u64, forked: Option<u64>, said: &str, hinted: Option<&str>| {
                let page = PageSummary { height, forked, ..PageSummary::example("ff.ct.") };
                let at = SealChoice { height: 5, seal: Id::from_bytes([0xab; 32]) };
                let chosen = ForkChoiceReport { page, at, gone };
                assert!(describe_choice(&chosen).contains(said), "{}", describe_choice(&chosen));
                let hint = suggest_next_step(&chosen);
                assert_eq!(hint.is_some(), hinted.is_some(), "{hint:?}");
                assert!(
                    hint.is_none_or(|hint| hint.to_text().contains(hinted.unwrap_or_default()))
                );
            };
        check(7, 0, None, "continues with the seal abababababab, which this machine has", None);
        check(7, 0, Some(6), "this machine has", Some("has another fork"));
        check(4, 3, None, "before the fork, and waits", Some("djdns page carry"));
        check(5, 3, None, "switched to the other history", None);
    }
}
