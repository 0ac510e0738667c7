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
        let marked = error.marked(text);
        let (line, marks) = marked.split_once('\n').unwrap();
        let above: String =
            line.chars().zip(marks.chars()).filter(|it| it.1 == '^').map(|it| it.0).collect();
        assert!(above == error.part || error.part.is_empty(), "{marked}");
        if error.to_string() != expected.trim_start() {
            wrong.push(format!("{text}\n    {error}"));
        }
    }
    assert!(wrong.is_empty(), "other answers than expected:\n{}", wrong.join("\n"));
}

#[test]
fn a_long_text_is_cut_around_the_marked_part() {
    let outputs = "output:1,\t".repeat(1_000);
    let text = format!("actions={outputs}öutput:2,{outputs}");
    let marked = ofctl::parse_flow(&text, &()).unwrap_err().marked(&text);
    let (line, marks) = marked.split_once('\n').unwrap();
    assert!(line.len() < 200 && line.starts_with("...") && line.ends_with("..."), "{line}");
    assert_eq!(&line[marks.find('^').unwrap()..marks.len()], "?utput");
}
