//! The icons of the console: outlines on a grid of 24 by 24, in the colour of the text around them.

use maud::{Html, html};

/// An icon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Icon {
    Home,
    Vote,
    Page,
    Music,
    Network,
    Search,
    Check,
    Cross,
    Plus,
    Info,
    Success,
    Warning,
    Error,
    Block,
    Clock,
    People,
    Invite,
    Machine,
    Globe,
    Service,
    Name,
    Alias,
    Text,
    Mail,
    Chart,
    Folder,
    Copy,
    Edit,
    Trash,
    Open,
    Leave,
    Undo,
    Back,
    Forward,
    Terminal,
    Play,
    Pause,
    Previous,
    Next,
    Volume,
}

/// A circle that nearly fills the grid, and more strokes.
macro_rules! circled {
    ($strokes:literal) => {
        concat!("M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0", $strokes)
    };
}

impl Icon {
    fn svg_path(self) -> &'static str {
        match self {
            Icon::Home => "M3.5 11 12 3.5l8.5 7.5M5.5 9.5V20h4.5v-6h4v6h4.5V9.5",
            Icon::Vote => "M3 16h18v4.5H3zM6 16V4h12v12M9.3 10l2 2 3.5-4",
            Icon::Page => "M6 3h8l5 5v13H6zM14 3v5h5M9.5 13h6M9.5 17h4",
            Icon::Music => {
                "M9 18V6l11-2.5V16M4 18a2.5 2.5 0 1 0 5 0a2.5 2.5 0 1 0-5 0M15 16a2.5 2.5 0 1 0 5 0a2.5 2.5 0 1 0-5 0"
            }
            Icon::Network => {
                "M9.5 3.5h5v5h-5zM3 15.5h5v5H3zM16 15.5h5v5h-5zM10.5 8.5l-4 7M13.5 8.5l4 7M8 18h8"
            }
            Icon::Search => "M4 10.5a6.5 6.5 0 1 0 13 0a6.5 6.5 0 1 0-13 0M15.5 15.5l5 5",
            Icon::Check => "M5 12.5l4.5 4.5L19 7",
            Icon::Cross => "M6.5 6.5l11 11M17.5 6.5l-11 11",
            Icon::Plus => "M12 5.5v13M5.5 12h13",
            Icon::Info => circled!("M12 11v5.5M12 7.7v.1"),
            Icon::Success => circled!("M8 12.3l2.8 2.8L16 9.3"),
            Icon::Warning => "M12 3.5 21.5 20h-19zM12 10v4.3M12 17v.1",
            Icon::Error => circled!("M12 7.5V13M12 16.3v.1"),
            Icon::Block => circled!("M5.7 5.7l12.6 12.6"),
            Icon::Clock => circled!("M12 7v5.3l3.3 2"),
            Icon::People => {
                "M5.5 8.5a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0M2.5 20c1-6.5 12-6.5 13 0M16 5.2c3.5 1 3.5 5.6 0 6.6M18.3 15.5q2.7 1.3 3.2 4.5"
            }
            Icon::Invite => {
                "M5.5 8.5a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0M2.5 20c1-6.5 12-6.5 13 0M19 7.5v6M16 10.5h6"
            }
            Icon::Machine => "M5 5.5h14V16H5zM2.5 19.5h19",
            Icon::Globe => circled!("M3 12h18M12 3c-5.5 5-5.5 13 0 18c5.5-5 5.5-13 0-18"),
            Icon::Service => "M4 4h16v6.5H4zM4 13.5h16V20H4zM7.5 7.25h.1M7.5 16.75h.1",
            Icon::Name => "M3.5 3.5H12l9 9-8.5 8.5-9-9zM8 8h.1",
            Icon::Alias => "M5 5v5a4 4 0 0 0 4 4h10.5M15 9.5l4.5 4.5-4.5 4.5",
            Icon::Text => "M4.5 6.5h15M4.5 12h15M4.5 17.5h9",
            Icon::Mail => "M3.5 5.5h17v13h-17zM4 7l8 6 8-6",
            Icon::Chart => "M4 4v16h16M8.5 16v-4M13 16V7.5M17.5 16v-6",
            Icon::Folder => "M3 5h6.5l2 3H21v11.5H3z",
            Icon::Copy => "M9 9h11v11H9zM15 5.5V4H4v11h1.5",
            Icon::Edit => "M4 20l1-5L16 4l4 4L9 19zM13.5 6.5l4 4",
            Icon::Trash => "M4 7h16M9.5 7V4h5v3M6 7l1 13h10l1-13M10.3 11v5M13.7 11v5",
            Icon::Open => "M10 5H5v14h14v-5M14 4h6v6M20 4l-8.5 8.5",
            Icon::Leave => "M10 4H4.5v16H10M10 12h10.5M16.5 8l4 4-4 4",
            Icon::Undo => "M8.5 5l-4 4 4 4M4.5 9H14a5 5 0 0 1 0 10H9",
            Icon::Back => "M14.5 6l-6 6 6 6",
            Icon::Forward => "M9.5 6l6 6-6 6",
            Icon::Terminal => "M5 7.5l5 4.5-5 4.5M13 17h6",
            Icon::Play => "M8.5 5.5v13L19 12z",
            Icon::Pause => "M7.5 6h2v12h-2zM14.5 6h2v12h-2z",
            Icon::Previous => "M18 6.5v11L9.5 12zM6 6v12",
            Icon::Next => "M6 6.5v11l8.5-5.5zM18 6v12",
            Icon::Volume => {
                "M3.5 9.5H7L12 5v14l-5-4.5H3.5zM15.5 9.5q2 2.5 0 5M18.5 6.5q4.5 5.5 0 11"
            }
        }
    }
}

/// Draws an icon. Screen readers skip it, so the text next to it must carry the meaning.
pub fn icon(icon: Icon) -> Html {
    let is_solid = matches!(icon, Icon::Play | Icon::Pause | Icon::Previous | Icon::Next);
    html! { svg .icon .solid[is_solid] viewBox="0 0 24 24" aria-hidden="true" { path d=(icon.svg_path()) {} } }
}
