# The codecs are pure like a core: bytes in, structs out. They include the headers of the cores whose
# messages they carry, and none of their functions.
ppn_core(wire SOURCES alert.c channel.c codec.c facts.c fields.c figures.c fleet.c gossip.c join.c keys.c lease.c log.c move.c ownership.c path.c peer.c publication.c scan.c
    replica.c shared.c stored.c vm.c LINK ppn_base ${MSGPACK_LIBRARY} PkgConfig::SODIUM)
