//! The action that lends a vote, split by percentages, and with it the seat.

use djdns_api::text::{display_domain, seats};
use djdns_base::util::message::Message;
use djdns_base::{key::PublicKey, time, util::plural::format_percent};
use djdns_client::{
    Client, DelegateOptions, local_time, parse, participant,
    seats::{SeatControl, pick_seat_delegate},
    signing,
    signing::KeyNames,
};
use djdns_governance::limits::BASIS_POINTS;

use crate::{
    build_url,
    lending::DELEGATE_FIELD_NAMES,
    server::submission::{
        FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
    },
};

/// One delegate of the form.
struct DelegateRow {
    /// The field that names the delegate.
    field: &'static str,
    member: String,
    /// In basis points.
    share: u16,
}

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    if form.get("act") != "lend" {
        return Ok(None);
    }
    form.back = build_url("page", &[("id", form.get("page")), ("show", "people")]);

    let page = form.page_field()?;
    let rows = parse_delegate_rows(form)?;
    let until = form.optional_field("until").map(|text| local_time::parse_end(&text, form.now));
    let until = until.transpose().at_field("until")?;
    if until.is_some_and(|until| until <= form.now) {
        return Err(FormRefusal::for_field("until", "this day has passed"));
    }
    let seat = form.is_checked("seat");

    let short_page = form.abbreviated_field("page");
    form.command.add_arguments(&["delegate", &short_page]);
    for DelegateRow { member, share, .. } in &rows {
        match *share {
            BASIS_POINTS => form.command.add_option("to", member),
            share => {
                form.command.add_option("to", &format!("{member}={}", f64::from(share) / 100.0))
            }
        };
    }
    form.command.add_option("until", &until.map_or_default(time::date));
    form.command.add_flag("seat", seat);

    accept_with_action(move |client, form| {
        let delegates = resolve_delegates(client, &page, &rows)?;
        super::seats::check_onward_loan(client, form, &page, &delegates)?;
        if seat {
            check_seat_loan(client, &page, form.signing_key_name().as_deref(), &delegates)?;
        }

        let key =
            participant::unlock_participant_key(client, &page, form.signing_key_name().as_deref())?;
        let options = DelegateOptions {
            key: form.signing_key_name(),
            until,
            seat,
            allow_concentration: false,
        };
        let update =
            client.delegate_with_key(&page, &delegates, &options, &key, SeatControl::Checkbox)?;

        let known = KeyNames::load(client);
        let parts = delegates.iter().map(|(key, share)| match *share {
            BASIS_POINTS => known.display_name(key),
            share => format!("{} ({})", known.display_name(key), format_percent(share)),
        });
        let parts = parts.collect::<Vec<_>>().join(" and ");
        Ok(format!("You lent your vote on {} to {parts}.", display_domain(&update.page)))
    })
}

/// The delegates of the form. Delegates without a percentage get equal parts of what is left.
fn parse_delegate_rows(form: &FormSubmission<'_>) -> Result<Vec<DelegateRow>, FormRefusal> {
    let mut rows = Vec::new();
    let mut left = BASIS_POINTS;
    let mut without_share = Vec::new();

    for (field, share_field) in DELEGATE_FIELD_NAMES {
        let text = form.get(share_field).trim_end_matches('%').trim();
        let Some(member) = form.optional_field(field) else {
            if text.is_empty() {
                continue;
            }
            return Err(FormRefusal::for_field(
                field,
                "choose the member who gets this percentage",
            ));
        };

        let mut share = 0;
        if text.is_empty() {
            without_share.push((rows.len(), share_field));
        } else {
            share = parse::parse_percentage(text).at_field(share_field)?;
            left = left.checked_sub(share).ok_or_else(|| {
                FormRefusal::for_field(
                    share_field,
                    format!("only {} of your vote is left", format_percent(left)),
                )
            })?;
        }
        rows.push(DelegateRow { field, member, share });
    }
    if rows.is_empty() {
        return Err(FormRefusal::for_field(DELEGATE_FIELD_NAMES[0].0, "choose a member"));
    }

    for (done, (row, share_field)) in without_share.iter().enumerate() {
        let share = left / (without_share.len() - done) as u16;
        if share == 0 {
            return Err(FormRefusal::for_field(
                share_field,
                "nothing of your vote is left for this member",
            ));
        }
        rows[*row].share = share;
        left -= share;
    }
    Ok(rows)
}

fn resolve_delegates(
    client: &mut Client,
    page: &str,
    rows: &[DelegateRow],
) -> Result<Vec<(PublicKey, u16)>, FormRefusal> {
    let mut delegates: Vec<(PublicKey, u16)> = Vec::new();

    for DelegateRow { field, member, share } in rows {
        let delegate = client.find_delegate_by_name(page, member).at_field(field)?;
        let key = delegate.resolve(client).at_field(field)?;
        if delegates.iter().any(|(other, _)| *other == key) {
            return Err(FormRefusal::for_field(field, "this member has a share already"));
        }
        delegates.push((key, *share));
    }
    Ok(delegates)
}

/// Refuses an impossible loan of a seat at its checkbox.
fn check_seat_loan(
    client: &mut Client,
    page: &str,
    key: Option<&str>,
    delegates: &[(PublicKey, u16)],
) -> Result<(), FormRefusal> {
    let Some(delegate) = pick_seat_delegate(delegates) else { return Ok(()) };
    let lender = signing::signer_public_key(client, key)?;
    let preview = client.preview_seat_loan(page, lender, delegate)?;

    if preview.target.is_ok() {
        return Ok(());
    }
    let obstacle = seats::describe_loan_preview(&preview, KeyNames::load(client).people());
    Err(FormRefusal::for_field("seat", Message::new("nothing was changed: ").because(obstacle)))
}

#[cfg(test)]
mod tests {
    use crate::server::actions::tests::parsed;

    #[test]
    fn members_without_a_percentage_share_the_rest() {
        let command = |fields: &str| parsed(&format!("act=lend&page=ab&{fields}")).unwrap();
        assert_eq!(command("to=ben&seat=on"), "djdns delegate ab --to=ben --seat");
        assert_eq!(
            command("to=ben&to-2=cleo&percent-2=40"),
            "djdns delegate ab --to=ben=60 --to=cleo=40"
        );
        assert_eq!(
            command("to=a&to-2=b&to-16=c"),
            "djdns delegate ab --to=a=33.33 --to=b=33.33 --to=c=33.34"
        );
    }

    #[test]
    fn a_wrong_split_is_refused_at_its_field() {
        let field = |fields: &str| parsed(&format!("act=lend&page=ab&{fields}")).unwrap_err().field;
        assert_eq!(field("to="), Some("to"));
        assert_eq!(field("to=ben&percent=70&to-2=cleo&percent-2=40"), Some("percent-2"));
        assert_eq!(field("to=ben&percent=100&to-2=cleo"), Some("percent-2"));
        assert_eq!(field("to=ben&percent=50&percent-3=10"), Some("to-3"));
    }
}
