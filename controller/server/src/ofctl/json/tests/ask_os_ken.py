"""Asks os-ken what requests to ofctl_rest mean and what the answers are, and writes said.json beside this file.

    openflow/interop/setup.sh
    target/rivals/os-ken/bin/python controller/server/src/ofctl/json/tests/ask_os_ken.py
"""

import copy
import json
import logging
import pathlib
import struct

import tutorials
from os_ken.lib import ofctl_v1_0, ofctl_v1_3
from os_ken.ofproto import ofproto_parser, ofproto_protocol

VERSIONS = {"1.0": (1, ofctl_v1_0), "1.3": (4, ofctl_v1_3)}
FLOW_COMMANDS = {"add": 0, "modify": 1, "modify_strict": 2, "delete": 3, "delete_strict": 4}


class Datapath(ofproto_protocol.ProtocolDesc):
    """A switch that keeps what it is sent, and has one reply."""

    id = 1

    def __init__(self, version, reply=b""):
        super().__init__(version=version)
        self.waiters, self.reply, self.sent = {}, reply, None

    def set_xid(self, message):
        message.set_xid(7)

    def send_msg(self, message):
        message.serialize()
        self.sent = bytes(message.buf)
        if self.reply:
            version, kind, length, xid = struct.unpack_from("!BBHI", self.reply)
            said = ofproto_parser.msg(self, version, kind, length, xid, self.reply)
            lock, heard = self.waiters[self.id][message.xid]
            heard.append(said)
            lock.set()


def main():
    logging.disable(logging.CRITICAL)
    lines = [*asked(), *filtered(), *answered()]
    text = ",\n".join(json.dumps(line) for line in lines)
    pathlib.Path(__file__).with_name("said.json").write_text(f"[\n{text}\n]\n", encoding="ascii")


def asked():
    """Returns what each request has os-ken send, and how it shows a flow that does so."""
    for version, command, request in tutorials.FLOWS:
        number, ofctl = VERSIONS[version]
        datapath = Datapath(number)
        ofctl.mod_flow_entry(datapath, copy.deepcopy(request), FLOW_COMMANDS[command])
        line = {"version": version, "what": "flowentry", "command": command, "request": request}
        line["message"] = datapath.sent.hex()
        if command == "add":
            reply = flow_reply(number, datapath.sent)
            line["reply"] = reply.hex()
            line["answer"] = answer(version, "get_flow_stats", reply)
        yield line
    for what, change, asked_for in [
        ("groupentry", ofctl_v1_3.mod_group_entry, tutorials.GROUPS),
        ("meterentry", ofctl_v1_3.mod_meter_entry, tutorials.METERS),
    ]:
        for request in asked_for:
            datapath = Datapath(4)
            change(datapath, copy.deepcopy(request), 0)
            yield {"version": "1.3", "what": what, "request": request, "message": datapath.sent.hex()}


def filtered():
    """Returns which flows os-ken asks a switch for."""
    for version, request in tutorials.FILTERS:
        number, ofctl = VERSIONS[version]
        datapath = Datapath(number, flow_reply(number, None))
        ofctl.get_flow_stats(datapath, datapath.waiters, copy.deepcopy(request))
        yield {"version": version, "what": "filter", "request": request, "message": datapath.sent.hex()}


def answered():
    """Returns how os-ken shows what switches answer."""
    for version, what, kind, body in tutorials.ANSWERS:
        number = VERSIONS[version][0]
        if what == "get_role":
            reply = message(number, 25, body)
        else:
            reply = multipart(number, kind, body)
        yield {"version": version, "what": what, "reply": reply.hex(), "answer": answer(version, what, reply)}


def answer(version, what, reply):
    number, ofctl = VERSIONS[version]
    datapath = Datapath(number, reply)
    return getattr(ofctl, what)(datapath, datapath.waiters)["1"]


def flow_reply(version, flow_mod):
    """Returns the answer of a switch that has the flow of a flow-mod, or none."""
    if flow_mod is None:
        return multipart(version, 1, b"")
    if version == 1:
        cookie, _, idle, hard, priority = struct.unpack_from("!QHHHH", flow_mod, 48)
        head = struct.pack("!Bx40sIIHHH6xQQQ", 0, flow_mod[8:48], 5, 6, priority, idle, hard, cookie, 7, 8)
        flow = head + flow_mod[72:]
    else:
        cookie, _, table, _, idle, hard, priority, _, _, _, flags = struct.unpack_from("!QQBBHHHIIIH", flow_mod, 8)
        head = struct.pack("!BxIIHHHH4xQQQ", table, 5, 6, priority, idle, hard, flags, cookie, 7, 8)
        flow = head + flow_mod[48:]
    return multipart(version, 1, struct.pack("!H", len(flow) + 2) + flow)


def multipart(version, kind, body):
    if version == 1:
        return message(version, 17, struct.pack("!HH", kind, 0) + body)
    return message(version, 19, struct.pack("!HH4x", kind, 0) + body)


def message(version, kind, body):
    return struct.pack("!BBHI", version, kind, 8 + len(body), 7) + body


if __name__ == "__main__":
    main()
