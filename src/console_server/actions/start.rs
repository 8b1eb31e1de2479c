//! Actions of the first steps: keys, founding, joining, trusting and hosting a page.

use crate::{
    client::{
        AdmitOptions, Client, ClientError, FoundOptions, FoundingState, HostOptions, Id,
        JoinOptions, JoinedPage, Name, NewPage, Result, TrustedPage, parse, presence::person_name,
        signing,
    },
    console::{link, short},
    console_server::submission::{AtField, Parsed, Refusal, Submission, action},
    plural::counted,
};

pub fn parse(form: &mut Submission<'_>) -> Parsed {
    let (fields, short_page) = (form.fields, form.short("page"));
    let replace = form.is_checked("replace");
    match form.get("act") {
        "trust" => {
            form.command.arguments(&["page", "join", fields.get("name"), fields.get("page")]);
            form.command.flag("replace", replace);
            let page = Id::from_hex(&form.required("page")?)
                .ok_or("the field `page` is not a full page id")
                .at("page")?;
            let name = form.name()?;
            action(move |client, _| Ok(trusted(&client.trust_page(&name, page, replace)?)))
        }
        "host" => {
            let page = form.page()?;
            form.command.arguments(&["host", &short_page]);
            action(move |client, form| {
                let update = client
                    .host(&page, &HostOptions { key: form.key(), ..HostOptions::default() })?;
                Ok(format!(
                    "You chose this machine to sign the final changes of {} for you.",
                    update.page
                ))
            })
        }
        "found" => {
            form.command.arguments(&["page", "create", fields.get("name")]);
            let (name, founder) = (form.name()?, form.required("me")?);
            let friends = form.get("friends").split([',', ' ']).filter(|friend| !friend.is_empty());
            let mut participants = Vec::new();
            for text in [founder.as_str()].into_iter().chain(friends) {
                form.command.option("participant", text);
                participants.push(parse::key_and_power(text).at("friends")?);
            }
            action(move |client, form| {
                let (id, result) = create(client, name, &participants)?;
                // By id, because another page may have the same name.
                form.back = link("page", &[("id", &id.to_string())]);
                Ok(result)
            })
        }
        "found-for-friends" => {
            let (name, count) = (form.name()?, form.required("count")?);
            form.command.arguments(&["found", fields.get("name")]).option("friends", &count);
            let friends = count.parse::<u32>().map_err(|_| {
                Refusal::at("count", format!("`{count}` is not a number of friends"))
            })?;
            action(move |client, form| {
                let founded =
                    client.found(&name, friends, &FoundOptions { name: None, key: form.key() })?;
                let id = founded.invitation.page.to_string();
                form.back = link("page", &[("id", &id), ("show", "invite")]);
                Ok(format!(
                    "{name} is being founded for you and {}.\n\
                     Send them the invitation below. Their requests to join appear in the “Decide” tab.",
                    counted(founded.friends, "friend")
                ))
            })
        }
        "end-founding" => {
            let page = form.page()?;
            form.command.arguments(&["admit", &short_page]).flag("done", true);
            action(move |client, form| {
                let admitted =
                    client.admit(&page, &[], &AdmitOptions { key: form.key(), done: true })?;
                Ok(next_step(&admitted.page, admitted.founding))
            })
        }
        "join" => {
            let line: String = form.get("line").split_whitespace().collect();
            if line.is_empty() {
                return Err(Refusal::at(
                    "line",
                    "the invitation is missing. It begins with DJDNS:",
                ));
            }
            form.command
                .arguments(&["join", &line])
                .flag("replace", replace)
                .option("name", fields.get("name"));
            let name =
                form.optional("name").map(|name| person_name(&name)).transpose().at("name")?;
            "pages".clone_into(&mut form.back);
            action(move |client, form| {
                let options =
                    JoinOptions { name, key: form.key(), replace, ..JoinOptions::default() };
                Ok(joined(&client.join(&line, &options)?))
            })
        }
        "new-key" => {
            let name = form.required("name")?;
            form.command.arguments(&["key", "new", &name]);
            form.command.flag("passphrase", !fields.exact("passphrase").is_empty());
            "pages".clone_into(&mut form.back);
            action(move |client, form| {
                let identity = client.new_key(&name, form.passphrase()).at("name")?;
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

fn short_id(id: Id) -> String {
    short(&id.to_string())
}

/// Creates a page with these participants. Returns its id and the result.
fn create(client: &mut Client, name: Name, participants: &[(String, u32)]) -> Result<(Id, String)> {
    client.allow_creating();
    let mut new = NewPage::new(name);
    for (text, power) in participants {
        let key = signing::key_named(client, text)?;
        if new.participants.iter().any(|(other, _)| *other == key) {
            return Err(ClientError::invalid(format!("`{text}` is listed twice")));
        }
        if signing::is_demonstration(&key) {
            client.note(format!(
                "warning: the key of `{text}` is public, so anyone can vote with it"
            ));
        }
        new = new.participant(key, *power);
    }
    let created = client.create_page(&new)?;
    let result = format!(
        "You founded {} with {}.\n{}",
        created.page.name,
        counted(created.page.participants, "participant"),
        created.survival.sentence()
    );
    Ok((created.page.id, result))
}

fn trusted(page: &TrustedPage) -> String {
    let mut result =
        format!("This machine now trusts page {} for {}", short_id(page.page), page.name);
    if let Some(replaced) = page.replaced {
        result += &format!("\nIt replaces page {}.", short_id(replaced));
    }
    if !page.is_here() {
        result += "\nThe page has not arrived yet. The “Overview” tab lists it until it arrives.";
    }
    result
}

fn joined(page: &JoinedPage) -> String {
    let next = match (page.request.is_some(), page.trusted.is_here()) {
        (true, _) => {
            "You requested to join. The “Decide” tab shows the participants' decision.\n\
             Once you are admitted, the next step is to host the page: open it and press “Host the page”."
        }
        (false, true) => "",
        (false, false) if page.is_inviter_reachable => {
            "When the page has arrived, press “Join” again to request to join."
        }
        (false, false) => {
            "The inviting node cannot be reached. If the page does not arrive, ask for a new invitation.\n\
             When the page has arrived, press “Join” again to request to join."
        }
    };
    format!("{}\n{next}", trusted(&page.trusted))
}

/// Says what follows an admission.
pub fn next_step(page: &Name, founding: FoundingState) -> String {
    match founding {
        FoundingState::Open { places } => {
            format!("{page} expects {}.", counted(places, "more friend"))
        }
        FoundingState::Closing => format!(
            "The founding of {page} is ending.\n\
             All votes become equal once every friend hosts the page and a friend has approved this."
        ),
        FoundingState::Ended => "A new participant needs 70 % of the votes.".to_owned(),
    }
}
