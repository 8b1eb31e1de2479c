//! A scripted router on loopback, with SSDP and SOAP, for the tests of port mappings.

#![expect(clippy::unwrap_used, reason = "a panic is the report of a test")]

use std::{
    net::IpAddr,
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};

use super::Routers;

/// The behaviour of the router.
#[derive(Clone, Copy, PartialEq)]
pub enum Manner {
    Kind,
    /// The requested port is taken, and it maps another one.
    Taken,
    /// It refuses mappings.
    Refusing,
    /// Its external address is private.
    Behind,
    /// It accepts connections and sends nothing.
    Silent,
    /// Its answers never end.
    Endless,
    /// Its answers are malformed.
    Rubbish,
}

/// A router, with the action and the external port of each request.
pub struct Router {
    pub routers: Routers,
    pub asked: Arc<Mutex<Vec<(String, String)>>>,
}

pub(super) const OTHER_PORT: u16 = 4242;

pub async fn router(manner: Manner) -> Router {
    let ssdp = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let http = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let search_at = ssdp.local_addr().unwrap();
    let location = http.local_addr().unwrap();
    tokio::spawn(async move {
        let mut packet = [0; 2048];
        while let Ok((_, from)) = ssdp.recv_from(&mut packet).await {
            let answer = match manner {
                Manner::Rubbish => "HTTP/1.1 200 OK\r\nLOCATION: \u{7f}nowhere\r\n\r\n".to_owned(),
                _ => format!("HTTP/1.1 200 OK\r\nLOCATION: http://{location}/root.xml\r\n\r\n"),
            };
            let _ = ssdp.send_to(answer.as_bytes(), from).await;
        }
    });
    let asked: Arc<Mutex<Vec<_>>> = Arc::default();
    let noted = asked.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = http.accept().await {
            tokio::spawn(answer(stream, manner, noted.clone()));
        }
    });
    let step_time = Duration::from_millis(700);
    let renewed_after = Duration::from_millis(50);
    let retry = Duration::from_millis(50);
    let trusted = vec![IpAddr::from([127, 0, 0, 1])];
    Router { routers: Routers { search_at, trusted, step_time, renewed_after, retry }, asked }
}

async fn answer(
    mut stream: TcpStream,
    manner: Manner,
    asked: Arc<Mutex<Vec<(String, String)>>>,
) -> Option<()> {
    let request = request(&mut stream).await?;
    if manner == Manner::Silent {
        return std::future::pending().await;
    }
    if manner == Manner::Endless {
        stream.write_all(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n").await.ok()?;
        while stream.write_all(&[b'x'; 65_536]).await.is_ok() {}
        return None;
    }
    let (status, body) = if request.starts_with("GET /root.xml") {
        ("200 OK", ROOT.to_owned())
    } else if request.starts_with("GET /scpd.xml") {
        ("200 OK", scpd())
    } else {
        let between = |from: &str, to: &str| {
            let after = request.split_once(from).map_or("", |(_, after)| after);
            after.split_once(to).map_or("", |(between, _)| between).to_owned()
        };
        let action = between("WANIPConnection:1#", "\"");
        let port = between("<NewExternalPort>", "<");
        asked.lock().unwrap().push((action.clone(), port));
        soap(&action, manner)
    };
    let head = format!(
        "HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(head.as_bytes()).await.ok()
}

/// A whole request, its head in front of its body.
async fn request(stream: &mut TcpStream) -> Option<String> {
    let mut bytes = Vec::new();
    loop {
        stream.read_buf(&mut bytes).await.ok().filter(|read| *read > 0)?;
        let text = String::from_utf8_lossy(&bytes).into_owned();
        let Some((head, body)) = text.split_once("\r\n\r\n") else { continue };
        let length = head.lines().find_map(|line| {
            let (name, value) = line.split_once(':')?;
            name.eq_ignore_ascii_case("content-length").then(|| value.trim().parse().ok())?
        });
        if body.len() >= length.unwrap_or(0) {
            return Some(text);
        }
    }
}

fn soap(action: &str, manner: Manner) -> (&'static str, String) {
    let envelope = |body: String| {
        format!(
            "<?xml version=\"1.0\"?><s:Envelope \
             xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\"><s:Body>{body}</s:Body>\
             </s:Envelope>"
        )
    };
    let done = |inner: &str| {
        let service = "urn:schemas-upnp-org:service:WANIPConnection:1";
        envelope(format!("<u:{action}Response xmlns:u=\"{service}\">{inner}</u:{action}Response>"))
    };
    let fault = |code: u16, words: &str| {
        envelope(format!(
            "<s:Fault><faultcode>s:Client</faultcode><faultstring>UPnPError</faultstring><detail>\
             <UPnPError xmlns=\"urn:schemas-upnp-org:control-1-0\"><errorCode>{code}</errorCode>\
             <errorDescription>{words}</errorDescription></UPnPError></detail></s:Fault>"
        ))
    };
    let ip = if manner == Manner::Behind { "192.168.7.1" } else { "203.0.113.7" };
    match (action, manner) {
        ("GetExternalIPAddress", _) => {
            ("200 OK", done(&format!("<NewExternalIPAddress>{ip}</NewExternalIPAddress>")))
        }
        ("AddPortMapping", Manner::Taken) => {
            ("500 Internal Server Error", fault(718, "ConflictInMappingEntry"))
        }
        ("AddPortMapping" | "AddAnyPortMapping", Manner::Refusing) => {
            ("500 Internal Server Error", fault(606, "Action not authorized"))
        }
        ("AddAnyPortMapping", _) => {
            ("200 OK", done(&format!("<NewReservedPort>{OTHER_PORT}</NewReservedPort>")))
        }
        _ => ("200 OK", done("")),
    }
}

const ROOT: &str = "<?xml version=\"1.0\"?><root xmlns=\"urn:schemas-upnp-org:device-1-0\"><device>\
    <deviceType>urn:schemas-upnp-org:device:InternetGatewayDevice:1</deviceType><serviceList>\
    <service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType>\
    <SCPDURL>/scpd.xml</SCPDURL><controlURL>/control</controlURL></service></serviceList></device>\
    </root>";

fn scpd() -> String {
    let all = [
        "NewRemoteHost",
        "NewExternalPort",
        "NewProtocol",
        "NewInternalPort",
        "NewInternalClient",
        "NewEnabled",
        "NewPortMappingDescription",
        "NewLeaseDuration",
    ];
    let action = |name: &str, arguments: &[&str]| {
        let argument = |name: &&str| {
            format!("<argument><name>{name}</name><direction>in</direction></argument>")
        };
        let arguments: String = arguments.iter().map(argument).collect();
        format!("<action><name>{name}</name><argumentList>{arguments}</argumentList></action>")
    };
    format!(
        "<?xml version=\"1.0\"?><scpd xmlns=\"urn:schemas-upnp-org:service-1-0\"><actionList>\
         {}{}{}{}</actionList></scpd>",
        action("GetExternalIPAddress", &[]),
        action("AddPortMapping", &all),
        action("AddAnyPortMapping", &all),
        action("DeletePortMapping", &all[..3]),
    )
}
