//! The calls about agents, their messages and their tasks.

use djdns_api::control::call::declare_calls;
use djdns_base::{id::Id, key::RawKey};

use super::{
    api::*,
    policy::{Policy, PolicyChange},
};

declare_calls! {
    /// Creates an agent. The change applies to the default policy.
    CreateAgent { new: NewAgent, policy: PolicyChange } -> Agent;
    /// Reports the settings of an agent, after replacing them by `new`.
    ConfigureAgent { name: String, new: Option<Box<NewAgent>> } -> Box<NewAgent>;
    /// Reports the policy of an agent with a program, after a change.
    ChangeAgentPolicy { name: String, change: Option<PolicyChange> } -> Policy;
    /// Notes that `status` has named the agents that a migration has closed or restricted.
    MarkClosingsReported -> ();
    /// The user's agents on this node.
    ListAgents -> Vec<Agent>;
    /// Deletes an agent of the user.
    RemoveAgent { name: String } -> ();
    /// The agents that stored pages list: all, or only the agents with this capability.
    FindAgents { capability: Option<String> } -> Vec<AgentOffer>;
    /// The known facts about these senders of messages and tasks, in the same order.
    DescribeSenders { keys: Vec<RawKey> } -> Vec<SenderReport>;

    /// Sends a text. Without `from`, the user's only agent without a program sends it, which is made if there is none.
    SendMessage { from: Option<String>, to: String, text: String } -> Delivery;
    /// Whether a message has been delivered.
    ReadDelivery { id: Id } -> Delivery;
    /// The unread texts of one agent of the user, or of all. `all` includes read texts. Texts beyond `bytes_max` stay unread.
    ReadMessages { agent: Option<String>, all: bool, bytes_max: usize } -> Mailbox;
    /// Removes the texts that were read. Replies with their number.
    ClearMessages { agent: Option<String> } -> usize;

    /// The bytes of the longest input that an agent for this task may take, so that a longer input is not copied first.
    ReadInputLimit { to: Option<String>, capability: String } -> u64;
    /// Gives a task to an agent.
    StartTask { task: NewTask } -> Task;
    /// The user's task whose id begins with these digits.
    FindTask { prefix: String } -> Task;
    /// Ends a task of the user, or a task for the user's agents.
    CancelTask { prefix: String } -> Task;
    /// All tasks of the user, and for the user's agents.
    ListTasks -> Vec<Task>;
    /// Removes the tasks that have ended. Replies with their number.
    ClearTasks -> usize;
}
