//! Actions that remove a member, and make a failed proposal again.

use crate::{
    client::{Id, propose::retry::Retried},
    console::{
        link,
        server::{
            outcome,
            submission::{Parsed, Refusal, Submission, action},
        },
    },
};

pub fn parse(form: &mut Submission<'_>) -> Parsed {
    let (page_word, id_word) = (form.short("page"), form.short("id"));
    match form.get("act") {
        "remove-member" => {
            form.back = link("page", &[("id", form.get("page")), ("show", "people")]);
            let (page, member) = (form.page()?, form.required("member")?);
            form.command.arguments(&["people", &page_word, "remove", &member]);
            action(move |client, form| {
                let proposal = client.remove_member(&page, &member, &form.propose_options())?;
                Ok(outcome::proposed(client, &page, proposal.id))
            })
        }
        "retry" => {
            let id = Id::from_hex(&form.required("id")?);
            form.command.arguments(&["retry", &id_word]);
            action(move |client, _| {
                let failed = client
                    .setbacks(None)?
                    .into_iter()
                    .find(|own| Some(own.change.id) == id && own.can_retry());
                let failed = failed.ok_or_else(|| {
                    Refusal::new("this proposal does not have to be made again any more")
                })?;
                let new = match client.retry(&failed, None)? {
                    Retried::Operation(operation) => operation.id,
                    Retried::Batch(batch) => batch.vote_on.first().copied().unwrap_or_default(),
                };
                Ok(outcome::proposed(client, &failed.page.to_string(), new))
            })
        }
        _ => Ok(None),
    }
}
