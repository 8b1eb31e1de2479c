//! Draws QR codes as text, with two rows of squares in each line.
//!
//! Scanners need dark squares on a light ground with a quiet zone of four squares (ISO/IEC 18004). So on
//! a terminal both colours are set explicitly. A pipe gets no colours: print on paper is dark anyway.

use djdns_base::util::message::message;
use djdns_client::{ClientError, Result};
use qrcode::{EcLevel, QrCode, render::unicode::Dense1x2};

use super::output::TerminalStyle;

/// Black on white from the 256 colours; themes change only the first sixteen.
const DARK_ON_LIGHT: &str = "\x1b[38;5;16;48;5;231m";
const COLOR_RESET: &str = "\x1b[0m";
/// Squares of the quiet zone, on each side.
const QUIET_ZONE_WIDTH: usize = 4;

/// Draws a text as a QR code.
///
/// The text is put in capitals, which need less space. If the terminal is too narrow for error correction
/// level M, level L is used.
///
/// # Errors
/// When the terminal is too narrow, or the text too long.
pub fn draw(text: &str, style: TerminalStyle) -> Result<String> {
    let text = text.to_ascii_uppercase();
    let mut columns = 0;
    for level in [EcLevel::M, EcLevel::L] {
        let code = QrCode::with_error_correction_level(&text, level).map_err(|error| {
            ClientError::refused(format!("the QR code cannot be made: {error}"))
        })?;
        columns = code.width() + 2 * QUIET_ZONE_WIDTH;
        if style.width.is_none_or(|width| width >= columns) {
            return Ok(render_lines(&code, style));
        }
    }
    Err(ClientError::refused(
        message!(
            "the QR code takes {columns} columns, and this terminal has {}",
            style.width.unwrap_or_default()
        )
        .step("Make the window wider or the font smaller")
        .joined(". "),
    ))
}

fn render_lines(code: &QrCode, style: TerminalStyle) -> String {
    let image = code.render::<Dense1x2>().quiet_zone(true).module_dimensions(1, 1).build();
    let line = |line: &str| match style.width {
        Some(_) => format!("{DARK_ON_LIGHT}{line}{COLOR_RESET}\n"),
        None => format!("{line}\n"),
    };
    image.lines().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHORT: &str = "DMCT:0.5428:31415:a3f2c8b9";

    #[test]
    fn a_code_is_drawn_dark_on_light_with_a_quiet_zone() {
        let drawn = draw(SHORT, TerminalStyle::narrow(80)).unwrap();
        let lines: Vec<&str> = drawn.lines().collect();
        // 25 squares for 26 letters, in 33 rows of which two share a line.
        assert_eq!(lines.len(), 17);
        for line in &lines {
            let squares =
                line.strip_prefix(DARK_ON_LIGHT).and_then(|l| l.strip_suffix(COLOR_RESET));
            let squares = squares.unwrap_or_else(|| panic!("{line:?} has its colours"));
            assert_eq!(squares.chars().count(), 33);
            assert!(squares.starts_with("    ") && squares.ends_with("    "), "{squares:?}");
        }
        assert!(
            !draw(SHORT, TerminalStyle::plain()).unwrap().contains('\x1b'),
            "a pipe has no colours"
        );
        let plain = |text: &str| draw(text, TerminalStyle::plain()).unwrap();
        assert_eq!(plain(SHORT), plain(&SHORT.to_uppercase()));
    }

    #[test]
    fn a_code_that_is_too_wide_is_refused() {
        let long = format!("{SHORT}/{}", "A".repeat(228));
        let columns = |width: usize| {
            let drawn = draw(&long, TerminalStyle::narrow(width)).ok()?;
            Some(drawn.lines().next()?.chars().filter(|c| " ▀▄█".contains(*c)).count())
        };
        assert_eq!(columns(80), Some(61));
        assert_eq!(columns(60), Some(57), "with less against scratches");
        let refused = draw(&long, TerminalStyle::narrow(56)).unwrap_err().to_string();
        assert!(refused.contains("takes 57 columns, and this terminal has 56"), "{refused}");
    }
}
