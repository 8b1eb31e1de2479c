//! Actions of the first steps: keys, the daemon, founding, joining, admitting, trusting and hosting a page.

use std::collections::BTreeSet;

use djdns_api::{
    links::ParentPage,
    text::{display_domain, display_page_name, links::format_parent_name},
};
use djdns_base::util::{message::Message, plural::format_count};
use djdns_beacon::{Invitation, InvitationRefusal};
use djdns_client::{
    AdmitOptions, Applicant, Client, ClientError, FoundOptions, FoundingState, HostOptions, Id,
    JoinOptions, Name, NewPage, Result, TrustedPage, ZoneFile, demo_names,
    founding::FoundingSpec,
    parse,
    presence::parse_person_name,
    propose::{hosts, hosts::SuffixPolicy},
    returning::unfinished::ReturnQuestion,
    signing,
};
use djdns_governance::founding::FRIENDS_MAX;
use djdns_page::icann;

use super::autostart;
use crate::{
    applicants::key_word,
    build_url,
    server::{
        command_line::abbreviate_if_id,
        joins, outcome,
        submission::{
            FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
        },
    },
};

/// The actions of people who may never have seen a terminal.
const BEGINNER_ACTIONS: [&str; 7] =
    ["found-for-friends", "join", "admit", "admit-all", "host", "end-founding", "start-daemon"];

/// The reason that a refused person reads.
const DECLINE_REASON: &str = "no reason was given";

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let Some(perform) = parse_fields(form)? else { return Ok(None) };
    let is_first_step = BEGINNER_ACTIONS.contains(&form.get("act"));
    accept_with_action(move |client, form| {
        let result = perform(client, form)?;
        form.folds_notes = is_first_step;
        Ok(result)
    })
}

fn parse_fields(form: &mut FormSubmission<'_>) -> FormParseResult {
    let fields = form.fields;
    let short_page = form.abbreviated_field("page");
    let replace = form.is_checked("replace");
    match form.get("act") {
        "trust" => {
            form.command.add_arguments(&["page", "join", fields.get("name"), fields.get("page")]);
            form.command.add_flag("replace", replace);
            let page = Id::from_hex(&form.required_field("page")?)
                .ok_or("the field `page` is not a full page id")
                .at_field("page")?;
            let name = form.domain_name_field()?;
            accept_with_action(move |client, _| {
                client.confirm_name_takeover(&name, replace)?;
                Ok(describe_trusted_page(&client.trust_page(&name, page, replace)?))
            })
        }
        "start-demonstration" => {
            form.command.add_arguments(&["demo"]);
            form.back = "demonstration".to_owned();
            accept_with_action(|client, _| {
                client.start_demonstration(false)?;
                Ok("The demonstration's made-up names resolve on this machine.".to_owned())
            })
        }
        "host" => {
            let page = form.page_field()?;
            let old_node_lost = form.is_checked("old-node-lost");
            form.command
                .add_arguments(&["host", &short_page])
                .add_flag("old-node-lost", old_node_lost);
            if form.get("back") == "joining" {
                form.back = build_url("joining", &[("id", &page)]);
            }
            accept_with_action(move |client, form| host_page(client, form, &page, old_node_lost))
        }
        "found" => {
            form.command.add_arguments(&["page", "create", fields.get("name")]);
            let name = form.domain_name_field()?;
            let founder = form.required_field("me")?;
            let friends = form.get("friends").split([',', ' ']).filter(|friend| !friend.is_empty());
            let mut participants = Vec::new();
            for text in [founder.as_str()].into_iter().chain(friends) {
                form.command.add_option("participant", text);
                participants.push(parse::parse_key_and_power(text).at_field("friends")?);
            }
            accept_with_action(move |client, form| {
                let (id, result) = create_page(client, name, &participants)?;
                // By id, because another page may have the same name.
                form.back = build_url("page", &[("id", &id.to_string())]);
                Ok(result)
            })
        }
        "found-for-friends" => found_page(form),
        "admit" => admit(form),
        "admit-all" => admit_all(form),
        "decline" => {
            let id = form.required_field("id")?;
            let page = form.page_field()?;
            form.command
                .add_arguments(&["requests", &abbreviate_if_id(&page), &abbreviate_if_id(&id)])
                .add_flag("refuse", true)
                .add_option("reason", DECLINE_REASON);
            form.back = invitation_view_url(&page);
            accept_with_action(move |client, form| {
                let petition = client.refuse_petition(
                    &id,
                    DECLINE_REASON,
                    form.signing_key_name().as_deref(),
                )?;
                let vote = outcome::describe_rejected_admission(client, &petition);
                Ok(vote.unwrap_or_else(|| {
                    format!("You refused the request of {}.", petition.joins_as.unwrap_or_default())
                }))
            })
        }
        "start-daemon" => {
            form.back = String::new();
            form.stays_in_view = true;
            accept_with_action(|client, _| {
                start_daemon(client).map(|()| "djdns is running.".to_owned())
            })
        }
        "cancel-join" => {
            let page = Id::from_hex(form.get("page"))
                .ok_or("the field `page` is not a full page id")
                .at_field("page")?;
            form.back = String::new();
            accept_with_action(move |client, _| cancel_join(client, page))
        }
        "end-founding" => {
            let page = form.page_field()?;
            form.command.add_arguments(&["admit", &short_page]).add_flag("done", true);
            form.back = invitation_view_url(&page);
            accept_with_action(move |client, form| {
                let admitted = client.admit(
                    &page,
                    &[],
                    &AdmitOptions { key: form.signing_key_name(), done: true },
                )?;
                Ok(describe_step_after_admission(&admitted.page, admitted.founding))
            })
        }
        "join" if form.is_checked("only-follow") => follow_page(form),
        "join" => request_to_join(form),
        "new-key" => {
            let name = form.required_field("name")?;
            form.command.add_arguments(&["key", "new", &name]);
            form.command.add_flag("passphrase", !fields.get_untrimmed("passphrase").is_empty());
            form.back = if form.get("back") == "found" { "found" } else { "pages" }.to_owned();
            accept_with_action(move |client, form| {
                let identity = client.new_key(&name, form.passphrase()).at_field("name")?;
                Ok(format!(
                    "You created the key {}.\nKeep its file secret, and keep a copy in a safe place: {}",
                    identity.name,
                    identity.file.display()
                ))
            })
        }
        _ => Ok(None),
    }
}

/// Creates a page with these participants. Returns its id and the result.
fn create_page(
    client: &mut Client,
    name: Name,
    participants: &[(String, u32)],
) -> Result<(Id, String)> {
    client.allow_creating_data_dir();
    let mut new = NewPage::new(name.clone());
    for (text, power) in participants {
        let key = demo_names::resolve_founder(client, text, &name)?;
        if new.participants.iter().any(|(other, _)| *other == key) {
            return Err(ClientError::invalid(format!("`{text}` is listed twice")));
        }
        if signing::is_demo_key(&key) {
            client.warn(format!("the key of `{text}` is public, so anyone can vote with it"));
        }
        new = new.participant(key, *power);
    }
    let created = client.create_page(&new)?;
    let result = format!(
        "You founded {} with {}.\n{}",
        display_page_name(&created.page.name),
        format_count(created.page.participants, "member"),
        created.survival.describe()
    );
    Ok((created.page.id, result))
}

/// Makes this machine sign for the user, and says which machine signs now.
pub(super) fn host_page(
    client: &mut Client,
    form: &FormSubmission<'_>,
    page: &str,
    old_node_lost: bool,
) -> Result<String, FormRefusal> {
    let options =
        HostOptions { key: form.signing_key_name(), old_node_lost, ..HostOptions::default() };
    let update = client.host(page, &options)?;
    let club = display_page_name(&update.page);
    if update.seat_lent_to.is_some() {
        return Ok(format!("Your vote and your seat in {club} are lent."));
    }

    let draft = signing::fetch_draft_unchecked(client, page, &update.participant, Vec::new(), 0)?;
    if old_node_lost {
        client.forget_return(draft.page);
    }
    Ok(match draft.machine_handing_over() {
        Some(_) => format!(
            "This machine takes over in {club} with the next final change.\nUntil then your old machine signs for you."
        ),
        None => format!("This machine now makes changes of {club} final for you."),
    })
}

pub(super) fn describe_trusted_page(page: &TrustedPage) -> String {
    let mut result =
        format!("This machine now uses the names of {}.", display_page_name(&page.name));
    if let Some(replaced) = page.replaced {
        result += &format!("\nPage {} replaces page {}.", page.page.short(), replaced.short());
    }
    if !page.is_here() {
        result += "\nThey have not arrived yet. djdns continues to look for them.";
    }
    result
}

fn invitation_view_url(page: &str) -> String {
    build_url("page", &[("id", page), ("show", "invite")])
}

/// Starts the daemon and its notices now and at each login, unless the daemon runs.
pub(crate) fn start_daemon(client: &mut Client) -> Result<(), FormRefusal> {
    if client.daemon_runs()? {
        return Ok(());
    }
    client.start_daemon(&autostart::executable_path()?)?;
    // The club works without notices.
    if let Err(refusal) = autostart::enable_start_at_login(client) {
        client.warn(refusal.message);
    }
    Ok(())
}

/// The optional field with the user's own name.
fn parse_own_name(
    form: &mut FormSubmission<'_>,
    field: &'static str,
) -> Result<Option<String>, FormRefusal> {
    let fields = form.fields;
    form.command
        .add_option("name", fields.get(field))
        .add_flag("start-daemon", fields.get("start") == "on");
    form.optional_field(field).map(|name| parse_person_name(&name)).transpose().at_field(field)
}

/// The name of a new club. Browsers must be able to open its names, and it must not hide a public domain.
fn parse_club_name(form: &FormSubmission<'_>) -> Result<Name, FormRefusal> {
    let name = parse::parse_name(&form.required_field("name")?.to_lowercase()).ok();
    let name = name.filter(|name| name.is_root() || Name::from_host(&name.to_host()).is_some());
    let name =
        name.ok_or("use only letters, digits and hyphens, without spaces").at_field("name")?;
    let text = name.to_host();
    if text == "djdns" || name.labels().last().is_some_and(|label| label == b"localhost") {
        return Err(FormRefusal::for_field(
            "name",
            format!("“{text}” is reserved. Choose another name"),
        ));
    }
    if name.labels().count() == 1 && name.labels().any(icann::is_delegated) {
        let why = format!(
            "public web sites also end in .{text}, and would no longer open. Choose another name, such as “our{text}”"
        );
        return Err(FormRefusal::for_field("name", why));
    }
    Ok(name)
}

/// The number of friends. `None` if the founder stays alone.
fn parse_friend_count(form: &mut FormSubmission<'_>) -> Result<Option<u32>, FormRefusal> {
    if form.is_checked("alone") {
        form.command.add_flag("alone", true);
        return Ok(None);
    }

    let count = form.required_field("count")?;
    form.command.add_option("friends", &count);
    let friends = count.parse::<u32>().ok().filter(|friends| (1..=FRIENDS_MAX).contains(friends));
    friends
        .map(Some)
        .ok_or_else(|| format!("`{count}` is not a number of friends from 1 to {FRIENDS_MAX}"))
        .at_field("count")
}

fn parse_initial_records(form: &mut FormSubmission<'_>) -> Option<ZoneFile> {
    let trimmed = form.optional_field("zone")?;
    // An SOA without an owner begins with a blank. Any other blank at the start comes from pasting.
    let mut words = trimmed.split_whitespace().take(3);
    let is_soa = words.any(|word| word.eq_ignore_ascii_case("SOA"));
    let text = if is_soa { form.fields.get_untrimmed("zone") } else { &trimmed };

    form.command.add_option("zone", "FILE");
    Some(ZoneFile::new("the first records", format!("{text}\n")))
}

/// Asks whether the page's name replaces a public domain in which the first records end.
fn confirm_public_domain_clash(
    form: &mut FormSubmission<'_>,
    zone: Option<&ZoneFile>,
    page: &Name,
) -> Result<SuffixPolicy, FormRefusal> {
    let Some((ending, question)) =
        zone.and_then(|zone| hosts::find_suffix_prompt(&zone.text, page))
    else {
        return Ok(SuffixPolicy::LeaveOut);
    };

    match form.get("ending") {
        "replace" => {
            form.command.add_option("ending", &display_domain(&ending));
            Ok(SuffixPolicy::Replace(ending))
        }
        "leave-out" => Ok(SuffixPolicy::LeaveOut),
        _ => Err(FormRefusal::for_field("ending", question)),
    }
}

/// Founds a page, and creates the user's key if there is none.
fn found_page(form: &mut FormSubmission<'_>) -> FormParseResult {
    let name = parse_club_name(form)?;
    form.command.add_arguments(&["found", &display_domain(&name)]);

    let wants_link = form.is_checked("request-link");
    let friends = parse_friend_count(form)?;
    let zone = parse_initial_records(form);
    let founding = FoundingSpec {
        name: name.clone(),
        friends,
        ending: confirm_public_domain_clash(form, zone.as_ref(), &name)?,
        zone,
        replace: false,
        needs_parent: wants_link,
    };
    form.command.add_flag("request-link", wants_link);
    let person = parse_own_name(form, "person")?;

    accept_with_action(move |client, form| {
        if form.is_checked("start") {
            start_daemon(client)?;
        }

        let options = FoundOptions { name: person, key: form.signing_key_name(), yes: false };
        let (founded, key) =
            client.found_page(founding, &options).map_err(|error| match error {
                ClientError::NameInUse { .. } => FormRefusal::for_field(
                    "name",
                    "this machine already has a club of this name. Choose another name",
                ),
                other => other.into(),
            })?;

        let page = founded.invitation.page;
        let verb = if founded.is_new { "You founded" } else { "You have already founded" };
        let mut result = format!("{verb} {}.", display_page_name(&name));
        if founded.friends == 0 {
            form.back = build_url("page", &[("id", &page.to_string())]);
        } else {
            form.back = invitation_view_url(&page.to_string());
            result += &format!(" Now invite your {}.", format_count(founded.friends, "friend"));
        }

        if wants_link {
            match client.link_to_parent(&name, page, key) {
                Ok(Some(_)) => {
                    result += &format!("\nYou asked {} for the link.", format_parent_name(&name));
                }
                Ok(None) => {}
                Err(error) => client
                    .warn(Message::new("the link is not requested: ").because(error.message())),
            }
        } else if let Ok(ParentPage::Stored { linked, .. }) = client.find_parent_page(&name)
            && linked != Some(page)
        {
            result += &format!(
                "\nIt has no link from {}, so its names work only on machines that use its invitation. You can ask for the link under Settings.",
                format_parent_name(&name)
            );
        }
        Ok(result)
    })
}

/// Admits a person, or after the founding proposes that.
fn admit(form: &mut FormSubmission<'_>) -> FormParseResult {
    let page = form.page_field()?;
    let person = form.required_field("person")?;
    form.command.add_arguments(&["admit", &abbreviate_if_id(&page), &person]);
    form.back = invitation_view_url(&page);
    accept_with_action(move |client, form| {
        let applicant = client
            .applicants_and_returning(&page)?
            .into_iter()
            .find(|applicant| applicant.key.to_string() == person);
        let applicant =
            applicant.ok_or_else(|| FormRefusal::new("this request is already decided"))?;
        Ok(admit_applicant(client, &page, applicant, form.signing_key_name())?)
    })
}

/// Admits the people that the user has seen. A request that has arrived since then waits.
fn admit_all(form: &mut FormSubmission<'_>) -> FormParseResult {
    let page = form.page_field()?;
    let people: Vec<String> = form.fields.get_all("person").map(str::to_owned).collect();

    let further: BTreeSet<String> =
        form.fields.get("further-people").split_whitespace().map(str::to_owned).collect();

    form.command.add_arguments(&["admit", &abbreviate_if_id(&page)]);
    if further.is_empty() {
        for person in &people {
            form.command.add_arguments(&[person]);
        }
    }
    form.command.add_flag("all", !further.is_empty());
    form.back = invitation_view_url(&page);

    accept_with_action(move |client, form| {
        let mut applicants = client.applicants(&page)?;
        // Only a request's own row warns of a taken name.
        applicants.retain(|applicant| {
            people.contains(&applicant.key.to_string())
                || further.contains(&key_word(&applicant.key)) && !applicant.has_taken_name
        });
        if applicants.is_empty() {
            return Err(FormRefusal::new("these requests are already decided"));
        }

        let options = AdmitOptions { key: form.signing_key_name(), done: false };
        let waiting = client.fit_applicants(&page, &mut applicants, &options)?;
        let admitted = client.admit(&page, &applicants, &options)?;
        if let Some(waiting) = waiting {
            client.show_note(waiting);
        }

        if let Some(batch) = admitted.batch {
            return Ok(outcome::describe_new_proposal(client, &page, batch));
        }

        let verb =
            if admitted.founding == FoundingState::Ended { "voted to admit" } else { "admitted" };
        let friends = format_count(applicants.len(), "friend");
        Ok(format!(
            "You {verb} {friends}.\n{}",
            describe_step_after_admission(&admitted.page, admitted.founding)
        ))
    })
}

/// Admits a person with a key, and says what follows.
pub(crate) fn admit_applicant(
    client: &mut Client,
    page: &str,
    applicant: Applicant,
    key: Option<String>,
) -> Result<String> {
    let name = applicant.name.clone();
    let admitted = client.admit(page, &[applicant], &AdmitOptions { key, done: false })?;
    let verb =
        if admitted.founding == FoundingState::Ended { "voted to admit" } else { "admitted" };
    Ok(format!(
        "You {verb} {name}.\n{}",
        describe_step_after_admission(&admitted.page, admitted.founding)
    ))
}

/// The field `line`, as one line and as an invitation.
pub(crate) fn parse_invitation(
    form: &FormSubmission<'_>,
) -> Result<(String, Invitation), FormRefusal> {
    let line = form.get("line").split_whitespace().collect::<Vec<_>>().join(" ");
    if line.is_empty() {
        return Err(FormRefusal::for_field(
            "line",
            "the invitation is missing. It begins with DJDNS:",
        ));
    }
    let invitation: Invitation = line
        .parse()
        .map_err(|refusal| match refusal {
            InvitationRefusal::Foreign => {
                "this is not an invitation. An invitation begins with DJDNS:".to_owned()
            }
            other => other.to_string(),
        })
        .at_field("line")?;
    Ok((line, invitation))
}

/// Uses the names of an invitation's page, without asking to join.
fn follow_page(form: &mut FormSubmission<'_>) -> FormParseResult {
    let (line, Invitation { name, page, .. }) = parse_invitation(form)?;
    form.command.add_arguments(&["join", &line]).add_flag("only-follow", true);

    accept_with_action(move |client, form| {
        if form.is_checked("start") {
            start_daemon(client)?;
        }
        client.confirm_name_takeover(&name, false)?;
        let trusted = client.trust_and_start_fetch(&line, false)?.trusted;
        client.offer_root(&name, &line, form.is_checked("follow-root"))?;
        // Home shows a page that has not arrived.
        form.back = if trusted.is_here() {
            build_url("page", &[("id", &page.to_string())])
        } else {
            String::new()
        };
        Ok(describe_trusted_page(&trusted))
    })
}

/// Signs the request to join, and leaves the other steps to [`JoinWorkers`](crate::server::joins::JoinWorkers).
fn request_to_join(form: &mut FormSubmission<'_>) -> FormParseResult {
    let (line, invitation) = parse_invitation(form)?;
    form.command.add_arguments(&["join", &line]);
    let name = parse_own_name(form, "name")?;
    let loan = super::seats::parse_loan_choice(form)?;
    let Invitation { name: page_name, page, .. } = invitation;
    form.back = build_url("joining", &[("id", &page.to_string())]);
    accept_with_action(move |client, form| {
        if form.is_checked("start") {
            start_daemon(client)?;
        }
        client.confirm_name_takeover(&page_name, false)?;
        let options = JoinOptions {
            name,
            key: form.signing_key_name(),
            hosts_member: true,
            ..JoinOptions::default()
        };
        let request = match client.request_join_before_fetch(&line, &options)? {
            Some(request) => Some(request),
            None => {
                let joined = client.trust_and_start_fetch(&line, false)?;
                let id = page.to_string();
                let person = options.name.clone().or(form.signing_key_name()).unwrap_or_default();
                let own = client.machines(Some(&id), options.key.as_deref()).unwrap_or_default();
                if own.is_empty() && !client.namesakes(page, &person).is_empty() {
                    client.remember_return(
                        page,
                        &page_name,
                        ReturnQuestion::Namesake(person.clone()),
                    )?;
                    form.back = build_url("namesake", &[("id", &id), ("name", &person)]);
                    return Ok("One question is left before your request is sent.".to_owned());
                }
                if own.iter().any(|list| !list.machines.is_empty() && list.this_machine().is_none())
                {
                    client.remember_return(page, &page_name, ReturnQuestion::OldMachine)?;
                    form.back = build_url("returning", &[("id", &id)]);
                }
                client.request_to_join(&joined.trusted, &options)?
            }
        };
        client.offer_root(&page_name, &line, form.is_checked("follow-root"))?;
        let Some(request) = request else {
            return Ok(format!("You are already in {}.", display_page_name(&page_name)));
        };
        client.forget_return(page);
        client.save_planned_loan(page, request.key, loan)?;
        client.save_join_reminder(&page_name, page, request.key, Some(request.petition));
        form.accepted_invitation = Some((page, line));
        // A service of the system cannot read her key, so the watcher finishes the admission once the console is closed.
        if client.uses_system_service()?
            && !client.watches_at_login()
            && let Err(refusal) = autostart::enable_start_at_login(client)
        {
            client.warn(refusal.message);
        }
        Ok(format!("You asked to join {}.", display_page_name(&page_name)))
    })
}

/// Stops working on a request to join. A page that has not arrived is no longer trusted.
fn cancel_join(client: &mut Client, page: Id) -> Result<String, FormRefusal> {
    client.forget_reminders(page);
    client.forget_return(page);
    Ok(match joins::untrust_if_missing(client, page)? {
        true => "You cancelled the request.",
        false => "You dismissed the request.\nThis machine still uses the club's names. You can end that in the club's settings.",
    }
    .to_owned())
}

/// Says what follows an admission.
fn describe_step_after_admission(page: &Name, founding: FoundingState) -> String {
    let page = display_page_name(page);
    match founding {
        FoundingState::Open { places } => {
            format!("{page} expects {}.", format_count(places, "more friend"))
        }
        FoundingState::Closing => format!(
            "The founding of {page} is ending. \
             All votes become equal once every friend has finished joining and a friend has approved this."
        ),
        FoundingState::Ended => "A new member needs 70 % of the votes.".to_owned(),
    }
}
