//! The fuzz target for the daemon's reading of requests and of their arguments.

use djdns_api::control::{Request, read_message};

use super::Handlers;

/// Arguments that were read can be sent and read again unchanged. Every call tries them, so that no name has to be guessed.
pub fn run(handlers: &Handlers, message: &[u8]) {
    let framed = [&(message.len() as u32).to_be_bytes()[..], message].concat();
    let Ok(Some(Request::Call { arguments, .. })) = read_message(&mut &framed[..]) else { return };

    for (name, handler) in &handlers.0 {
        if let Ok(encoded) = handler.reencode(&arguments) {
            assert_eq!(handler.reencode(&encoded), Ok(encoded), "{name}");
        }
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    use djdns_api::control::{
        call::{Call, encode},
        calls::*,
    };
    use djdns_page::{name::Name, record::RecordType};

    fn request<C: Call>(call: C) -> Request {
        Request::Call {
            name: C::NAME.to_owned(),
            arguments: encode(&call).expect("a request can be encoded").into(),
        }
    }

    let page = || "ff.ct".to_owned();
    let requests = [
        Request::Greeting,
        request(ReadStatus),
        request(ReadContents { page: page(), height: None, after: None }),
        request(ExportBundle { page: page(), from: 7 }),
        request(VerifyPage { page: page(), full: true }),
        request(SubmitStatements { statements: Vec::new() }),
        request(ListPetitions { page: page(), all: true }),
        request(FindPetition { prefix: "012345".to_owned() }),
        request(ResolveName { name: Name::root(), rtype: RecordType::A, offline: true }),
    ];
    requests.iter().map(|request| encode(request).expect("a request can be encoded")).collect()
}
