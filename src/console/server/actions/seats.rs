//! Actions and checks for lent seats.

use djdns_api::{
    seats::DepartureForecast,
    text::{capitalize, member_batch, seats as text},
};
use djdns_base::{key::PublicKey, util::plural::join_displayed};
use djdns_client::{
    Client,
    propose::batch_size::PruningPlan,
    seats::{LeavingMember, planned::LoanChoice},
    signing,
    signing::KeyNames,
};

use crate::{
    build_url,
    seats::VANISHED_FIELD,
    server::submission::{
        FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
    },
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    if form.get("act") != "remove-vanished" {
        return Ok(None);
    }

    let page = form.page_field()?;
    let page_word = form.abbreviated_field("page");
    form.back = build_url("page", &[("id", &page), ("show", "people")]);
    form.command.add_arguments(&["people", &page_word, "prune"]);
    let keep_grants = parse_keep_grants(form);
    accept_with_action(move |client, form| {
        let mut options = form.propose_options();
        options.keep_grants = keep_grants;
        let Some(PruningPlan { members, size }) =
            client.plan_pruning(&page, options.key.as_deref(), &[])?
        else {
            return Ok(capitalize(member_batch::NONE_VANISHED) + ".");
        };

        let known = KeyNames::load(client);
        let mut sentences =
            vec![member_batch::removals_proposed(&members, size.open, known.people())];
        if !members.is_empty() {
            client.remove_members(&page, &members, &options)?;
        }

        sentences.extend(member_batch::duration(members.len(), size.seal_interval));
        if let Some(waiting) = size.waiting {
            client.show_note(waiting);
        }
        let lines = sentences.iter().flat_map(|sentence| sentence.lines());
        Ok(join_displayed(lines.map(|line| capitalize(line) + "."), "\n"))
    })
}

/// Gets consent to the removal of a delegate.
pub(super) fn check_departure(
    client: &mut Client,
    page: &str,
    leaver: LeavingMember<'_>,
) -> Result<(), FormRefusal> {
    let Some(departure) = client.forecast_removal(page, leaver) else { return Ok(()) };
    confirm_departure(client, &departure)
}

/// [`check_departure`] for a delegate who lends in turn.
pub(super) fn check_onward_loan(
    client: &mut Client,
    form: &FormSubmission<'_>,
    page: &str,
    to: &[(PublicKey, u16)],
) -> Result<(), FormRefusal> {
    let lender = signing::signer_public_key(client, form.signing_key_name().as_deref())?;
    let Some(departure) = client.forecast_departure(page, lender, Some(to))? else { return Ok(()) };
    confirm_departure(client, &departure)
}

fn confirm_departure(
    client: &mut Client,
    departure: &DepartureForecast,
) -> Result<(), FormRefusal> {
    let preview = text::describe_departure(departure, KeyNames::load(client).people());
    let consent = client.confirm_departure(Some(preview), departure.is_harmless());
    if departure.vanished.is_empty() { Ok(consent?) } else { consent.at_field(VANISHED_FIELD) }
}

/// A newcomer's choice in the form for joining.
pub(super) fn parse_loan_choice(
    form: &mut FormSubmission<'_>,
) -> Result<Option<LoanChoice>, FormRefusal> {
    let Some(delegate) = form.optional_field("lend-to") else { return Ok(None) };
    let has_consent = form.is_checked("allow-concentration");

    form.command.add_option("lend-to", &delegate).add_flag("allow-concentration", has_consent);
    LoanChoice::new(&delegate, has_consent).map(Some).at_field("lend-to")
}

/// Whether the removed members are to keep their grants.
pub(super) fn parse_keep_grants(form: &mut FormSubmission<'_>) -> bool {
    let keep_grants = form.is_checked("keep-grants");
    form.command.add_flag("keep-grants", keep_grants);
    keep_grants
}
