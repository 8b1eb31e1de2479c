//! Parses a submitted form into a typed action, and writes the equivalent command.

use super::form_ui::passphrase_needed;
use crate::{
    client::{
        Change, Choice, Id, Name, NewRecord, Passphrase, RecordType, parse, presence::person_name,
    },
    console::{Fields, OwnKey, link, short, typed_line},
    limits::BASIS_POINTS,
    time,
};

/// What a button does. `page` is a page's name or id, and `id` is the id of a proposal or petition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    Vote { page: String, id: String, choice: Choice },
    TakeUp { page: String, id: String },
    Refuse { id: String },
    Propose { page: String, change: Change },
    Request { page: String, change: Change },
    Revert { page: String, id: String },
    Trust { name: Name, page: Id, replace: bool },
    Host { page: String },
    Lend { page: String, to: String, share: u16, until: Option<u64> },
    TakeBack { page: String },
    Leave { page: String },
    Create { name: Name, participants: Vec<(String, u32)> },
    FoundForFriends { name: Name, friends: u32 },
    EndFounding { page: String },
    Join { line: String, name: Option<String>, replace: bool },
    NewKey { name: String },
    NameKey { name: String, key: String },
    Connect { to: String },
}

/// A parsed form. It has no `Debug`, because it holds a passphrase.
pub struct Submission {
    pub action: Action,
    /// The name of the signing key.
    pub key: Option<String>,
    /// The reason for a vote or refusal, or the message of a request.
    pub reason: Option<String>,
    pub passphrase: Option<Passphrase>,
    /// The equivalent command, as it is typed in a shell.
    pub command: String,
    /// The relative address to show afterwards.
    pub back: String,
}

/// The equivalent command of an action. It is shown, and never run.
#[derive(Default)]
pub struct CommandLine {
    arguments: Vec<String>,
    options: Vec<String>,
}

impl CommandLine {
    /// Appends subcommands and positional arguments.
    pub fn arguments(&mut self, arguments: &[&str]) -> &mut CommandLine {
        self.arguments.extend(arguments.iter().map(|word| (*word).to_owned()));
        self
    }

    /// Appends an option, unless its value is empty.
    pub fn option(&mut self, name: &str, value: &str) -> &mut CommandLine {
        if !value.is_empty() {
            self.options.push(format!("--{name}={value}"));
        }
        self
    }

    fn flag(&mut self, name: &str, is_set: bool) -> &mut CommandLine {
        if is_set {
            self.options.push(format!("--{name}"));
        }
        self
    }

    /// The quoted line. `--` precedes the first argument that a parser would take for an option.
    pub fn quoted(&self) -> String {
        let first = self.arguments.iter().position(|word| word.starts_with('-'));
        let (plain, escaped) = self.arguments.split_at(first.unwrap_or(self.arguments.len()));
        let mut words: Vec<&str> = plain.iter().chain(&self.options).map(String::as_str).collect();
        words.extend(first.map(|_| "--"));
        words.extend(escaped.iter().map(String::as_str));
        format!("djdns {}", typed_line(&words))
    }
}

/// Shortens a full id to the digits that commands accept. Returns other text unchanged.
pub fn abbreviated(text: &str) -> String {
    if Id::from_hex(text).is_some() { short(text) } else { text.to_owned() }
}

impl Submission {
    /// Parses a form. `now` is in seconds since 1970.
    ///
    /// # Errors
    /// A message for the user if a field is missing or invalid.
    pub fn parse(form: &Fields, keys: &[OwnKey], now: u64) -> Result<Submission, String> {
        let mut command = CommandLine::default();
        let action = action(form, &mut command, now)?;
        let (key, reason) = (optional(form, "as"), optional(form, "reason"));
        let is_request = matches!(action, Action::Request { .. });
        command.option("as", form.get("as"));
        command.option(if is_request { "words" } else { "reason" }, form.get("reason"));
        let passphrase = Some(form.exact("passphrase")).filter(|text| !text.is_empty());
        let passphrase = passphrase.map(|text| Passphrase::new(text.to_owned()));
        // Checked here, because some actions change something before they sign.
        let encrypted = keys.iter().find(|own| own.locked && own.name == form.get("as"));
        if let (Some(own), None) = (encrypted, &passphrase) {
            return Err(passphrase_needed(&own.name));
        }
        let back = match action {
            _ if form.get("back") == "inbox" => "inbox".to_owned(),
            Action::Join { .. } | Action::NewKey { .. } => "pages".to_owned(),
            Action::Connect { .. } => "peers".to_owned(),
            _ => link("page", &[("id", form.get("page"))]),
        };
        Ok(Submission { action, key, reason, passphrase, command: command.quoted(), back })
    }
}

/// Reads the action of a form, and appends its arguments to `command`.
fn action(form: &Fields, command: &mut CommandLine, now: u64) -> Result<Action, String> {
    let field =
        |name: &str| optional(form, name).ok_or_else(|| format!("the field `{name}` is empty"));
    let page = || parse::page(&field("page")?).map_err(|error| error.to_string());
    let name = || parse::name(&field("name")?).map_err(|error| error.to_string());
    let (short_page, short_id) = (abbreviated(form.get("page")), abbreviated(form.get("id")));
    let (short_page, short_id) = (short_page.as_str(), short_id.as_str());
    let (act, replace) = (form.get("act"), form.get("replace") == "on");
    Ok(match act {
        "approve" | "reject" | "withdraw" => {
            command.arguments(&["vote", short_page, short_id]).flag(act, act != "approve");
            let choice = match act {
                "approve" => Choice::Approve,
                "reject" => Choice::Reject,
                _ => Choice::Withdraw,
            };
            Action::Vote { page: page()?, id: field("id")?, choice }
        }
        "take-up" => {
            command.arguments(&["propose", short_page]).option("from-request", short_id);
            Action::TakeUp { page: page()?, id: field("id")? }
        }
        "refuse" => {
            if form.get("reason").is_empty() {
                return Err(
                    "enter a reason. The person who sent the request can read it".to_owned()
                );
            }
            command.arguments(&["request", "refuse", short_id]);
            Action::Refuse { id: field("id")? }
        }
        "set" | "ask" => {
            let data =
                optional(form, "data").ok_or("enter the record's data, such as an address")?;
            let (owner, rtype) = (field("owner")?, field("type")?);
            let verb = if act == "set" { "propose" } else { "request" };
            command.arguments(&[verb, short_page, "set", &owner, &rtype, &data]);
            let rtype = rtype.parse::<RecordType>().map_err(|error| error.to_string())?;
            let (page, change) = (page()?, Change::Set(NewRecord::new(owner, rtype, data)));
            if act == "set" {
                Action::Propose { page, change }
            } else {
                Action::Request { page, change }
            }
        }
        "delete" => {
            command.arguments(&["propose", short_page, "delete", form.get("owner")]);
            let change = Change::Delete { name: field("owner")?, rtype: None };
            Action::Propose { page: page()?, change }
        }
        "revert" => {
            command.arguments(&["propose", short_page, "revert", short_id]);
            Action::Revert { page: page()?, id: field("id")? }
        }
        "trust" => {
            command.arguments(&["page", "join", form.get("name"), form.get("page")]);
            command.flag("replace", replace);
            let page =
                Id::from_hex(&field("page")?).ok_or("the field `page` is not a full page id")?;
            Action::Trust { name: name()?, page, replace }
        }
        "host" => {
            command.arguments(&["host", short_page]);
            Action::Host { page: page()? }
        }
        "lend" => {
            let (to, percent) = (field("to")?, form.get("percent").trim_end_matches('%').trim());
            let target = if percent.is_empty() { to.clone() } else { format!("{to}={percent}") };
            command.arguments(&["delegate", short_page]).option("to", &target);
            command.option("until", form.get("until"));
            let until = optional(form, "until").map(|text| time::when(&text, now)).transpose()?;
            let share = if percent.is_empty() { BASIS_POINTS } else { parse::share(percent)? };
            Action::Lend { page: page()?, to, share, until }
        }
        "take-back" => {
            command.arguments(&["delegate", short_page]).flag("back", true);
            Action::TakeBack { page: page()? }
        }
        "leave" => {
            command.arguments(&["page", "leave", short_page]);
            Action::Leave { page: page()? }
        }
        "found" => {
            command.arguments(&["page", "create", form.get("name")]);
            let founder = field("me")?;
            let friends = form.get("friends").split([',', ' ']).filter(|friend| !friend.is_empty());
            let mut participants = Vec::new();
            for text in [founder.as_str()].into_iter().chain(friends) {
                command.option("participant", text);
                participants.push(parse::key_and_power(text)?);
            }
            Action::Create { name: name()?, participants }
        }
        "found-for-friends" => {
            let count = field("count")?;
            command.arguments(&["found", form.get("name")]).option("friends", &count);
            let friends = count
                .parse::<u32>()
                .map_err(|_| format!("`{count}` is not a number of friends"))?;
            Action::FoundForFriends { name: name()?, friends }
        }
        "end-founding" => {
            command.arguments(&["admit", short_page]).flag("done", true);
            Action::EndFounding { page: page()? }
        }
        "join" => {
            let line: String = form.get("line").split_whitespace().collect();
            if line.is_empty() {
                return Err("the invitation is missing. It begins with DJDNS:".to_owned());
            }
            command
                .arguments(&["join", &line])
                .flag("replace", replace)
                .option("name", form.get("name"));
            let name = optional(form, "name").map(|name| person_name(&name)).transpose()?;
            Action::Join { line, name, replace }
        }
        "new-key" => {
            command.arguments(&["key", "new", form.get("name")]);
            command.flag("passphrase", !form.exact("passphrase").is_empty());
            Action::NewKey { name: field("name")? }
        }
        "name-key" => {
            command.arguments(&["key", "name", form.get("name"), form.get("key")]);
            Action::NameKey { name: field("name")?, key: field("key")? }
        }
        "connect" => {
            command.arguments(&["connect", form.get("to")]);
            Action::Connect { to: field("to")? }
        }
        _ => return Err(format!("the console has no action `{act}`. Reload the page")),
    })
}

fn optional(form: &Fields, name: &str) -> Option<String> {
    Some(form.get(name)).filter(|value| !value.is_empty()).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(form: &str) -> Result<Submission, String> {
        let keys = [("ann", false), ("safe", true)].map(|(name, locked)| OwnKey {
            name: name.to_owned(),
            key: String::new(),
            locked,
        });
        Submission::parse(&Fields::read(form.as_bytes()), &keys, 1_800_000_000)
    }

    #[test]
    fn each_form_has_an_equivalent_command() {
        let check = |form: &str, expect: &str| {
            assert_eq!(parsed(form).map(|form| form.command), Ok(format!("djdns {expect}")));
        };
        let vote = "page=ab&id=cd&as=ann";
        check(&format!("act=approve&{vote}&reason="), "vote ab cd --as=ann");
        check(
            &format!("act=reject&{vote}&reason=not+his"),
            "vote ab cd --reject --as=ann '--reason=not his'",
        );
        check("act=set&page=ab&owner=www&type=MX&data=10+mail", "propose ab set www MX '10 mail'");
        check(
            "act=ask&page=ab&owner=www&type=A&data=192.0.2.1&reason=hi",
            "request ab set www A 192.0.2.1 --words=hi",
        );
        check(
            "act=lend&page=ab&to=ben&percent=50+%25&until=14d",
            "delegate ab --to=ben=50 --until=14d",
        );
        check("act=join&line=DJDNS:CLUB/AA%0D%0AAA&name=ben", "join DJDNS:CLUB/AAAA --name=ben");
        check("act=new-key&name=ann&passphrase=+x", "key new ann --passphrase");
        check(
            "act=found&name=club&me=ann&friends=ben,+cleo",
            "page create club --participant=ann --participant=ben --participant=cleo",
        );
        check("act=found-for-friends&name=club&count=4", "found club --friends=4");
        check("act=end-founding&page=ab&as=ann", "admit ab --done --as=ann");
        let id = "ab".repeat(32);
        check(
            &format!("act=set&page={id}&owner=www&type=TXT&data={id}"),
            &format!("propose abababab set www TXT {id}"),
        );
    }

    #[test]
    fn data_that_looks_like_an_option_stays_data() {
        for data in ["--help", "-h", "--data-dir=/x"] {
            let form = parsed(&format!("act=set&page=ab&owner=www&type=TXT&data={data}&as=ann"));
            let form = form.unwrap();
            let change = Change::Set(NewRecord::new("www", "TXT".parse().unwrap(), data));
            assert_eq!(form.action, Action::Propose { page: "ab".to_owned(), change });
            assert_eq!(form.command, format!("djdns propose ab set www TXT --as=ann -- {data}"));
        }
    }

    #[test]
    fn missing_and_invalid_fields_are_refused() {
        let check = |form: &str, says: &str| {
            let refused = parsed(form).err().unwrap_or_default();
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
        check("act=found-for-friends&name=club&count=many", "not a number of friends");
    }
}
