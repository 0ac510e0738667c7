"""Describes the headers of a packet in one line, with the field names of `ovs-ofctl`."""

from __future__ import annotations

from ipaddress import ip_address

import dpkt


def headers_of(frame: bytes) -> list[str]:
    """Returns words like `tcp` and `tp_dst=80` for the headers after Ethernet, as far as they are whole."""
    try:
        ethernet = dpkt.ethernet.Ethernet(frame)
    except Exception:  # dpkt also raises errors such as IndexError for a malformed frame.
        return ["malformed"]
    header = ethernet.data
    if isinstance(header, dpkt.arp.ARP):
        return ["arp", f"arp_op={header.op}", f"arp_spa={ip_address(header.spa)}", f"arp_tpa={ip_address(header.tpa)}"]
    if not isinstance(header, (dpkt.ip.IP, dpkt.ip6.IP6)):
        return [f"dl_type={ethernet.type:#06x}"]
    name, prefix = ("ip", "nw") if isinstance(header, dpkt.ip.IP) else ("ipv6", "ipv6")
    addresses = [f"{prefix}_src={ip_address(header.src)}", f"{prefix}_dst={ip_address(header.dst)}"]
    inner = header.data
    if isinstance(inner, (dpkt.tcp.TCP, dpkt.udp.UDP)):
        return [type(inner).__name__.lower(), *addresses, f"tp_src={inner.sport}", f"tp_dst={inner.dport}"]
    if isinstance(inner, (dpkt.icmp.ICMP, dpkt.icmp6.ICMP6)):
        return [type(inner).__name__.lower(), *addresses, f"icmp_type={inner.type}"]
    return [name, *addresses]
