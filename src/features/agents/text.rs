//! The sentences of failures and notes about agents.

use std::fmt::{self, Display, Formatter};

use djdns_api::text::shell_word::shell_quote;
use djdns_base::util::message::{Message, message, step, to_message};

use super::{
    api::{AgentError, AgentNote},
    asked::Withdrawal,
    limits::{AGENT_NAME_CHARS_MAX, AGENTS_MAX, MESSAGE_TEXT_BYTES_MAX},
    rows::{AgentRefusal, SenderRefusal},
};

/// The agents that an error names (choice: a line).
const OFFERS_SHOWN_MAX: usize = 3;

to_message!(AgentError);

impl AgentError {
    pub(crate) fn message(&self) -> Message {
        use AgentError::*;
        match self {
            NameTaken { listed_as, page, name } => {
                message!("{listed_as} already belongs to another agent")
                    .step(step!(
                        "Choose another name, or propose removing that agent first: "
                        ["djdns delete {} AGENT --page {}", shell_quote(name), shell_quote(djdns_api::text::display_domain(page))]
                    ))
            }
            ProgramNeedsOperator { path } => {
                message!(
                    "only root and the daemon's user may choose an agent's program, because it runs as that user"
                )
                .step(step!(
                    "Run this with `sudo`, or start a daemon of your own with "
                    ["djdns serve --data-dir DIR"]
                ))
                .cause(format!("The program was {}", shell_quote(path)))
            }
            NotListed { name } => message!("no page here lists an agent at {name}")
                .step(step!(["djdns agent find"] " shows the listed agents"))
                .step(step!("If the agent's page is not stored here, " ["djdns page join"] " fetches it"))
                .joined(". "),
            NotOffered { capability } => message!("no agent in a page here offers `{capability}`")
                .step(step!(["djdns agent find"] " shows what is offered"))
                .joined(". "),
            OfferedByStrangers { capability, names } => {
                let shown = &names[..names.len().min(OFFERS_SHOWN_MAX)];
                let more =
                    (names.len() > shown.len()).then(|| step!("and more in " ["djdns agent find"]));
                message!("no agent of yours or of your clubs' members offers `{capability}`")
                    .cause(format!("Other people offer it, and could read your input: {}", shown.join(", ")))
                    .step(more)
                    .joined(", ")
                    .step(step!("To choose one of these agents, name it with " {"--to"}))
            }
            OfFormerMember { name } => {
                message!("{name} belongs to a former member, so it gets no tasks")
                    .step(step!(["djdns agent find"] " shows other agents"))
            }
            UnknownTask { prefix } => message!("none of your tasks starts with {prefix}")
                .step(step!(["djdns agent tasks"] " lists them"))
                .joined(". "),
            AmbiguousName { name } => message!("several agents are named {name}")
                .step("Give the agent's key instead")
                .step(step!(["djdns agent find --json"] " and " ["djdns agent list --json"] " show the keys"))
                .joined(". "),
        }
    }
}

impl Display for AgentNote<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            AgentNote::RequestListing { page, name, strings } => {
                write!(f, "djdns request {} set {} AGENT", shell_quote(page), shell_quote(name))?;
                strings.iter().try_for_each(|string| write!(f, " {}", shell_quote(string)))
            }
        }
    }
}

to_message!(AgentRefusal);

impl AgentRefusal {
    pub(crate) fn message(&self) -> Message {
        use AgentRefusal::*;
        match self {
            Unknown(name) => message!("there is no agent `{name}` on this node")
                .step(step!(["djdns agent list"] " shows the agents"))
                .joined(". "),
            Taken(name) => message!("there is an agent `{name}` here already")
                .step(step!("Remove it first with "["djdns agent remove {name}"]))
                .joined(". "),
            Name(name) => message!("`{name}` is not a valid agent name")
                .step(format!("Use at most {AGENT_NAME_CHARS_MAX} letters, digits and hyphens"))
                .joined(". "),
            Many => message!("this node has {AGENTS_MAX} agents already, which is the limit"),
            OutgoingFull(count) => {
                message!("{count} messages are waiting for delivery, which is the limit")
                    .step("Try again when the recipients' nodes are reachable")
            }
            TooLong => message!(
                "the text is too long: a message has at most {MESSAGE_TEXT_BYTES_MAX} bytes"
            )
            .step("Split it into several messages")
            .joined(". "),
            ManyTasks(count) => message!("{count} tasks are open, which is the limit")
                .step(step!("Cancel some with "["djdns agent cancel"]))
                .joined(". "),
            NoRoom => message!("the agent's inbox is full")
                .step("Try again when its owner has read some messages")
                .joined(". "),
            Refused(why) => message!("the message is refused: {why}"),
            NoTask(id) => message!("the task {id} has ended already"),
            Card(refusal) => message!("cannot create the agent's card: {refusal}"),
        }
    }
}

impl Display for Withdrawal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Withdrawal::FormerMember => "the agent belongs to a former member",
            Withdrawal::NotNamed => {
                "the agent is not known to run on a machine of your clubs' members. To choose it, name it with --to"
            }
        })
    }
}

impl Display for SenderRefusal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            SenderRefusal::NotParticipant => {
                "the agent takes tasks only from participants of its page. \
                 If you are one, run `djdns host PAGE` on this machine"
            }
            SenderRefusal::NotChosen => {
                "the agent takes tasks only from senders that its owner has chosen"
            }
            SenderRefusal::OtherMachine => "the agent takes tasks only from its own machine",
            SenderRefusal::Paused => {
                "the agent is paused until its owner chooses its permissions with `djdns agent restrict`"
            }
        })
    }
}
