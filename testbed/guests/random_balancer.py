"""An os-ken application that decides at random: a server, a group and a meter for each TCP connection to 10.0.0.100.

Host N has the address 10.0.0.N and the MAC address N, and is at port N. Host 1 is the client; 2 to 4 are servers.
BLOCKED_PORT, if set, names a TCP port that is dropped.
"""

import os
import random
from typing import Any

from os_ken.base.app_manager import OSKenApp
from os_ken.controller import ofp_event
from os_ken.controller.handler import CONFIG_DISPATCHER, MAIN_DISPATCHER, set_ev_cls
from os_ken.lib.packet import packet, tcp
from os_ken.ofproto import ofproto_v1_3 as of
from os_ken.ofproto import ofproto_v1_3_parser as parser

SERVICE = "10.0.0.100"
CLIENT = 1
SERVERS = (2, 3, 4)
TCP = {"eth_type": 0x0800, "ip_proto": 6}
# Open vSwitch's OFPGC_ADD_OR_MOD.
ADD_OR_MODIFY = 0x8000


class RandomBalancer(OSKenApp):
    OFP_VERSIONS = (of.OFP_VERSION,)

    @set_ev_cls(ofp_event.EventOFPSwitchFeatures, CONFIG_DISPATCHER)
    def configure(self, event: Any) -> None:
        switch = event.msg.datapath
        self.servers: dict[int, int] = {}
        everything = {"table_id": of.OFPTT_ALL, "out_port": of.OFPP_ANY, "out_group": of.OFPG_ANY}
        switch.send_msg(parser.OFPFlowMod(switch, command=of.OFPFC_DELETE, **everything))
        add_flow(switch, 0, {}, [parser.OFPActionOutput(of.OFPP_CONTROLLER, of.OFPCML_NO_BUFFER)])
        add_flow(switch, 1, {"eth_type": 0x0806}, [parser.OFPActionOutput(of.OFPP_FLOOD)])
        if port := os.environ.get("BLOCKED_PORT"):
            add_flow(switch, 9, {**TCP, "tcp_dst": int(port)}, [])

    @set_ev_cls(ofp_event.EventOFPPacketIn, MAIN_DISPATCHER)
    def choose(self, event: Any) -> None:
        switch, in_port, frame = event.msg.datapath, event.msg.match["in_port"], packet.Packet(event.msg.data)
        segment = frame.get_protocol(tcp.tcp)
        if not segment:
            return
        actions = back = [parser.OFPActionSetField(ipv4_src=SERVICE), parser.OFPActionOutput(CLIENT)]
        if in_port == CLIENT:
            number = segment.src_port
            is_new = number not in self.servers
            server = self.servers.setdefault(number, random.choice(SERVERS))
            actions = [
                parser.OFPActionSetField(eth_dst=f"00:00:00:00:00:{server:02x}"),
                parser.OFPActionSetField(ipv4_dst=f"10.0.0.{server}"),
                parser.OFPActionOutput(server),
            ]
            if is_new:
                add_connection(switch, number, server, actions, back)
        switch.send_msg(parser.OFPPacketOut(switch, of.OFP_NO_BUFFER, in_port, actions, event.msg.data))


def add_connection(switch: Any, number: int, server: int, there: list[Any], back: list[Any]) -> None:
    band = parser.OFPMeterBandDrop(rate=random.randrange(10_000, 20_000))
    switch.send_msg(parser.OFPMeterMod(switch, of.OFPMC_ADD, of.OFPMF_KBPS, number, [band]))
    switch.send_msg(parser.OFPGroupMod(switch, ADD_OR_MODIFY, of.OFPGT_ALL, number, [parser.OFPBucket(actions=there)]))
    add_flow(switch, 5, {**TCP, "in_port": server, "tcp_dst": number}, back, parser.OFPInstructionMeter(number))
    add_flow(switch, 5, {**TCP, "in_port": CLIENT, "tcp_src": number}, [parser.OFPActionGroup(number)])


def add_flow(switch: Any, priority: int, match: dict[str, int], actions: list[Any], *first: Any) -> None:
    instructions = [*first, parser.OFPInstructionActions(of.OFPIT_APPLY_ACTIONS, actions)]
    flow = parser.OFPFlowMod(switch, priority=priority, match=parser.OFPMatch(**match), instructions=instructions)
    switch.send_msg(flow)
