//! The fuzz targets, which ordinary tests share.

#[path = "../../../controller/transport/src/memory/cost.rs"]
pub mod cost;
mod frames;
#[path = "../../../controller/server/src/operations/file/range_syntax.rs"]
mod range_syntax;
#[path = "../../tests/fuzz/mod.rs"]
mod targets;

pub use frames::frames;

/// Checks what holds for any bytes read as one message.
pub fn decode(input: &[u8]) {
    targets::decode(input);
}

/// Checks that what is read can be written, and read as the same.
pub fn roundtrip(input: &[u8]) {
    targets::roundtrip(input);
}

/// Checks that a channel keeps its promises, whatever a switch says.
pub fn channel(input: &[u8]) {
    targets::channel(input);
}

/// Checks that a stream gives the same messages however it arrives.
pub fn framing(input: &[u8]) {
    targets::framing(input);
}

/// Checks that any text is read as a flow, a group or a meter, or blamed, and that what is read prints as the same.
pub fn ofctl(input: &[u8]) {
    targets::ofctl(input);
}

/// Checks that any text sets the VLANs of a port, or is blamed, and that what is read prints as the same.
pub fn ports(input: &[u8]) {
    let set =
        std::str::from_utf8(input).ok().and_then(|text| text.parse::<network::PortVlans>().ok());
    if let Some(set) = set {
        assert_eq!(set.to_string().parse(), Ok(set));
    }
}

/// Checks that a list of rules, a line each, is refused or can be examined.
pub fn rules(input: &[u8]) {
    use network::rules::{Rule, RuleList, Sets, Verdict};
    let text = String::from_utf8_lossy(input);
    let verdicts = [Verdict::Deny, Verdict::Allow, Verdict::AllowStateful].into_iter().cycle();
    let rules =
        text.lines().zip(verdicts).map(|(text, verdict)| Rule { verdict, text: text.to_owned() });
    let list = RuleList { rules: rules.collect(), denies_by_default: true };
    let sets =
        Sets::from([("red".to_owned(), vec!["10.0.0.0/8".to_owned(), "fd00::1".to_owned()])]);
    if let Ok(parsed) = list.parse(&sets) {
        parsed.warnings(list.rules.len());
    }
}

/// Checks that a file within the limits of `baton apply` is read, or refused, in little time and memory. Also reads it as a range.
pub fn files(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    drop(baton_yaml::parse(&text));
    drop(range_syntax::check_spaces(&text));
    let (ports, others) = range_syntax::split_ports(&text);
    assert!(ports.concat().len() + others.concat().len() <= text.len());
    if let Some([first, last]) = range_syntax::address_range(&text) {
        assert_eq!(range_syntax::address_range(&format!("{first}-{last}")), Some([first, last]));
    }
}

/// Checks that each estimate of memory is in proportion to its input, and that readable JSON is never too deep.
pub fn costs(input: &[u8]) {
    let allowed = input.len() * cost::BYTE..=input.len() * cost::YAML_VALUE;
    for estimate in [cost::of_yaml, cost::of_json, cost::of_protobuf] {
        assert!(allowed.contains(&estimate(input)));
    }
    #[cfg(feature = "serde")]
    if cost::check_depth("body", &String::from_utf8_lossy(input)).is_err() {
        assert!(serde_json::from_slice::<serde_json::Value>(input).is_err());
    }
}
