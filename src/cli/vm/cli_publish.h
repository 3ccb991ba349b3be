// SPDX-License-Identifier: ISC
#pragma once

/* Published ports, for ppn publish, ppn run --publish and ppn show. */

#include "cli/common/cli.h"
#include "lib/input/port.h"
#include "lib/model/publication.h"

#define CLI_PUBLISH_USAGE INPUT_PORT_RULE

/* Parses "443", "8080:80" or "53/udp" into the body. False: invalid. */
bool cli_publish_parse(const char *text, json_t *body);
bool cli_publish_set(const struct input_port *port, json_t *body);
/* Checks the options --internal and --public. Returns an exit code. */
int cli_publish_check_scope(struct cli *cli, const char *domain, bool internal, bool is_public);
/* The body that publishes a domain. With neither flag, a VM's domains stay what they are. */
json_t *cli_publish_domain(const char *domain, bool internal, bool is_public);
/* Publishes it and says where the VM answers. Takes the body over. If the port already leads to
 * another port of the VM, this asks first, unless `yes` is set. */
int cli_publish(struct cli *cli, const char *vm, json_t *body, bool yes);
/* Only says where the VM answers. `port` is from the answer to POST /v1/vms/VM/ports. */
void cli_publish_report(struct cli *cli, const char *vm, const json_t *port);
/* Prints the addresses of this VM's published ports, from the API's list. */
void cli_publish_show(const struct cli *cli, const json_t *ports, const json_t *vm);
