//! Answers whether the machine that the data directory was copied from is gone (S5).

use std::path::Path;

use djdns_api::{
    control::calls::AnswerCopiedHome,
    copied_home::{CopiedHomeAnswer, CopiedHomeStage},
    text::copied_home as text,
};

use super::{AddMachineOptions, Client, MemberMachines, Result};

impl Client {
    /// Records that the old machine never runs djdns again. This node keeps its key.
    pub fn confirm_old_machine_gone(&mut self) -> Result<()> {
        self.call(AnswerCopiedHome { answer: CopiedHomeAnswer::OldMachineGone }).map(drop)
    }

    /// Gives this node a key of its own, and lists it as a further machine in the user's clubs, which it returns. A running
    /// daemon is restarted as `program`. After a failure, a second call continues.
    pub fn become_additional_machine(&mut self, program: &Path) -> Result<Vec<MemberMachines>> {
        let stage = self.call(AnswerCopiedHome { answer: CopiedHomeAnswer::OldMachineStays })?;
        if stage == Some(CopiedHomeStage::AwaitsRestart) {
            if self.daemon_runs()? {
                self.restart_daemon(program)
                    .inspect_err(|_| self.show_note(text::RESTART_BY_HAND))?;
            } else {
                // The next request opens the data directory again.
                self.disconnect();
            }
        }

        let mut lists = Vec::new();
        let mut has_failed = false;
        for identity in self.keys()? {
            let options = AddMachineOptions { key: Some(identity.name), name: None };
            for club in self.machines(None, options.key.as_deref())? {
                match self.add_this_machine(&club.page_id.to_string(), &options) {
                    Ok(list) => lists.push(list),
                    Err(error) => {
                        self.warn(text::describe_machine_not_listed(&club.page, &error.message()));
                        has_failed = true;
                    }
                }
            }
        }

        if !has_failed {
            self.call(AnswerCopiedHome { answer: CopiedHomeAnswer::Listed })?;
        }
        Ok(lists)
    }
}
