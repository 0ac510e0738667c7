"""An os-ken application of the kind that research projects have. It assumes that it is the only controller.

It times links with LLDP, places a host where it first hears it, relays ARP requests to all edges, and gives each UDP flow a path through
a ring of three switches. Its choices depend on their order and on its process. It writes what it learns into the file `learnt`.
"""

import json
import os
import random
import time
from typing import Any

from os_ken.base.app_manager import OSKenApp
from os_ken.controller import ofp_event
from os_ken.controller.handler import CONFIG_DISPATCHER, MAIN_DISPATCHER, set_ev_cls
from os_ken.lib import hub
from os_ken.ofproto import ofproto_v1_3 as of
from os_ken.ofproto import ofproto_v1_3_parser as parser

# Port N of a switch leads to switch N.
SWITCHES, EDGE = (1, 2, 3), 9
PROBE = bytes.fromhex("0180c200000e 020000000001 88cc 02020731 04020731 06020078 0000")


class Thesis(OSKenApp):
    OFP_VERSIONS = (of.OFP_VERSION,)

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.switches: dict[int, Any] = {}
        self.hosts: set[bytes] = set()
        self.ways: dict[int, list[int]] = {}
        self.chance, self.probed_at = random.Random(os.environ["SEED"]), 0.0
        hub.spawn(self.probe)

    def probe(self) -> None:
        while True:
            hub.sleep(random.uniform(0.3, 0.4))
            if len(self.switches) == len(SWITCHES):
                note("probe", 0)
                self.probed_at = time.monotonic()
                self.send(1, 2, PROBE)

    @set_ev_cls(ofp_event.EventOFPSwitchFeatures, CONFIG_DISPATCHER)
    def configure(self, event: Any) -> None:
        self.switches[event.msg.datapath_id] = event.msg.datapath
        self.flow(event.msg.datapath_id, of.OFPP_CONTROLLER)

    @set_ev_cls(ofp_event.EventOFPPacketIn, MAIN_DISPATCHER)
    def hear(self, event: Any) -> None:
        dpid, data = event.msg.datapath.id, bytes(event.msg.data)
        kind = data[12:14].hex()
        if data == PROBE:
            note("delay", time.monotonic() - self.probed_at)
        elif kind == "0806":
            for other in set(SWITCHES) - {dpid}:
                self.send(other, EDGE, data)
        elif kind == "88b6":
            if data[6:12] not in self.hosts:
                self.hosts.add(data[6:12])
                note("place", dpid)
            self.send(dpid, {1: 3, 3: 2, 2: EDGE}[dpid], data)
        elif kind == "0800" and data[23] == 17:
            self.route(int.from_bytes(data[34:36]), data)

    def route(self, port: int, data: bytes) -> None:
        if port not in self.ways:
            way = self.ways[port] = self.chance.choice([[1, 3], [1, 2, 3]])
            for at, to in zip(way, [*way[1:], EDGE], strict=True):
                self.flow(at, to, eth_type=0x800, ip_proto=17, udp_src=port)
            self.send(3, EDGE, data)

    def flow(self, dpid: int, port: int, **fields: int) -> None:
        apply = parser.OFPInstructionActions(of.OFPIT_APPLY_ACTIONS, [parser.OFPActionOutput(port, of.OFPCML_NO_BUFFER)])
        switch = self.switches[dpid]
        switch.send_msg(parser.OFPFlowMod(switch, priority=len(fields), match=parser.OFPMatch(**fields), instructions=[apply]))

    def send(self, dpid: int, port: int, data: bytes) -> None:
        switch = self.switches[dpid]
        switch.send_msg(parser.OFPPacketOut(switch, of.OFP_NO_BUFFER, of.OFPP_CONTROLLER, [parser.OFPActionOutput(port)], data))


def note(kind: str, value: float) -> None:
    with open("learnt", "a") as file:
        print(json.dumps([os.environ["SEED"], kind, value]), file=file)
