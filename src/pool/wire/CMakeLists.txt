# The codecs are pure like a core: bytes in, structs out. They include the headers of the cores whose
# messages they carry, and none of their functions.
ppn_core(wire SOURCES channel.c codec.c facts.c fields.c fleet.c gossip.c join.c keys.c log.c ownership.c path.c peer.c publication.c scan.c
    shared.c stored.c vm.c LINK ppn_model ${MSGPACK_LIBRARY} PkgConfig::SODIUM)
