//! The messages of [`ClientError`].

use std::path::Path;

use djdns_base::util::message::{Message, display_message, message, step};
use djdns_os::systemd;

use crate::{
    error::{client::ClientError, daemon::DaemonError},
    files::SERVICE_DATA_DIR,
    problem::steps::RemedyPlace,
    text::steps,
};

pub const OLDER_DAEMON_MESSAGE: &str = concat!(
    "the daemon runs an older version of djdns than this command, which is ",
    env!("CARGO_PKG_VERSION")
);
pub const WRONG_PASSPHRASE: &str = "the passphrase is wrong, or the file was changed";

display_message!(ClientError);

impl ClientError {
    /// The whole message, for a face or for another message.
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        use ClientError::*;
        match self {
            NoDaemon { data_dir } => describe_missing_daemon(data_dir).with_code("no-daemon"),
            OlderDaemon => Message::new(OLDER_DAEMON_MESSAGE)
                .step(steps::restart_daemon("To restart it with this version: "))
                .with_code("older-daemon"),
            UnexpectedResponse => DaemonError::UnexpectedResponse.message(),
            PassphraseRequired { key } => {
                message!("the key `{key}` needs a passphrase").with_code("passphrase-required")
            }
            NameInUse { name } => message!("this machine already uses a page named {name}")
                .step("Choose another name")
                .step(step!("To invite people to the existing page: " ["djdns invite {name}"]))
                .joined(". ")
                .with_code("name-in-use"),
            File { action, path, cause, .. } => {
                message!("{} cannot be {action}: {cause}", path.display()).with_code("file-unusable")
            }
            NotParticipant { key, page, command_page } => {
                message!("{key} is not a participant of {page}, so it cannot vote or propose there")
                    .step(step!("Choose another key with " {"--as"}))
                    .step(step!(["djdns page participants {command_page}"] " lists the participants"))
                    .joined(". ")
                    .with_code("not-participant")
            }
            AdmissionPending { page, petition } => {
                message!("the participants of {page} have not decided yet on your request to join")
                    .step(step!(["djdns request status {}", petition.short()] " shows their decision"))
                    .with_code("admission-pending")
            }
            AlreadyParticipant { key, page, command_page } => {
                message!("{key} is a participant of {page}"; "Participants do not send requests")
                    .step(step!(
                        "Propose the change instead: " ["djdns set NAME VALUE --page {command_page}"]
                        ", or " ["djdns propose {command_page} …"]
                    ))
                    .joined(". ")
                    .with_code("already-participant")
            }
            AmbiguousSigner { page, keys } => {
                message!("several of your keys are participants of {page}: {}", keys.join(", "))
                    .step(steps::choose_key())
                    .with_code("ambiguous-signer")
            }
            Unchanged { name } => {
                message!("`{name}` already has exactly these records").with_code("unchanged")
            }
            NoKey { name, is_elsewhere } => {
                describe_missing_key(name.as_deref(), *is_elsewhere).with_code("no-key")
            }
            RootRequired => {
                message!("only root can change this machine's settings").with_code("root-required")
            }
            Cancelled => message!("the output was closed"),
            WrongPassphrase { path } => {
                message!("{}: {WRONG_PASSPHRASE}", path.display()).with_code("wrong-passphrase")
            }
            Failed(failure) => failure.message(),
            InvalidInput(text) | NoConsent { message: text } => Message::new(text),
            WouldReplacePage { message, .. } => Message::new(message).with_code("would-replace-page"),
            WouldReplacePublicNames { message } => {
                Message::new(message).with_code("would-replace-public-names")
            }
            OnlyCopy { message } => Message::new(message).with_code("only-copy"),
            NoFreeSlot { message, .. } => Message::new(message).with_code("no-free-slot"),
            Explained { variant, message } => match variant.message().code() {
                Some(code) => message.clone().with_code(code),
                None => message.clone(),
            },
        }
    }
}

fn describe_missing_daemon(data_dir: &Path) -> Message {
    if data_dir.as_os_str() == SERVICE_DATA_DIR {
        return message!("the system service is not running")
            .step(step!("Start it with "["sudo systemctl start djdns"]))
            .step(step!(["sudo journalctl -u djdns"] " shows why it has ended"))
            .joined(". ");
    }

    let start = if systemd::has_user_service(Path::new("/"), data_dir) {
        step!("Start its service with "["djdns system enable"])
    } else {
        steps::start_daemon()
    };
    message!("no daemon runs for {}", data_dir.display()).step(start).joined(". ")
}

fn describe_missing_key(name: Option<&str>, is_elsewhere: bool) -> Message {
    let missing = match name {
        Some(name) => {
            message!("you have no key `{name}`").step(step!("See "["djdns key list"])).joined(". ")
        }
        None => message!("you have no identity key"),
    };
    if is_elsewhere {
        return missing
            .step(step!("Import your key from its exported copy: " ["djdns key import NAME FILE"]))
            .step(steps::recover_key("With a recovery code, run "))
            .step(step!("A key from " ["djdns key new NAME"] " cannot vote until the participants add it"));
    }

    let missing = missing.step(step!(
        "Create a key with " ["djdns key new NAME"] ", or import a copy with " ["djdns key import NAME FILE"]
    ));
    if name.is_some() {
        return missing;
    }
    missing
        .step(
            step!("For a club, " ["djdns found"] " or " ["djdns join"] " creates the key for you")
                .action(RemedyPlace::Joining),
        )
        .step(step!("To try the demonstration, add "["--as demo:alice"]))
}
