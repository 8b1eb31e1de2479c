//! Makes a pass for a member's phone (W7).

use djdns_base::{time::Timestamp, util::message::message};
use djdns_client::{Client, ClientError, Result, SecretText, signing};
use djdns_os::clock;
use djdns_page::{
    name::{Name, to_ascii},
    web_host::is_valid_gateway_domain,
};

use crate::{
    calls, pass,
    pass::{GatewayScope, Pass},
};

/// A new pass.
pub(crate) struct IssuedPass {
    /// The address that a phone opens.
    pub link: SecretText,
    /// The same pass, as the header line that an app sends.
    pub header: SecretText,
    pub expires: Timestamp,
}

/// Reads a gateway's domain, or the address of its start page.
pub(crate) fn parse_domain(text: &str) -> Result<Name> {
    let host = text.strip_prefix("https://").unwrap_or(text).trim_end_matches(['/', '.']);
    let domain = to_ascii(host).ok().and_then(|host| Name::from_host(&host));
    domain.filter(is_valid_gateway_domain).ok_or_else(|| {
        ClientError::invalid(
            message!("`{}` is not a gateway's domain", text.escape_debug())
                .cause("It is the address of the club's start page, such as club.example")
                .step("Ask the member who runs the gateway")
                .joined(". "),
        )
    })
}

/// Signs a pass for the gateway at this domain. The gateway is not contacted.
pub(crate) fn issue_pass(
    client: &mut Client,
    domain: &Name,
    key: Option<&str>,
) -> Result<IssuedPass> {
    let key = signing::unlock_signer(client, key)?;
    let issued = clock::wall_clock_now();
    if client.list_clubs_of_key(&key.public()).is_ok_and(|clubs| clubs.is_empty()) {
        client.warn("this key is a member of no club on this machine. A gateway accepts only members' passes");
    }

    let signed = Pass::sign(&key, domain, issued);
    Ok(IssuedPass {
        link: SecretText::new(signed.format_link(domain)),
        header: SecretText::new(signed.format_cookie_header()),
        expires: pass::expiry_time(issued),
    })
}

/// What the daemon serves as a public gateway, if it is one.
pub(crate) fn gateway_scope(client: &mut Client) -> Result<Option<GatewayScope>> {
    client.call(calls::ReadGatewayScope)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_domain_may_be_pasted_as_an_address() {
        for text in ["club.example", "Club.Example.", "https://club.example/"] {
            assert_eq!(parse_domain(text).unwrap().to_host(), "club.example");
        }
        for text in ["", "ourclub", "club.example/a", "a@club.example", "*.example", "a b.c"] {
            assert!(parse_domain(text).is_err(), "{text}");
        }
    }
}
