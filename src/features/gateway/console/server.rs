//! The console's action that makes a pass.

use djdns_console::server::submission::{
    FieldErrorExt, FormParseResult, FormSubmission, accept_with_action,
};

use super::passes::VIEW;
use crate::{
    client::passes::{issue_pass, parse_domain},
    text::passes::new_pass_advice,
};

pub(crate) fn parse_pass_form(form: &mut FormSubmission<'_>) -> FormParseResult {
    if form.get("act") != "make-pass" {
        return Ok(None);
    }
    VIEW.path.clone_into(&mut form.back);
    let domain = parse_domain(&form.required_field("domain")?).at_field("domain")?;
    form.command.add_arguments(&["gateway", "pass", &domain.to_host()]);
    accept_with_action(move |client, form| {
        let pass = issue_pass(client, &domain, form.signing_key_name().as_deref())?;
        form.pass_link = Some(pass.link);
        Ok(new_pass_advice(pass.expires))
    })
}
