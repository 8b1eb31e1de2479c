//! The fuzz target for dyndns2.

use djdns_page::Page;
use futures_util::FutureExt;

use super::*;
use crate::UpdateFuture;

/// Has one credential, and accepts every update.
struct SingleCredentialBackend(Arc<Credential>);

impl UpdateBackend for SingleCredentialBackend {
    fn find_credential(&self, id: &Name) -> Option<Arc<Credential>> {
        (*id == self.0.id).then(|| self.0.clone())
    }

    fn apply(&self, _: Arc<Credential>, update: DnsUpdate) -> UpdateFuture {
        assert!((1..=DYNDNS_HOSTS_MAX).contains(&update.prerequisites.len()));
        assert!(update.changes.len() <= 2 * DYNDNS_HOSTS_MAX * DYNDNS_ADDRESSES_MAX);
        Box::pin(async { Ok(UpdateOutcome::Changed) })
    }

    fn page_with_unsealed_changes(
        &self,
        _: &Credential,
        zone: &Name,
    ) -> Result<Page, UpdateRefusal> {
        Err(UpdateRefusal::NoSuchZone(zone.clone()))
    }
}

/// The lines of the input are the query, the `Authorization` header and a form. Only the right password updates a name.
pub fn run(bytes: &[u8]) {
    let mut lines = bytes.splitn(3, |byte| *byte == b'\n');
    let [query, login, form] = [(); 3].map(|()| lines.next().unwrap_or_default());
    let request = Request::post([b"/nic/update?", query].concat())
        .header(header::AUTHORIZATION, login)
        .body(Bytes::copy_from_slice(form));
    let Ok(request) = request else { return };
    let name = Name::parse("home").expect("it is a name");
    let credential = Credential {
        id: name.clone(),
        secret: Zeroizing::new(vec![0; 3]),
        page: Id::ZERO,
        zone: name.clone(),
        name,
        types: Vec::new(),
        created: 0,
    };
    let dyndns = DyndnsHandler::new(Arc::new(SingleCredentialBackend(Arc::new(credential))), || 0);
    let response = dyndns.handle_request(&request, IpAddr::from([192, 0, 2, 7])).now_or_never();
    if response.expect("nothing waits").status() == StatusCode::OK {
        let encoded = login.trim_ascii().rsplit(u8::is_ascii_whitespace).next().unwrap_or_default();
        assert!(BASE64.decode(encoded).is_ok_and(|decoded| decoded.ends_with(b":AAAA")));
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    let login = BASE64.encode(b"home:AAAA");
    [
        format!("hostname=home,a.home&myip=192.0.2.1,2001:db8::1\nBasic {login}"),
        format!("\nbasic {login}\nhostname=%C3%BC.home&myipv6=::ffff:192.0.2.1&myipv4=0.0.0.0"),
    ]
    .map(String::into_bytes)
    .into()
}
