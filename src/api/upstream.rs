//! What the settings of upstream resolvers ask of the machine.

/// What a daemon's settings ask of the machine's set-up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ResolverRequirements {
    /// Whether any upstream is encrypted, or answers are validated.
    pub is_protected: bool,
    /// Whether a default upstream is encrypted.
    pub is_encrypted: bool,
    /// Whether the pages' domains are not enough.
    pub wants_all_names: bool,
}
