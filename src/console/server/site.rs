//! Handles the browser's requests: shows pages, and performs the actions of forms.

use std::{
    net::IpAddr,
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_base::{
    time::{Tick, Timestamp},
    util::mutex::lock,
};
use djdns_client::{
    Client, DeferredConsent,
    options::SystemOptions,
    petition::{equal_grants, objections},
    session::ClientFactory,
    signing::KeyNames,
};
use djdns_http::{
    SiteHandler, limits::HTTP_BODY_BYTES_MAX, plain_text_response, refuse_bad_host_or_prefetch,
    request_host,
};
use djdns_os::clock;
use http_body_util::Full;
use hyper::{
    Method, Request as HttpRequest, Response, StatusCode,
    body::Bytes,
    header::{self, HeaderValue},
};

use super::{
    actions, dismissed, form_ui,
    form_ui::FormUi,
    gate::{AccessDecision, AccessGate},
    joins::JoinWorkers,
    limits::{FORM_BYTES_MAX, UPLOAD_REQUEST_BYTES_MAX},
    submission::{FormRefusal, FormSubmission},
    uploads::Uploads,
};
use crate::{
    ActionReport, Console, FormFields, HtmlPage, OwnKey, RefusedForm,
    form::{CONSENT_FIELD, DECLINED_FIELD},
    hooks, recovery,
    repair::PAGE_FILE_PATH,
    response, uninstall,
};

/// The console of one user.
pub struct ConsoleSite {
    gate: Mutex<AccessGate>,
    clients: ClientFactory,
    /// The client that reads for pages. Each action has its own client, so that a slow action blocks no page.
    reader: Mutex<Client>,
    joins: JoinWorkers,
    /// The result of the last action, for the next page.
    report: Mutex<Option<ActionReport>>,
    /// The time of the browser's last request, in ticks.
    used: Mutex<Tick>,
    /// [`Console::dht_entered_at`], for live updates.
    dht_entered_at: Mutex<Option<Timestamp>>,
    uploads: Uploads,
}

impl ConsoleSite {
    pub fn new(clients: &ClientFactory) -> ConsoleSite {
        let joins = JoinWorkers::new(clients);
        joins.resume_pending_joins(None);
        ConsoleSite {
            joins,
            gate: Mutex::new(AccessGate::new()),
            clients: clients.clone(),
            reader: Mutex::new(clients.create()),
            report: Mutex::default(),
            used: Mutex::new(clock::monotonic_now()),
            dht_entered_at: Mutex::default(),
            uploads: Uploads::new(&std::env::temp_dir()),
        }
    }

    /// The path that lets a browser in, without the first slash.
    pub fn login_path(&self) -> String {
        lock(&self.gate).login_path()
    }

    /// Deletes the uploads that no action has taken.
    pub fn discard_uploads(&self) {
        self.uploads.discard_idle(Tick::NEVER);
    }

    /// The time since the browser's last request.
    pub fn idle_time(&self) -> Duration {
        clock::monotonic_now().since(*lock(&self.used))
    }

    fn serve_page(
        &self,
        path: &str,
        request: &HttpRequest<Bytes>,
    ) -> Option<Response<Full<Bytes>>> {
        let query =
            FormFields::from_urlencoded(request.uri().query().unwrap_or_default().as_bytes());
        let mut client = lock(&self.reader);
        // After a failure, the next view tries again.
        let _ = client.finish_key_replacements();
        let _ = client.run_due_revocations();
        client.finish_admissions();
        client.refresh_weak_link_seals(false);
        equal_grants::approve_duplicate_proposals(&mut client);
        objections::reject_refused_applicants(&mut client);
        let key_without_copy = path.is_empty().then(|| client.find_key_without_backup()).flatten();
        let keys = load_own_keys(&client);
        let known = KeyNames::load(&mut client);
        let machine = if path.is_empty() {
            hooks::features(self.clients.features)
                .find_map(|feature| feature.machine_dns_setup(&mut client))
        } else {
            None
        };
        let joins = self.joins.pending_joins(&mut client);
        let returns = client.unfinished_returns();
        let installation = (path == uninstall::PATH)
            .then(|| client.inspect_installation(&SystemOptions::default()));
        let unmerged = client.merge_machines_silently();
        // A live update must not take the outcome that the next view is about to show.
        let is_update = request.headers().get("x-djdns").is_some_and(|kind| kind == "update");
        let report = if is_update { None } else { lock(&self.report).take() };
        let dismissed = dismissed::load_dismissed_ids(&client);
        let autostart = (path.is_empty() && !keys.is_empty()).then(|| crate::NoticeSettingsState {
            is_on: client.watches_at_login(),
            url: client.notice_settings().without_secrets().url.unwrap_or_default(),
            problems: client.notice_problems(),
        });
        let dht_entered_at = *lock(&self.dht_entered_at);
        let mut console = Console {
            client: &mut client,
            people: known.people(),
            keys: Some(&keys),
            machine,
            joins: &joins,
            returns: &returns,
            key_without_copy: key_without_copy.map(|key| key.to_string()),
            unmerged: &unmerged,
            dismissed: &dismissed,
            autostart,
            report,
            dht_entered_at: dht_entered_at.filter(|_| is_update),
            host: request_host(request).unwrap_or_default(),
            now: clock::wall_clock_now(),
            failure: None,
        };
        let page = match installation {
            Some(found) => Some(uninstall::render_page(&mut console, found)),
            None => console.render_path(path, &query),
        };
        *lock(&self.dht_entered_at) = console.dht_entered_at.or(dht_entered_at);
        // Without a daemon this client locks the data directory, which actions and commands need.
        client.disconnect();
        page.map(response::build_page_response)
    }

    /// A download, or a page with the reason why it fails. `None` if no download has this path.
    fn serve_download(
        &self,
        path: &str,
        request: &HttpRequest<Bytes>,
    ) -> Option<Response<Full<Bytes>>> {
        let download = match path {
            PAGE_FILE_PATH => actions::repair::download_page_file,
            _ => hooks::features(self.clients.features)
                .find_map(|feature| feature.find_download(path))?,
        };
        let query =
            FormFields::from_urlencoded(request.uri().query().unwrap_or_default().as_bytes());
        let mut client = self.clients.create();
        Some(download(&mut client, &query).unwrap_or_else(|error| {
            let report = ActionReport { result: error.message(), ..ActionReport::default() };
            response::build_page_response(Console::render_refused_action(
                self.clients.features,
                &report,
            ))
        }))
    }

    /// Performs the action of a form, and redirects to a page.
    fn handle_form_post(&self, request: &HttpRequest<Bytes>) -> Response<Full<Bytes>> {
        let (report, back, stays) =
            self.run_form_action(&FormFields::from_urlencoded(request.body()));
        let folder = lock(&self.gate).secret_path_prefix();
        // A refused form leads back to its view, which shows the input and the error. So does an action without a result.
        let is_silent = report.succeeded && report.result.fact.is_empty();
        let view =
            referring_view(request, &folder).filter(|_| stays || is_silent || !report.succeeded);
        let back = view.or(report.succeeded.then_some(back));
        // A script that sends a form reads the response, and navigates by itself.
        let is_script = request.headers().contains_key("x-djdns");
        let Some(back) = back else {
            let page = Console::render_refused_action(self.clients.features, &report);
            let status = if is_script { 200 } else { page.status };
            return response::build_page_response(HtmlPage { status, ..page });
        };
        let to = format!("{folder}{back}");
        *lock(&self.report) = (!is_silent).then_some(report);
        if is_script { plain_text_response(StatusCode::OK, to) } else { redirect(&to) }
    }

    /// Performs the action of a form. Returns its report, the relative address to show next, and whether the form's own view is
    /// better.
    fn run_form_action(&self, fields: &FormFields) -> (ActionReport, String, bool) {
        let client = self.clients.create();
        let keys = load_own_keys(&client);
        let mut form = FormSubmission::new(fields, clock::now());
        form.upload = self.uploads.get(fields.get("upload"));
        let notes = form.notes.clone();
        let mut client = client.with_ui(FormUi {
            passphrase: form.passphrase(),
            notes: notes.clone(),
            upload: form.upload.clone(),
        });
        let agreed = fields.get_all(CONSENT_FIELD).map(str::to_owned).collect();
        let declined = fields.get_all(DECLINED_FIELD).map(str::to_owned).collect();
        client.deferred_consent =
            Some(DeferredConsent { agreed, declined, ..DeferredConsent::default() });
        let mut command = String::new();
        let outcome = actions::parse(self.clients.features, &mut form, &keys).and_then(|action| {
            let outcome = action(&mut client, &mut form);
            command = form.command_text();
            outcome
        });
        if let Some(invitation) = form.accepted_invitation.take() {
            self.joins.resume_pending_joins(Some(invitation));
        }
        let consent = client.deferred_consent.take().unwrap_or_default();
        let question = lock(&consent.open_question).take().filter(|_| outcome.is_err());
        let is_offer = consent.is_offer.into_inner();
        // The answer sends the form again, with the same folder.
        if question.is_none() {
            self.uploads.discard(fields.get("upload"));
        }
        let (result, refused) = match outcome {
            Ok(result) => (result.into(), None),
            Err(FormRefusal { field, row, message }) => {
                let field = field.map(|field| row + field);
                let refused =
                    RefusedForm::new(fields, field, &message).with_question(question, is_offer);
                (message, Some(Arc::new(refused)))
            }
        };
        let sort = if form.folds_notes {
            form_ui::group_notes_for_beginners
        } else {
            form_ui::group_notes
        };
        let notes = sort(&lock(&notes));
        let succeeded = refused.is_none();
        let recovery_code = form.recovery_code;
        let pass_link = form.pass_link;
        let report =
            ActionReport { command, succeeded, result, notes, refused, recovery_code, pass_link };
        (report, form.back, form.stays_in_view)
    }
}

/// The relative address of the view from which a form was sent.
fn referring_view(request: &HttpRequest<Bytes>, folder: &str) -> Option<String> {
    let referrer = request.headers().get(header::REFERER)?.to_str().ok()?;
    let (_, view) = referrer.split_once(folder)?;
    (view != "do").then(|| view.to_owned())
}

impl SiteHandler for ConsoleSite {
    fn body_bytes_max(&self, head: &HttpRequest<()>) -> usize {
        // Only a POST, which never uses up the gate's token.
        let passage =
            (head.method() == Method::POST).then(|| lock(&self.gate).authorize_request(head));
        match passage {
            Some(AccessDecision::Inside(path)) if Uploads::is_upload_path(&path) => {
                UPLOAD_REQUEST_BYTES_MAX
            }
            Some(AccessDecision::Inside(_)) => FORM_BYTES_MAX,
            _ => HTTP_BODY_BYTES_MAX,
        }
    }

    fn handle_request(&self, request: &HttpRequest<Bytes>, here: IpAddr) -> Response<Full<Bytes>> {
        if let Some(refused) = refuse_bad_host_or_prefetch(request, here) {
            return refused;
        }
        let passage = lock(&self.gate).authorize_request(request);
        if passage != AccessDecision::Refused {
            *lock(&self.used) = clock::monotonic_now();
            self.uploads.discard_idle(clock::monotonic_now());
        }
        match passage {
            AccessDecision::Refused => {
                let words = "This console address has expired or was already used. Run `djdns open` again.\n";
                plain_text_response(StatusCode::FORBIDDEN, words.to_owned())
            }
            AccessDecision::Enter => {
                let gate = lock(&self.gate);
                let mut response = redirect(&gate.secret_path_prefix());
                if let Ok(cookie) = HeaderValue::from_str(&gate.session_cookie()) {
                    response.headers_mut().insert(header::SET_COOKIE, cookie);
                }
                response
            }
            AccessDecision::Inside(path) if Uploads::is_upload_path(&path) => {
                self.uploads.handle_request(&path, request, clock::monotonic_now())
            }
            AccessDecision::Inside(path) => match *request.method() {
                Method::POST if path == "do" => self.handle_form_post(request),
                Method::POST if path == recovery::RECOVERY_CODE_FILE => {
                    actions::recovery::download_recovery_code(&FormFields::from_urlencoded(
                        request.body(),
                    ))
                }
                Method::GET if let Some(download) = self.serve_download(&path, request) => download,
                Method::GET | Method::HEAD => {
                    response::build_asset_response(self.clients.features, &path)
                        .or_else(|| self.serve_page(&path, request))
                        .unwrap_or_else(|| {
                            plain_text_response(
                                StatusCode::NOT_FOUND,
                                "The console has no such page.\n".to_owned(),
                            )
                        })
                }
                _ => plain_text_response(StatusCode::METHOD_NOT_ALLOWED, "Use GET.\n".to_owned()),
            },
        }
    }
}

fn redirect(to: &str) -> Response<Full<Bytes>> {
    let mut response = plain_text_response(StatusCode::SEE_OTHER, String::new());
    if let Ok(to) = HeaderValue::from_bytes(to.as_bytes()) {
        response.headers_mut().insert(header::LOCATION, to);
    }
    response
}

/// The user's keys, without the keys that cannot be read.
fn load_own_keys(client: &Client) -> Vec<OwnKey> {
    let keys = client.keys().unwrap_or_default().into_iter();
    keys.map(|own| OwnKey::new(own.name, own.key, own.is_encrypted)).collect()
}
