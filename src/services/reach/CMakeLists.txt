ppn_subject(reach_routes LINK ppn_people ppn_replica)
