// Connections between machines, and to phones and PCs.
import type { Texts } from "../text.ts";

const RETRIES = "PPN keeps trying.";

export const NETWORK: Texts = {
  "mesh-plain": {
    title: "Traffic between your machines is not encrypted",
    says: "Encryption is turned off in the configuration of {name}, so others on the network can read this traffic.",
    more: "Remove `mesh = plain` from that configuration.",
  },
  "mesh-unfiltered": {
    title: "The firewall of {name} is incomplete",
    says: "Other machines in the pool may be able to reach every service on it until PPN can install its rules.",
    next: "Restart PPN to install the rules again.",
    other: "If that does not help, check that nftables works.",
  },
  "guests-ipv6": { title: "The VM network on {name} is not fully working", says: "Its VMs may be unable to reach some addresses." },
  "no-names": { title: "VMs on {name} have no DNS", says: "They cannot find websites or other VMs by name." },
  names: {
    title: "{name} cannot look up the names of VMs",
    says: "Programs on the machine itself cannot use names that end in .ppn.",
    more: "[Make `nameserver {address}` the first line of /etc/resolv.conf.]",
    next: "NetworkManager rewrites that file. For a lasting fix, install this package and restart the machine.",
  },
  "no-page": {
    title: "{name} cannot serve the web UI to devices",
    says: "Phones and laptops that connect to it cannot open the web UI, and PPN keeps trying to fix that.",
    next: "In the meantime, you can open the web UI from a terminal.",
  },
  "no-certificates": {
    title: "{name} cannot renew certificates",
    says: "Unless one of PPN’s retries succeeds, browsers will warn about the web UI and your apps within a week.",
  },
  "plain-http": {
    title: "Some devices do not use HTTPS",
    says: "On {devices}, follow the steps under Settings › HTTPS, and then open https://pool.ppn.",
    more: "While a device’s tunnel is off, another network could impersonate the web UI and gain the device’s permission.",
    cases: [
      {
        when: { is: ["reason", "untrusted-node"] },
        says: "Remove {devices} and add them again through the VPN, because their current machine is not trusted with certificates.",
      },
      {
        when: { is: ["reason", "no-root"] },
        says: "Turn on HTTPS for {devices} now, or PPN will do so once all of your machines are upgraded and running.",
      },
      { when: { is: ["reason", "name-taken"] }, says: "Rename the VM or machine called “pool”, so that {devices} can use HTTPS." },
    ],
  },
  "pc-unreachable": {
    title: "The office PC[ {pc}] cannot be reached from home",
    says: "If the PC has a new address or was replaced, change it under Settings › Devices › Office PCs.",
    more: "To keep its address from changing, reserve the address in your router.",
  },
  "pc-tunnel": {
    title: "{name} cannot reach the office PC[ {pc}]",
    says: "Upgrade {node} if it is in your office, or else add this device again through the VPN.",
    more: "The device connects through {node}, which cannot forward to that PC.",
  },
  "no-vpn": {
    title: "{name} cannot serve the VPN",
    says: "Phones and laptops cannot connect to the pool through this machine.",
    more: `Check that UDP port 51819 is free, and that nft and tc are installed. ${RETRIES}`,
  },
  "no-vpn-relay": {
    title: "Devices cannot connect through {name}",
    says: "Repair this relay or choose another one, so that phones and PCs can reach the VPN again.",
  },
  "vpn-relay-moved": {
    title: "Devices need the new address of {name}",
    says: "In the WireGuard app on each phone and PC, edit the tunnel and set Endpoint to {endpoint}.",
    more: "To avoid this in future, give the relay a DNS name.",
  },
  "no-domains": {
    title: "{name} is not serving published domains",
    says: "Visitors cannot reach the websites that you publish through this machine.",
    more: "Check that no other program is using TCP port 443 or 80.",
    next: "Also check that haproxy is installed.",
  },
  "interface-taken": {
    title: "A network manager on {name} is interfering with PPN",
    says: "It has added its own routes to {interface}, so the machine or its VMs may be offline.",
    next: "Restart PPN, after you have repeated the setup.",
    other: "The setup tells the network manager to leave PPN’s interfaces alone.",
  },
  "range-taken": {
    title: "A proxy is using the VMs’ addresses",
    says: "{name} and its VMs cannot reach websites over IPv4 until you give the proxy another address range.",
    more: "A proxy on the machine or its router is making up DNS answers (“fake IP”)[, for example for {domain}].",
  },
  "peer-refuses": {
    title: "The firewall of {name} blocks the pool",
    says: "No VM can be placed there until its firewall lets your other machines in.",
    next: "Allow incoming connections[ to TCP port {port}] on {interface}. This is the command for ufw; other firewalls have an equivalent.",
  },
  "relay-ports-blocked": {
    title: "A firewall blocks ports of the relay {name}",
    says: "Connections through it are slow or fail until you allow incoming {rule} in its provider’s firewall and its own.",
    more: "If it is behind a router, forward these ports. If they are already open, your other machines’ networks may block UDP.",
    cases: [
      {
        when: { severity: "info" },
        says: "Allow incoming {rule} in its provider’s firewall and its own, so that new machines and networks that block UDP can use it.",
        more: "If it is behind a router, forward these ports.",
      },
    ],
  },
  "relay-unreachable": {
    title: "The relay {name} cannot be reached",
    says: "Check that it is running, and enter its new public address if that has changed[ from {address}].",
    more: "Machines at other sites may appear offline although they are running.",
  },
  "address-outdated": {
    title: "{name} has a new public address",
    says: "Enter its new address[, {address},] so that the other machines can find it.",
    other: "If that fails, set the address on the machine itself.",
  },
  "not-found-on-lan": {
    title: "{name} cannot be found on this network",
    says: "If it is on and connected, do not fail over its VMs, but enter the new address that its screen or your router shows.",
    more: "The machine that serves this web UI has a new LAN address, and has not found {name} since the change.",
  },
  "no-path": {
    title: "There is no connection to {name}",
    says: "It is online, but the machine that serves this web UI cannot reach it, either directly or through a relay.",
  },
  "mtu-too-small": {
    title: "The connection to {name} drops large packets",
    says: "Transfers and replicas stall until you use another internet connection or repair this one.",
    more: "[Raise the MTU to at least {mtu} bytes on the routers and VPNs between the machines.]",
  },
  "udp-blocked": {
    title: "The network of {name} blocks UDP",
    says: "Its connections through a relay are slower than they could be.",
    more: "In that network’s firewall, allow outgoing UDP to port 51820 and above.",
  },
};
