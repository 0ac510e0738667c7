//! Escapes untrusted text for terminals and log lines.
//!
//! Invisible characters can falsify output: direction marks reverse a line, separators start a new one, and zero-width
//! characters make two names look alike. They are escaped (`\u{202e}`). Ordinary text of every language is unchanged, including
//! the joiners and zero-width spaces that some scripts and emoji need.

use std::borrow::Cow;
use std::io::{self, Write};

/// Where a text is printed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Place {
    /// In a cell of a table, or within a line.
    Line,
    /// In Baton's own multi-line output, which may be coloured.
    Lines,
    /// In JSON, where an escape keeps the meaning.
    Json,
}

/// Returns `text` with control and invisible characters escaped.
pub fn visible(text: &str, place: Place) -> Cow<'_, str> {
    // Fast path: printable ASCII is harmless.
    if text.bytes().all(|byte| (b' '..=b'~').contains(&byte)) {
        return Cow::Borrowed(text);
    }
    let mut written = String::with_capacity(text.len());
    let mut before = None;
    for (at, it) in text.char_indices() {
        let rest = &text[at + it.len_utf8()..];
        if is_harmless(before, it, rest) || place.allows(it, rest) {
            written.push(it);
        } else {
            place.escape(it, &mut written);
        }
        before = Some(it);
    }
    if written == text { Cow::Borrowed(text) } else { Cow::Owned(written) }
}

impl Place {
    /// Returns whether a control character is allowed here.
    fn allows(self, it: char, rest: &str) -> bool {
        match self {
            Self::Line => false,
            Self::Lines => it == '\n' || (it == '\x1b' && is_colour(rest)),
            Self::Json => it == '\n',
        }
    }

    fn escape(self, it: char, text: &mut String) {
        match self {
            Self::Line | Self::Lines => text.extend(it.escape_unicode()),
            // RFC 8259 §7: a character beyond the first plane is a pair of surrogates.
            Self::Json => {
                let units = it.encode_utf16(&mut [0; 2]).to_vec();
                text.extend(units.iter().map(|unit| format!("\\u{unit:04x}")));
            }
        }
    }
}

/// Returns whether a colour begins here, after its escape character (ECMA-48 §8.3.117).
fn is_colour(rest: &str) -> bool {
    let parameters = rest.strip_prefix('[').and_then(|rest| rest.split_once('m'));
    parameters.is_some_and(|(it, _)| it.bytes().all(|byte| byte.is_ascii_digit() || byte == b';'))
}

/// Returns whether a character is seen, or shapes its neighbours as their script demands.
fn is_harmless(before: Option<char>, it: char, rest: &str) -> bool {
    let after = || rest.chars().next();
    match it {
        _ if it.is_control() => false,
        // Joiners: Persian, Sinhala, Malayalam and others are not written without them, at the end of a word either.
        '\u{200c}' | '\u{200d}' if before.is_some_and(joins) => true,
        '\u{200d}' => before.is_some_and(is_pictorial) && after().is_some_and(is_pictorial),
        // Khmer, Thai and others part words with it, so that lines can be broken.
        '\u{200b}' => before.is_some_and(has_no_spaces) && after().is_some_and(has_no_spaces),
        // Variation selectors choose among the shapes of the character before them.
        '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}' => {
            before.is_some_and(|before| !before.is_ascii() && !is_invisible(before))
                || (before.is_some() && after() == Some('\u{20e3}'))
        }
        '\u{180b}'..='\u{180f}' => before.is_some_and(|it| ('\u{1820}'..'\u{18b0}').contains(&it)),
        _ => !is_invisible(it),
    }
}

/// Characters that break or turn lines, or take no room (Unicode: `Bidi_Control`, `Default_Ignorable_Code_Point`, Zl, Zp).
fn is_invisible(it: char) -> bool {
    matches!(it,
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}'
        | '\u{180b}'..='\u{180f}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{ffa0}'
        | '\u{fff0}'..='\u{fffb}' | '\u{1bca0}'..='\u{1bca3}' | '\u{1d173}'..='\u{1d17a}'
        | '\u{e0000}'..='\u{e0fff}')
}

/// Scripts whose letters are joined: from Arabic to Tibetan, Myanmar, Khmer and Mongolian, and their later blocks.
fn joins(it: char) -> bool {
    let is_script = matches!(it,
        '\u{620}'..='\u{dff}' | '\u{f00}'..='\u{109f}' | '\u{1780}'..='\u{18af}' | '\u{1b00}'..='\u{1c4f}'
        | '\u{a800}'..='\u{abff}' | '\u{fb50}'..='\u{fdff}' | '\u{fe70}'..='\u{fefc}' | '\u{11000}'..='\u{11fff}');
    is_script && !is_invisible(it)
}

/// Scripts that put no spaces between words: Thai to Myanmar, Khmer, Tai, Balinese, Javanese, Cham.
fn has_no_spaces(it: char) -> bool {
    let is_script = matches!(it,
        '\u{e00}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{1950}'..='\u{1aaf}' | '\u{1b00}'..='\u{1b7f}'
        | '\u{a980}'..='\u{a9ff}' | '\u{aa00}'..='\u{aadf}');
    is_script && !is_invisible(it)
}

/// Symbols that emoji are made of.
fn is_pictorial(it: char) -> bool {
    matches!(it, '\u{2190}'..='\u{2bff}' | '\u{fe0f}' | '\u{1f000}'..='\u{1faff}')
}

/// A log that takes one event at a time, each a line.
pub(crate) struct LogLines<W> {
    pub(crate) log: W,
    pub(crate) place: Place,
}

impl<W: Write> Write for LogLines<W> {
    /// Takes all of `event`: `tracing_subscriber` writes each as a whole.
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(event);
        let (line, end) = text.strip_suffix('\n').map_or((&*text, ""), |line| (line, "\n"));
        // A line break within an event comes from untrusted text.
        let line = visible(line, self.place);
        let line = if line.contains('\n') { line.replace('\n', "\\n").into() } else { line };
        self.log.write_all(format!("{line}{end}").as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.log.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invisible_characters_are_escaped() {
        for (text, expected) in [
            ("fdp\u{202e}txt", "fdp\\u{202e}txt"),
            ("a\u{2066}b\u{2069}", "a\\u{2066}b\\u{2069}"),
            ("\u{200e}\u{200f}\u{61c}", "\\u{200e}\\u{200f}\\u{61c}"),
            ("one\u{2028}two\u{2029}three\u{85}four", "one\\u{2028}two\\u{2029}three\\u{85}four"),
            ("a\nb\r\tc\x1b[31m\x7f\u{9b}", "a\\u{a}b\\u{d}\\u{9}c\\u{1b}[31m\\u{7f}\\u{9b}"),
            (
                "ad\u{200b}min ad\u{200c}min ad\u{200d}min",
                "ad\\u{200b}min ad\\u{200c}min ad\\u{200d}min",
            ),
            ("ad\u{2060}min\u{feff}\u{ad}\u{3164}", "ad\\u{2060}min\\u{feff}\\u{ad}\\u{3164}"),
            ("ann\u{fe0f}\u{e0041}\u{e0100}", "ann\\u{fe0f}\\u{e0041}\\u{e0100}"),
            // One joiner shapes a letter; a row of them only hides.
            ("\u{645}\u{200c}\u{200c}", "\u{645}\u{200c}\\u{200c}"),
        ] {
            assert_eq!(visible(text, Place::Line), expected);
        }
    }

    #[test]
    fn ordinary_text_of_every_language_stays_as_it_is() {
        for text in [
            "new disk on Monday",
            "Wartung: Schrank über Größe ß, coût élevé, Příliš žluťoučký kůň",
            "Плановые работы, Συντήρηση, სარემონტო, Նորոգում",
            "תחזוקה מתוכננת",
            "صيانة مجدولة",
            "دیسک را عوض می\u{200c}کنم",
            "ه\u{200d}.ق",
            "रखरखाव क्\u{200d}ष",
            "പാല്\u{200d}",
            "ක්\u{200d}රියා",
            "রক্ষণাবেক্ষণ",
            "பராமரிப்பு",
            "បច្ចេកវិទ្យា\u{200b}ព័ត៌មាន",
            "บำรุงรักษา\u{200b}ตาม",
            "ပြုပြင်\u{200b}ထိန်း",
            "བཟོ་བཅོས།",
            "计划维护",
            "定期メンテナンス 葛\u{e0100}城",
            "정기 점검",
            "Bảo trì theo kế hoạch",
            "done ✅ ❤\u{fe0f} 1\u{fe0f}\u{20e3} 👩\u{200d}💻 🏳\u{fe0f}\u{200d}🌈 👍🏽",
            "e\u{301}",
            "ᠮᠣᠩᠭᠣᠯ\u{180b}",
        ] {
            for place in [Place::Line, Place::Lines, Place::Json] {
                assert!(
                    matches!(visible(text, place), Cow::Borrowed(_)),
                    "{}",
                    visible(text, place)
                );
            }
        }
    }

    #[test]
    fn json_means_the_same_and_shows_everything() {
        let reason = "a\u{202e}b\u{85}\u{7f}\u{e0041}\nc";
        let text = serde_json::to_string(reason).expect("a string") + "\n";
        let printed = visible(&text, Place::Json);
        assert_eq!(printed, "\"a\\u202eb\\u0085\\u007f\\udb40\\udc41\\nc\"\n");
        assert_eq!(serde_json::from_str::<String>(&printed).expect("JSON still"), reason);
    }

    #[test]
    fn only_line_breaks_and_colours_pass() {
        let ours = "\x1b[32mhealthy\x1b[0m\nnodes\n";
        assert_eq!(visible(ours, Place::Lines), ours);
        assert_eq!(
            visible("\x1b]0;title\x07\x1b[2J", Place::Lines),
            "\\u{1b}]0;title\\u{7}\\u{1b}[2J"
        );
    }

    #[test]
    fn an_event_of_the_log_is_one_line() {
        let written = |place, event: &str| {
            let mut lines = LogLines { log: Vec::new(), place };
            lines.write_all(event.as_bytes()).expect("memory takes it");
            String::from_utf8(lines.log).expect("text")
        };
        let event = "INFO cordoned reason=x\nERROR\u{2028}fake\u{202e}\n";
        assert_eq!(
            written(Place::Lines, event),
            "INFO cordoned reason=x\\nERROR\\u{2028}fake\\u{202e}\n"
        );
        assert_eq!(written(Place::Json, "{\"a\":\"\u{202e}\"}\n"), "{\"a\":\"\\u202e\"}\n");
    }
}
