//! The fuzz target for the first bytes of a service's stream, and for the `Host` that a visitor sends to a shared URL.

use djdns_api::features::services::url::UrlHost;

use super::*;

/// A request is refused, or is written back with the same meaning. Only one status opens a stream.
pub fn run(bytes: &[u8]) {
    if let Some(status) = bytes.first() {
        assert_eq!(StreamRefusal::from_status(*status).is_none(), *status == STATUS_OPEN);
    }
    if let Ok((host, _)) = UrlHost::parse_with_port(&String::from_utf8_lossy(bytes)) {
        assert_eq!(UrlHost::parse_with_port(&host.to_string()), Ok((host, None)));
    }
    let read = |bytes: &[u8]| {
        let (head, rest) = bytes.split_first_chunk::<{ StreamRequest::HEAD_BYTES }>()?;
        StreamRequest::decode(head, rest.get(..StreamRequest::tail_bytes(head))?)
    };
    if let Some(request) = read(bytes) {
        assert_eq!(request.is_guest, bytes[0] & 1 != 0);
        assert_eq!(Name::parse(&request.name.to_string()).as_ref(), Ok(&request.name));
        assert_eq!(read(&request.encode()), Some(request));
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    let name = Name::parse("films.ourclub").expect("it is a name");
    let request = |is_guest| {
        StreamRequest {
            page: Id::ZERO,
            name: name.clone(),
            is_guest,
            is_gateway: is_guest,
            pass_key: None,
        }
        .encode()
    };
    vec![
        request(false),
        request(true),
        [&[GATEWAY_FLAG | PASS_FLAG][..], &request(false)[1..], &[9; 32]].concat(),
        b"films.ourclub.localhost:8055".to_vec(),
        b"[::1]:80".to_vec(),
    ]
}
