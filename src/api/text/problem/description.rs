//! All that is said about one problem: its message with the code, and how it ranks among other problems.

use djdns_base::util::message::{Message, Step, StepAction};

use crate::problem::{ProblemArea, Remedy, Severity};

pub(crate) struct Description {
    pub message: Message,
    pub severity: Severity,
    pub area: ProblemArea,
    /// The lowest rank is the worst problem, which gives the summary of all.
    pub rank: u8,
    pub headline: Headline,
    /// The documented view of the step to try first.
    pub remedy: Option<Remedy>,
    /// Whether it waits for the user, although no remedy and no button shows that.
    pub needs_user: bool,
}

/// The summary if a problem is the worst.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Headline {
    /// The problem's own message, which is then not listed again.
    Whole,
    /// Fixed words, which name no page.
    Fixed(Message),
}

/// A warning of the general area and of the last rank.
pub(crate) fn warning(code: &str, message: Message) -> Description {
    Description::from(message.with_code(code))
}

pub(crate) fn error(code: &str, message: Message) -> Description {
    warning(code, message).severity(Severity::Error)
}

pub(crate) fn info(code: &str, message: Message) -> Description {
    warning(code, message).severity(Severity::Info)
}

/// A warning that the summary counts among the notices.
pub(crate) fn notice(code: &str, message: Message) -> Description {
    warning(code, message).among_notices()
}

/// For a message that has its code.
impl From<Message> for Description {
    fn from(message: Message) -> Description {
        Description {
            message,
            severity: Severity::Warning,
            area: ProblemArea::General,
            rank: 20,
            headline: Headline::Fixed("something needs attention, see below".into()),
            remedy: None,
            needs_user: false,
        }
    }
}

impl Description {
    pub(crate) fn severity(self, severity: Severity) -> Description {
        Description { severity, ..self }
    }

    pub(crate) fn area(self, area: ProblemArea) -> Description {
        Description { area, ..self }
    }

    pub(crate) fn headline(self, rank: u8, words: impl Into<Message>) -> Description {
        Description { rank, headline: Headline::Fixed(words.into()), ..self }
    }

    pub(crate) fn own_headline(self, rank: u8) -> Description {
        Description { rank, headline: Headline::Whole, ..self }
    }

    pub(crate) fn among_notices(self) -> Description {
        self.headline(15, "there are notices, see below")
    }

    /// For a problem that keeps the changes of a page from becoming final.
    pub(crate) fn blocks_seals(self) -> Description {
        self.area(ProblemArea::Sealing)
            .headline(16, "changes to a page cannot become final, see below")
    }

    /// For a problem that keeps all names outside the pages from resolving.
    pub(crate) fn blocks_public_names(self) -> Description {
        self.area(ProblemArea::Upstreams)
            .headline(14, "page names resolve, but other names do not. See below")
    }

    pub(crate) fn needs_user(self) -> Description {
        Description { needs_user: true, ..self }
    }

    /// Adds the step to try first: these words, and the remedy's command.
    pub(crate) fn advise(self, lead: &str, remedy: Remedy) -> Description {
        self.step(remedy.to_step(lead)).remedy(remedy)
    }

    /// Names the step to try first, which the message has already.
    pub(crate) fn remedy(self, remedy: impl Into<Option<Remedy>>) -> Description {
        Description { remedy: remedy.into(), ..self }
    }

    pub(crate) fn button(self, action: impl Into<StepAction>) -> Description {
        self.step(Step::button(action))
    }

    pub(crate) fn step(self, step: impl Into<Step>) -> Description {
        Description { message: self.message.step(step), ..self }
    }

    pub(crate) fn cause(self, text: impl Into<String>) -> Description {
        Description { message: self.message.cause(text), ..self }
    }

    pub(crate) fn joined(self, joint: &str) -> Description {
        Description { message: self.message.joined(joint), ..self }
    }

    pub(crate) fn and(self, words: &str) -> Description {
        Description { message: self.message.and(words), ..self }
    }
}
