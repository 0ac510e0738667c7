"""An os-ken application that waits 5 ms for each packet, and then sends it to port 2."""

import time
from typing import Any

from os_ken.base.app_manager import OSKenApp
from os_ken.controller import ofp_event
from os_ken.controller.handler import CONFIG_DISPATCHER, MAIN_DISPATCHER, set_ev_cls
from os_ken.ofproto import ofproto_v1_4 as of
from os_ken.ofproto import ofproto_v1_4_parser as parser


class SlowHub(OSKenApp):
    OFP_VERSIONS = (of.OFP_VERSION,)

    @set_ev_cls(ofp_event.EventOFPSwitchFeatures, CONFIG_DISPATCHER)
    def configure(self, event: Any) -> None:
        switch, output = event.msg.datapath, parser.OFPActionOutput(of.OFPP_CONTROLLER, of.OFPCML_NO_BUFFER)
        apply = parser.OFPInstructionActions(of.OFPIT_APPLY_ACTIONS, [output])
        switch.send_msg(parser.OFPFlowMod(switch, priority=0, instructions=[apply]))

    @set_ev_cls(ofp_event.EventOFPPacketIn, MAIN_DISPATCHER)
    def forward(self, event: Any) -> None:
        time.sleep(0.005)
        switch, in_port = event.msg.datapath, event.msg.match["in_port"]
        switch.send_msg(parser.OFPPacketOut(switch, of.OFP_NO_BUFFER, in_port, [parser.OFPActionOutput(2)], event.msg.data))
