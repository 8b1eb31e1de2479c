//! The console's action that makes a pass.

use super::passes::VIEW;
use crate::{
    console::server::submission::{AtField, Parsed, Submission, action},
    features::gateway::{client::passes::parse_domain, text::passes::advice},
};

pub(crate) fn parse(form: &mut Submission<'_>) -> Parsed {
    if form.get("act") != "make-pass" {
        return Ok(None);
    }
    VIEW.path.clone_into(&mut form.back);
    let domain = parse_domain(&form.required("domain")?).at("domain")?;
    form.command.arguments(&["gateway", "pass", &domain.to_host()]);
    action(move |client, form| {
        let pass = client.issue_pass(&domain, form.key().as_deref())?;
        form.pass_link = Some(pass.link);
        Ok(advice(pass.expires))
    })
}
