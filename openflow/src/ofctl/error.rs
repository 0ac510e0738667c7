use std::fmt;
use std::ops::Range;

/// Why a text is not a flow, a group, a meter or a match.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ParseError {
    /// Where the wrong part stands in the text, in bytes; empty where something is missing.
    pub span: Range<usize>,
    /// The wrong part, cut if it is long.
    pub part: String,
    /// What is wrong with it.
    pub reason: Reason,
}

/// What is wrong with a part of a text, and what would be right.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum Reason {
    /// Nothing has this name.
    #[error("unknown {what}{}", guess(nearest))]
    Unknown {
        /// What was looked for, such as `action`.
        what: &'static str,
        /// The known name that is most like it.
        nearest: Option<&'static str>,
    },
    /// It is known, but means nothing in this place.
    #[error("does not belong here")]
    Misplaced,
    /// It was said before.
    #[error("said twice")]
    Twice,
    /// Something else belongs here.
    #[error("expected {0}")]
    Expected(&'static str),
    /// A number is not in its range.
    #[error("expected a number from {min} to {max}")]
    Range {
        /// The lowest.
        min: u64,
        /// The highest.
        max: u64,
    },
    /// A value has more bits than its field.
    #[error("the value does not fit into {bits} bits")]
    TooWide {
        /// How many bits the field has.
        bits: u16,
    },
    /// A field has no bit with this number.
    #[error("the field has the bits 0 to {last}")]
    NoSuchBit {
        /// Its highest bit.
        last: u16,
    },
    /// The field can be matched as a whole only.
    #[error("this field takes no mask")]
    Mask,
    /// No action can write the field.
    #[error("this field is read-only")]
    ReadOnly,
    /// A packet has the field only if it is of some kind, which the match must ask for.
    #[error("needs {0} in the match")]
    Needs(&'static str),
    /// Two things that exclude each other.
    #[error("not allowed with {0}")]
    Conflict(&'static str),
    /// Instructions have one order.
    #[error("must stand before {0}")]
    Order(&'static str),
    /// Actions stand in actions too deeply.
    #[error("actions may stand within each other {0} times at most")]
    Depth(u8),
}

impl ParseError {
    pub(super) fn new(start: usize, part: &str, reason: Reason) -> Self {
        let mut short = part.to_owned();
        if part.len() > LONGEST_PART {
            short.truncate(part.floor_char_boundary(LONGEST_PART));
            short.push('…');
        }
        ParseError { span: start..start + part.len(), part: short, reason }
    }

    /// Returns two lines: the text that was read, cut if it is long, and marks under its wrong part.
    ///
    /// ```
    /// let text = "tcp,tp_dts=23,actions=drop";
    /// let error = openflow::ofctl::parse_flow(text, &()).unwrap_err();
    /// assert_eq!(error.marked(text), "tcp,tp_dts=23,actions=drop\n    ^^^^^^");
    /// ```
    pub fn marked(&self, text: &str) -> String {
        let end = text.floor_char_boundary(self.span.end);
        let start = text.floor_char_boundary(self.span.start.min(end));
        let end = end.min(text.floor_char_boundary(start + LONGEST_PART));
        let from = text.ceil_char_boundary(start.saturating_sub(CONTEXT));
        let to = text.floor_char_boundary(end + CONTEXT);
        // Each character must take one column.
        let column = |it: char| match it {
            ' '..='~' => it,
            '\t' | '\r' | '\n' => ' ',
            _ => '?',
        };
        let [before, wrong, behind] = [from..start, start..end, end..to]
            .map(|part| text[part].chars().map(column).collect::<String>());
        let [head, tail] =
            [from > 0, to < text.len()].map(|is_cut| if is_cut { "..." } else { "" });
        let (indent, marks) =
            (" ".repeat(head.len() + before.len()), "^".repeat(wrong.len().max(1)));
        format!("{head}{before}{wrong}{behind}{tail}\n{indent}{marks}")
    }
}

impl fmt::Display for ParseError {
    /// Prints `tcp_dts: unknown field; did you mean tcp_dst?`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.part.as_str() {
            "" => write!(f, "at byte {}: {}", self.span.start, self.reason),
            part => write!(f, "{part}: {}", self.reason),
        }
    }
}

impl std::error::Error for ParseError {}

impl Reason {
    /// Returns that a name is unknown, with the name most like it among those that are known; it may be one of
    /// them that does not belong where it stands.
    pub(super) fn unknown(
        what: &'static str,
        written: &str,
        known: impl IntoIterator<Item = &'static str>,
    ) -> Self {
        // Ryu and the specification have other names for these fields.
        let name = written
            .to_ascii_lowercase()
            .replace("ipv4_", "ip_")
            .replace("icmpv4_", "icmp_")
            .replace("ipv6_nd_", "nd_");
        let letters = letters_of(&name);
        let likely = |known: &'static str| {
            let bound = 1 + name.len().min(known.len()) / 4;
            // Every name of a port comes here. Each letter that only one of the two has takes an edit.
            if name.len().abs_diff(known.len()) > bound
                || (letters & !letters_of(known)).count_ones() as usize > bound
                || (letters_of(known) & !letters).count_ones() as usize > bound
            {
                return None;
            }
            let edits = edits(name.as_bytes(), known.to_ascii_lowercase().as_bytes(), bound)?;
            Some((edits, known))
        };
        let nearest = known.into_iter().filter_map(likely).min_by_key(|(edits, _)| *edits);
        match nearest.map(|(_, known)| known) {
            Some(nearest) if nearest == written => Reason::Misplaced,
            nearest => Reason::Unknown { what, nearest },
        }
    }
}

/// Returns a bit for each different letter, in any case.
fn letters_of(name: &str) -> u128 {
    name.bytes().fold(0, |letters, byte| letters | 1 << (byte.to_ascii_lowercase() % 128))
}

fn guess(nearest: &Option<&'static str>) -> String {
    nearest.map_or_else(String::new, |name| format!("; did you mean {name}?"))
}

/// Returns how many letters must be changed, added or removed to make one of the other, if `bound` at
/// most; to swap two neighbours counts as one.
fn edits(one: &[u8], other: &[u8], bound: usize) -> Option<usize> {
    let mut before: Vec<usize> = Vec::new();
    let mut row: Vec<usize> = (0..=other.len()).collect();
    for (i, &a) in one.iter().enumerate() {
        let mut next = vec![i + 1];
        for (j, &b) in other.iter().enumerate() {
            let mut least = (row[j] + usize::from(a != b)).min(row[j + 1] + 1).min(next[j] + 1);
            if i > 0 && j > 0 && a == other[j - 1] && b == one[i - 1] {
                least = least.min(before[j - 1] + 1);
            }
            next.push(least);
        }
        before = std::mem::replace(&mut row, next);
    }
    row.last().copied().filter(|&edits| edits <= bound)
}

/// How much of a wrong part an error repeats, in bytes.
const LONGEST_PART: usize = 80;
/// How much of the text is shown on each side of a marked part, in bytes.
const CONTEXT: usize = 60;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_is_answered_with_the_nearest_name() {
        let known = ["tcp_src", "tcp_dst", "udp_dst", "ipv6_src", "ip_src"];
        let nearest = |name| match Reason::unknown("field", name, known) {
            Reason::Unknown { nearest, .. } => nearest,
            _ => None,
        };
        assert_eq!(nearest("tcp_dts"), Some("tcp_dst"));
        assert_eq!(nearest("TCP_DST"), Some("tcp_dst"));
        assert_eq!(nearest("tcpsrc"), Some("tcp_src"));
        assert_eq!(nearest("ipv4_src"), Some("ip_src"));
        assert_eq!(nearest("colour"), None);
    }

    #[test]
    fn an_error_says_which_part_and_why() {
        let reason = Reason::unknown("field", "tcp_dts", ["tcp_dst"]);
        let error = ParseError::new(3, "tcp_dts", reason);
        assert_eq!(error.to_string(), "tcp_dts: unknown field; did you mean tcp_dst?");
        assert_eq!(error.span, 3..10);
        let long = ParseError::new(0, &"ä".repeat(500), Reason::Mask);
        assert!(long.part.len() < 100 && long.span == (0..1000));
    }
}
