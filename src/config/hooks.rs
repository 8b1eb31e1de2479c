//! What the configuration needs from features.

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait ConfigHooks {
    /// The names of their settings at the top of the file.
    const NAMES: &[&str];
    /// The names in `[gateway]`.
    const GATEWAY_NAMES: &[&str];
    /// The names in `[content]`.
    const CONTENT_NAMES: &[&str];

    /// Checks their settings in the text of a file.
    fn check_settings(text: &str) -> Result<(), toml::de::Error>;
}
