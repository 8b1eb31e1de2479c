//! A person's console, used as a browser without scripts uses it: it reads a view's form, and sends every field of that form.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
    process::Child,
};

use crate::changes::club::Club;

pub struct Browser {
    console: Child,
    host: String,
    /// The path below which the views are.
    folder: String,
    cookie: String,
}

/// A form as the user has filled it in so far.
#[derive(Clone, Debug)]
pub struct Form {
    view: String,
    pub fields: Vec<(String, String)>,
}

impl Browser {
    /// Runs `djdns open` with only this person's key, and signs in.
    pub fn open(club: &mut Club, person: &str) -> Browser {
        let mut console = club.start_with_only_key(person, "open --print");
        let mut address = String::new();
        BufReader::new(console.stdout.as_mut().unwrap()).read_line(&mut address).unwrap();

        let address = address.trim().strip_prefix("http://").expect("the console's address");
        let (host, entrance) = address.split_at(address.find('/').unwrap());
        let mut browser = Browser {
            console,
            host: host.to_owned(),
            folder: String::new(),
            cookie: String::new(),
        };

        let response = browser.exchange(&format!("GET {entrance}"), "", "");
        browser.folder = header(&response, "location").to_owned();
        browser.cookie = header(&response, "set-cookie").split(';').next().unwrap().to_owned();
        browser
    }

    fn exchange(&self, request: &str, headers: &str, body: &str) -> String {
        let Browser { host, cookie, .. } = self;
        let length = body.len();
        let mut stream = TcpStream::connect(host).unwrap();
        let request = format!(
            "{request} HTTP/1.0\r\nHost: {host}\r\nCookie: {cookie}\r\n{headers}Content-Length: {length}\r\n\r\n{body}"
        );
        stream.write_all(request.as_bytes()).unwrap();

        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        response
    }

    /// The form of a view that has the button `act`.
    pub fn load_form(&self, view: &str, act: &str) -> Form {
        let html = self.exchange(&format!("GET {}{view}", self.folder), "", "");
        let button = format!("name=\"act\" value=\"{act}\"");
        let mut forms = html.split("<form").filter_map(|form| form.split("</form>").next());
        let form = forms.find(|form| form.contains(&button));

        let mut fields = read_fields(form.unwrap_or_else(|| panic!("{view} has no {act}: {html}")));
        fields.push(("act".to_owned(), act.to_owned()));
        Form { view: view.to_owned(), fields }
    }

    /// Presses the form's button. Returns the next view, as an error if the form is refused.
    pub fn submit(&self, form: &Form) -> Result<String, String> {
        let body =
            form_urlencoded::Serializer::new(String::new()).extend_pairs(&form.fields).finish();
        let referrer = format!("Referer: http://{}{}{}\r\n", self.host, self.folder, form.view);
        let response = self.exchange(&format!("POST {}do", self.folder), &referrer, &body);

        let view = self.exchange(&format!("GET {}", header(&response, "location")), "", "");
        if view.contains(" data-refused") { Err(view) } else { Ok(view) }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.console.kill();
        let _ = self.console.wait();
    }
}

impl Form {
    pub fn get(&self, name: &str) -> &str {
        self.fields.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }

    /// Types into a field, chooses an option, or ticks a box.
    pub fn set(&mut self, name: &str, value: &str) {
        self.fields.retain(|(known, _)| known != name);
        self.fields.push((name.to_owned(), value.to_owned()));
    }

    /// The fields of the existing records that show an address or a text, with that value.
    pub fn list_records(&self) -> Vec<(String, String)> {
        let is_value = |name: &str| name.ends_with(".address") || name.ends_with(".text");
        self.fields
            .iter()
            .filter(|(name, _)| name.starts_with('r') && is_value(name))
            .cloned()
            .collect()
    }
}

fn header<'r>(response: &'r str, name: &str) -> &'r str {
    let value = response.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
    value.unwrap_or_else(|| panic!("no {name}: {response}"))
}

/// The fields that a browser sends of an untouched form.
fn read_fields(form: &str) -> Vec<(String, String)> {
    let mut fields = Vec::new();
    let mut select = None;
    for tag in form.split('<').filter_map(|tag| tag.split('>').next()) {
        let attribute = |name: &str| {
            Some(tag.split(&format!(" {name}=\"")).nth(1)?.split('"').next()?.to_owned())
        };
        let has = |word: &str| tag.split(' ').any(|found| found == word);
        let is_choice = matches!(attribute("type").as_deref(), Some("radio" | "checkbox"));

        if tag.starts_with("input") && (!is_choice || has("checked")) {
            fields.extend(
                attribute("name").map(|name| (name, attribute("value").unwrap_or_default())),
            );
        } else if tag.starts_with("select") {
            select = attribute("name");
        } else if let Some(name) = select.clone().filter(|_| tag.starts_with("option")) {
            // Without a selected option, the first one counts.
            if has("selected") || fields.iter().all(|(known, _)| *known != name) {
                fields.retain(|(known, _)| *known != name);
                fields.push((name, attribute("value").unwrap()));
            }
        }
    }
    fields
}
