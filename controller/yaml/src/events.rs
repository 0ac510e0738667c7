//! The library's parser, with its limits.

use serde_saphyr::granit_parser::{self, Parser, StrInput};

/// Depth of lists and maps. A valid file has seven levels outside of `apps`.
pub(crate) const MAX_LEVELS: usize = 32;

pub(crate) fn parser(text: &str) -> Parser<'_, StrInput<'_>> {
    let options = granit_parser::options! {
        flow_nesting_limit: MAX_LEVELS,
        block_nesting_limit: MAX_LEVELS,
    };
    Parser::new_from_str_with_options(text, options)
}
