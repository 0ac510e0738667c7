//! Every list of every message with every bad length, as in CVE-2024-34483 to 34489: a length of
//! zero must end the message, and not the controller.

mod multipart;
mod nicira;
mod version_1_0;
mod version_1_5;

use std::time::Duration;

use bytes::Bytes;
use openflow::{ErrorCode, Frame, Structure};

use crate::refusals::assert_refused;
use crate::{hex, stamped};

/// A list whose elements have a length field.
pub(crate) struct List {
    pub(crate) name: &'static str,
    /// What stands before the list.
    head: &'static str,
    /// One valid element.
    element: &'static str,
    /// What stands after the list.
    tail: &'static str,
    /// Where in the element its length stands, and how many bytes that takes.
    length_at: usize,
    length_width: usize,
    /// The shortest that such an element can say it is.
    minimum: usize,
    /// Whether lengths are multiples of 8.
    aligned: bool,
    /// Where the length fields of the head stand that cover the list, and what else each covers.
    covers: &'static [(usize, usize)],
    code: ErrorCode,
}

/// What the lists have in common that do not say otherwise.
const BASE: List = List {
    name: "",
    head: "",
    element: "",
    tail: "",
    length_at: 2,
    length_width: 2,
    minimum: 4,
    aligned: false,
    covers: &[],
    code: ErrorCode::BAD_REQUEST_LENGTH,
};

const ENTRIES: List = List { length_at: 0, ..BASE };
const PROPERTIES: List = List { code: ErrorCode::BAD_PROPERTY_LENGTH, ..BASE };
const ACTIONS: List =
    List { minimum: 8, aligned: true, code: ErrorCode::BAD_ACTION_LENGTH, ..BASE };
const INSTRUCTIONS: List =
    List { minimum: 8, aligned: true, code: ErrorCode::BAD_INSTRUCTION_LENGTH, ..BASE };
const BUCKETS: List =
    List { length_at: 0, aligned: true, code: ErrorCode::GROUP_MOD_BUCKET, ..BASE };
const FIELDS: List =
    List { length_at: 3, length_width: 1, code: ErrorCode::BAD_MATCH_LENGTH, ..BASE };

pub(crate) fn lists() -> impl Iterator<Item = &'static List> {
    [LISTS, multipart::LISTS, nicira::LISTS, version_1_0::LISTS, version_1_5::LISTS]
        .into_iter()
        .flatten()
}

const LISTS: &[List] = &[
    List {
        name: "hello elements",
        head: "05 00 0000 00000007",
        element: "0001 0008 00000030",
        ..BASE
    },
    List {
        name: "actions of a packet-out",
        head: "04 0d 0000 00000007 ffffffff fffffffd 0000 000000000000",
        element: "0000 0010 00000001 ffff 000000000000",
        minimum: 16,
        covers: &[(16, 0)],
        ..ACTIONS
    },
    List {
        name: "actions of an instruction",
        head: "04 0e 0000 00000007 0000000000000000 0000000000000000 00 00 0000 0000 0000
            ffffffff ffffffff ffffffff 0000 0000 0001 0004 00000000 0004 0000 00000000",
        element: "0012 0008 00000000",
        covers: &[(58, 8)],
        ..ACTIONS
    },
    List {
        name: "instructions of a flow-mod",
        head: "04 0e 0000 00000007 0000000000000000 0000000000000000 00 00 0000 0000 0000
            ffffffff ffffffff ffffffff 0000 0000 0001 0004 00000000",
        element: "0006 0008 00000001",
        ..INSTRUCTIONS
    },
    List {
        name: "the match of a flow-mod",
        head: "04 0e 0000 00000007 0000000000000000 0000000000000000 00 00 0000 0000 0000
            ffffffff ffffffff ffffffff 0000 0000",
        element: "0001 0008 8000c800",
        code: ErrorCode::BAD_MATCH_LENGTH,
        ..BASE
    },
    List {
        name: "OXM fields",
        head: "04 0e 0000 00000007 0000000000000000 0000000000000000 00 00 0000 0000 0000
            ffffffff ffffffff ffffffff 0000 0000 0001 0000",
        element: "80000004 00000001",
        tail: "00000000",
        covers: &[(50, 4)],
        ..FIELDS
    },
    List {
        name: "entries of flow statistics",
        head: "04 13 0000 00000007 0001 0000 00000000",
        element: "0038 0000 00000000 00000000 0000 0000 0000 0000 00000000
            0000000000000000 0000000000000000 0000000000000000 0001 0004 00000000",
        minimum: 56,
        ..ENTRIES
    },
    List {
        name: "ports of 1.4",
        head: "05 13 0000 00000007 000d 0000 00000000",
        element: "00000001 0028 0000 020000000001 0000 00000000000000000000000000000000
            00000000 00000000",
        length_at: 4,
        minimum: 40,
        ..BASE
    },
    List {
        name: "properties of a port",
        head: "05 0c 0000 00000007 02 00000000000000 00000001 0000 0000 020000000001 0000
            00000000000000000000000000000000 00000000 00000000",
        element: "0000 0020 00000000 00000000 00000000 00000000 00000000 00000000 00000000",
        minimum: 32,
        covers: &[(20, 40)],
        ..PROPERTIES
    },
    List {
        name: "properties of async",
        head: "05 1c 0000 00000007",
        element: "0000 0008 00000001",
        minimum: 8,
        ..PROPERTIES
    },
    List {
        name: "properties of role-status",
        head: "05 1e 0000 00000007 00000003 00 000000 0000000000000006",
        element: "00ff 0008 00000001",
        ..PROPERTIES
    },
    List {
        name: "properties of role-status in 1.3",
        head: "04 04 0000 00000007 4f4e4600 00000777 00000003 00 000000 0000000000000006",
        element: "00ff 0008 00000001",
        ..PROPERTIES
    },
    List {
        name: "buckets",
        head: "04 0f 0000 00000007 0000 00 00 00000004",
        element: "0010 0000 ffffffff ffffffff 00000000",
        minimum: 16,
        ..BUCKETS
    },
    List {
        name: "actions of a bucket",
        head: "04 0f 0000 00000007 0000 00 00 00000004 0000 0000 ffffffff ffffffff 00000000",
        element: "0012 0008 00000000",
        covers: &[(16, 16)],
        ..ACTIONS
    },
    List {
        name: "bands",
        head: "04 1d 0000 00000007 0000 0001 00000005",
        element: "0001 0010 000003e8 00000000 00000000",
        minimum: 16,
        ..BASE
    },
    List {
        name: "bands of an experimenter",
        head: "04 1d 0000 00000007 0000 0001 00000005",
        element: "ffff 0010 00000001 00000002 00000003",
        minimum: 16,
        ..BASE
    },
    List {
        name: "optical properties of a port",
        head: "05 0c 0000 00000007 02 00000000000000 00000001 0000 0000 020000000001 0000
            00000000000000000000000000000000 00000000 00000000",
        element: "0001 0028 00000000 00000000 00000000 00000000 00000000 00000000 00000000
            00000000 0000 0000",
        minimum: 40,
        covers: &[(20, 40)],
        ..PROPERTIES
    },
    List {
        name: "properties of a port-mod",
        head: "05 10 0000 00000007 00000003 00000000 020000000001 0000 00000000 00000000",
        element: "0000 0008 00000020",
        minimum: 8,
        ..PROPERTIES
    },
    List {
        name: "optical properties of a port-mod",
        head: "05 10 0000 00000007 00000003 00000000 020000000001 0000 00000000 00000000",
        element: "0001 0018 00000000 00000000 00000000 00000000 00000000",
        minimum: 24,
        ..PROPERTIES
    },
    List {
        name: "evictions of a table-mod",
        head: "05 11 0000 00000007 00 000000 00000000",
        element: "0002 0008 00000001",
        minimum: 8,
        ..PROPERTIES
    },
    List {
        name: "vacancies of a table-mod",
        head: "05 11 0000 00000007 00 000000 00000000",
        element: "0003 0008 14 50 00 00",
        minimum: 8,
        ..PROPERTIES
    },
    List {
        name: "the table of a table-status",
        head: "05 1f 0000 00000007 03 00000000000000",
        element: "0008 05 00 00000000",
        minimum: 8,
        ..ENTRIES
    },
    List {
        name: "properties of a table-status",
        head: "05 1f 0000 00000007 03 00000000000000 0000 05 00 00000000",
        element: "0003 0008 14 50 13 00",
        minimum: 8,
        covers: &[(16, 8)],
        ..PROPERTIES
    },
    List {
        name: "queues",
        head: "04 17 0000 00000007 00000001 00000000",
        element: "00000003 00000001 0010 000000000000",
        length_at: 8,
        minimum: 16,
        ..BASE
    },
    List {
        name: "properties of a queue",
        head: "04 17 0000 00000007 00000001 00000000 00000003 00000001 0000 000000000000",
        element: "0001 0010 00000000 01f4 000000000000",
        minimum: 16,
        covers: &[(24, 16)],
        ..BASE
    },
    List {
        name: "properties of a queue that nobody knows",
        head: "04 17 0000 00000007 00000001 00000000 00000003 00000001 0000 000000000000",
        element: "00ff 0008 00000000",
        minimum: 8,
        covers: &[(24, 16)],
        ..BASE
    },
    List {
        name: "properties of a bundle-control",
        head: "05 21 0000 00000007 00000009 0000 0001",
        element: "ffff 000c 00000001 00000002 00000000",
        minimum: 12,
        ..PROPERTIES
    },
    List {
        name: "properties of a bundle-control in 1.3",
        head: "04 04 0000 00000007 4f4e4600 000008fc 00000009 0000 0001",
        element: "ffff 000c 00000001 00000002 00000000",
        minimum: 12,
        ..PROPERTIES
    },
    List {
        name: "the message of a bundle-add",
        head: "05 22 0000 00000007 00000009 0000 0001",
        element: "05 0f 0010 00000007 0002 00 00 fffffffc",
        minimum: 16,
        code: ErrorCode::BUNDLE_MESSAGE_LENGTH,
        ..BASE
    },
    List {
        name: "properties of a bundle-add",
        head: "05 22 0000 00000007 00000009 0000 0001 05 0f 0010 00000007 0002 00 00 fffffffc",
        element: "ffff 000c 00000001 00000002 00000000",
        minimum: 12,
        ..PROPERTIES
    },
    List {
        name: "buckets of a group-mod in a bundle",
        head: "05 22 0000 00000007 00000009 0000 0001 05 0f 0000 00000007 0000 00 00 00000004",
        element: "0010 0000 ffffffff ffffffff 00000000",
        minimum: 16,
        covers: &[(18, 16)],
        ..BUCKETS
    },
    List {
        name: "the message of a requestforward",
        head: "05 20 0000 00000007",
        element: "05 1d 0010 00000063 0002 0000 00000004",
        minimum: 16,
        ..BASE
    },
];

impl List {
    /// Returns the message with the list holding `element` this many times.
    pub(crate) fn message(&self, times: usize) -> Bytes {
        self.holding(&hex(self.element).repeat(times))
    }

    /// Returns how many elements the longest message has room for.
    pub(crate) fn room(&self) -> usize {
        (usize::from(u16::MAX) - self.holding(&[]).len()) / hex(self.element).len()
    }

    /// Returns the message with these bytes as its list.
    fn holding(&self, elements: &[u8]) -> Bytes {
        let mut message = [&hex(self.head), elements, &hex(self.tail)].concat();
        for &(at, beside) in self.covers {
            let covered = (elements.len() + beside) as u16;
            message[at..at + 2].copy_from_slice(&covered.to_be_bytes());
        }
        stamped(&message)
    }

    /// Returns the element, saying that it has `length`.
    fn saying(&self, length: usize) -> Vec<u8> {
        let mut element = hex(self.element).to_vec();
        let bytes = (length as u16).to_be_bytes();
        element[self.length_at..][..self.length_width]
            .copy_from_slice(&bytes[2 - self.length_width..]);
        element
    }

    fn assert_refused(&self, what: &str, message: &Bytes) {
        let code = match self.code {
            // OpenFlow 1.3 has the codes of properties among those of table features.
            ErrorCode::BAD_PROPERTY_LENGTH if message[0] == 4 => ErrorCode::TABLE_FEATURES_LENGTH,
            code => code,
        };
        assert_refused(&format!("{} {what}", self.name), message, code);
    }
}

#[test]
fn every_list_ends_at_every_bad_length() {
    for list in lists() {
        let valid = Frame::decode(&list.message(1));
        assert!(valid.is_ok(), "{}: {valid:?}", list.name);

        let whole = hex(list.element).len();
        let mut bad: Vec<usize> = (0..list.minimum).chain([whole + 1, whole + 8, 0xffff]).collect();
        if list.aligned {
            bad.extend([list.minimum + 1, list.minimum + 7]);
        }
        for length in bad {
            let message = list.holding(&list.saying(length));
            list.assert_refused(&format!("with length {length}"), &message);
        }
    }
}

/// Nothing follows the element that could be refused in its place.
#[test]
fn an_element_that_ends_early_is_refused() {
    for list in lists().filter(|list| list.length_width == 2) {
        for length in list.length_at + 2..list.minimum {
            let message = list.holding(&list.saying(length)[..length.next_multiple_of(8)]);
            list.assert_refused(&format!("cut to {length} bytes"), &message);
        }
    }
}

#[test]
fn a_list_that_is_said_to_go_beyond_its_message_is_refused() {
    for list in lists() {
        // Only some lists have a length of their own.
        let [(at, 0)] = *list.covers else { continue };
        let mut message = list.message(1).to_vec();
        message[at + 1] += 8;
        list.assert_refused("beyond the message", &message.into());
    }
}

/// Returns the processor time that this thread has used, which other work on the machine does not change.
fn used() -> Duration {
    let used = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    used.try_into().expect("it is not negative")
}

#[test]
fn a_message_full_of_the_smallest_elements_is_read_or_refused_at_once() {
    for list in lists() {
        let full = list.message(list.room());
        let flawed = [hex(list.element).repeat(list.room() - 1), list.saying(0)].concat();
        let flawed = list.holding(&flawed);
        let start = used();
        let _ = Frame::decode(&full);
        let _ = Frame::decode(&flawed);
        assert!(used() - start < Duration::from_secs(1), "{}", list.name);
    }
}

#[test]
fn an_open_list_is_bounded() {
    let element = "0009 0004 00000000";
    let hello = |times: usize| {
        Frame::decode(&stamped(&hex(&format!("05 00 0000 00000007 {}", element.repeat(times)))))
    };
    assert!(hello(256).is_ok());
    let refusal = hello(257).unwrap_err();
    assert!(refusal.to_string().contains("too many"), "{refusal}");
    assert_eq!(refusal.reply().code, ErrorCode::BAD_REQUEST_LENGTH);
    assert!(matches!(
        refusal.error,
        openflow::DecodeError::TooMany { structure: Structure::HelloElement, .. }
    ));
}
