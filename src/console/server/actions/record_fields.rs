//! Reads a name and a record from the fields of a form, with errors in everyday words.

use std::net::{IpAddr, SocketAddr};

use djdns_api::text::{record_kinds, record_kinds::RecordFormKind};
use djdns_client::{
    Client, Name, RecordType,
    propose::typed::{
        explain_name_error, is_text, noted_text, parse_target_name, qualify_targets,
        text::read_quoted_text, to_ascii_host_name, warn_of_lost_backslash,
    },
};
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::Owner,
    rdata,
};

use crate::server::submission::{FieldErrorExt, FormRefusal, FormSubmission};

/// The name in the field `owner`. An empty field means the page itself.
pub fn parse_owner_name(form: &FormSubmission<'_>, page: &Name) -> Result<Owner, FormRefusal> {
    let text = form.get("owner");
    if text.is_empty() || text == "@" {
        return Ok(Owner::apex());
    }

    let ascii = to_ascii_host_name(text.strip_prefix("*.").unwrap_or(text), text == "*")
        .at_field("owner")?;
    let ascii = if text.starts_with("*.") { format!("*.{ascii}") } else { ascii };
    let whole = Name::parse(&ascii).ok().and_then(|name| name.relative_to(page).ok());
    whole
        .map_or_else(|| Owner::parse(&ascii, page), Ok)
        .map_err(explain_name_error)
        .at_field("owner")
}

/// The name of an SRV record, from the fields `service` and `protocol` (RFC 2782).
pub(crate) fn prefix_service(
    form: &FormSubmission<'_>,
    owner: &Owner,
    page: &Name,
) -> Result<Owner, FormRefusal> {
    let protocol = form.get("protocol");
    let service = form.get("service").trim_start_matches('_');
    let is_word = |word: &str| {
        !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    if !is_word(service) || !is_word(protocol) {
        return Err(FormRefusal::for_field(
            "service",
            "enter one word for the service, such as minecraft",
        ));
    }
    let below = if owner.is_apex() { String::new() } else { format!(".{owner}") };
    Owner::parse(&format!("_{service}._{protocol}{below}"), page)
        .map_err(explain_name_error)
        .at_field("service")
}

/// The type and data of the record that a form describes, and the field that holds its main value.
pub(crate) fn parse_record(
    client: &Client,
    form: &FormSubmission<'_>,
    kind: RecordFormKind,
    page: &Name,
) -> Result<(RecordType, Rdata, &'static str), FormRefusal> {
    let filled = |field: &'static str, missing: &str| {
        form.optional_field(field).ok_or_else(|| FormRefusal::for_field(field, missing))
    };
    let target = || {
        parse_target_name(&filled("target", "enter the name to point to")?, page).at_field("target")
    };
    let octets = |field| parse_u16_field(form, field, 0).map(u16::to_be_bytes);
    let (rtype, data, field) = match kind {
        RecordFormKind::Address => {
            match parse_ip_address(&filled("address", "enter an IP address, such as 192.168.1.20")?)
                .at_field("address")?
            {
                IpAddr::V4(address) => (RecordType::A, address.octets().to_vec(), "address"),
                IpAddr::V6(address) => (RecordType::AAAA, address.octets().to_vec(), "address"),
            }
        }
        RecordFormKind::Alias => (RecordType::CNAME, target()?.wire().to_vec(), "target"),
        RecordFormKind::Text => {
            filled("text", "enter the text")?;
            let text = form.fields.get_untrimmed("text");
            let quoted = read_quoted_text(text).map(|data| data.0.into_vec());
            (
                RecordType::TXT,
                quoted.unwrap_or_else(|| record_kinds::encode_txt_rdata(text)),
                "text",
            )
        }
        RecordFormKind::Mail => {
            let target = target()?;
            (RecordType::MX, [&octets("priority")?[..], target.wire()].concat(), "target")
        }
        RecordFormKind::Server => {
            let target = target()?;
            let port = octets("port")?;
            (
                RecordType::SRV,
                [&octets("priority")?[..], &octets("weight")?, &port, target.wire()].concat(),
                "target",
            )
        }
        RecordFormKind::Service | RecordFormKind::Other => {
            let rtype: RecordType =
                filled("type", "enter the record's type, such as CAA")?.parse().at_field("type")?;
            if !rtype.is_data() {
                return Err(FormRefusal::for_field(
                    "type",
                    format!("a name cannot have {rtype} records"),
                ));
            }
            let data = filled("data", "enter the record's data")?;
            let data = qualify_targets(rtype, &[data], page).at_field("data")?.concat();
            let words = [data];
            let data = if is_text(rtype, &words) && !words[0].starts_with("\\# ") {
                noted_text(client, rtype, &words).at_field("data")?.0.to_vec()
            } else {
                warn_of_lost_backslash(client, rtype, &words);
                rdata::parse_text(rtype, &words[0], page).at_field("data")?
            };
            (rtype, data, "data")
        }
    };
    Ok((rtype, Rdata(data.into()), field))
}

/// A field with a number of 16 bits.
pub fn parse_u16_field(
    form: &FormSubmission<'_>,
    field: &'static str,
    least: u16,
) -> Result<u16, FormRefusal> {
    let number = form.get(field).parse::<u16>().ok().filter(|number| *number >= least);
    number.ok_or_else(|| {
        FormRefusal::for_field(field, format!("enter a number from {least} to 65535"))
    })
}

fn parse_ip_address(text: &str) -> Result<IpAddr, &'static str> {
    text.parse().map_err(|_| match text.parse::<SocketAddr>() {
        Ok(_) => "enter the address without a port. The port goes after the name when you use it",
        Err(_) if text.contains('/') => "enter only the IP address, such as 192.168.1.20",
        Err(_) if !text.contains(':') && text.contains(char::is_alphabetic) => {
            "this is not an IP address. To point to another name, add an alias instead"
        }
        Err(_) => {
            "this is not an IP address. It has four numbers from 0 to 255, such as 192.168.1.20"
        }
    })
}

/// Checks that the records of a name allow a record of this type.
pub fn check_type_conflicts(
    rtype: RecordType,
    sets: &[RecordSet],
    name: &str,
) -> Result<(), String> {
    let has = |wanted| sets.iter().any(|set| set.rtype == wanted);
    let problem = match rtype {
        _ if has(RecordType::PAGE) => "is a subpage",
        _ if has(RecordType::CNAME) => "is an alias, which can have no other records",
        RecordType::CNAME if !sets.is_empty() => "has other records, so it cannot be an alias",
        RecordType::SITE if has(RecordType::SERVICE) => "is a service",
        RecordType::SERVICE if has(RecordType::SITE) => "is a site",
        _ => return Ok(()),
    };
    Err(format!("the name {name} {problem}. Choose another name, or remove its records"))
}

#[cfg(test)]
mod tests {
    use djdns_api::text::change::diff::format_rdata;
    use djdns_client::Options;

    use super::*;
    use crate::FormFields;

    /// The owner and the record of a form for the page `club`, or the field with the error.
    fn read(fields: &str) -> Result<String, &'static str> {
        let fields = FormFields::from_urlencoded(fields.as_bytes());
        let page = Name::parse("club").unwrap();
        let form = FormSubmission::new(&fields, 0);
        let read = parse_owner_name(&form, &page).and_then(|mut owner| {
            if !form.get("protocol").is_empty() {
                owner = prefix_service(&form, &owner, &page)?;
            }
            let client = Client::new(djdns_base::features::FeatureList::EMPTY, Options::default());
            let (rtype, data, _) = parse_record(
                &client,
                &form,
                RecordFormKind::parse(form.get("kind")).unwrap(),
                &page,
            )?;
            Ok(format!("{owner} {rtype} {}", format_rdata(rtype, &data.0)))
        });
        read.map_err(|refusal| refusal.field.unwrap())
    }

    #[test]
    fn everyday_fields_become_records() {
        let check = |fields: &str, expect: &str| assert_eq!(read(fields).as_deref(), Ok(expect));
        check("kind=address&owner=NAS.club&address=192.0.2.1", "nas A 192.0.2.1");
        check("kind=address&owner=&address=2001:db8::1", "@ AAAA 2001:db8::1");
        check("kind=alias&owner=*.a&target=nas", "*.a CNAME nas.club.");
        check("kind=alias&owner=küche&target=club", "xn--kche-0ra CNAME club.");
        check("kind=mail&owner=*&target=example.org&priority=5", "* MX 5 example.org.");
        check("kind=mail&target=.&priority=0", "@ MX 0 .");
        check(r#"kind=text&owner=a&text=say+"hi";\"#, r#"a TXT "say \"hi\";\\""#);
        check(
            "kind=server&owner=mc&service=minecraft&protocol=tcp&target=nas&port=9&priority=1&weight=2",
            "_minecraft._tcp.mc SRV 1 2 9 nas.club.",
        );
        check(r#"kind=text&owner=a&text="v=spf1+mx"+"#, r#"a TXT "v=spf1 mx""#);
        check(r#"kind=text&owner=a&text="Yes,"+she+said"#, r#"a TXT "\"Yes,\" she said""#);
        check("kind=text&owner=a&text=+b+", r#"a TXT " b ""#);
        check("kind=other&owner=a&type=txt&data=we+meet", r#"a TXT "we meet""#);
        check("kind=other&owner=a&type=txt&data=%5C%23+2+0161", r#"a TXT "a""#);
        check("kind=other&owner=a&type=ns&data=nas", "a NS nas.club.");
    }

    #[test]
    fn an_error_names_the_field_to_correct() {
        let check = |fields: &str, field: &str| assert_eq!(read(fields), Err(field), "{fields}");
        for owner in ["a+b", "a..b", "a/b", "http://a.club", "a.other.", "a*", &"a".repeat(64)] {
            check(&format!("kind=text&text=x&owner={owner}"), "owner");
        }
        for address in ["", "192.0.2", "192.0.2.1:80", "nas", "192.0.2.256"] {
            check(&format!("kind=address&address={address}"), "address");
        }
        check("kind=alias&target=192.0.2.1", "target");
        check("kind=mail&target=a&priority=65536", "priority");
        check("kind=server&protocol=tcp&service=", "service");
        check("kind=server&target=a&port=x", "port");
        check("kind=other&type=ANY&data=x", "type");
        check("kind=other&type=MX&data=x", "data");
    }
}
