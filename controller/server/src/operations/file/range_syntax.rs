//! Finds ranges in the texts of a file.

use std::net::IpAddr;

/// Returns the values of the first key `port`, and the other items.
pub(super) fn split_ports(text: &str) -> (Vec<&str>, Vec<&str>) {
    let mut items: Vec<_> = text.split([',', ' ', '\t']).filter(|item| !item.is_empty()).collect();
    let is_port = |item: &&str| item.get(..5).is_some_and(|key| key.eq_ignore_ascii_case("port="));
    let Some(first) = items.iter().position(is_port) else { return (Vec::new(), items) };
    items[first] = &items[first]["port=".len()..];
    let is_number = |item: &&&str| item.starts_with(|letter: char| letter.is_ascii_digit());
    let more = items[first + 1..].iter().take_while(is_number).count();
    (items.drain(first..=first + more).collect(), items)
}

/// Refuses a number after a mere space. It would continue a list, so that `80 80` admits port 80 in place of 8080.
pub(super) fn check_spaces(text: &str) -> Result<(), String> {
    let words = || text.split_whitespace();
    let is_split = |(first, second): &(&str, &str)| {
        !first.ends_with([',', '|']) && second.starts_with(|letter: char| letter.is_ascii_digit())
    };
    match words().zip(words().skip(1)).find(is_split) {
        Some((first, second)) => Err(format!(
            "\"{first:.80} {second:.80}\" has a space within a value; remove it, or separate two values by a comma"
        )),
        None => Ok(()),
    }
}

/// Reads `10.0.0.5-10.0.0.20`, or `10.0.0.5-20`.
///
/// A range has no spaces, because YAML joins two items of a list into `A - B` if the second is indented too far.
pub(super) fn address_range(word: &str) -> Option<[IpAddr; 2]> {
    let (first, last) = word.split_once('-')?;
    let in_full = || format!("{}{last}", &first[..=first.rfind(['.', ':'])?]).parse().ok();
    Some([first.parse().ok()?, last.parse().ok().or_else(in_full)?])
}
