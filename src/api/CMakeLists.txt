# What server and client share.
ppn_library(api_words SOURCES api_names.c api_queue.c api_route_table.c LINK ppn_advice_json PkgConfig::JANSSON)

ppn_library(api
    SOURCES api_actor.c api_console.c api_fields.c api_json.c api_json_image.c api_json_port.c api_json_vm.c api_parse.c api_parse_vm.c api_reply.c
            api_record.c api_request.c api_route.c api_server.c
    LINK ppn_api_words ppn_space_json ppn_host ppn_input ppn_vm_json ppn_os PkgConfig::JANSSON PkgConfig::MICROHTTPD PkgConfig::SODIUM)

# Apart, because the daemon links no HTTP client.
ppn_library(api_client
    SOURCES api_client.c api_remote.c
    LINK ppn_api_words ppn_model ppn_os ppn_scratch_file PkgConfig::CURL PkgConfig::JANSSON)
