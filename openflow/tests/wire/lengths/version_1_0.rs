//! The lists of OpenFlow 1.0.

use openflow::ErrorCode;

use super::{ACTIONS, BASE, BUCKETS, ENTRIES, List};

pub(super) const LISTS: &[List] = &[
    List {
        name: "actions of a packet-out of 1.0",
        head: "01 0d 0000 00000007 ffffffff fffd 0000",
        element: "0000 0008 0001 ffff",
        covers: &[(14, 0)],
        ..ACTIONS
    },
    List {
        name: "long actions of a packet-out of 1.0",
        head: "01 0d 0000 00000007 ffffffff fffd 0000",
        element: "000b 0010 0002 000000000000 00000003",
        minimum: 16,
        covers: &[(14, 0)],
        ..ACTIONS
    },
    List {
        name: "Nicira's actions for 1.0",
        head: "01 0d 0000 00000007 ffffffff fffd 0000",
        element: "ffff 0010 00002320 0001 0003 00000000",
        covers: &[(14, 0)],
        ..ACTIONS
    },
    List {
        name: "actions of a flow-mod of 1.0",
        head: "01 0e 0000 00000007 003820ff 0000 000000000000 000000000000 0000 00 00 0000 00 00
            0000 00000000 00000000 0000 0000 0000000000000000 0000 0000 0000 0000 ffffffff ffff
            0000",
        element: "0003 0008 00000000",
        ..ACTIONS
    },
    List {
        name: "entries of flow statistics of 1.0",
        head: "01 11 0000 00000007 0001 0000",
        element: "0058 00 00 003820ff 0000 000000000000 000000000000 0000 00 00 0000 00 00 0000
            00000000 00000000 0000 0000 00000000 00000000 0000 0000 0000 000000000000
            0000000000000000 0000000000000000 0000000000000000",
        minimum: 88,
        ..ENTRIES
    },
    List {
        name: "actions of flow statistics of 1.0",
        head: "01 11 0000 00000007 0001 0000
            0000 00 00 003820ff 0000 000000000000 000000000000 0000 00 00 0000 00 00 0000
            00000000 00000000 0000 0000 00000000 00000000 0000 0000 0000 000000000000
            0000000000000000 0000000000000000 0000000000000000",
        element: "0001 0008 0005 0000",
        covers: &[(12, 88)],
        ..ACTIONS
    },
    List {
        name: "queues of 1.0",
        head: "01 15 0000 00000007 0001 000000000000",
        element: "00000003 0008 0000",
        length_at: 4,
        minimum: 8,
        ..BASE
    },
    List {
        name: "properties of a queue of 1.0",
        head: "01 15 0000 00000007 0001 000000000000 00000003 0000 0000",
        element: "0001 0010 00000000 01f4 000000000000",
        minimum: 16,
        covers: &[(20, 8)],
        ..BASE
    },
    List {
        name: "properties of Nicira's packet-in by 1.0",
        head: "01 04 0000 00000007 00002320 0000001e",
        element: "0001 0008 00000040",
        minimum: 8,
        ..BASE
    },
    List {
        name: "entries of Nicira's flow statistics",
        head: "01 11 0000 00000007 ffff 0000 00002320 00000000 00000000",
        element: "0030 00 00 00000000 00000000 0000 0000 0000 0000 0000 0000
            0000000000000000 0000000000000000 0000000000000000",
        minimum: 48,
        ..ENTRIES
    },
    List {
        name: "actions of Nicira's flow statistics",
        head: "01 11 0000 00000007 ffff 0000 00002320 00000000 00000000
            0000 00 00 00000000 00000000 0000 0000 0000 0000 0000 0000
            0000000000000000 0000000000000000 0000000000000000",
        element: "0001 0008 0005 0000",
        covers: &[(24, 48)],
        ..ACTIONS
    },
    List {
        name: "flow updates of 1.0",
        head: "01 11 0000 00000007 ffff 0000 00002320 00000002 00000000",
        element: "0008 0003 00000009",
        minimum: 8,
        ..ENTRIES
    },
    List {
        name: "buckets of 1.0",
        head: "01 04 0000 00000007 00002320 0000001f 0000 00 00 00000004 0000 0000 ffffffff",
        element: "0008 0000 00000000",
        minimum: 8,
        covers: &[(24, 0)],
        code: ErrorCode::BAD_REQUEST_EXPERIMENTER_TYPE,
        ..BUCKETS
    },
];
