//! The action that takes a step of a message, with the calls that the remedy's command makes.

use std::net::IpAddr;

use djdns_api::{
    limits::PORTAL_DURATION_DEFAULT,
    problem::{Problem, steps::RemedyStep},
    public_names::PortalChange,
    text::{display_domain, display_page_name},
};
use djdns_base::{id::Id, util::message::StepAction};
use djdns_client::{
    Change, ClaimOptions, Client, FollowOptions, NewRecord, RecordType, RequestOptions, Risk,
    participant, seats::LeavingMember,
};

use super::{autostart, people, start};
use crate::{
    hooks,
    remedies::step_id,
    server::{
        outcome,
        submission::{FormParseResult, FormRefusal, FormSubmission, accept_with_action},
    },
};

pub(super) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    if form.get("act") != "remedy" {
        return Ok(None);
    }

    form.back = String::new();
    form.stays_in_view = true;
    if let Some(action) = form.optional_field("safe-step") {
        let step = RemedyStep::decode(&StepAction(action)).filter(RemedyStep::is_always_safe);
        let step =
            step.ok_or_else(|| FormRefusal::new("this step has no action. Reload the page"))?;
        return accept_with_action(move |client, form| take_step(client, form, &step));
    }

    let id = Id::from_hex(&form.required_field("step")?);
    accept_with_action(move |client, form| {
        let problems = client.user_status()?.0.node.problems;
        let mut steps = problems.iter().flat_map(Problem::actions);
        let step = steps.find(|step| Some(step_id(step)) == id);
        let step = step.ok_or_else(|| {
            FormRefusal::new("nothing was changed, because this problem is gone or has changed")
        })?;
        if let Some(risk) = describe_risk(&step) {
            client.require_consent(&risk, false)?;
        }
        take_step(client, form, &step)
    })
}

/// What a step can lose. The client itself asks about the steps that only sometimes have a risk.
fn describe_risk(step: &RemedyStep) -> Option<Risk> {
    use RemedyStep::*;
    let (facts, question) = match step {
        TakeOverSeat { .. } | AnswerCopiedHome { is_old_gone: true } | ReclaimName { .. } => (
            "this machine then signs in place of the old machine\nIf both machines run, the page can split into two histories",
            "Will the old machine never run djdns again?",
        ),
        ConfirmPage { .. } => (
            "this machine then continues from the changes that it has\nIf another machine has later changes, the page splits into two histories",
            "Does no other machine have later changes?",
        ),
        AcceptForkRisk { .. } => (
            "if the lost machine has signed a change that is missing here, the page splits into two histories",
            "Sign without waiting?",
        ),
        ForgetPage { .. } => (
            "this machine then stops looking for the page, and deletes what it has of it",
            "Do without the page?",
        ),
        ResetFile { .. } => {
            ("what the file held is then lost, unless a backup has it", "Go on without the file?")
        }
        KeepWholeTree { .. } => {
            ("these pages then take as much disk space as they need", "Keep all of them?")
        }
        _ => return None,
    };
    Some(Risk::new(facts, question))
}

fn take_step(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    step: &RemedyStep,
) -> Result<String, FormRefusal> {
    use RemedyStep::*;
    let result = match step {
        StartDaemon => start::start_daemon(client).map(|()| "djdns is running.")?,
        StartAtLogin => autostart::enable_start_at_login(client).map(|()| "Notices are on.")?,
        RestartDaemon => client
            .restart_daemon(&autostart::executable_path()?)
            .map(|()| "djdns is running again.")?,
        ReloadSettings => client.reload_config().map(|()| "djdns has read its settings again.")?,
        ConfirmClock => {
            client.confirm_clock().map(|_| "djdns now relies on this machine's clock.")?
        }
        SetPortalMode { is_on } => {
            let change = if *is_on {
                PortalChange::Start(PORTAL_DURATION_DEFAULT)
            } else {
                PortalChange::End
            };
            match client.set_portal_mode(change)? {
                Some(_) => "The login page can open now.",
                None => "Public names are resolved as your settings say again.",
            }
        }
        TrustPage { name, page } => {
            client.confirm_name_takeover(name, false)?;
            return Ok(start::describe_trusted_page(&client.trust_page(name, *page, false)?));
        }
        ForgetPage { page } => client
            .forget_page_unchecked(&page.to_string(), true)
            .map(|_| "This machine no longer uses the page.")?,
        ConfirmPage { page } => {
            client.confirm_page(page).map(|_| "This machine takes changes of the page again.")?
        }
        AcceptForkRisk { page } => client
            .accept_fork_risk(page)
            .map(|_| "This machine no longer waits before it signs.")?,
        AnnouncePage { page } => {
            client.follow_page(
                page,
                &FollowOptions { announce: Some(true), ..FollowOptions::default() },
            )?;
            "Other machines can now get the page from this machine."
        }
        FetchWholePage { page } => {
            client.follow_page(
                page,
                &FollowOptions { light: Some(false), ..FollowOptions::default() },
            )?;
            "This machine fetches the whole page."
        }
        KeepWholeTree { page } => {
            client.follow_tree(page, Some(0)).map(|_| "This machine fetches all pages below it.")?
        }
        KeepRecentHistory { page } => client
            .keep_history(page, Some(false))
            .map(|_| "This machine keeps only the recent history.")?,
        UseReverseNames { agrees } => {
            client.set_reverse_names(".", *agrees)?;
            if *agrees {
                "This machine uses these names."
            } else {
                "This machine does not use these names."
            }
        }
        Host { page } => return start::host_page(client, form, page, false),
        TakeOverSeat { page } => return start::host_page(client, form, page, true),
        TakeLoanBack { page } => return people::take_loan_back(client, form, page),
        RemoveMembers { page, members } => {
            super::seats::check_departure(client, page, LeavingMember::Several(members))?;
            let proposed = client.remove_members(page, members, &form.propose_options())?;
            return Ok(outcome::describe_new_proposals(client, page, &proposed.vote_on));
        }
        PublishBeacon { page, owner } => {
            let proposal = client.publish_beacon(page, owner, &form.propose_options())?;
            return Ok(outcome::describe_new_proposal(client, page, proposal.id));
        }
        SetAddress { page, owner, address } => {
            let rtype =
                if matches!(address, IpAddr::V4(_)) { RecordType::A } else { RecordType::AAAA };
            return propose_or_request(
                client,
                form,
                page,
                &Change::Set(NewRecord::new(owner, rtype, address.to_string())),
            );
        }
        AskForLink { page } => {
            client.request_parent_link_update(page, form.signing_key_name().as_deref())?;
            "You asked for the new link."
        }
        CarryOver { old, new } => {
            let carried = client.carry_over(*old, *new)?;
            client.show_carried_over(&carried);
            "This machine's services and agents now belong to the page in use."
        }
        ReclaimName { name, is_trusted } => {
            if *is_trusted {
                client.claim_page(name)?;
            } else {
                client.claim_name(
                    name,
                    &ClaimOptions { key: form.signing_key_name(), reason: None },
                )?;
            }
            return Ok(format!("This machine now changes {}.", display_domain(name)));
        }
        ResetFile { name } => {
            client.reset_lost_file(name.clone()).map(|_| "djdns goes on without the file.")?
        }
        Reopen(access) => {
            client.reopen(&[access.selector()], false).map(|_| "It is open again.")?
        }
        DismissRestore => {
            client.dismiss_restore_steps().map(|_| "The steps after the restore are hidden.")?
        }
        AnswerCopiedHome { is_old_gone: true } => client
            .confirm_old_machine_gone()
            .map(|()| "This machine takes the place of the old machine.")?,
        AnswerCopiedHome { is_old_gone: false } => {
            let clubs = client.become_additional_machine(&autostart::executable_path()?)?;
            let listed = clubs.iter().map(|club| {
                format!("\n{} lists it as one of your machines.", display_page_name(&club.page))
            });
            return Ok(format!(
                "This machine now has a key of its own.{}",
                listed.collect::<String>()
            ));
        }
        Share(_) | Unshare { .. } | Open(_) => {
            let result = hooks::features(client.feature_list())
                .find_map(|feature| feature.take_step(client, form, step));
            return result.unwrap_or_else(|| {
                Err(FormRefusal::new("this step has no action. Reload the page"))
            });
        }
    };
    Ok(result.to_owned())
}

/// Proposes a change, or requests it if the user is no member of the page.
pub(super) fn propose_or_request(
    client: &mut Client,
    form: &FormSubmission<'_>,
    page: &str,
    change: &Change,
) -> Result<String, FormRefusal> {
    // A light copy has no drafts, and members have the whole page.
    if participant::own_participant_keys(client, page).unwrap_or_default().is_empty() {
        let options = RequestOptions {
            key: form.signing_key_name(),
            message: form.reason().unwrap_or_default(),
        };
        let request = client.request(page, change, &options)?;
        return Ok(outcome::describe_new_request(client, page, &request));
    }

    let proposal = client.propose(page, change, &form.propose_options())?;
    Ok(outcome::describe_new_proposal(client, page, proposal.id))
}
