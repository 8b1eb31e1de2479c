//! Describes why the user may miss notices.

use djdns_base::util::message::{message, step};

use super::description::{Description, notice};
use crate::problem::{
    Remedy,
    notices::{NoticeProblem, NoticeTarget},
    steps::RemedyPlace,
};

impl NoticeProblem {
    pub(super) fn describe(&self) -> Description {
        let description = match self {
            NoticeProblem::WatcherStopped => notice(
                "notices-watcher-stopped",
                message!("notices do not arrive, because the watcher is not running"),
            )
            .step(Remedy::StartAtLogin.to_step("To start it: ")),
            NoticeProblem::WatcherOutdated { version } => notice(
                "notices-watcher-outdated",
                message!(
                    "notices can be lost, because the watcher runs an older version of djdns{}",
                    version.as_ref().map_or_default(|version| format!(" ({version})"))
                ),
            )
            .step(Remedy::StartAtLogin.to_step("To restart it with this version: ")),
            NoticeProblem::WatcherFails { cause } => notice(
                "notices-watcher-fails",
                message!(
                    "notices do not arrive, because the watcher cannot read the news";
                    "Cause: {cause}\nThey continue when that is solved"
                ),
            )
            .button(RemedyPlace::NoticeSettings),
            NoticeProblem::NotSent { target, cause } => {
                let (fact, change) = match target {
                    NoticeTarget::Desktop => (
                        message!("notices cannot be shown on the desktop"),
                        step!("To get them on a phone: "["djdns autostart --url URL"]),
                    ),
                    NoticeTarget::Server { host } => (
                        message!("notices cannot be sent to {host}"),
                        step!(
                            "djdns tries again. To change the address or the access token: "["djdns autostart --url URL --token TOKEN"]
                        ),
                    ),
                    NoticeTarget::Command => (
                        message!("notices cannot be passed to your command"),
                        step!(
                            "djdns tries again. To change it: "["djdns autostart --command PROGRAM"]
                        ),
                    ),
                };
                notice("notices-not-sent", fact)
                    .cause(format!("Cause: {cause}"))
                    .step(change.action(RemedyPlace::NoticeSettings))
            }
        };
        description.needs_user()
    }
}
