"""Requests as people write them, and answers of switches, for `ask_os_ken.py`."""

import struct

MAC = "02:00:00:00:00:01"


def output(port):
    return {"type": "OUTPUT", "port": port}


def to(port, **settings):
    """Returns a flow that sends what it matches out of a port."""
    return {"dpid": 1, **settings, "actions": [output(port)]}


FLOWS = [
    # A hub, a bridge by port, a bridge by address.
    ("1.3", "add", to("FLOOD")),
    ("1.3", "add", to(2, priority=100, match={"in_port": 1})),
    ("1.3", "add", to(1, priority=100, match={"in_port": 2}, table_id=0, cookie=17)),
    ("1.3", "add", to(2, priority=10, match={"in_port": 1, "dl_src": MAC, "dl_dst": "ff:ff:ff:ff:ff:ff"})),
    ("1.3", "add", to(3, match={"eth_dst": "01:00:00:00:00:00/01:00:00:00:00:00"})),
    # Routes: addresses, prefixes, both ways to write a mask.
    ("1.3", "add", to(2, priority=200, match={"dl_type": 2048, "nw_dst": "10.0.0.2"})),
    ("1.3", "add", to(2, priority=200, match={"dl_type": "0x0800", "nw_dst": "10.1.0.0/16"})),
    ("1.3", "add", to(2, match={"eth_type": 2048, "ipv4_src": "10.2.3.4/255.255.255.0", "ipv4_dst": "10.0.0.9/32"})),
    ("1.3", "add", to(2, match={"dl_type": 34525, "ipv6_dst": "2001:db8::2", "ipv6_src": "2001:db8::/32"})),
    ("1.3", "add", to("ALL", match={"dl_type": 2054, "nw_src": "10.0.0.2", "nw_dst": "10.0.0.1", "arp_op": 1})),
    # A firewall: what has no actions is dropped.
    ("1.3", "add", {"dpid": 1, "priority": 300, "match": {"dl_type": 2048, "nw_proto": 6, "tp_dst": 23}, "actions": []}),
    ("1.3", "add", {"dpid": 1, "priority": 300, "match": {"dl_type": 2048, "nw_proto": 17, "tp_src": 53}}),
    ("1.3", "add", to(2, match={"eth_type": 2048, "ip_proto": 6, "tcp_src": 80})),
    ("1.3", "add", to(2, match={"eth_type": 2048, "ip_proto": 1, "icmpv4_type": 8, "icmpv4_code": 0})),
    ("1.3", "add", to(2, match={"eth_type": 2048, "ip_dscp": 46, "ip_ecn": 1, "ip_proto": 132, "sctp_dst": 9})),
    # Flows that expire.
    ("1.3", "add", to(2, idle_timeout=30, hard_timeout=60, flags=1, cookie=1, cookie_mask=1, match={"in_port": 1})),
    # VLANs: an id, the value of the field, any, none.
    ("1.3", "add", to(2, match={"dl_vlan": 100})),
    ("1.3", "add", to(2, match={"dl_vlan": "100", "vlan_pcp": 5})),
    ("1.3", "add", to(2, match={"vlan_vid": "0x1064"})),
    ("1.3", "add", to(2, match={"dl_vlan": "0x1000/0x1000"})),
    ("1.3", "add", to(2, match={"dl_vlan": "0x0000"})),
    (
        "1.3",
        "add",
        {
            "dpid": 1,
            "match": {"in_port": 1},
            "actions": [
                {"type": "PUSH_VLAN", "ethertype": 33024},
                {"type": "SET_FIELD", "field": "vlan_vid", "value": 4196},
                output(2),
            ],
        },
    ),
    ("1.3", "add", {"dpid": 1, "match": {"dl_vlan": 100}, "actions": [{"type": "POP_VLAN"}, output("IN_PORT")]}),
    # Address translation.
    (
        "1.3",
        "add",
        {
            "dpid": 1,
            "match": {"dl_type": 2048, "nw_dst": "10.0.0.100"},
            "actions": [
                {"type": "SET_FIELD", "field": "eth_dst", "value": MAC},
                {"type": "SET_FIELD", "field": "ipv4_dst", "value": "10.0.0.3"},
                {"type": "DEC_NW_TTL"},
                {"type": "SET_QUEUE", "queue_id": 1},
                output(3),
            ],
        },
    ),
    # Several tables, groups, meters, the controller.
    ("1.3", "add", {"dpid": 1, "table_id": 0, "actions": [{"type": "GOTO_TABLE", "table_id": 1}]}),
    (
        "1.3",
        "add",
        {
            "dpid": 1,
            "table_id": 1,
            "match": {"metadata": "0x10/0xf0", "tunnel_id": 7},
            "actions": [
                {"type": "METER", "meter_id": 1},
                {"type": "WRITE_METADATA", "metadata": 1, "metadata_mask": 255},
                {"type": "WRITE_ACTIONS", "actions": [{"type": "POP_VLAN"}, output(2)]},
                {"type": "GOTO_TABLE", "table_id": 2},
            ],
        },
    ),
    ("1.3", "add", {"dpid": 1, "match": {"in_port": 1}, "actions": [{"type": "GROUP", "group_id": 50}]}),
    ("1.3", "add", {"dpid": 1, "actions": [{"type": "OUTPUT", "port": 4294967293, "max_len": 128}]}),
    ("1.3", "add", {"dpid": 1, "actions": [{"type": "CLEAR_ACTIONS"}]}),
    (
        "1.3",
        "add",
        {
            "dpid": 1,
            "match": {"eth_type": 34887, "mpls_label": 16, "mpls_tc": 1, "mpls_bos": 1},
            "actions": [
                {"type": "SET_MPLS_TTL", "mpls_ttl": 64},
                {"type": "DEC_MPLS_TTL"},
                {"type": "COPY_TTL_IN"},
                {"type": "COPY_TTL_OUT"},
                {"type": "POP_MPLS", "ethertype": 2048},
                {"type": "SET_NW_TTL", "nw_ttl": 9},
                {"type": "PUSH_MPLS", "ethertype": 34887},
                {"type": "PUSH_PBB", "ethertype": 35047},
                {"type": "POP_PBB"},
                output("NORMAL"),
            ],
        },
    ),
    # Changes and deletions.
    ("1.3", "modify", to(3, match={"in_port": 1})),
    ("1.3", "modify_strict", to(3, priority=100, match={"in_port": 1})),
    ("1.3", "delete", {"dpid": 1}),
    ("1.3", "delete", {"dpid": 1, "table_id": "ALL", "out_port": 2, "out_group": "ANY"}),
    ("1.3", "delete", {"dpid": 1, "cookie": 17, "cookie_mask": 255, "match": {"in_port": 2}}),
    ("1.3", "delete_strict", {"dpid": 1, "priority": 100, "match": {"in_port": 1}}),
    # OpenFlow 1.0.
    ("1.0", "add", to("FLOOD")),
    ("1.0", "add", to(2, priority=100, match={"in_port": 1}, idle_timeout=30, cookie=9)),
    ("1.0", "add", to(65533, match={"dl_src": MAC, "dl_dst": "ff:ff:ff:ff:ff:ff"})),
    ("1.0", "add", to(2, match={"dl_type": 2048, "nw_dst": "10.0.0.2", "nw_src": "10.1.0.0/16"})),
    ("1.0", "add", to(2, match={"dl_type": 2048, "nw_proto": 6, "tp_src": 1000, "tp_dst": 80, "nw_tos": 32})),
    ("1.0", "add", {"dpid": 1, "match": {"dl_vlan": 100, "dl_vlan_pcp": 3}, "actions": []}),
    (
        "1.0",
        "add",
        {
            "dpid": 1,
            "match": {"in_port": 1},
            "actions": [
                {"type": "SET_VLAN_VID", "vlan_vid": 5},
                {"type": "SET_VLAN_PCP", "vlan_pcp": 3},
                {"type": "STRIP_VLAN"},
                {"type": "SET_DL_SRC", "dl_src": MAC},
                {"type": "SET_DL_DST", "dl_dst": MAC},
                {"type": "SET_NW_SRC", "nw_src": "10.0.0.1"},
                {"type": "SET_NW_DST", "nw_dst": "10.0.0.2"},
                {"type": "SET_NW_TOS", "nw_tos": 32},
                {"type": "SET_TP_SRC", "tp_src": 1000},
                {"type": "SET_TP_DST", "tp_dst": 80},
                {"type": "ENQUEUE", "port": 2, "queue_id": 3},
            ],
        },
    ),
    ("1.0", "modify", to(3, match={"in_port": 1})),
    ("1.0", "delete", {"dpid": 1, "match": {"in_port": 1}, "out_port": 2}),
    ("1.0", "delete_strict", {"dpid": 1, "match": {"in_port": 1}, "priority": 100}),
]

GROUPS = [
    {"dpid": 1, "type": "ALL", "group_id": 1, "buckets": [{"actions": [output(1)]}, {"actions": [output(2)]}]},
    {
        "dpid": 1,
        "type": "SELECT",
        "group_id": 50,
        "buckets": [{"weight": 50, "actions": [output(1)]}, {"weight": 50, "actions": [{"type": "POP_VLAN"}]}],
    },
    {
        "dpid": 1,
        "type": "FF",
        "group_id": 2,
        "buckets": [{"watch_port": 1, "actions": [output(1)]}, {"watch_port": 2, "watch_group": 1, "actions": []}],
    },
    {"dpid": 1, "type": "INDIRECT", "group_id": "3", "buckets": [{"actions": [output("CONTROLLER")]}]},
]

METERS = [
    {"dpid": 1, "flags": "KBPS", "meter_id": 1, "bands": [{"type": "DROP", "rate": 1000}]},
    {
        "dpid": 1,
        "flags": ["PKTPS", "BURST", "STATS"],
        "meter_id": 2,
        "bands": [{"type": "DSCP_REMARK", "rate": 100, "burst_size": 10, "prec_level": 1}],
    },
]

FILTERS = [
    ("1.3", {}),
    ("1.3", {"table_id": 0, "out_port": 2, "match": {"in_port": 1}}),
    ("1.3", {"table_id": "ALL", "out_group": 50, "match": {"dl_type": 2048, "nw_dst": "10.0.0.0/8"}}),
    ("1.0", {"match": {"dl_dst": MAC}, "out_port": 2}),
]

DESC = struct.pack("!256s256s256s32s256s", b"Nicira, Inc.", b"Open vSwitch", b"3.1.0", b"None", b"s1")
PORT = struct.pack("!I4x6s2x16sIIIIIIII", 1, b"\x02\0\0\0\0\x01", b"s1-eth1", 0, 4, 0x840, 0, 0, 0, 10000000, 0)
LOCAL = struct.pack("!I4x6s2x16sIIIIIIII", 0xFFFFFFFE, b"\x02\0\0\0\0\x02", b"s1", 1, 1, 0, 0, 0, 0, 0, 0)
BUCKET = struct.pack("!HHII4xHHIH6x", 32, 50, 0xFFFFFFFF, 0xFFFFFFFF, 0, 16, 2, 0xFFE5)
TABLE = struct.pack("!H B5x32sQQII", 64 + 8 + 8 + 8 + 16 + 8, 1, b"main", 0xFF, 0xF, 0, 1000000)
PROPERTIES = [
    struct.pack("!HHHH", 0, 8, 1, 4),
    struct.pack("!HHBBxx", 2, 6, 2, 3),
    struct.pack("!HHHH", 6, 8, 0, 4),
    struct.pack("!HHIIxxxx", 8, 12, 0x80000004, 0x8000070C),
    struct.pack("!HHI", 14, 8, 0x80000C02),
]

# What os-ken calls it, the type of the multipart message, and its body.
ANSWERS = [
    ("1.3", "get_desc_stats", 0, DESC),
    ("1.3", "get_table_stats", 3, struct.pack("!B3xIQQ", 0, 2, 30, 20) + struct.pack("!B3xIQQ", 254, 0, 0, 0)),
    ("1.3", "get_port_stats", 4, struct.pack("!I4x12QII", 1, *range(2, 14), 5, 6)),
    ("1.3", "get_port_stats", 4, struct.pack("!I4x12QII", 0xFFFFFFFE, *12 * [2**64 - 1], 5, 6)),
    ("1.3", "get_queue_stats", 5, struct.pack("!IIQQQII", 1, 2, 3, 4, 5, 6, 7)),
    ("1.3", "get_group_stats", 6, struct.pack("!H2xII4xQQIIQQ", 56, 50, 1, 2, 3, 4, 5, 6, 7)),
    ("1.3", "get_group_desc", 7, struct.pack("!HBxI", 40, 1, 50) + BUCKET),
    ("1.3", "get_group_features", 8, struct.pack("!II4I4I", 0xF, 5, 1, 2, 3, 4, 0x7E19801, 1, 0, 0x400000)),
    ("1.3", "get_meter_stats", 9, struct.pack("!IH6xIQQIIQQ", 1, 56, 2, 3, 4, 5, 6, 7, 8)),
    (
        "1.3",
        "get_meter_config",
        10,
        struct.pack("!HHI", 40, 13, 1) + struct.pack("!HHII4x", 1, 16, 9, 8) + struct.pack("!HHIIB3x", 2, 16, 7, 6, 1),
    ),
    ("1.3", "get_meter_features", 11, struct.pack("!IIIBB2x", 100, 6, 15, 2, 3)),
    ("1.3", "get_table_features", 12, TABLE + b"".join(PROPERTIES)),
    ("1.3", "get_port_desc", 13, PORT + LOCAL),
    ("1.3", "get_role", None, struct.pack("!I4xQ", 2, 9)),
    ("1.0", "get_desc_stats", 0, DESC),
    ("1.0", "get_table_stats", 3, struct.pack("!B3x32sIIIQQ", 0, b"classifier", 0x3FFFFF, 1000, 2, 30, 20)),
    ("1.0", "get_port_stats", 4, struct.pack("!H6x12Q", 1, *range(2, 14))),
    ("1.0", "get_port_stats", 4, struct.pack("!H6x12Q", 0xFFFE, *range(2, 14))),
    ("1.0", "get_queue_stats", 5, struct.pack("!H2xIQQQ", 1, 2, 3, 4, 5)),
]
