//! Handles the calls about blocking.

use djdns_api::{control::calls::block as calls, error::daemon::DaemonError, failure::Failure};
use djdns_config::block::ListSource;

use super::{Api, registry::Handlers};
use djdns_daemon::block::Blocker;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ReadBlocking| Ok(require_blocker(cx.api)?.report()));
    handlers.add(|cx, calls::PrepareBlockList { source }| {
        // The daemon opens this file or URL with its own rights. Other accounts must not learn what it finds there.
        cx.session.require_operator()?;
        let source = ListSource::try_from(source).map_err(Failure::refused)?;
        Ok(require_blocker(cx.api)?.lists.prepare(&source))
    });
    handlers.add(|cx, calls::UpdateBlockLists| Ok(require_blocker(cx.api)?.lists.update_all()));
    handlers.add(|cx, calls::PauseBlocking { duration }| {
        Ok(require_blocker(cx.api)?.pause.start(duration)?)
    });
    handlers.add(|cx, calls::ResumeBlocking| Ok(require_blocker(cx.api)?.pause.resume()));
}

fn require_blocker(api: Api<'_>) -> Result<&Blocker, Failure> {
    api.require_daemon()?.blocker().ok_or_else(|| DaemonError::NotRunning.into())
}
