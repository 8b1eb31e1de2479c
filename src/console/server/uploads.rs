//! Receives the folders that a browser sends, until a form's action takes them.
//!
//! | request | effect |
//! |---|---|
//! | `POST upload?files=N&bytes=N` | begins an upload of this size, and returns its id |
//! | `POST upload/ID` | writes the pieces in the body: see [`folder`] |
//! | `GET upload/ID` | returns `DONE TOTAL TASK` of the action that reads the upload |
//! | `DELETE upload/ID` | discards the upload |
//!
//! A form names the upload in its field `upload`. The files are deleted when its action ends, unless it waits for the user's consent.

mod folder;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
};

use djdns_base::{time::Tick, util::mutex::lock};
use djdns_http::plain_text_response;
use djdns_os::random;
use folder::UploadFolder;
use http_body_util::Full;
use hyper::{Method, Request, Response, StatusCode, body::Bytes};

use super::limits::{UPLOAD_IDLE_TIMEOUT, UPLOADS_MAX};
use crate::FormFields;

/// The uploads of one console.
pub(crate) struct Uploads {
    /// The directory that has their folders.
    parent: PathBuf,
    open: Mutex<BTreeMap<String, Arc<Upload>>>,
}

/// A folder from the browser. Its files are deleted when it is dropped.
pub struct Upload {
    folder: Mutex<UploadFolder>,
    progress: Mutex<String>,
    /// The time of its last request, in ticks.
    used: AtomicU64,
}

impl Upload {
    /// The directory that has the files.
    ///
    /// # Errors
    /// A message for the user if some files have not arrived.
    pub(crate) fn files_dir(&self) -> Result<PathBuf, String> {
        lock(&self.folder).files_dir_if_complete()
    }

    /// Records how far the action is, for the browser.
    pub(crate) fn report_progress(&self, task: &str, done: u64, total: u64) {
        *lock(&self.progress) = format!("{done} {total} {task}");
    }
}

impl Uploads {
    /// Also deletes the folders that a killed console has left in `parent`.
    pub(crate) fn new(parent: &Path) -> Uploads {
        folder::remove_abandoned(parent);
        Uploads { parent: parent.to_owned(), open: Mutex::default() }
    }

    /// Whether a path below the console's folder belongs to uploads.
    pub(crate) fn is_upload_path(path: &str) -> bool {
        path == "upload" || path.starts_with("upload/")
    }

    pub(crate) fn get(&self, id: &str) -> Option<Arc<Upload>> {
        lock(&self.open).get(id).cloned()
    }

    pub(crate) fn discard(&self, id: &str) {
        // Deleting takes time, so it happens after the lock is released.
        let removed = lock(&self.open).remove(id);
        drop(removed);
    }

    /// Discards the uploads whose browser has gone.
    pub(crate) fn discard_idle(&self, now: Tick) {
        lock(&self.open).retain(|_, upload| {
            let is_in_use = Arc::strong_count(upload) > 1;
            is_in_use || now.since(Tick(upload.used.load(Ordering::Relaxed))) < UPLOAD_IDLE_TIMEOUT
        });
    }

    /// Answers a request for a path that [`Uploads::is_upload_path`] accepts.
    pub(crate) fn handle_request(
        &self,
        path: &str,
        request: &Request<Bytes>,
        now: Tick,
    ) -> Response<Full<Bytes>> {
        let result = match (request.method(), path.strip_prefix("upload/")) {
            (&Method::POST, None) => self.begin_upload(
                &FormFields::from_urlencoded(request.uri().query().unwrap_or_default().as_bytes()),
                now,
            ),
            (&Method::POST, Some(id)) => self.write_pieces(id, request.body(), now),
            (&Method::GET, Some(id)) => {
                Ok(self.get(id).map_or_default(|upload| lock(&upload.progress).clone()))
            }
            (&Method::DELETE, Some(id)) => {
                self.discard(id);
                Ok(String::new())
            }
            _ => {
                return plain_text_response(
                    StatusCode::METHOD_NOT_ALLOWED,
                    "Use POST.\n".to_owned(),
                );
            }
        };
        match result {
            Ok(text) => plain_text_response(StatusCode::OK, text),
            Err(message) => plain_text_response(StatusCode::BAD_REQUEST, message),
        }
    }

    fn begin_upload(&self, query: &FormFields, now: Tick) -> Result<String, String> {
        let (Ok(files), Ok(bytes)) = (query.get("files").parse(), query.get("bytes").parse())
        else {
            return Err("The upload does not state its size. Reload the page.".to_owned());
        };
        let mut open = lock(&self.open);
        if open.len() >= UPLOADS_MAX {
            return Err(format!(
                "{UPLOADS_MAX} other folders are being sent. Try again in two minutes."
            ));
        }
        let id = data_encoding::HEXLOWER.encode(&random::bytes::<16>());
        let folder = Mutex::new(UploadFolder::create(&self.parent, &id, files, bytes)?);
        let upload = Upload { folder, progress: Mutex::default(), used: AtomicU64::new(now.0) };
        open.insert(id.clone(), Arc::new(upload));
        Ok(id)
    }

    fn write_pieces(&self, id: &str, body: &[u8], now: Tick) -> Result<String, String> {
        let upload = self.get(id).ok_or(EXPIRED_MESSAGE)?;
        upload.used.store(now.0, Ordering::Relaxed);
        let written = lock(&upload.folder).write_pieces(body);
        written.inspect_err(|_| self.discard(id)).map(|()| String::new())
    }
}

/// The message about an upload that is unknown.
const EXPIRED_MESSAGE: &str = "The upload was interrupted for too long. Send the folder again.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uploads_are_few_and_expire() {
        let dir = tempfile::tempdir().unwrap();
        let uploads = Uploads::new(dir.path());
        let begin =
            |now| uploads.begin_upload(&FormFields::from_urlencoded(b"files=1&bytes=1"), Tick(now));
        let ids: Vec<String> = (0..UPLOADS_MAX).map(|_| begin(0).unwrap()).collect();
        assert!(begin(0).unwrap_err().contains("other folders"));
        let in_action = uploads.get(&ids[0]);
        uploads.write_pieces(&ids[1], b"", Tick(1)).unwrap();
        uploads.discard_idle(Tick::START + UPLOAD_IDLE_TIMEOUT);
        assert_eq!(dir.path().read_dir().unwrap().count(), 2);
        assert_eq!(uploads.write_pieces(&ids[2], b"", Tick(1)).unwrap_err(), EXPIRED_MESSAGE);
        // A refused request ends its upload.
        assert!(uploads.write_pieces(&ids[1], b"x", Tick(1)).is_err());
        assert_eq!(dir.path().read_dir().unwrap().count(), 1);
        drop((in_action, uploads));
        assert_eq!(dir.path().read_dir().unwrap().count(), 0);
    }
}
