ppn_core(admission
    SOURCES accept.c act.c address.c admission.c ancestors.c attempt.c author.c authority.c blocks.c crypto.c devices.c entry.c
        explain.c fold.c fold_incremental.c guests.c ingest.c insert.c join_limits.c keyfile.c loans.c member_name.c members.c
        newcomer.c pack.c paper.c passkeys.c payload.c peer_penalty.c query.c query_alarms.c recovery.c releases.c replay.c
        request.c rights.c state.c sync.c table.c token.c update.c validity.c vms.c wg_proof.c words.c
    LINK ppn_model PkgConfig::SODIUM)

add_subdirectory(admin)
add_subdirectory(authority)
