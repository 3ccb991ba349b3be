// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/host/os_release.h"
#include "lib/model/arch.h"
#include "lib/os/os_lab.h"
#include "node/keys/new_vms.h"
#include "node/membership/join_client.h"
#include "node/membership/rekey.h"
#include "node/mesh/filter.h"
#include "node/mesh/guests.h"
#include "node/mesh/mesh.h"
#include "node/reach/domains.h"
#include "node/reach/names.h"
#include "pool/admission/member_name.h"
#include "services/devices/api/page.h"
#include "services/devices/vpn/vpn.h"
#include "services/encryption/api/encryption_view.h"
#include "services/https/https.h"
#include "services/monitor/alerts.h"
#include "services/monitor/health.h"
#include "services/problem/core/evaluate_storage.h"
#include "services/problem/parts.h"
#include "vm/host/vm_host.h"

/* The sentence is valid until the next call. */
static struct problem_report advise_rejoin(const char *cause)
{
    static char text[2 * PPN_FAILURE_TEXT_MAX];
    struct ppn_advice advice = PPN_NEXT(REJOIN);
    ppn_advise(text, sizeof(text), &advice, "%s keep its VMs: {next}", cause);
    return (struct problem_report){text, .advice = advice};
}

struct problem_report node_problem_of_daemon(const struct node_flows *flows)
{
    static struct ppn_failure off;
    const struct node_pool *pool = flows->pool;
    const char *refusal = node_join_client_refusal(flows->join_client);
    const char *warning = vm_host_warning(flows->host);
    if (node_disk_failed(pool))
        return (struct problem_report){NODE_DISK_PROBLEM, .advice = PPN_NEXT(KERNEL_LOG)};
    if (pool->problem[0] != '\0')
        return (struct problem_report){pool->problem, .advice = pool->problem_advice};
    if (node_rekey_key_lost(pool))
        return advise_rejoin("the others know this machine by a WireGuard key that is not on its "
                             "disk, so it cannot reach them. Was it restored to a state before its "
                             "last ppn rekey? To join again with a new identity and");
    if (vm_host_check_on(flows->host, &off) != PPN_OK)
        return (struct problem_report){off.text, .advice = off.advice};
    if (node_alone(pool))
        return advise_rejoin("this machine is alone in its own pool; to join the pool named in its "
                             "configuration, and");
    if (refusal[0] != '\0')
        return (struct problem_report){
            refusal, .advice = node_join_client_refusal_advice(flows->join_client)};
    return (struct problem_report){.cause = warning[0] != '\0' ? warning : NULL};
}

static void read_phase(const struct node_flows *flows, struct problem_host *host)
{
    enum node_phase phase = flows->pool->phase;
    if (phase == NODE_JOINING || phase == NODE_DENIED) {
        const struct node_join_phase *join = node_join_client_phase(flows->join_client);
        host->phase = (struct problem_report){join->text, .advice = join->advice};
        host->joining = strcmp(join->code, "joining") == 0;
    } else if (phase != NODE_MEMBER) {
        host->phase.cause = phase == NODE_REVOKED ? "revoked" : "starting";
    }
}

static const char *refused_name(const struct node_pool *pool)
{
    const char *asked = pool->options.name;
    char id[PPN_HEX_MAX];
    if (pool->phase != NODE_MEMBER || asked[0] == '\0')
        return NULL;

    ppn_hex(pool->identity.id.bytes, PPN_ID_SIZE, id);
    return admission_name_matches(pool->name, asked, id) ? NULL : asked;
}

static void find_unencrypted_new_vms(const struct node_flows *flows, struct problem_list *list)
{
    struct ppn_node_id machines[KEYS_MEMBERS_MAX];
    uint32_t count = node_new_vms_obstacles(flows, machines);
    for (uint32_t i = 0; i < count; i++) {
        struct problem_subject machine = node_problem_subject(flows->pool, &machines[i]);
        problem_evaluate_new_vms(list, &machine);
    }
}

void node_problems_find_here(const struct node_flows *flows, bool full, struct problem_list *list)
{
    const struct node_pool *pool = flows->pool;
    const struct alert_disks *disks = &node_alerts_health(flows->alerts)->disks;
    const char *opens = ppn_arch_runs_vms(pool->profile.arch) ? node_encryption_opens(flows) : "";
    const struct node_vpn_relay_state relay = node_vpn_relay_state(flows->vpn);
    struct problem_host host = {
        .subject = node_problem_subject(pool, &pool->identity.id),
        .daemon = node_problem_of_daemon(flows),
        .filter = node_filter_problem(flows->filter),
        .page = node_page_problem(flows->page),
        .https = node_https_problem(flows->https),
        .vpn = node_vpn_problem(flows->vpn),
        .vpn_relay = node_problem_subject(pool, &relay.relay),
        .vpn_relay_failure = relay.failure.code != PPN_OK ? relay.failure.text : NULL,
        .vpn_relay_step = relay.failure.advice.next,
        .vpn_relay_moved_to = relay.moved_to[0] != '\0' ? relay.moved_to : NULL,
        .domains = node_domains_problem(flows->domains),
        .full_folder = pool->disk_low ? pool->options.state_dir : NULL,
        .refused_name = refused_name(pool),
        .mesh_plain = node_mesh_backend(flows->mesh) == WG_BACKEND_PLAIN,
        .udp_blocked = node_mesh_udp_blocked(flows->mesh),
        .clear_swap = strcmp(opens, "swap") == 0,
        .no_helper = strcmp(opens, "paper") == 0,
        .lab = os_in_lab(),
        .lacks_smartctl = disks->verdict != ALERT_BAD && disks->count > 0 && !disks->smartctl,
        .disks_good = disks->verdict != ALERT_BAD && disks->smartctl && disks->good > 0,
        .kvm = pool->kvm,
        .power = pool->power};
    const struct node_guests_problem *guests = node_mesh_guests_problem(flows->mesh);
    char install[PPN_FAILURE_TEXT_MAX];
    if (guests != NULL)
        host.guests = (struct problem_report){guests->text, guests->fix, guests->advice};
    host.names = (struct problem_report){node_names_problem(flows->names), install,
                                         PPN_NEXT(INSTALL, "dnsmasq-base")};
    ppn_advise(install, sizeof(install), &host.names.advice,
               "check that dnsmasq is installed: {next}");
    read_phase(flows, &host);
    problem_evaluate_host(list, &host);
    find_unencrypted_new_vms(flows, list);
    if (full) {
        struct host_prerequisites found = host_prerequisites(host_runs_os());
        problem_judge_prerequisites(list, &host.subject, &found);
        problem_evaluate_storage(list, &host.subject, &node_alerts_health(flows->alerts)->storage);
    }
}
