//! What a wrong text is answered with.

use openflow::ofctl;

use super::lines;

/// `errors.txt` has a wrong flow and the answer to it, in turn.
#[test]
fn every_error_names_the_part_and_what_would_be_right() {
    let mut lines = lines(include_str!("../../ofctl/errors.txt"));
    let mut wrong = vec![];
    while let (Some(text), Some(expected)) = (lines.next(), lines.next()) {
        let error = ofctl::parse_flow(text, &()).expect_err(text);
        assert!(text.get(error.span.clone()).is_some(), "{text}: {:?}", error.span);
        if error.to_string() != expected.trim_start() {
            wrong.push(format!("{text}\n    {error}"));
        }
    }
    assert!(wrong.is_empty(), "other answers than expected:\n{}", wrong.join("\n"));
}
