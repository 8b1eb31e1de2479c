//! The lines that `djdns name secret` prints for each client. `tests/suites/updaters` runs the clients with them.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    path::PathBuf,
};

use djdns_client::{Name, RecordType};
use djdns_config::door::HttpListen;

use crate::api::NewSecret;

/// The TSIG algorithm that the recipes give to clients.
pub(crate) const TSIG_ALGORITHM: &str = "hmac-sha256";

/// Where clients reach the daemon.
pub(crate) struct DaemonEndpoints {
    pub dns: SocketAddr,
    /// `None` if HTTP is off.
    pub http: Option<SocketAddr>,
    /// This machine's address towards its router.
    pub lan: Option<Ipv4Addr>,
    pub router: Option<IpAddr>,
    /// The configuration file, if there is one.
    pub config: Option<PathBuf>,
}

/// The lines for one client.
pub(crate) struct ClientRecipe {
    /// Its key in JSON.
    pub client: &'static str,
    pub heading: String,
    pub lines: String,
}

/// The recipes of all clients that can work with the secret's name and types.
pub(crate) fn build_recipes(new: &NewSecret, places: &DaemonEndpoints) -> Vec<ClientRecipe> {
    let NewSecret { grant, secret, .. } = new;
    let id = &grant.id;
    let name = &grant.name;
    let zone = &grant.zone;
    let allows = |rtype: RecordType| grant.types.is_empty() || grant.types.contains(&rtype);
    let dns = address_for_this_machine(places.dns);
    let ip = dns.ip();
    let port = dns.port();
    let recipe =
        |client, heading: &str, lines| ClientRecipe { client, heading: heading.into(), lines };
    let examples = [
        (RecordType::A, "192.0.2.1"),
        (RecordType::AAAA, "2001:db8::1"),
        (RecordType::TXT, "\"example\""),
    ];
    let change = match examples.into_iter().find(|(rtype, _)| allows(*rtype)) {
        Some((rtype, data)) => {
            format!("update delete {name} {rtype}\nupdate add {name} 60 {rtype} {data}")
        }
        None => format!("update add {name} 60 TYPE DATA"),
    };
    let mut recipes = vec![recipe(
        "nsupdate",
        "nsupdate: replace the example record",
        format!(
            "nsupdate <<'EOF'\nserver {ip} {port}\nkey {TSIG_ALGORITHM}:{id} {secret}\nzone {zone}\n{change}\nsend\nEOF\n"
        ),
    )];
    let families = [RecordType::A, RecordType::AAAA].map(allows);
    if families.contains(&true) {
        recipes.extend(build_dyndns_recipes(new, places, families));
    }
    if allows(RecordType::TXT) {
        // lego's own check needs a public address for the zone's nameserver, which is localhost.
        recipes.push(recipe(
            "lego",
            &format!(
                "lego: set these variables, and pass --dns rfc2136 --dns.resolvers {dns} --dns.disable-cp"
            ),
            format!(
                "export RFC2136_NAMESERVER='{dns}' RFC2136_TSIG_ALGORITHM={TSIG_ALGORITHM}.\n\
                 export RFC2136_TSIG_KEY={id} RFC2136_TSIG_SECRET={secret}\n"
            ),
        ));
        recipes.push(recipe(
            "certbot",
            "certbot: the file for --dns-rfc2136-credentials",
            format!(
                "dns_rfc2136_server = {ip}\ndns_rfc2136_port = {port}\ndns_rfc2136_name = {id}\n\
                 dns_rfc2136_secret = {secret}\ndns_rfc2136_algorithm = {}\n",
                TSIG_ALGORITHM.to_ascii_uppercase()
            ),
        ));
    }
    if name == zone && grant.types.is_empty() {
        recipes.push(recipe(
            "octodns",
            "octoDNS: an entry of `providers`",
            format!(
                "  djdns:\n    class: octodns_bind.Rfc2136Provider\n    host: '{ip}'\n    port: {port}\n    \
                 key_name: {id}\n    key_secret: '{secret}'\n    key_algorithm: {TSIG_ALGORITHM}\n"
            ),
        ));
    }
    recipes
}

/// The recipes for ddclient and a router, which set IPv4 addresses, IPv6 addresses or both.
fn build_dyndns_recipes(
    new: &NewSecret,
    places: &DaemonEndpoints,
    [has_v4, has_v6]: [bool; 2],
) -> [ClientRecipe; 3] {
    let id = &new.grant.id;
    let secret = &new.secret;
    let host = format_host(&new.grant.name);
    // The default is an address.
    let default = HttpListen::default().address().unwrap_or((Ipv4Addr::LOCALHOST, 0).into());
    let http = places.http.unwrap_or(default);
    let port = http.port();
    let ddclient = ClientRecipe {
        client: "ddclient",
        heading: match places.http {
            Some(_) => "ddclient: /etc/ddclient.conf".to_owned(),
            None => format!(
                "ddclient: /etc/ddclient.conf. HTTP is off: configure `http = \"{http}\"` first"
            ),
        },
        lines: format!(
            "protocol=dyndns2\nserver={}\nssl=no\n{}\nlogin={id}\npassword={secret}\n{host}\n",
            address_for_this_machine(http),
            if has_v4 { "use=web" } else { "use=web\nweb=ipify-ipv6" }
        ),
    };
    let (listener, here) = match http.ip() {
        ip if ip.is_loopback() => (SocketAddr::from((Ipv4Addr::UNSPECIFIED, port)), None),
        ip => (http, (!ip.is_unspecified()).then_some(http)),
    };
    let here = here.or(places.lan.map(|lan| (lan, port).into()));
    let here = here.map_or_else(|| format!("THIS-MACHINE:{port}"), |here| here.to_string());
    let router = places.router.filter(IpAddr::is_ipv4);
    let router = router.map_or_else(|| "ROUTER-ADDRESS".to_owned(), |router| router.to_string());
    let addresses = [has_v4.then_some("<ipaddr>"), has_v6.then_some("<ip6addr>")];
    let addresses = addresses.into_iter().flatten().collect::<Vec<_>>().join(",");
    let file = places.config.as_ref().map(|file| file.display().to_string());
    let settings = ClientRecipe {
        client: "router_config",
        heading: format!(
            "For a router, set these at the top of {}, and restart djdns",
            file.as_deref().unwrap_or(djdns_config::directories::DEFAULT_PATHS.own_file)
        ),
        lines: format!("http = \"{listener}\"\nallow = [\"{router}/32\"]\n"),
    };
    let form = ClientRecipe {
        client: "router",
        heading: "The router: choose a custom or dyndns2 provider. <…> are the placeholders of a FRITZ!Box".to_owned(),
        lines: format!(
            "Update URL  http://{here}/nic/update?hostname={host}&myip={addresses}\n\
             Domain      {host}\nUser name   {id}\nPassword    {secret}\n"
        ),
    };
    [ddclient, settings, form]
}

/// The address at which this machine reaches a listener.
pub(crate) fn address_for_this_machine(listener: SocketAddr) -> SocketAddr {
    match listener.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => (Ipv4Addr::LOCALHOST, listener.port()).into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => (Ipv6Addr::LOCALHOST, listener.port()).into(),
        _ => listener,
    }
}

/// A name without its final dot.
pub(crate) fn format_host(name: &Name) -> String {
    let text = name.to_string();
    text.strip_suffix('.').filter(|host| !host.is_empty()).unwrap_or(&text).to_owned()
}
