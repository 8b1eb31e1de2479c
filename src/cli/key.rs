//! `djdns key`: identity keys, which belong to a person and never enter the data directory (P4).

use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
};

use crate::json::contract::{prints, prints_no_json};
use clap::{Args, Subcommand};
use djdns_base::util::message::{message, step};
use djdns_client::{
    ClientError, Identity, Passphrase, QuestionKind, Result,
    keys::{retired::review::TheftAnswers, ring::Keyring},
    secrets::SecretKind,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    context::CommandContext,
    output::{self, TextColor},
    secret_output::SecretOutput,
    table::{TextTable, label_cell, text_cell},
};

pub(crate) mod passphrase;
pub(crate) mod recovery;

/// Create, show, import and export identity keys.
#[derive(Args)]
#[command(long_about = format!(
    "Create, show, import and export identity keys.\n\n\
     An identity key belongs to a person and signs proposals and votes. It is a file in $DJDNS_KEYS or \
     {} that only you can read. The daemon never sees it. The keys of the demonstration \
     are public and need no files: demo:alice, demo:bob, demo:carol, demo:dave and demo:erin.",
    djdns_config::directories::DEFAULT_PATHS.keys
))]
#[command(after_help = "EXAMPLE\n  djdns key new alice --passphrase\n  djdns key list")]
pub(crate) struct KeyCommand {
    #[command(subcommand)]
    what: KeySubcommand,
}

#[derive(Subcommand)]
enum KeySubcommand {
    /// Create an identity key.
    ///
    /// The key file is secret. Keep a copy in another safe place: a lost key can be replaced only by a
    /// vote of the other members.
    #[command(after_help = "EXAMPLE\n  djdns key new alice")]
    #[command(add = prints::<KeyJson>())]
    New {
        /// A name for the key on this machine: letters, digits, `.`, `_`, `-`
        name: String,
        /// Encrypt it with a passphrase, from a prompt or from $DJDNS_PASSPHRASE
        #[arg(long)]
        passphrase: bool,
    },
    /// List your identity keys.
    ///
    /// Key files that are damaged, or that other users can read, are left out with a warning. The exit
    /// code is 1 if there are key files but none can be used.
    #[command(after_help = "EXAMPLE\n  djdns key list --json")]
    #[command(add = prints::<Vec<KeyJson>>())]
    List,
    /// Show the public key and the file of an identity key.
    #[command(after_help = "EXAMPLE\n  djdns key show frank")]
    #[command(add = prints::<KeyJson>())]
    Show {
        /// The key's name [default: your only key]
        name: Option<String>,
    },
    /// Give a name to another person's key.
    ///
    /// Commands then show this name, and accept it in place of the key. Members also choose names for
    /// themselves on their pages. Anyone can choose any name, so such a name works only after you confirm it
    /// here. Without arguments, lists the names that you have given.
    #[command(after_help = "EXAMPLE\n  djdns key name ben did:key:z6Mk…\n  djdns key name")]
    #[command(add = prints::<(String, String)>().or::<Vec<(String, String)>>("without a name"))]
    Name {
        /// The name: letters, digits, `.`, `_`, `-`
        name: Option<String>,
        /// The key: did:key:z6Mk…, or the first letters that tables show
        #[arg(requires = "name")]
        key: Option<String>,
        /// Remove the name
        #[arg(long, requires = "name", conflicts_with = "key")]
        forget: bool,
    },
    /// Show your recovery code, to write on paper.
    ///
    /// The code is your key in one line. With the code and any invitation, `djdns join --recover` makes you a member
    /// again on a new machine, without a vote. Anyone who has the code can vote as you, even if the key has a passphrase.
    #[command(after_help = "EXAMPLE\n  djdns key code")]
    #[command(add = prints::<recovery::RecoveryCodeJson>())]
    Code {
        /// The key's name [default: your only key that is a member]
        name: Option<String>,
        /// The same as NAME
        #[arg(long = "as", value_name = "KEY", conflicts_with = "name")]
        key: Option<String>,
    },
    /// Replace your key, after it or a machine with it was stolen.
    ///
    /// Creates a new key, and proposes in each of your clubs that it takes over your vote. It asks each registry to give your
    /// names to the new key. It removes the stolen machine, and proposes to end its claimed names, services and agents. The
    /// same happens on pages that you add to this machine later. `djdns status` lists what is left.
    ///
    /// Once a change is final, your next djdns command switches to the new key. Your other machines stay listed, and need the
    /// new recovery code to vote. On a terminal, the command asks which machines you still have.
    #[command(after_help = "EXAMPLE\n  djdns key replace")]
    #[command(add = prints::<recovery::KeyReplacementJson>().or::<recovery::ResumedReplacementJson>("with --resume"))]
    Replace {
        /// The name of the key to replace [default: your only key that is a member]
        name: Option<String>,
        /// This machine was stolen. Give its name, or a name that `djdns status` asks about
        #[arg(long, value_name = "MACHINE")]
        stolen: Vec<String>,
        /// You still have this machine, or the machine of this name
        #[arg(long, value_name = "MACHINE")]
        keep: Vec<String>,
        /// Make no further key, but repeat what is left of earlier replacements
        #[arg(long, conflicts_with = "name")]
        resume: bool,
        /// Ask no questions
        #[arg(long)]
        yes: bool,
    },
    /// Import a key file that `key export` wrote.
    #[command(after_help = "EXAMPLE\n  djdns key import alice /media/stick/alice.key")]
    #[command(add = prints::<KeyJson>())]
    Import {
        /// A name for the key on this machine
        name: String,
        /// The file; `-` is standard input
        file: PathBuf,
        /// Encrypt it with a passphrase, unless it is already encrypted
        #[arg(long)]
        passphrase: bool,
    },
    /// Export a key, including its secret.
    ///
    /// With this file another person can sign as you, unless it is encrypted with a good passphrase.
    #[command(after_help = "EXAMPLE\n  djdns key export alice -o /media/stick/alice.key")]
    #[command(add = prints_no_json("the key file"))]
    Export {
        /// The key's name
        name: String,
        /// Write to this file, which only you can read, instead of standard output
        #[arg(short, long, value_name = "FILE")]
        output: Option<PathBuf>,
    },
}

/// A key in JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct KeyJson {
    name: String,
    key: String,
    encrypted: bool,
    file: String,
}

impl KeyCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        match self.what {
            KeySubcommand::New { name, passphrase } => {
                let key = context.new_key_with_passphrase(&name, &mut || {
                    prompt_optional_passphrase(&name, passphrase)
                })?;
                show_key(context, &key)?;
                context.show_note(
                    message!("share the public key")
                        .step("Keep the key file secret")
                        .joined(". ")
                        .step(step!(
                            "You cannot vote without the file, so keep a copy: "
                            ["djdns key export {name} -o FILE"]
                        )),
                );
                Ok(())
            }
            KeySubcommand::List => list_keys(context),
            KeySubcommand::Code { name, key } => {
                recovery::print_recovery_code(context, name.or(key).as_deref())
            }
            KeySubcommand::Replace { name, stolen, keep, resume, yes } => {
                let asks = !yes && context.may_ask(QuestionKind::Dialogue);
                let answers = TheftAnswers { stolen, kept: keep, asks };
                if resume {
                    return recovery::resume_replacement(context, &answers);
                }
                recovery::replace_key(context, name.as_deref(), !yes, &answers)
            }
            KeySubcommand::Show { name } => show_key(context, &context.key(name.as_deref())?),
            KeySubcommand::Name { name: None, .. } => list_named_people(context),
            KeySubcommand::Name { name: Some(name), key, forget } => {
                let key = match (key, forget) {
                    (Some(key), _) => context.name_key(&name, &key)?,
                    (None, true) => context.forget_key_name(&name)?,
                    (None, false) => {
                        return Err(ClientError::invalid(
                            message!("the key to name `{name}` is missing")
                                .step(step!(["djdns key name {name} did:key:z6Mk…"]))
                                .joined(": "),
                        ));
                    }
                };
                if context.json {
                    return output::print_json(&(key.to_string(), name));
                }
                let is = if forget { "is no longer" } else { "is" };
                output::print(&format!("{key} {is} {name}\n"))
            }
            KeySubcommand::Import { name, file, passphrase } => {
                let passphrase = &mut || prompt_optional_passphrase(&name, passphrase);
                show_key(
                    context,
                    &context.import_key_with_passphrase(
                        &name,
                        &file,
                        &mut open_file_or_stdin(&file)?,
                        passphrase,
                    )?,
                )
            }
            KeySubcommand::Export { name, output: None } => {
                let text = context.export_key(&name)?;
                SecretOutput::open(SecretKind::IdentityKey).print(&text)
            }
            KeySubcommand::Export { name, output: Some(path) } => {
                context.export_key_to(&name, &path)?;
                // A USB stick usually has no permissions that would protect the file.
                context.show_note(format!(
                    "{} contains the secret key. Keep it where only you can read it",
                    path.display()
                ));
                Ok(())
            }
        }
    }
}

fn prompt_optional_passphrase(name: &str, is_wanted: bool) -> Result<Option<Passphrase>> {
    is_wanted.then(|| passphrase::prompt_new_passphrase(name)).transpose()
}

fn open_file_or_stdin(file: &Path) -> Result<Box<dyn io::Read>> {
    if file.as_os_str() == "-" {
        return Ok(Box::new(io::stdin().lock()));
    }
    Ok(Box::new(
        File::open(file).map_err(|error| ClientError::from_file_error("read", file, &error))?,
    ))
}

fn list_keys(context: &CommandContext) -> Result<()> {
    let keys = context.keys()?;
    if context.json {
        return output::print_json(&keys.iter().map(KeyJson::from_identity).collect::<Vec<_>>());
    }
    if keys.is_empty() {
        context.show_note(Keyring::open(context)?.missing_key_error(None));
    }
    let mut table = TextTable::new(["NAME", "KEY", "ENCRYPTED"]);
    for key in &keys {
        let encrypted = if key.is_encrypted { "yes" } else { "no" };
        table.add_row([
            text_cell(&key.name).with_color(TextColor::Bold),
            text_cell(key.key),
            text_cell(encrypted),
        ]);
    }
    output::print(&table.render(context.style))
}

/// Lists the names that this user has given to other people's keys.
fn list_named_people(context: &CommandContext) -> Result<()> {
    let names = context.key_names()?;
    if context.json {
        let rows: Vec<_> = names.iter().map(|(key, name)| (key.to_string(), name)).collect();
        return output::print_json(&rows);
    }
    if names.is_empty() {
        context.show_note("you have not named any other person's key");
    }
    let mut table = TextTable::new(["NAME", "KEY"]);
    for (key, name) in &names {
        table.add_row([text_cell(name).with_color(TextColor::Bold), text_cell(key)]);
    }
    output::print(&table.render(context.style))
}

fn show_key(context: &CommandContext, key: &Identity) -> Result<()> {
    let shown = KeyJson::from_identity(key);
    if context.json {
        return output::print_json(&shown);
    }
    let mut table = TextTable::new(["", ""]);
    let encrypted = if shown.encrypted { "yes" } else { "no" };
    for (what, value) in [
        ("name", &*shown.name),
        ("key", &*shown.key),
        ("encrypted", encrypted),
        ("file", &*shown.file),
    ] {
        table.add_row([label_cell(what), text_cell(value)]);
    }
    output::print(&table.render(context.style))
}

impl KeyJson {
    fn from_identity(key: &Identity) -> KeyJson {
        KeyJson {
            name: key.name.clone(),
            key: key.key.to_string(),
            encrypted: key.is_encrypted,
            file: key.file.display().to_string(),
        }
    }
}
