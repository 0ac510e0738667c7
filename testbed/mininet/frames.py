"""Builds the frames of the reference model, and sends and receives them on interfaces."""

import re
import select
import socket
import struct
import time
from dataclasses import replace
from ipaddress import ip_address

NUMBERS = {"tcp": 6, "udp": 17}
MARK = re.compile(rb"<frame (\d+)(\+?)>")
# Bytes of a datagram that is sent in two fragments, and of the first.
LARGE, FIRST_FRAGMENT = 2000, 1400
SOL_PACKET, PACKET_AUXDATA, TP_STATUS_VLAN_VALID, ETH_P_ALL = 263, 8, 0x10, 3


class Wires:
    """Sockets on the hosts' ends of cables; `names` has the interfaces of each place, of which a bond has several."""

    def __init__(self, names):
        self.places, self.addresses = {}, {}
        for place, name in ((place, it) for place, all in names.items() for it in all):
            wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
            wire.setsockopt(SOL_PACKET, PACKET_AUXDATA, 1)
            wire.bind((name, ETH_P_ALL))
            self.places[wire] = place

    def keep(self, places):
        self.places = {wire: place for wire, place in self.places.items() if place in places}

    def close(self):
        for wire in self.places:
            wire.close()

    def send(self, frame, ethertype, packet):
        tag = b"" if frame.tag is None else struct.pack("!HH", 0x8100, frame.tag)
        wires = [wire for wire, place in self.places.items() if place == frame.place]
        wires[frame.source_port % len(wires)].send(mac(frame.target_mac) + mac(frame.source_mac) + tag + struct.pack("!H", ethertype) + packet)

    def receive(self, wait_s):
        """Yields the number of each marked frame, whether it is a later fragment, its place and its tag, until all is quiet."""
        quiet_at = time.monotonic() + wait_s
        while ready := select.select(self.places, [], [], max(0, quiet_at - time.monotonic()))[0]:
            for wire in ready:
                data, [(_, _, details)], _, address = wire.recvmsg(4096, socket.CMSG_SPACE(32))
                # The kernel takes the tag off.
                status, *_, tci, _ = struct.unpack("IIIHHHH", details)
                if address[2] != socket.PACKET_OUTGOING and (mark := MARK.search(data)):
                    ends = (data[26:30], data[30:34]) if data[12] == 8 else (data[22:38], data[38:54])
                    self.addresses[int(mark[1]), self.places[wire]] = tuple(str(ip_address(it)) for it in ends)
                    yield int(mark[1]), bool(mark[2]), self.places[wire], tci & 0xFFF if status & TP_STATUS_VLAN_VALID else None


def packets(frame, number, is_large):
    """Returns the ethertype of a frame and its packet, or the two fragments of a large one."""
    payload = (b"<frame %d>" % number).ljust(frame.length - 60)
    if frame.protocol == "arp":
        return 0x0806, [arp(frame) + payload]
    if is_large:
        payload = payload.ljust(LARGE - 40) + (b"<frame %d+>" % number).ljust(32)
    is_v4 = ip_address(frame.source).version == 4
    protocol = NUMBERS.get(frame.protocol, 1 if is_v4 else 58)
    if frame.about:
        body, at = bytes((3, 3) if is_v4 else (1, 4)) + bytes(6) + packets(replace(frame.about, length=0), number, False)[1][0], 2
    elif frame.protocol == "udp":
        body, at = struct.pack("!HHHH", frame.source_port, frame.target_port, 8 + len(payload), 0) + payload, 6
    elif frame.protocol == "tcp":
        acknowledged, flags = (1001, 0x12) if frame.is_reply else (0, 0x02)
        body, at = struct.pack("!HHIIBBHHH", frame.source_port, frame.target_port, 1000, acknowledged, 0x50, flags, 8192, 0, 0) + payload, 16
    else:
        body, at = struct.pack("!BBHHH", icmp_type(frame), 0, 0, frame.source_port + frame.target_port, 1) + payload, 2
    body = with_checksum(frame, protocol, body, at)
    pieces = [(0, True, body[:FIRST_FRAGMENT]), (FIRST_FRAGMENT, False, body[FIRST_FRAGMENT:])] if is_large else [(0, False, body)]
    return 0x0800 if is_v4 else 0x86DD, [datagram(frame, protocol, number, *piece) for piece in pieces]


def icmp_type(frame):
    return ((8, 0) if ip_address(frame.source).version == 4 else (128, 129))[frame.is_reply]


def arp(frame):
    sender = mac(frame.source_mac) + ip_address(frame.source).packed
    return struct.pack("!HHBBH", 1, 0x0800, 6, 4, 1) + sender + bytes(6) + ip_address(frame.target).packed


def advertisement(frame):
    """Returns an unsolicited neighbour advertisement for the frame's source."""
    body = struct.pack("!BBHI", 136, 0, 0, 1 << 29) + ip_address(frame.source).packed + b"\2\1" + mac(frame.source_mac)
    return datagram(frame, 58, 0, 0, False, with_checksum(frame, 58, body, 2), hops=255)


def datagram(frame, protocol, number, offset, has_more, body, hops=64):
    source, target = ip_address(frame.source), ip_address(frame.target)
    addresses = source.packed + target.packed
    if source.version == 4:
        header = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(body), number & 0xFFFF, has_more << 13 | offset // 8, hops, protocol, 0) + addresses
        return header[:10] + checksum(header) + header[12:] + body
    if offset or has_more:
        protocol, body = 44, struct.pack("!BBHI", protocol, 0, offset | has_more, number) + body
    return struct.pack("!IHBB", 6 << 28, len(body), protocol, hops) + addresses + body


def with_checksum(frame, protocol, body, at):
    pseudo = ip_address(frame.source).packed + ip_address(frame.target).packed + struct.pack("!HH", protocol, len(body))
    return body[:at] + checksum(body if protocol == 1 else pseudo + body) + body[at + 2 :]


def checksum(data):
    return struct.pack("!H", -int.from_bytes(data + bytes(len(data) % 2), "big") % 0xFFFF or 0xFFFF)


def mac(text):
    return bytes.fromhex(text.replace(":", ""))
