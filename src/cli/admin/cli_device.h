// SPDX-License-Identifier: ISC
#pragma once

/* Where the tunnel of a phone or laptop without PPN ends. */

#include <jansson.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

enum { CLI_ENDPOINT_MAX = 300, CLI_DEVICE_ID_DIGITS = 8 /* that name a device */ };

void cli_device_address(const uint8_t address[static 16], char text[static INET6_ADDRSTRLEN]);

/* Chooses a node from the API's list: the one named `via`, or else one that is not rented. It
 * prefers a node with a public address, and then this node. The public address is required unless
 * the person gave an endpoint (is_found). NULL: no node fits. */
const json_t *cli_device_node(const json_t *nodes, const char *via, bool is_found);

/* A name or address, with or without a port, as WireGuard writes it. */
void cli_device_endpoint(const char *host, char endpoint[static CLI_ENDPOINT_MAX]);

/* Whether it is HOST:PORT and nothing else. wg-quick runs commands from a device's settings as
 * root, and the endpoint comes from a person or from a node. */
bool cli_device_endpoint_valid(const char *endpoint);
