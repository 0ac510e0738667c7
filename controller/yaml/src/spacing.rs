//! Two habits that YAML 1.2 forbids and libyaml and its users accept: a line within brackets that is indented by a tab, and a comment
//! right after a bracket, a comma or a quote.

use crate::events::parser;
use serde_saphyr::granit_parser::{ErrorKind, Event, ScalarStyle, ScanError, StructureStyle};

/// Returns the text with spaces at those places, if `error` is about one, and if the parser confirms that the spaces change no scalar
/// and indent no block.
pub(crate) fn added(text: &str, error: &ScanError) -> Option<String> {
    use ErrorKind::{
        CommentNotSeparated, TabInBlockIndentation, TabInIndentation, TabInPlainScalar,
    };
    if !matches!(
        error.kind(),
        CommentNotSeparated | TabInBlockIndentation | TabInIndentation | TabInPlainScalar
    ) {
        return None;
    }
    let (mut spaced, mut tabs, mut comments) = (String::new(), Vec::new(), Vec::new());
    for line in text.split_inclusive('\n') {
        let content = line.trim_start_matches([' ', '\t']);
        let indentation = &line[..line.len() - content.len()];
        let has_token = !content.starts_with(['#', '\r', '\n']) && !content.is_empty();
        tabs.extend((has_token && indentation.contains('\t')).then_some(spaced.len()));
        spaced += &if has_token { " ".repeat(indentation.len()) } else { indentation.to_owned() };
        for character in content.chars() {
            if character == '#' && spaced.ends_with(['[', ']', '{', '}', ',', '"', '\'']) {
                comments.push(spaced.len());
                spaced.push(' ');
            }
            spaced.push(character);
        }
    }
    let (mut tabs, mut comments) = (tabs.into_iter().peekable(), comments.into_iter().peekable());
    let mut brackets = 0_usize;
    for (event, span) in parser(&spaced).map_while(Result::ok) {
        let Some(bytes) = span.byte_range() else { continue };
        while tabs.next_if(|at| *at < bytes.end).is_some() {
            if brackets == 0 {
                return None;
            }
        }
        match event {
            Event::Scalar { style, .. } if !bytes.is_empty() => {
                // A space would end a plain scalar, and make its rest a comment.
                let end = bytes.end + usize::from(matches!(style, ScalarStyle::Plain { .. }));
                while let Some(at) = comments.next_if(|at| *at < end) {
                    if at >= bytes.start {
                        return None;
                    }
                }
            }
            Event::SequenceStart { style, .. } | Event::MappingStart { style, .. } => {
                brackets += usize::from(brackets > 0 || matches!(style, StructureStyle::Flow));
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                brackets = brackets.saturating_sub(1);
            }
            _ => {}
        }
    }
    Some(spaced)
}
