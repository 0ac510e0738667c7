"""Sends or counts numbered datagrams, in a host's namespace. It says `ready`, runs until its input ends, and prints a count.

    datagrams.py send ADDRESS PORT EVERY_S COUNT
    datagrams.py listen ADDRESS PORT        joins the address if it is a group's
    datagrams.py watch ADDRESS PORT         counts at the interface, and joins nothing
"""

import select
import socket
import struct
import sys
import time
from ipaddress import ip_address

verb, address, port = sys.argv[1], ip_address(sys.argv[2]), int(sys.argv[3])
index, interface = next(it for it in socket.if_nameindex() if it[1].endswith("eth0"))
mark = f"<to {address} {port}>".encode()
if verb == "watch":
    link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    link.bind((interface, 3))
else:
    link = socket.socket(socket.AF_INET if address.version == 4 else socket.AF_INET6, socket.SOCK_DGRAM)
    link.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, interface.encode())
if verb == "send":
    link.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
if verb == "listen":
    link.bind(("", port))
    if address.is_multicast and address.version == 4:
        link.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, address.packed + struct.pack("4xi", index))
    elif address.is_multicast:
        link.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, address.packed + struct.pack("i", index))
print("ready", flush=True)
count = 0
if verb == "send":
    while count < float(sys.argv[5]) and not select.select([sys.stdin], [], [], float(sys.argv[4]))[0]:
        count += 1
        link.sendto(b"%s %d" % (mark, count), (str(address), port))
else:
    # SO_RCVBUFFORCE
    link.setsockopt(socket.SOL_SOCKET, 33, 16 << 20)
    while sys.stdin not in select.select([link, sys.stdin], [], [])[0]:
        count += mark in link.recv(2048)
    # The last datagrams may still be on their way when the input ends.
    end = time.monotonic() + 0.2
    while select.select([link], [], [], max(0, end - time.monotonic()))[0]:
        count += mark in link.recv(2048)
print(count, flush=True)
