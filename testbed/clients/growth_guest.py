"""An os-ken application that gives each switch as many flows as $FLOWS says."""

import os

from os_ken.base.app_manager import OSKenApp
from os_ken.controller import ofp_event
from os_ken.controller.handler import CONFIG_DISPATCHER, set_ev_cls
from os_ken.ofproto import ofproto_v1_3, ofproto_v1_3_parser


class Table(OSKenApp):
    OFP_VERSIONS = (ofproto_v1_3.OFP_VERSION,)

    @set_ev_cls(ofp_event.EventOFPSwitchFeatures, CONFIG_DISPATCHER)
    def configure(self, event: ofp_event.EventOFPMsgBase) -> None:
        switch = event.msg.datapath
        for number in range(int(os.environ["FLOWS"])):
            switch.send_msg(ofproto_v1_3_parser.OFPFlowMod(switch, match=ofproto_v1_3_parser.OFPMatch(metadata=number)))
