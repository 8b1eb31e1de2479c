//! Describes why the user may miss notices.

use djdns_base::util::advice::{Advice, advice};

use crate::problem::notices::{NoticeProblem, NoticeTarget};

impl NoticeProblem {
    pub fn advice(&self) -> Advice {
        match self {
            NoticeProblem::WatcherStopped => advice!(
                "notices do not arrive, because the watcher is not running";
                "To start it: `djdns autostart`"
            ),
            NoticeProblem::WatcherOutdated { version } => advice!(
                "notices can be lost, because the watcher runs an older version of djdns{}",
                version.as_ref().map_or_default(|version| format!(" ({version})"));
                "To restart it with this version: `djdns autostart`"
            ),
            NoticeProblem::WatcherFails { cause } => advice!(
                "notices do not arrive, because the watcher cannot read the news";
                "Cause: {cause}\nThey continue when that is solved"
            ),
            NoticeProblem::NotSent { target: NoticeTarget::Desktop, cause } => advice!(
                "notices cannot be shown on the desktop";
                "Cause: {cause}\nTo get them on a phone: `djdns autostart --url URL`"
            ),
            NoticeProblem::NotSent { target: NoticeTarget::Server { host }, cause } => advice!(
                "notices cannot be sent to {host}";
                "Cause: {cause}\ndjdns tries again. To change the address or the access token: \
                 `djdns autostart --url URL --token TOKEN`"
            ),
            NoticeProblem::NotSent { target: NoticeTarget::Command, cause } => advice!(
                "notices cannot be passed to your command";
                "Cause: {cause}\ndjdns tries again. To change it: `djdns autostart --command PROGRAM`"
            ),
        }
    }
}
