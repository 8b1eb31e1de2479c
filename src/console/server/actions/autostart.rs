//! Actions for notices and the start at login.

use std::{env, path::PathBuf};

use djdns_client::{Client, notices::settings::redact_url};

use crate::server::submission::{
    FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    match form.get("act") {
        "notices" => {
            let url = form.optional_field("url");
            let token = form.optional_field("token").map(|token| token.trim().to_owned());
            let shown_token =
                token.as_deref().map_or("", |token| if token == "off" { "off" } else { "-" });
            form.command
                .add_arguments(&["autostart"])
                .add_option("url", &redact_url(url.as_deref().unwrap_or("off")))
                .add_option("token", shown_token);
            form.back = String::new();
            accept_with_action(move |client, _| {
                let result = match url {
                    Some(_) => "Notices are on, also for your phone.",
                    None => "Notices are on.",
                };
                let before = client.notice_settings();
                let mut settings = before.clone();
                settings.set_url(url);
                settings.token = token.or(settings.token).filter(|token| token != "off");
                let saved = client.save_notice_settings(&before, &settings);
                saved.at_field("url")?;
                enable_start_at_login(client)?;
                Ok(result.to_owned())
            })
        }
        "autostart-off" => {
            form.command.add_arguments(&["autostart"]).add_flag("off", true);
            form.back = String::new();
            accept_with_action(|client, _| {
                client.remove_login_entries()?;
                Ok("djdns no longer starts when you log in, and notices are off.".to_owned())
            })
        }
        _ => Ok(None),
    }
}

/// Starts the daemon and the notices, now and at each login.
pub(crate) fn enable_start_at_login(client: &mut Client) -> Result<(), FormRefusal> {
    client.start_at_login(&executable_path()?)?;
    client.show_note(
        "djdns now starts each time you log in, and shows a notice when something waits for you",
    );
    Ok(())
}

pub(crate) fn executable_path() -> Result<PathBuf, FormRefusal> {
    env::current_exe()
        .map_err(|error| FormRefusal::new(format!("cannot find the djdns program: {error}")))
}
