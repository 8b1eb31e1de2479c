//! Records in everyday words: their kinds, the fields of their forms, and their descriptions.

use djdns_base::util::{
    message::{Message, message, step},
    plural::{format_count, size},
};
use djdns_page::{
    name::Name,
    rdata::{AgentEntry, Album, SiteRecord},
    record::RecordType,
};

use crate::text::{
    change::diff::format_rdata, shell_word::quote_page_name, spelling::to_unicode_name,
};

/// The longest string in a TXT record (RFC 1035 section 3.3).
const TXT_STRING_BYTES_MAX: usize = 255;

/// The forms with which records are added and changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordFormKind {
    /// A or AAAA.
    Address,
    /// CNAME.
    Alias,
    /// SERVICE.
    Service,
    /// TXT.
    Text,
    /// MX.
    Mail,
    /// SRV.
    Server,
    /// Any type, written as in a zone file.
    Other,
}

impl RecordFormKind {
    pub const ALL: [RecordFormKind; 7] = [
        RecordFormKind::Address,
        RecordFormKind::Alias,
        RecordFormKind::Service,
        RecordFormKind::Text,
        RecordFormKind::Mail,
        RecordFormKind::Server,
        RecordFormKind::Other,
    ];

    /// Its value in forms and addresses.
    pub fn as_str(self) -> &'static str {
        match self {
            RecordFormKind::Address => "address",
            RecordFormKind::Alias => "alias",
            RecordFormKind::Service => "service",
            RecordFormKind::Text => "text",
            RecordFormKind::Mail => "mail",
            RecordFormKind::Server => "server",
            RecordFormKind::Other => "other",
        }
    }

    pub fn parse(word: &str) -> Option<RecordFormKind> {
        RecordFormKind::ALL.into_iter().find(|kind| kind.as_str() == word)
    }
}

/// The kind of a record, and the values of its form's fields.
///
/// Data that the form of its type cannot give back unchanged has the kind [`RecordFormKind::Other`].
pub fn to_form_fields(
    rtype: RecordType,
    data: &[u8],
) -> (RecordFormKind, Vec<(&'static str, String)>) {
    let text = format_rdata(rtype, data);
    let words: Vec<&str> = text.split(' ').collect();
    let host = |name: &str| {
        to_unicode_name(match name.strip_suffix('.') {
            // Without any dot, a form takes it for a name in the page.
            Some(bare) if bare.contains('.') => bare,
            _ => name,
        })
    };
    match (rtype, &words[..]) {
        (RecordType::A | RecordType::AAAA, [address]) => {
            (RecordFormKind::Address, vec![("address", (*address).to_owned())])
        }
        (RecordType::CNAME, [target]) => (RecordFormKind::Alias, vec![("target", host(target))]),
        (RecordType::MX, [priority, target]) => (
            RecordFormKind::Mail,
            vec![("target", host(target)), ("priority", (*priority).to_owned())],
        ),
        (RecordType::SRV, [priority, weight, port, target]) => {
            let numbers = [("port", port), ("priority", priority), ("weight", weight)];
            let numbers = numbers.map(|(field, value)| (field, (*value).to_owned()));
            (
                RecordFormKind::Server,
                [("target", host(target))].into_iter().chain(numbers).collect(),
            )
        }
        _ => match decode_txt_rdata(data).filter(|_| rtype == RecordType::TXT) {
            Some(text) => (RecordFormKind::Text, vec![("text", text)]),
            None => {
                (RecordFormKind::Other, vec![("type", rtype.to_string()), ("data", text.clone())])
            }
        },
    }
}

/// The data of a TXT record with this text. A long text is divided into strings, which readers join (RFC 7208 section 3.3).
pub fn encode_txt_rdata(text: impl AsRef<[u8]>) -> Vec<u8> {
    let text = text.as_ref();
    if text.is_empty() {
        return vec![0];
    }

    let strings = text.chunks(TXT_STRING_BYTES_MAX);
    strings.flat_map(|string| [&[string.len() as u8][..], string].concat()).collect()
}

/// The text of a TXT record, if a form's field can hold it and [`encode_txt_rdata`] gives the same data.
fn decode_txt_rdata(data: &[u8]) -> Option<String> {
    let strings = data.chunks(1 + TXT_STRING_BYTES_MAX).flat_map(|string| &string[1..]);
    let text = String::from_utf8(strings.copied().collect()).ok()?;
    let is_plain = !text.is_empty()
        && text.trim() == text
        && !text.contains('\n')
        && !(text.starts_with('"') && text.ends_with('"'))
        && super::plain_text::sanitize(&text) == text;
    (is_plain && encode_txt_rdata(&text) == data).then_some(text)
}

/// A record as people describe it.
#[derive(Clone, Debug)]
pub struct RecordDescription {
    pub rtype: RecordType,
    pub label: String,
    pub value: String,
    /// What a list adds to the value, so that two records never look the same. It may be empty.
    pub detail: String,
}

impl RecordDescription {
    /// The value with its detail.
    pub fn value_with_detail(&self) -> String {
        if self.detail.is_empty() {
            return self.value.clone();
        }
        format!("{}, {}", self.value, self.detail)
    }
}

/// The records of one name as a list shows them. The order of types would part IPv6 from IPv4 addresses, so addresses come first.
pub fn sort_for_listing<'d>(
    records: impl Iterator<Item = &'d RecordDescription>,
) -> Vec<&'d RecordDescription> {
    let (mut addresses, rest): (Vec<_>, Vec<_>) =
        records.partition(|record| matches!(record.rtype, RecordType::A | RecordType::AAAA));
    addresses.extend(rest);
    addresses
}

/// Describes a record. `None` for the records that only add details to an album.
pub fn describe(rtype: RecordType, data: &[u8]) -> Option<RecordDescription> {
    let (kind, fields) = to_form_fields(rtype, data);
    let field = |name: &str| {
        let found = fields.iter().find(|(field, _)| *field == name);
        found.map_or("", |(_, value)| value.as_str())
    };
    let target = field("target");
    let target = target.strip_suffix('.').filter(|bare| !bare.is_empty()).unwrap_or(target);
    let (label, value) = match (kind, rtype) {
        (RecordFormKind::Address, _) => ("Address", field("address").to_owned()),
        (RecordFormKind::Alias, _) => ("Alias", target.to_owned()),
        (RecordFormKind::Text, _) => ("Text", field("text").to_owned()),
        (RecordFormKind::Mail, _) if target == "." => ("Mail", "Accepts no mail".to_owned()),
        (RecordFormKind::Mail, _) => ("Mail", format!("{target}, priority {}", field("priority"))),
        (RecordFormKind::Server, _) => ("Server", format!("{target}, port {}", field("port"))),
        (_, RecordType::TXT) => ("Text", field("data").to_owned()),
        (_, RecordType::SITE) => {
            let files = |site: SiteRecord| {
                format!("{}, {}", format_count(site.files, "file"), size(site.bytes))
            };
            ("Site", SiteRecord::from_rdata(data).map_or("Unreadable".to_owned(), files))
        }
        (_, RecordType::ALBUM) => {
            ("Album", Album::from_rdata(data).map_or("Unreadable".to_owned(), describe_album))
        }
        (_, RecordType::TRACK | RecordType::TAGS) => return None,
        (_, RecordType::SERVICE) => ("Service", "Shared from a machine".to_owned()),
        (_, RecordType::PAGE) => ("Subpage", "Has its own members".to_owned()),
        (_, RecordType::AGENT)
            if AgentEntry::from_rdata(data).is_some_and(|agent| agent.is_mailbox()) =>
        {
            ("Agent", "A mailbox for messages".to_owned())
        }
        (_, RecordType::AGENT) => ("Agent", "A program that takes tasks".to_owned()),
        (_, RecordType::BEACON) => ("Beacon", "Leads to a member's machine".to_owned()),
        _ => {
            let label = rtype.to_string();
            let value = field("data").to_owned();
            return Some(RecordDescription { rtype, label, value, detail: String::new() });
        }
    };
    let detail = match kind {
        RecordFormKind::Server => {
            format!("priority {}, weight {}", field("priority"), field("weight"))
        }
        _ if rtype == RecordType::AGENT => {
            let agent = AgentEntry::from_rdata(data).filter(|agent| !agent.is_mailbox());
            agent.map_or_default(|agent| format!("capabilities: {}", agent.capabilities.join(", ")))
        }
        _ => String::new(),
    };
    Some(RecordDescription { rtype, label: label.to_owned(), value, detail })
}

/// The zone of the /24 or /64 network, if this is the reverse name of one address.
fn reverse_zone(name: &Name) -> Option<Name> {
    let host_labels = match name.labels().count() {
        6 if name.to_host().ends_with(".in-addr.arpa") => 1,
        34 if name.to_host().ends_with(".ip6.arpa") => 16,
        _ => return None,
    };
    std::iter::successors(Some(name.clone()), Name::parent).nth(host_labels)
}

/// Why a name cannot be changed.
pub fn explain_name_outside_pages(name: &Name) -> Message {
    let outside = message!("{} is in none of your pages", super::display_domain(name));
    if let Some(zone) = reverse_zone(name) {
        return outside
            .step(step!("Its zone needs a page of its own: " ["djdns found {} --alone", quote_page_name(zone)]));
    }

    outside
        .step(step!("A name ends in the name of its page, which " ["djdns names"] " shows"))
        .step(step!("For a new page: "["djdns found NAME --alone"]))
        .joined(". ")
}

fn describe_album(album: Album) -> String {
    let parts = [album.title, album.artist, format_count(album.tracks.len(), "song")];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use djdns_page::rdata;

    use super::*;

    fn data(rtype: RecordType, text: &str) -> Vec<u8> {
        rdata::parse_text(rtype, text, &Name::root()).unwrap()
    }

    #[test]
    fn records_are_described_in_words() {
        let check = |rtype, text: &str, expect: &str| {
            let found = describe(rtype, &data(rtype, text)).unwrap();
            assert_eq!(format!("{}: {}", found.label, found.value_with_detail()), expect);
        };
        check(RecordType::AAAA, "2001:db8::1", "Address: 2001:db8::1");
        check(RecordType::CNAME, "club.", "Alias: club");
        check(RecordType::MX, "0 .", "Mail: Accepts no mail");
        check(
            RecordType::SRV,
            "0 5 25565 nas.club.",
            "Server: nas.club, port 25565, priority 0, weight 5",
        );
        check(RecordType::TXT, r#""F\195\188nf \"x\"""#, "Text: Fünf \"x\"");
        let agent = djdns_base::key::SecretKey::from_seed(&[1; 32]).public();
        check(RecordType::AGENT, &format!("{agent} b message"), "Agent: A mailbox for messages");
        check(
            RecordType::AGENT,
            &format!("{agent} b sort"),
            "Agent: A program that takes tasks, capabilities: sort",
        );
        // A text field would join these strings, or lose a character.
        check(RecordType::TXT, "a b", r#"Text: "a" "b""#);
        check(RecordType::TXT, r#""a\010b""#, r#"Text: "a\010b""#);
        check(RecordType::TXT, r#""""#, r#"Text: """#);
    }

    #[test]
    fn a_long_text_comes_back_whole() {
        let text = "ü".repeat(300);
        assert_eq!(
            to_form_fields(RecordType::TXT, &encode_txt_rdata(&text)),
            (RecordFormKind::Text, vec![("text", text)])
        );
    }
}
