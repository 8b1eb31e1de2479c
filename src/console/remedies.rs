//! The buttons for the steps of problems, failures and warnings.
//!
//! The form for a problem names its step by a hash. The action looks that hash up among the problems of that moment, so a button in an
//! old view does nothing once its problem is solved. Nothing can confirm that a failure still holds, so it only gets the buttons that
//! are always safe.

#[cfg(test)]
mod tests;

use djdns_api::{
    problem::{
        Problem,
        steps::{RemedyPlace, RemedyStep},
    },
    text::{display_domain, grants::describe_stored_access},
};
use djdns_base::{
    id::Id,
    time::lasted,
    util::message::{Message, StepAction},
};
use maud::{Html, html};

use super::{
    Console, OwnKey,
    dns::parts::DnsTab,
    markup::{build_url, render_untrusted_text},
    proposals::hidden_field,
};

pub(crate) fn step_id(step: &RemedyStep) -> Id {
    Id::hash(&[StepAction::from(step.clone()).0.as_bytes()])
}

/// A button for each action of a problem. A read-only console has only the links to views.
pub(crate) fn render_remedy_buttons(console: &mut Console<'_>, problem: &Problem) -> Html {
    render_buttons(&problem.actions(), &mut |step| {
        console.keys?;
        let id = step_id(step);
        let signers = find_signers(console, step);
        let form = console.form_state(&format!("remedy-{id}"));
        Some(html! {
            (form.render_form_name_field())
            (hidden_field("step", &id))
            (form.render_signing_fields(&signers))
        })
    })
}

/// The buttons of a failure or a warning. Without `can_act` they only lead to views.
pub(crate) fn render_safe_buttons(message: &Message, can_act: bool) -> Html {
    let steps: Vec<RemedyStep> = message.steps().filter_map(RemedyStep::of).collect();
    render_buttons(&steps, &mut |step| {
        (can_act && step.is_always_safe())
            .then(|| hidden_field("safe-step", &StepAction::from(step.clone()).0))
    })
}

/// `fields` gives the fields of a step's form, or `None` if the step gets no button.
fn render_buttons(
    steps: &[RemedyStep],
    fields: &mut dyn FnMut(&RemedyStep) -> Option<Html>,
) -> Html {
    let mut buttons = Vec::new();
    for (n, step) in steps.iter().enumerate() {
        if steps[..n].contains(step) {
            continue;
        }

        let label = render_untrusted_text(&label_step(step));
        if let RemedyStep::Open(place) = step {
            buttons.push(html! { a .button .small .secondary href=(place_url(place)) { (label) } });
        } else if let Some(fields) = fields(step) {
            let is_secondary = !buttons.is_empty();
            buttons.push(html! {
                form .cluster method="post" action="do" {
                    (fields)
                    button .small .secondary[is_secondary] name="act" value="remedy" { (label) }
                }
            });
        }
    }
    html! { @if !buttons.is_empty() { div .buttons .remedies { @for button in buttons { (button) } } } }
}

/// The keys that can sign a step. Empty if it needs none.
fn find_signers(console: &mut Console<'_>, step: &RemedyStep) -> Vec<OwnKey> {
    use RemedyStep::*;
    let all = console.keys.unwrap_or_default().to_vec();
    match step {
        Host { page }
        | TakeOverSeat { page }
        | TakeLoanBack { page }
        | RemoveMembers { page, .. }
        | PublishBeacon { page, .. }
        | AskForLink { page } => console.own_participant_keys(page),
        SetAddress { page, .. } => Some(console.own_participant_keys(page))
            .filter(|seats| !seats.is_empty())
            .unwrap_or(all),
        Share(_)
        | Unshare { .. }
        | ReclaimName { is_trusted: false, .. }
        | AnswerCopiedHome { is_old_gone: false } => all,
        _ => Vec::new(),
    }
}

fn label_step(step: &RemedyStep) -> String {
    use RemedyStep::*;
    let label = match step {
        StartDaemon => "Start djdns",
        StartAtLogin => "Start djdns and its notices",
        RestartDaemon => "Restart djdns",
        ReloadSettings => "Read the settings again",
        ConfirmClock => "The clock is right",
        SetPortalMode { is_on: true } => {
            let duration = lasted(djdns_api::limits::PORTAL_DURATION_DEFAULT.as_secs());
            return format!("Use this network’s resolver for {duration}");
        }
        SetPortalMode { is_on: false } => "I have logged in: protect names again",
        TrustPage { name, .. } => return format!("Use the page for {}", display_domain(name)),
        ForgetPage { .. } => "Do without this page",
        ConfirmPage { .. } => "No other machine has later changes",
        AcceptForkRisk { .. } => "Sign without waiting",
        AnnouncePage { .. } => "Keep it online here",
        FetchWholePage { .. } => "Fetch the whole page",
        KeepWholeTree { .. } => "Keep all pages below it",
        KeepRecentHistory { .. } => "Do without the older history",
        UseReverseNames { agrees: true } => "Use these names",
        UseReverseNames { agrees: false } => "Do not use them",
        Host { .. } => "Use this machine",
        TakeOverSeat { .. } | AnswerCopiedHome { is_old_gone: true } => {
            "The old machine is gone for good"
        }
        AnswerCopiedHome { is_old_gone: false } => "I use both machines",
        TakeLoanBack { .. } => "Take my loan back",
        RemoveMembers { .. } => "Propose their removal",
        PublishBeacon { .. } => "Propose a new beacon",
        SetAddress { address, .. } => return format!("Change it to {address}"),
        AskForLink { .. } => "Ask for the new link",
        CarryOver { .. } => "Move them to the page in use",
        ReclaimName { .. } => "Move the name to this machine",
        Share(_) => "Share it again",
        Unshare { .. } => "Stop sharing it",
        ResetFile { .. } => "Go on without it",
        Reopen(access) => return format!("Open {}", describe_stored_access(access)),
        DismissRestore => "Hide the steps after the restore",
        Open(place) => label_place(place),
    };
    label.to_owned()
}

fn label_place(place: &RemedyPlace) -> &'static str {
    use RemedyPlace::*;
    match place {
        Joining => "Use an invitation",
        Clubs => "Show the clubs",
        Inbox => "Go to Votes",
        Network => "Show the network",
        Connecting => "Connect to a machine",
        Key => "Go to your key",
        NoticeSettings => "Change the notices",
        PageFile => "Take it from a file",
        BackupFile => "Take it from a backup",
        Fork(_) => "Choose a history",
        Music => "Show the music",
        Blocking => "Show what is blocked",
        Upstreams => "Choose upstreams",
        Proposals(_) => "Show the proposals",
        People(_) => "Show the members",
        Lending(_) => "Change my loan",
        Renewal(_) => "Renew the club",
        Settings(_) => "Show the club's settings",
        SiteVersions(_) => "Show its versions",
        Explanation(_) => "Explain the name",
    }
}

fn place_url(place: &RemedyPlace) -> String {
    use RemedyPlace::*;
    let tab = |page: &str, show: &str, part: &str| {
        build_url("page", &[("id", page), ("show", show)]) + part
    };
    match place {
        Joining => "join".to_owned(),
        Clubs => "pages".to_owned(),
        Inbox => "inbox".to_owned(),
        Network => "peers".to_owned(),
        Connecting => "peers#connect".to_owned(),
        Key => "key".to_owned(),
        NoticeSettings => "./#notice-settings".to_owned(),
        PageFile => "import".to_owned(),
        BackupFile => "import?from=backup".to_owned(),
        Fork(page) => build_url("fork", &[("id", &page.to_string())]),
        Music => "music".to_owned(),
        Blocking => DnsTab::Blocking.url(&[]),
        Upstreams => DnsTab::Upstreams.url(&[]),
        Proposals(page) => tab(page, "", "#proposals"),
        People(page) => tab(page, "people", ""),
        Lending(page) => tab(page, "people", "#lend"),
        Renewal(page) => tab(page, "settings", "#renew"),
        Settings(page) => tab(page, "settings", ""),
        SiteVersions(name) => build_url("site", &[("name", &name.to_host())]),
        Explanation(name) => build_url("why", &[("name", &name.to_host())]),
    }
}
