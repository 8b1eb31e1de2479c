//! The sentences of failures and notes about agents.

use std::fmt::{self, Display, Formatter};

use djdns_api::text::shell_word::shell_quote;

use super::{
    api::{AgentError, AgentNote},
    asked::Withdrawal,
    limits::{AGENT_NAME_CHARS_MAX, AGENTS_MAX, MESSAGE_TEXT_BYTES_MAX},
    rows::{AgentRefusal, SenderRefusal},
};

/// The agents that an error names (choice: a line).
const OFFERS_SHOWN_MAX: usize = 3;

impl Display for AgentError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use AgentError::*;
        match self {
            NameTaken { listed_as, page, name } => write!(
                f,
                "{listed_as} already belongs to another agent\n\
                 Choose another name, or propose removing that agent first: `djdns delete {} AGENT --page {}`",
                shell_quote(name),
                shell_quote(djdns_api::text::display_domain(page))
            ),
            ProgramNeedsOperator { path } => write!(
                f,
                "only root and the daemon's user may choose an agent's program, because it runs as that user\n\
                 Run this with `sudo`, or start a daemon of your own with `djdns serve --data-dir DIR`\n\
                 The program was {}",
                shell_quote(path)
            ),
            NotListed { name } => write!(
                f,
                "no page here lists an agent at {name}\n\
                 `djdns agent find` shows the listed agents. If the agent's page is not stored here, `djdns page join` \
                 fetches it"
            ),
            NotOffered { capability } => write!(
                f,
                "no agent in a page here offers `{capability}`. `djdns agent find` shows what is offered"
            ),
            OfferedByStrangers { capability, names } => {
                writeln!(f, "no agent of yours or of your clubs' members offers `{capability}`")?;
                let shown = &names[..names.len().min(OFFERS_SHOWN_MAX)];
                write!(
                    f,
                    "Other people offer it, and could read your input: {}",
                    shown.join(", ")
                )?;
                if names.len() > shown.len() {
                    write!(f, ", and more in `djdns agent find`")?;
                }
                write!(f, "\nTo choose one of these agents, name it with --to")
            }
            OfFormerMember { name } => write!(
                f,
                "{name} belongs to a former member, so it gets no tasks\n\
                 `djdns agent find` shows other agents"
            ),
            UnknownTask { prefix } => {
                write!(f, "none of your tasks starts with {prefix}. `djdns agent tasks` lists them")
            }
            AmbiguousName { name } => write!(
                f,
                "several agents are named {name}\n\
                 Give the agent's key instead. `djdns agent find --json` and `djdns agent list --json` show the keys"
            ),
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

impl Display for AgentRefusal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use AgentRefusal::*;
        match self {
            Unknown(name) => write!(
                f,
                "there is no agent `{name}` on this node. `djdns agent list` shows the agents"
            ),
            Taken(name) => write!(
                f,
                "there is an agent `{name}` here already. Remove it first with `djdns agent remove {name}`"
            ),
            Name(name) => write!(
                f,
                "`{name}` is not a valid agent name. Use at most {AGENT_NAME_CHARS_MAX} letters, digits and hyphens"
            ),
            Many => write!(f, "this node has {AGENTS_MAX} agents already, which is the limit"),
            OutgoingFull(count) => write!(
                f,
                "{count} messages are waiting for delivery, which is the limit\n\
                 Try again when the recipients' nodes are reachable"
            ),
            TooLong => write!(
                f,
                "the text is too long: a message has at most {MESSAGE_TEXT_BYTES_MAX} bytes. Split it into several messages"
            ),
            ManyTasks(count) => write!(
                f,
                "{count} tasks are open, which is the limit. Cancel some with `djdns agent cancel`"
            ),
            NoRoom => f.write_str(
                "the agent's inbox is full. Try again when its owner has read some messages",
            ),
            Refused(why) => write!(f, "the message is refused: {why}"),
            NoTask(id) => write!(f, "the task {id} has ended already"),
            Card(refusal) => write!(f, "cannot create the agent's card: {refusal}"),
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
