//! The actions of the console's buttons. Each part parses its own forms, and performs them with a client.

mod autostart;
mod dns;
mod lending;
mod links;
mod local_names;
mod machines;
mod membership;
mod names;
mod people;
pub mod record_fields;
pub mod records;
pub(crate) mod recovery;
mod remedies;
pub(crate) mod repair;
mod requests;
mod seats;
mod start;
mod successors;
mod undo;
pub mod uploads;
mod votes;
mod wanted_records;

use djdns_base::features::FeatureList;

use super::{
    dismissed,
    form_ui::missing_passphrase_message,
    submission::{FormAction, FormParseResult, FormRefusal, FormSubmission},
};
use crate::{OwnKey, hooks};

const FORM_PARSERS: &[fn(&mut FormSubmission<'_>) -> FormParseResult] = &[
    machines::parse,
    names::parse,
    records::parse,
    people::parse,
    lending::parse,
    membership::parse,
    seats::parse,
    start::parse,
    autostart::parse,
    links::parse,
    recovery::parse,
    remedies::parse,
    repair::parse,
    requests::parse,
    votes::parse,
    undo::parse,
    successors::parse,
    dns::parse,
    dismissed::parse,
];

/// Checks a form, writes its equivalent command, and returns its action. It changes nothing yet.
///
/// # Errors
/// A message for the user if a field is missing or invalid.
pub(crate) fn parse(
    features: FeatureList,
    form: &mut FormSubmission<'_>,
    keys: &[OwnKey],
) -> Result<FormAction, FormRefusal> {
    let unknown = FormRefusal::new(format!(
        "the console has no action `{}`. Reload the page",
        form.get("act")
    ));
    let action = FORM_PARSERS.iter().find_map(|part| part(form).transpose());
    let of_features =
        || hooks::features(features).find_map(|feature| feature.parse_form(form).transpose());
    let action = action.or_else(of_features).ok_or(unknown)??;
    // Checked here, because some actions change something before they sign.
    let signs = !form.is_checked("only-follow");
    let encrypted = keys.iter().find(|own| signs && own.locked && own.name == form.get("as"));
    if let (Some(own), None) = (encrypted, form.passphrase()) {
        return Err(FormRefusal::for_field("passphrase", missing_passphrase_message(&own.name)));
    }
    if form.get("back") == "inbox" {
        "inbox".clone_into(&mut form.back);
    }
    Ok(action)
}

#[cfg(test)]
pub(crate) mod tests {
    use djdns_base::id::Id;
    use djdns_beacon::Invitation;
    use djdns_page::name::Name;

    use super::*;
    use crate::FormFields;

    /// The equivalent command of a form.
    pub(crate) fn parsed(form: &str) -> Result<String, FormRefusal> {
        let keys = [("ann", false), ("safe", true)].map(|(name, locked)| {
            OwnKey::new(
                name.to_owned(),
                djdns_base::key::SecretKey::from_seed(&[1; 32]).public(),
                locked,
            )
        });
        let fields = FormFields::from_urlencoded(form.as_bytes());
        let mut form = FormSubmission::new(&fields, 1_800_000_000);
        parse(FeatureList::EMPTY, &mut form, &keys).map(|_| form.command_text())
    }

    #[test]
    fn each_form_has_an_equivalent_command() {
        let check = |form: &str, expect: &str| {
            assert_eq!(parsed(form), Ok(format!("djdns {expect}")));
        };
        let vote = "page=ab&id=cd&as=ann";
        check(&format!("act=approve&{vote}&reason="), "vote ab cd --as=ann");
        check(
            &format!("act=reject&{vote}&reason=not+his"),
            "vote ab cd --reject --as=ann '--reason=not his'",
        );
        check(
            "act=lend&page=ab&to=ben&percent=50+%25&until=14d",
            "delegate ab --to=ben=50 --until=2027-01-29T08:00:00Z",
        );
        let name = Name::parse("club").unwrap();
        let page = Id::hash(&[b"page"]);
        let line = Invitation { name, page, beacon: None }.to_string();
        check(&format!("act=join&line={line}%0D%0A&name=ben"), &format!("join {line} --name=ben"));
        check("act=new-key&name=ann&passphrase=+x", "key new ann --passphrase");
        check(
            "act=found&name=club&me=ann&friends=ben,+cleo",
            "page create club --participant=ann --participant=ben --participant=cleo",
        );
        check(
            "act=found-for-friends&name=OurClub&count=4&person=ann&start=on",
            "found ourclub --friends=4 --name=ann --start-daemon",
        );
        check("act=unlink&page=ab&label=ff&reason=gone", "propose ab unlink ff --reason=gone");
        check("act=end-founding&page=ab&as=ann", "admit ab --done --as=ann");
        let id = "ab".repeat(32);
        check(&format!("act=leave&page={id}"), "people abababab leave");
        check("act=refuse&page=ab&id=cd&reason=no", "requests ab cd --refuse --reason=no");
    }

    #[test]
    fn data_that_looks_like_an_option_stays_data() {
        for data in ["--help", "-h", "--data-dir=/x"] {
            let form = parsed(&format!("act=new-key&name={data}&passphrase=x"));
            assert_eq!(form.unwrap(), format!("djdns key new --passphrase -- {data}"));
        }
    }

    #[test]
    fn missing_and_invalid_fields_are_refused() {
        let check = |form: &str, says: &str| {
            let refused = parsed(form).unwrap_err().message.to_text();
            assert!(refused.contains(says), "{form}: {refused}");
        };
        check("act=approve&page=ab", "`id` is empty");
        check("act=refuse&id=ab", "enter a reason");
        check("act=join&line=+", "invitation is missing");
        check("act=explode", "no action `explode`");
        check("act=approve&page=ab&id=cd&as=safe", "has a passphrase");
        check("act=trust&name=club&page=ab", "not a full page id");
        check("act=found&name=club&me=ann&friends=ben%3D0", "not a power");
        check("act=lend&page=ab&to=ben&percent=half", "not a share");
        check("act=found-for-friends&name=ourclub&count=many", "not a number of friends");
        check("act=found-for-friends&name=ourclub&count=0", "not a number of friends");
        check("act=found-for-friends&name=our+club&count=2", "without spaces");
        check("act=found-for-friends&name=localhost&count=2", "reserved");
        check("act=found-for-friends&name=band&count=2", "such as “ourband”");
        check("act=join&line=hello", "not an invitation");
        check("act=join&line=DJDNS:CLUB/AAAA", "cut off or damaged");
    }
}
