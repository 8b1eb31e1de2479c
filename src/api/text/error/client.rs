//! The sentences of [`ClientError`].

use std::{
    fmt::{self, Display, Formatter},
    path::Path,
};

use djdns_os::systemd;

use crate::{
    error::{client::ClientError, daemon::DaemonError},
    files::SERVICE_DATA_DIR,
    text::problem::RESTART_COMMAND,
};

pub const OLDER_DAEMON_MESSAGE: &str = concat!(
    "the daemon runs an older version of djdns than this command, which is ",
    env!("CARGO_PKG_VERSION")
);
pub const WRONG_PASSPHRASE: &str = "the passphrase is wrong, or the file was changed";

impl Display for ClientError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use ClientError::*;
        f.write_str(&match self {
            NoDaemon { data_dir } if data_dir.as_os_str() == SERVICE_DATA_DIR => {
                "the system service is not running\n\
                 Start it with `sudo systemctl start djdns`. `sudo journalctl -u djdns` shows why it has ended"
                    .to_owned()
            }
            NoDaemon { data_dir } if systemd::has_user_service(Path::new("/"), data_dir) => format!(
                "no daemon runs for {}. Start its service with `djdns system enable`",
                data_dir.display()
            ),
            NoDaemon { data_dir } => {
                format!("no daemon runs for {}. Start it with `djdns serve`", data_dir.display())
            }
            OlderDaemon => format!("{OLDER_DAEMON_MESSAGE}\nTo restart it with this version: `{RESTART_COMMAND}`"),
            UnexpectedResponse => DaemonError::UnexpectedResponse.to_string(),
            PassphraseRequired { key } => format!("the key `{key}` needs a passphrase"),
            NameInUse { name } => format!(
                "this machine already uses a page named {name}\n\
                 Choose another name. To invite people to the existing page: `djdns invite {name}`"
            ),
            File { action, path, cause, .. } => {
                format!("{} cannot be {action}: {cause}", path.display())
            }
            NotParticipant { key, page, command_page } => format!(
                "{key} is not a participant of {page}, so it cannot vote or propose there\n\
                 Choose another key with --as. `djdns page participants {command_page}` lists the participants"
            ),
            AdmissionPending { page, petition } => format!(
                "the participants of {page} have not decided yet on your request to join\n\
                 `djdns request status {}` shows their decision",
                petition.short()
            ),
            AlreadyParticipant { key, page, command_page } => format!(
                "{key} is a participant of {page}\n\
                 Participants do not send requests. Propose the change instead: `djdns set NAME VALUE --page {command_page}`, or `djdns propose {command_page} …`"
            ),
            AmbiguousSigner { page, keys } => format!(
                "several of your keys are participants of {page}: {}\nChoose one with --as",
                keys.join(", ")
            ),
            Unchanged { name } => format!("`{name}` already has exactly these records"),
            NoKey { name, is_elsewhere } => describe_missing_key(name.as_deref(), *is_elsewhere),
            RootRequired => "only root can change this machine's settings".into(),
            Cancelled => "the output was closed".into(),
            WrongPassphrase { path } => format!("{}: {WRONG_PASSPHRASE}", path.display()),
            Failed(failure) => failure.to_string(),
            InvalidInput(message)
            | WouldReplacePage { message, .. }
            | WouldReplacePublicNames { message }
            | OnlyCopy { message }
            | NoConsent { message }
            | NoFreeSlot { message, .. } => message.clone(),
        })
    }
}

fn describe_missing_key(name: Option<&str>, is_elsewhere: bool) -> String {
    let problem = match name {
        Some(name) => format!("you have no key `{name}`. See `djdns key list`"),
        None => "you have no identity key".to_owned(),
    };
    let remedy = match is_elsewhere {
        true => {
            "Import your key from its exported copy: `djdns key import NAME FILE`\n\
                 With a recovery code, run `djdns join INVITATION --recover`\n\
                 A key from `djdns key new NAME` cannot vote until the participants add it"
        }
        false => {
            "Create a key with `djdns key new NAME`, or import a copy with `djdns key import NAME FILE`"
        }
    };
    let demo = match name {
        None if !is_elsewhere => {
            "\nFor a club, `djdns found` or `djdns join` creates the key for you\n\
             To try the demonstration, add `--as demo:alice`"
        }
        _ => "",
    };
    format!("{problem}\n{remedy}{demo}")
}
